import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "@jest/globals";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { Driver } from "../../src/nemesis/driver.js";
import { RandomChoices } from "../../src/nemesis/faults/random-choices.js";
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
  const tools = {
    bed: { dataNodes: [] },
    random: new RandomChoices(systemRandom()),
    replicas: 3,
    leaderKills: 0,
    timeScale: 0,
  };
  const driver = new Driver({
    kinds: [{ name: "disk-full", category: "transient", weight: 1, plan: () => fault }],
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

test("after a fault with a delayed effect, an exit is expected only of its target, and only briefly", async () => {
  const { driver, time } = await afterFault({ lateExitMs: 3000 });
  expect([driver.expectsExitOf(1), driver.expectsExitOf(2)]).toEqual([true, false]);
  time.nowMs = 3000;
  expect(driver.expectsExitOf(1)).toBe(false);
});

test("faults pause until a slow repair has finished, and then resume", async () => {
  const clock = systemClock();
  const stop = new AbortController();
  const nothing = async () => undefined;
  const fault = { what: "", impairs: [], mayExit: [], holdMs: 0, inject: nothing, heal: nothing };
  const state = { killsAtLastCheck: -1, kills: 0, isRepaired: false, hasResumed: false };
  const health = {
    // The repair finishes only if no kill happens between two checks.
    async until() {
      for (; state.kills !== state.killsAtLastCheck; await sleep(50)) state.killsAtLastCheck = state.kills;
      state.isRepaired = true;
    },
  };
  const random = { shuffled: (kinds) => [...kinds], chance: () => false, between: () => 0 };
  const driver = new Driver({
    kinds: [
      { name: "kill", category: "transient", weight: 1, plan: () => ({ ...fault, name: "kill" }) },
      { name: "join", category: "lasting", weight: 1, plan: () => ({ ...fault, name: "join" }) },
    ],
    tools: { bed: { dataNodes: [] }, random, health, replicas: 3, leaderKills: 0, timeScale: 0 },
    // Runs a hundred times as fast.
    clock: { ...clock, after: (ms, callback) => clock.after(ms / 100, callback) },
    signal: stop.signal,
    progress: new Progress({ clock, printLine: () => undefined }),
    untilServing: nothing,
    onRecord: () => undefined,
    onInjected({ name }) {
      if (name !== "kill") return;
      state.kills += 1;
      state.hasResumed = state.isRepaired;
      if (state.hasResumed) stop.abort();
    },
  });
  await driver.run(Infinity);
  expect(state).toMatchObject({ isRepaired: true, hasResumed: true });
});
