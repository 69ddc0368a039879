import { expect, test } from "@jest/globals";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { Driver } from "../../src/nemesis/driver.js";
import { Dice } from "../../src/nemesis/faults/dice.js";
import type { Fault, FaultTools } from "../../src/nemesis/faults/fault.js";

/** Plays one fault on DataNode 1, on a clock that only the test moves. */
async function afterFault(parts: Partial<Fault>) {
  const time = { nowMs: 0 };
  const nothing = async () => undefined;
  const fault: Fault = {
    name: "disk-full",
    what: "",
    impairs: [1],
    mayEnd: [1],
    holdMs: 0,
    inject: nothing,
    heal: nothing,
    ...parts,
  };
  const tools = { bed: { dataNodes: [] }, dice: new Dice(systemRandom()), replicas: 3, leaderKills: 0, pace: 0 };
  const driver = new Driver({
    kinds: [{ name: "disk-full", lane: "passing", weight: 1, plan: () => fault }],
    tools: tools as unknown as FaultTools,
    clock: { ...systemClock(), nowMs: () => time.nowMs },
    signal: new AbortController().signal,
    served: nothing,
    onRecord: () => undefined,
    onInjected: () => undefined,
  });
  await driver.run(0);
  return { driver, time };
}

test("a process that ends after a fault has crashed", async () => {
  const { driver } = await afterFault({});
  expect(driver.explains(1)).toBe(false);
});

test("a fault that acts late explains the end of its own node, for a limited time", async () => {
  const { driver, time } = await afterFault({ mayEndLateMs: 3000 });
  expect([driver.explains(1), driver.explains(2)]).toEqual([true, false]);
  time.nowMs = 3000;
  expect(driver.explains(1)).toBe(false);
});
