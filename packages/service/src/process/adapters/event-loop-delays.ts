/**
 * Measures how late the event loop runs. `monitorEventLoopDelay` would wake an idle process 50 times a second. This samples
 * as often while the process has work, and about twice a second while it has none. So it may miss a single short stall of an
 * idle process. A process that rests takes no samples.
 */
import { createHistogram, performance, type RecordableHistogram } from "node:perf_hooks";
import type { CancelTimer, Clock } from "@quorumfs/core";
import { processClock } from "@quorumfs/platform";

/** Finer sampling is not worth its cost. */
const busyEveryMs = 20;
/** Each heartbeat of a DataNode still gets a sample. */
const idleEveryMs = 500;
/** Up to this much is taken off, or a stall that comes every second could always fall between two samples. */
const idleSpreadMs = 200;
/** Its multiples spread evenly, and never repeat. */
const goldenRatio = (1 + Math.sqrt(5)) / 2;
/** A process is idle below this utilization. Heartbeats plus the finer sampling stay below it, also on a slow core. */
const busyUtilizationMin = 0.2;

export interface EventLoop {
  readonly clock: Pick<Clock, "nowMs" | "after" | "pace">;
  /** How long the loop has not been waiting for events, since it began. */
  readonly activeMs: () => number;
}

const samplers = new WeakMap<EventLoop, Sampler>();
let ownLoop: EventLoop | undefined;

/** One reader's view of the delays. The readers of a loop share its timer. */
export class EventLoopDelays {
  /** Each is one too high, since a histogram cannot record 0. With a third figure, each reset would clear 350 KiB. */
  readonly #microseconds: RecordableHistogram = createHistogram({ figures: 2 });
  readonly #sampler: Sampler;

  constructor(
    loop = (ownLoop ??= { clock: processClock(), activeMs: () => performance.eventLoopUtilization().active }),
  ) {
    this.#sampler = samplers.get(loop) ?? new Sampler(loop);
    samplers.set(loop, this.#sampler);
    this.#sampler.add(this.#microseconds);
  }

  /** Of the delays since the last {@link reset}; 0 if there were none. */
  percentileMs(percentile: number): number {
    return this.#microseconds.count === 0 ? 0 : (this.#microseconds.percentile(percentile) - 1) / 1000;
  }

  reset(): void {
    this.#microseconds.reset();
  }

  close(): void {
    this.#sampler.remove(this.#microseconds);
  }
}

class Sampler {
  readonly #loop: EventLoop;
  readonly #histograms = new Set<RecordableHistogram>();
  #window = { sinceMs: 0, activeMs: 0 };
  #cancelTimer: CancelTimer | undefined;
  #idleSamples = 0;

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  add(histogram: RecordableHistogram): void {
    this.#histograms.add(histogram);
    this.#cancelTimer?.();
    this.#endWindow();
    this.#cancelTimer = this.#sampleAfter(busyEveryMs);
  }

  remove(histogram: RecordableHistogram): void {
    this.#histograms.delete(histogram);
    if (this.#histograms.size === 0) this.#cancelTimer?.();
  }

  #sampleAfter(intervalMs: number): CancelTimer {
    const { clock } = this.#loop;
    if (intervalMs === idleEveryMs && clock.pace?.isResting) {
      return clock.pace.after(0, () => (this.#cancelTimer = this.#sampleAfter(intervalMs)));
    }
    const earlierMs = intervalMs === idleEveryMs ? idleSpreadMs * ((this.#idleSamples++ * goldenRatio) % 1) : 0;
    const waitMs = intervalMs - Math.round(earlierMs);
    const dueMs = clock.nowMs() + waitMs;
    return clock.after(waitMs, () => {
      const delayMs = Math.max(0, clock.nowMs() - dueMs);
      for (const histogram of this.#histograms) histogram.record(1 + Math.round(1000 * delayMs));
      const mayRest = intervalMs === idleEveryMs || clock.nowMs() - this.#window.sinceMs >= idleEveryMs;
      const isIdle = mayRest && this.#endWindow() < busyUtilizationMin && delayMs < busyEveryMs;
      this.#cancelTimer = this.#sampleAfter(isIdle ? idleEveryMs : busyEveryMs);
    });
  }

  /** @returns the loop's utilization since the previous call */
  #endWindow(): number {
    const before = this.#window;
    this.#window = { sinceMs: this.#loop.clock.nowMs(), activeMs: this.#loop.activeMs() };
    return (this.#window.activeMs - before.activeMs) / (this.#window.sinceMs - before.sinceMs);
  }
}
