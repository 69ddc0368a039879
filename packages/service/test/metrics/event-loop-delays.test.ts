import { expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { EventLoopDelays } from "../../src/process/adapters/event-loop-delays.js";

/** An event loop on virtual time, which works for the share `utilization` of it and runs its timers `lateMs` late. */
function watchedLoop() {
  const clock = new VirtualClock();
  const loop = { wakeUps: 0, activeMs: 0, lateMs: 0 };
  const after = (delayMs: number, run: () => void) => {
    loop.wakeUps += 1;
    return clock.after(delayMs + loop.lateMs, run);
  };
  const eventLoop = { clock: { nowMs: () => clock.nowMs(), after }, activeMs: () => loop.activeMs };
  const delays = new EventLoopDelays(eventLoop);
  const wakeUpsIn = async (durationMs: number, { utilization = 0, lateMs = 0 } = {}): Promise<number> => {
    Object.assign(loop, { wakeUps: 0, lateMs });
    for (let passedMs = 0; passedMs < durationMs; passedMs += 100) {
      loop.activeMs += 100 * utilization;
      await clock.advance(100);
    }
    return loop.wakeUps;
  };
  return { eventLoop, delays, wakeUpsIn };
}

test("an idle process is woken 2.5 times a second, and after half a second of work 50 times", async () => {
  const { wakeUpsIn } = watchedLoop();
  await wakeUpsIn(1000);
  expect(await wakeUpsIn(10_000, { utilization: 0.1 })).toBeCloseTo(25, -0.5);

  await wakeUpsIn(500, { utilization: 0.5 });
  expect(await wakeUpsIn(2000, { utilization: 0.5 })).toBe(100);

  await wakeUpsIn(1000);
  expect(await wakeUpsIn(10_000)).toBeCloseTo(25, -0.5);
});

test("several readers share one timer, which ends with the last of them", async () => {
  const { eventLoop, delays, wakeUpsIn } = watchedLoop();
  const other = new EventLoopDelays(eventLoop);
  expect(await wakeUpsIn(2000, { utilization: 0.5 })).toBe(100);

  delays.close();
  await wakeUpsIn(2000, { lateMs: 100 });
  expect(other.percentileMs(100)).toBeCloseTo(100, 0);
  other.close();
  expect(await wakeUpsIn(2000)).toBe(0);
});

test("a process that has no work but is starved of CPU time reports its delay", async () => {
  const { delays, wakeUpsIn } = watchedLoop();
  await wakeUpsIn(2000);
  expect(delays.percentileMs(100)).toBe(0);

  await wakeUpsIn(2000, { lateMs: 100 });
  expect(delays.percentileMs(99)).toBeCloseTo(100, 0);
  delays.reset();
  expect(delays.percentileMs(99)).toBe(0);
});

test.each([0, 100, 200, 300, 400, 500, 600, 700, 800, 900])(
  "an idle process that stalls for 350 ms of every second, from %d ms on, keeps noticing it",
  async (fromMs) => {
    const clock = new VirtualClock();
    let stallsFromMs = Infinity;
    const after = (delayMs: number, run: () => void) => {
      const stalledForMs = clock.nowMs() + delayMs - stallsFromMs;
      return clock.after(delayMs + (stalledForMs < 0 ? 0 : Math.max(0, 350 - (stalledForMs % 1000))), run);
    };
    const delays = new EventLoopDelays({ clock: { nowMs: () => clock.nowMs(), after }, activeMs: () => 0 });
    await clock.advance(2000);
    stallsFromMs = clock.nowMs() + fromMs;
    let secondsNoticed = 0;
    for (let second = 0; second < 30; second++) {
      await clock.advance(1000);
      if (delays.percentileMs(99) >= 100) secondsNoticed += 1;
      delays.reset();
    }
    expect(secondsNoticed).toBeGreaterThanOrEqual(10);
  },
);
