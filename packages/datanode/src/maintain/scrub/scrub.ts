/**
 * Slowly reads all of this node's data once per period. A flipped bit in a rarely read copy must be found while the
 * other copies are still good (Bairavasundaram et al., FAST 2008). The position, the findings and a pause survive
 * restarts.
 *
 * Damage is only reported; the pass does not wait for repairs.
 */
import { type Clock, type Disk, invalidArgument, type Log, noop, QuorumError, Semaphore } from "@quorumfs/core";
import type { Job } from "../../jobs/job.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import type { EventOutbox } from "../../observe/event-outbox.js";
import { IntegrityRow } from "./integrity-row.js";
import { decodeProgress, encodeProgress, initialProgress, type ScrubProgress } from "./scrub-progress.js";
import type { ScrubWalk } from "./walks.js";

/** Default interval between passes. */
export const scrubPeriodMsDefault = 14 * 86_400_000;

/**
 * The lowest rate that the scrub chooses by itself. A small store thus finishes its pass within minutes, instead of
 * being read a byte at a time for two weeks.
 */
export const bytesPerSecondFloor = 1024 * 1024;

/** The lowest rate that an operator may request. At a lower rate, one chunk would take more than an hour. */
export const bytesPerSecondMin = 1024;

// After a crash, at most five seconds of scrubbing are repeated.
const saveEveryMs = 5000;

// The longest timer, because timers are limited to 24 days and the wall clock may jump.
const timerMsMax = 3_600_000;

// A store that cannot be read rarely recovers soon.
const retryLongestMs = 60_000;

export interface ScrubOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  readonly events: EventOutbox;
  /** The walks that make up a pass, in order. */
  readonly walks: readonly ScrubWalk[];
  /** Interval between the starts of two passes; 0 disables automatic passes. */
  readonly periodMs: number;
  /** Called when a pass is complete. */
  readonly onScrubbed: () => void;
}

export interface ScrubReport {
  readonly state: "running" | "paused" | "idle";
  readonly progress: ScrubProgress;
  /** The rate of the current pass, or of the next one. */
  readonly bytesPerSecond: number;
}

export class Scrub {
  readonly #options: ScrubOptions;
  readonly #row: IntegrityRow;
  /** Whether the progress has ever been saved. */
  #isStored: boolean;
  #progress: ScrubProgress;
  readonly #job: Job;
  readonly #worker: Worker;
  /** Serializes the pass and the commands, which interrupt it. */
  readonly #turns = new Semaphore({ unitsMax: 1 });
  #interrupt = new AbortController();
  #savedAtMs = 0;
  #closing: Promise<void> | undefined;

