import { describe, expect, it } from "@jest/globals";
import { type Clock, pause, RateLimiter } from "../../src/index.js";

/** A clock on which every wait ends at once and advances the time. */
function skippingClock(): Clock & { nowMs: () => number; pass: (ms: number) => void } {
  let nowMs = 1000;
  return {
    nowMs: () => nowMs,
    wallMs: () => nowMs,
    after: (delayMs, action) => {
      nowMs += delayMs;
      queueMicrotask(action);
      return () => undefined;
    },
    endOfTurn: queueMicrotask,
    pass: (ms) => void (nowMs += ms),
  };
}

const never = new AbortController().signal;

describe("rate limiter", () => {
  it("accumulates waits that are too short for a timer", async () => {
    const clock = skippingClock();
    const limiter = new RateLimiter(clock, () => 1000);
    for (let record = 0; record < 9; record += 1) await limiter.spend(1, never);
    expect(clock.nowMs()).toBe(1000);
    await limiter.spend(1, never);
    expect(clock.nowMs()).toBe(1010);
  });

  it("idle time earns no credit", async () => {
    const clock = skippingClock();
    const limiter = new RateLimiter(clock, () => 100);
    await limiter.spend(1, never);
    clock.pass(60_000);
    const startMs = clock.nowMs();
    for (let record = 0; record < 10; record += 1) await limiter.spend(1, never);
    expect(clock.nowMs() - startMs).toBeCloseTo(100);
  });

  it("a new rate ends a wait that began under the old one", async () => {
    const clock = skippingClock();
    const limiter = new RateLimiter(clock, () => (clock.nowMs() < 2000 ? 1 : Infinity));
    await limiter.spend(8, never);
    expect(clock.nowMs()).toBe(2000);
  });
});

describe("pause", () => {
  it("ends early when its signal is aborted, and cancels its timer", async () => {
    let timers = 0;
    const clock: Clock = {
      ...skippingClock(),
      after: () => {
        timers += 1;
        return () => void (timers -= 1);
      },
    };
    const abort = new AbortController();
    const paused = pause(clock, 1000, abort.signal);
    expect(timers).toBe(1);
    abort.abort();
    await paused;
    await pause(clock, 1000, abort.signal);
    expect(timers).toBe(0);
  });
});
