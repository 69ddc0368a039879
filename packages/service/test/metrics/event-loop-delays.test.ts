import { expect, test } from "@jest/globals";
import { VirtualClock } from "../../../platform/test/virtual-clock.js";
import { EventLoopDelays } from "../../src/process/adapters/event-loop-delays.js";

/** An event loop on virtual time, which works for the share `utilization` of it and runs its timers `lateMs` late. */
function watchedLoop() {
  const clock = new VirtualClock();
  const loop = { wakeUps: 0, activeMs: 0, lateMs: 0 };
  const after = (delayMs: number, run: () => void) => {
    loop.wakeUps += 1;
    return clock.after(delayMs + loop.lateMs, run);
  };
  const delays = new EventLoopDelays({ clock: { nowMs: () => clock.nowMs(), after }, activeMs: () => loop.activeMs });
  const wakeUpsIn = async (durationMs: number, { utilization = 0, lateMs = 0 } = {}): Promise<number> => {
    Object.assign(loop, { wakeUps: 0, lateMs });
    for (let passedMs = 0; passedMs < durationMs; passedMs += 100) {
      loop.activeMs += 100 * utilization;
      await clock.advance(100);
    }
    return loop.wakeUps;
  };
  return { delays, wakeUpsIn };
}

test("an idle process is woken twice a second, and after half a second of work 50 times", async () => {
  const { wakeUpsIn } = watchedLoop();
  await wakeUpsIn(1000);
  expect(await wakeUpsIn(10_000, { utilization: 0.01 })).toBe(20);

  await wakeUpsIn(500, { utilization: 0.5 });
  expect(await wakeUpsIn(2000, { utilization: 0.5 })).toBe(100);

  await wakeUpsIn(1000);
  expect(await wakeUpsIn(10_000)).toBe(20);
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