  constructor(options: ScrubOptions) {
    const { disk, clock, log } = options;
    this.#options = options;
    this.#job = options.jobs.get("scrub");
    this.#job.limit = () => ({ bytesPerSecond: this.#bytesPerSecond() });
    this.#job.watch(() => {
      const { isPaused, isUnderWay, bytesTotal, bytes } = this.report.progress;
      return { isPaused, bytes: isUnderWay ? bytesTotal - bytes : 0 };
    });
    this.#worker = this.#job.worker({ retryLongestMs, work: () => this.#work() });
    this.#row = new IntegrityRow({ disk, log, name: "scrub" });
    const row = this.#row.read();
    const stored = row && decodeProgress(row);
    this.#isStored = stored !== undefined;
    // A non-empty store that was never scrubbed is due now.
    this.#progress = stored ?? { ...initialProgress, sinceMs: this.#bytesTotal() > 0 ? 0 : clock.wallMs() };
  }

  get report(): ScrubReport {
    const { isPaused, isUnderWay, bytesTotal, bytes } = this.#progress;
    return {
      state: isPaused ? "paused" : isUnderWay ? "running" : "idle",
      // The total is only an estimate, and more may have been written since it was made.
      progress: { ...this.#progress, bytesTotal: Math.max(bytesTotal, bytes) },
      bytesPerSecond: this.#bytesPerSecond(),
    };
  }

  /**
   * Starts or resumes a pass; a running one continues. The returned state is durable.
   *
   * @param request.bytesPerSecond 0 spreads a pass over the period
   * @param by who requested it, for the event log
   * @throws QuorumError `invalid_argument`: a rate out of bounds
   */
  start(request: { readonly bytesPerSecond: number; readonly restart: boolean }, by?: string): Promise<ScrubReport> {
    const { bytesPerSecond, restart } = request;
    if (bytesPerSecond !== 0 && !(Number.isSafeInteger(bytesPerSecond) && bytesPerSecond >= bytesPerSecondMin)) {
      const message = `the scrub rate must be at least ${bytesPerSecondMin} bytes per second, or 0 to follow the scrub period; got ${bytesPerSecond}`;
      return Promise.reject(invalidArgument(message));
    }
    return this.#command(async () => {
      if (restart || !this.#progress.isUnderWay) await this.#beginPass(bytesPerSecond, by);
      else this.#progress = { ...this.#progress, isPaused: false, bytesPerSecond };
    });
  }

  /** Pauses the current pass and prevents new ones, across restarts, until {@link start}. Durable when it resolves. */
  pause(): Promise<ScrubReport> {
    return this.#command(() => (this.#progress = { ...this.#progress, isPaused: true }));
  }

  /** Stops after the current step; the pass resumes when the node restarts. Idempotent. */
  close(): Promise<void> {
    this.#interrupt.abort();
    return (this.#closing ??= this.#worker.close().then(() =>
      this.#turns.run(async () => {
        // Ignore a failed save: the node may be closing because its disk failed.
        if (this.#progress.isUnderWay) await this.#save().catch(noop);
      }),
    ));
  }

  #command(change: () => unknown): Promise<ScrubReport> {
    this.#interrupt.abort();
    const done = this.#turns.run(async () => {
      if (this.#closing) throw new QuorumError({ code: "unavailable", message: "the node is stopping" });
      await change();
      await this.#save();
      return this.report;
    });
    this.#worker.wake();
    return done;
  }

  async #work(): Promise<boolean> {
    // Before waiting for the turn, so that a command that is queued behind this pass interrupts it.
    const { signal } = (this.#interrupt = new AbortController());
    await this.#turns.run(async () => {
      if (!this.#isStored) await this.#save();
      while (!signal.aborted && this.#isPassDue()) {
        if (!this.#progress.isUnderWay) await this.#beginPass(0);
        if (await this.#step(signal)) await this.#complete();
      }
    });
    return true;
  }

  /** If not, schedules another check. */
  #isPassDue(): boolean {
    const { clock, periodMs } = this.#options;
    const { isPaused, isUnderWay, sinceMs } = this.#progress;
    if (isPaused || isUnderWay || periodMs === 0) return isUnderWay && !isPaused;
    // Negative if the clock was set back. A large jump makes a pass due, since it could otherwise delay it for years.
    const elapsedMs = clock.wallMs() - sinceMs;
    if (Math.abs(elapsedMs) >= periodMs) return true;
    this.#worker.wakeWithin(Math.min(periodMs - elapsedMs, timerMsMax));
    return false;
  }

  async #beginPass(bytesPerSecond: number, by?: string): Promise<void> {
    const { walks, clock, log, events } = this.#options;
    for (const walk of walks) await walk.prefetchSample?.();
    const wallMs = clock.wallMs();
    this.#progress = {
      ...initialProgress,
      isUnderWay: true,
      sinceMs: wallMs,
      startedAtMs: wallMs,
      endedAtMs: this.#progress.endedAtMs,
      bytesPerSecond,
      bytesTotal: this.#bytesTotal(),
    };
    const bytes = this.#progress.bytesTotal;
    log.info("scrub.started", { bytesTotal: bytes, bytesPerSecond: this.#bytesPerSecond() });
    if (by === undefined) events.notice("scrub.started", `checking ${bytes} bytes`, { bytes });
    else events.notice("scrub.started", `checking ${bytes} bytes; started by ${by}`, { bytes, by });
  }

  /** @returns whether the pass is complete */
  async #step(signal: AbortSignal): Promise<boolean> {
    const { walk: walkIndex, after } = this.#progress;
    const walk = this.#options.walks[walkIndex];
    if (!walk) return true;
    const step = await walk.step(after, signal);
    // The step may have been cut short.
    if (signal.aborted) return false;
    this.#progress = {
      ...this.#progress,
      records: this.#progress.records + step.records,
      chunks: this.#progress.chunks + step.chunks,
      bytes: this.#progress.bytes + step.bytes,
      walk: step.after ? walkIndex : walkIndex + 1,
      after: step.after ?? initialProgress.after,
    };
    const bytesPerSecond = this.#bytesPerSecond();
    const waitMs = (step.bytes / bytesPerSecond) * 1000;
    if (this.#options.clock.nowMs() + waitMs - this.#savedAtMs >= saveEveryMs) await this.#save();
    await this.#job.spend(step.bytes, signal, step.records + step.chunks);
    await new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
    return false;
  }

  async #complete(): Promise<void> {
    const { clock, log, events, onScrubbed } = this.#options;
    const { records, chunks, bytes, startedAtMs } = this.#progress;
    const endedAtMs = clock.wallMs();
    const finalProgress = { ...this.#progress, isUnderWay: false, endedAtMs, bytesTotal: bytes };
    // Save before reporting completion: the damage counts are committed ahead of this write.
    await this.#save(finalProgress);
    this.#progress = finalProgress;
    const elapsedMs = endedAtMs - startedAtMs;
    log.info("scrub.completed", { records, chunks, bytes, elapsedMs });
    const message = `checked ${records} records and ${chunks} chunks in ${Math.round(elapsedMs / 1000)} s`;
    events.notice("scrub.completed", message, { records, chunks, bytes, elapsed_ms: elapsedMs });
    onScrubbed();
  }

  async #save(progress = this.#progress): Promise<void> {
    this.#savedAtMs = this.#options.clock.nowMs();
    await this.#options.disk.commit([this.#row.write(encodeProgress(progress))]);
    this.#isStored = true;
  }

  #bytesTotal(): number {
    return this.#options.walks.reduce((sum, walk) => sum + walk.bytes(), 0);
  }

  #bytesPerSecond(): number {
    const { bytesPerSecond, bytesTotal } = this.#progress;
    if (bytesPerSecond > 0) return bytesPerSecond;
    const periodMs = this.#options.periodMs === 0 ? scrubPeriodMsDefault : this.#options.periodMs;
    return Math.max(bytesPerSecondFloor, Math.ceil((bytesTotal / periodMs) * 1000));
  }
}
