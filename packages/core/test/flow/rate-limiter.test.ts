import { describe, expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { pause, RateLimiter } from "../../src/index.js";

const never = new AbortController().signal;

describe("rate limiter", () => {
  it("accumulates waits that are too short for a timer", async () => {
    const clock = new VirtualClock();
    const limiter = new RateLimiter(clock, () => 1000);
    for (let record = 0; record < 9; record += 1) await clock.settle(limiter.spend(1, never));
    expect(clock.nowMs()).toBe(0);
    await clock.settle(limiter.spend(1, never));
    expect(clock.nowMs()).toBe(10);
  });

  it("idle time earns no credit", async () => {
    const clock = new VirtualClock();
    const limiter = new RateLimiter(clock, () => 100);
    await clock.settle(limiter.spend(1, never));
    await clock.advance(60_000);
    const startMs = clock.nowMs();
    for (let record = 0; record < 10; record += 1) await clock.settle(limiter.spend(1, never));
    expect(clock.nowMs() - startMs).toBeCloseTo(100);
  });

  it("a new rate ends a wait that began under the old one", async () => {
    const clock = new VirtualClock();
    const limiter = new RateLimiter(clock, () => (clock.nowMs() < 1000 ? 1 : Infinity));
    await clock.settle(limiter.spend(8, never));
    expect(clock.nowMs()).toBe(1000);
  });
});

describe("pause", () => {
  it("ends early when its signal is aborted, and cancels its timer", async () => {
    const clock = new VirtualClock();
    const abort = new AbortController();
    const paused = pause(clock, 1000, abort.signal);
    expect(clock.timers).toBe(1);
    abort.abort();
    await paused;
    await pause(clock, 1000, abort.signal);
    expect(clock.timers).toBe(0);
  });
});
