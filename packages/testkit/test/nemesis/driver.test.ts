import { expect, test } from "@jest/globals";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { Driver } from "../../src/nemesis/driver.js";
import { Dice } from "../../src/nemesis/faults/dice.js";
import type { Fault, FaultTools } from "../../src/nemesis/faults/fault.js";
import { Progress } from "../../src/nemesis/progress.js";

/** Injects one fault on DataNode 1, using a manual clock. */
async function afterFault(parts: Partial<Fault>) {
  const time = { nowMs: 0 };
  const nothing = async () => undefined;
  const fault: Fault = {
    name: "disk-full",
    what: "",
    impairs: [1],
    mayExit: [1],
    holdMs: 0,
    inject: nothing,
    heal: nothing,
    ...parts,
  };
  const tools = { bed: { dataNodes: [] }, dice: new Dice(systemRandom()), replicas: 3, leaderKills: 0, pace: 0 };
  const driver = new Driver({
    kinds: [{ name: "disk-full", lane: "transient", weight: 1, plan: () => fault }],
    tools: tools as unknown as FaultTools,
    clock: { ...systemClock(), nowMs: () => time.nowMs },
    signal: new AbortController().signal,
    progress: new Progress({ clock: systemClock(), printLine: () => undefined }),
    untilServing: nothing,
    onRecord: () => undefined,
    onInjected: () => undefined,
  });
  await driver.run(0);
  return { driver, time };
}

test("a process exit after a fault has ended counts as a crash", async () => {
  const { driver } = await afterFault({});
  expect(driver.expectsExitOf(1)).toBe(false);
});

test("a node may exit shortly after a fault with a delayed effect, but no other node may", async () => {
  const { driver, time } = await afterFault({ lateExitMs: 3000 });
  expect([driver.expectsExitOf(1), driver.expectsExitOf(2)]).toEqual([true, false]);
  time.nowMs = 3000;
  expect(driver.expectsExitOf(1)).toBe(false);
});
