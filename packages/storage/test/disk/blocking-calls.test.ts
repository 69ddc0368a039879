import { describe, expect, test } from "@jest/globals";
import { BlockingCalls } from "../../src/blocking-calls.js";

/** The fraction of an hour of back-to-back writes during which the main thread is blocked. */
function blockedShare(writeMs: number): number {
  const writes = new BlockingCalls();
  const hourMs = 3_600_000;
  let blockedMs = 0;
  for (let nowMs = 0; nowMs < hourMs; nowMs += writeMs) {
    if (!writes.isAllowed(nowMs)) continue;
    writes.record({ fromMs: nowMs, untilMs: nowMs + writeMs });
    blockedMs += writeMs;
  }
  return blockedMs / hourMs;
}

describe("journal writes on the main thread", () => {
  test("writes to a fast disk always stay on the main thread", () => {
    expect(blockedShare(1)).toBe(1);
  });

  test.each([4, 10, 350, 5000])("a disk that takes %i ms blocks the thread for under 2 %% of the time", (writeMs) => {
    expect(blockedShare(writeMs)).toBeLessThan(0.02);
  });

  test("writes to a fast disk stay on the main thread even if half of them wait for a CPU core", () => {
    const writes = new BlockingCalls();
    for (let index = 0; index < 1000; index += 1) writes.record({ fromMs: 0, untilMs: index % 2 === 0 ? 0.2 : 6 });
    expect(writes.isAllowed(7)).toBe(true);
  });

  test("one stall moves writes to the thread pool temporarily", () => {
    const writes = new BlockingCalls();
    writes.record({ fromMs: 0, untilMs: 100 });
    expect([writes.isAllowed(101), writes.isAllowed(11_000)]).toEqual([false, true]);
  });
});
