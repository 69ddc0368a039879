import { expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { alignedMs, Pace, restAfterMs, restTickMs } from "../../src/flow/pace.js";

/** A pace that has not been used for a while, with a check that repeats every second. */
function unusedPace({ mayRest = true } = {}) {
  const clock = new VirtualClock();
  const pace = new Pace(clock);
  pace.mayRest = () => mayRest;
  clock.advanceSync(restAfterMs);
  let checks = 0;
  const schedule = () => pace.after(1000, () => ((checks += 1), schedule()));
  schedule();
  const checksIn = (durationMs: number): number => {
    checks = 0;
    clock.advanceSync(durationMs);
    return checks;
  };
  return { clock, pace, checksIn };
}

test("routine work keeps its interval in a process that may not rest", () => {
  expect(unusedPace({ mayRest: false }).checksIn(40_000)).toBe(40);
});

test("during a rest, all routine work shares one slow timer", () => {
  const { clock, pace, checksIn } = unusedPace();
  pace.after(500, () => undefined);
  expect(clock.timers).toBe(1);
  expect(checksIn(40_000)).toBe(40_000 / restTickMs);
});

test("a use runs overdue work right after itself, and brings the usual interval back", () => {
  const { pace, checksIn } = unusedPace();
  expect(checksIn(2500)).toBe(0);
  pace.use();
  expect(checksIn(49)).toBe(0);
  expect(checksIn(1)).toBe(1);
  expect(checksIn(restAfterMs)).toBe(restAfterMs / 1000);
  expect(checksIn(40_000)).toBe(40_000 / restTickMs);
});

test("work can be cancelled during a rest, and after its end", () => {
  const { clock, pace } = unusedPace();
  const ran: string[] = [];
  pace.after(1000, () => ran.push("cancelled during"))();
  const cancel = pace.after(1000, () => ran.push("cancelled after"));
  pace.after(1000, () => ran.push("kept"));
  pace.use();
  cancel();
  clock.advanceSync(2 * restTickMs);
  expect(ran).toEqual(["kept"]);
});

test.each([
  [3000, 4000],
  [3700, 4000],
  [3999, 5000],
])("aligned work of every second that ends at %d ms is next due at %d ms", (nowMs, dueMs) => {
  expect(nowMs + alignedMs({ nowMs: () => nowMs, alignsTimers: true }, 1000)).toBe(dueMs);
});
