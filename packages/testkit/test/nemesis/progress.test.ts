import { expect, test } from "@jest/globals";
import { systemClock } from "@quorumfs/platform";
import { Progress } from "../../src/nemesis/progress.js";

const never = () => new Promise<void>(() => undefined);

/** Simulates a run with one wait of 25 s and one of 5 s in progress, and a third wait that has finished. */
async function stuckRun() {
  const lines: string[] = [];
  const timers: (() => void)[] = [];
  let nowMs = 0;
  const after = (_ms: number, action: () => void) => (timers.push(action), () => undefined);
  const progress = new Progress({
    clock: { ...systemClock(), nowMs: () => nowMs, after },
    printLine: (line) => lines.push(line),
  });
  const phase = progress.phase("injecting faults", () => progress.waitUntil("DataNode 3 is ready", never));
  await progress.waitUntil("the clients have ended", async () => undefined);
  nowMs = 20_000;
  for (let probe = 0; probe < 2; probe += 1) void progress.waitUntil(() => "clients are served", never);
  nowMs = 25_000;
  return { progress, phase, lines, timers };
}

test("a long wait is reported while it lasts", async () => {
  const { lines, timers } = await stuckRun();
  timers[0]?.();
  expect(lines).toEqual(["waiting for 25 s until DataNode 3 is ready"]);
});

test("giving up ends a hung phase, with an error that names the phase and its waits", async () => {
  const { progress, phase } = await stuckRun();
  progress.giveUp("time is up");
  await expect(phase).rejects.toThrow(
    "gave up while injecting faults: time is up\n" +
      "  waiting for 25 s until DataNode 3 is ready\n" +
      "  waiting for 5 s until clients are served",
  );
});
