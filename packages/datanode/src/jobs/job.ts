import { type CancelSignal, type Clock, type Log, RateLimiter } from "@quorumfs/core";
import { JobState, type JobStatus } from "@quorumfs/proto";
import { type Priority, shareWhenBusy, type Throttle } from "./throttle.js";
import { Worker, type WorkerOptions } from "./worker.js";

/** After less work than this, checking the client load is not worthwhile. A longer gap was mostly idle time. */
const workedMsMin = 10;
const workedMsMax = 250;

/** The rate is an average over about this time. Over less than the minimum, it would reflect only the first items. */
const rateWindowMs = 10_000;
const rateWindowMsMin = 500;

/** An amount of work. A job that does not know one of the two leaves it out. */
export interface Work {
  readonly items?: number;
  readonly bytes?: number;
}

export interface Backlog extends Work {
  /** Stopped by the operator. */
  readonly isPaused?: boolean;
  /** For a backlog that is counted in other units than the rate; 0 if unknown. */
  readonly remainingMs?: number;
  /** What blocks the work right now; empty if nothing does. */
  readonly obstacle?: string;
}

/** A job's own upper limits, which apply besides the throttle's. */
export interface JobLimit {
  readonly itemsPerSecond?: number;
  readonly bytesPerSecond?: number;
}

export interface JobOptions {
  readonly name: string;
  readonly priority: Priority;
  readonly throttle: Throttle;
  readonly clock: Clock;
  readonly log: Log;
}

/** One kind of background work on a node: runs its passes, paces them, and keeps what the operator is shown of them. */
export class Job {
  /** Upkeep drops to a fifth of these while the node is busy. */
  limit: () => JobLimit = () => ({});
  readonly workers: Worker[] = [];
  readonly #options: JobOptions;
  readonly #itemLimiter: RateLimiter;
  readonly #byteLimiter: RateLimiter;
  readonly #backlogs: (() => Backlog)[] = [];
  /** Recent work, and the time that it took; both fade with age. */
  #recent = { items: 0, bytes: 0, ms: 0, atMs: -Infinity };
  #restedAtMs: number;
  #lastError = { lastError: "", lastErrorAtMs: 0 };

  constructor(options: JobOptions) {
    const { priority, throttle, clock } = options;
    this.#options = options;
    const limiterOf = (unit: keyof JobLimit) =>
      new RateLimiter(clock, () => {
        const rate = this.limit()[unit] ?? Infinity;
        return priority === "upkeep" && throttle.isBusy() ? rate * shareWhenBusy : rate;
      });
    this.#itemLimiter = limiterOf("itemsPerSecond");
    this.#byteLimiter = limiterOf("bytesPerSecond");
    this.#restedAtMs = clock.nowMs();
  }

  get status(): JobStatus {
    const backlogs = this.#backlogs.map((backlog) => backlog());
    const backlogItems = backlogs.reduce((sum, { items = 0 }) => sum + items, 0);
    const backlogBytes = backlogs.reduce((sum, { bytes = 0 }) => sum + bytes, 0);
    for (const { obstacle = "" } of backlogs) if (obstacle !== this.#lastError.lastError) this.fail(obstacle);
    const has = (wanted: Worker["state"]) => this.workers.some((worker) => worker.state === wanted);
    let state: JobState = JobState.JOB_STATE_IDLE;
    if (backlogs.some(({ isPaused }) => isPaused)) state = JobState.JOB_STATE_PAUSED;
    else if (has("running")) state = JobState.JOB_STATE_RUNNING;
    else if (has("unfinished") || backlogItems + backlogBytes > 0) state = JobState.JOB_STATE_WAITING;
    const isActive = state === JobState.JOB_STATE_RUNNING || state === JobState.JOB_STATE_WAITING;
    const { items, bytes, ms } = this.#faded();
    const seconds = ms >= rateWindowMsMin && isActive ? ms / 1000 : Infinity;
    const share = backlogBytes > 0 && bytes > 0 ? backlogBytes / bytes : backlogItems / items;
    const estimateMs =
      backlogs.find(({ remainingMs }) => remainingMs !== undefined)?.remainingMs ?? share * seconds * 1000;
    return {
      name: this.#options.name,
      state,
      backlogItems,
      backlogBytes,
      itemsPerSecond: items / seconds,
      bytesPerSecond: bytes / seconds,
      remainingMs: Number.isSafeInteger(Math.ceil(estimateMs)) ? Math.ceil(estimateMs) : 0,
      ...this.#lastError,
    };
  }

  /** A worker for this job, which starts and closes with the node's jobs. Its name defaults to the job's. */
  worker(options: Pick<WorkerOptions, "work" | "retryLongestMs" | "firstAfterMs"> & { name?: string }): Worker {
    const worker = new Worker({ ...this.#options, ...options, onFailure: (reason) => this.fail(reason) });
    this.workers.push(worker);
    return worker;
  }

  /** Adds a source of the backlog. It must be cheap to read. */
  watch(backlog: () => Backlog): void {
    this.#backlogs.push(backlog);
  }

  /** Tells the operator what keeps this job from finishing. An empty reason is ignored. */
  fail(reason: string): void {
    if (reason !== "") this.#lastError = { lastError: reason, lastErrorAtMs: Math.trunc(this.#options.clock.wallMs()) };
  }

  /** Counts one step of work, and resolves when the next may start, or when `signal` is aborted. Calls may overlap. */
  async spend(bytes: number, signal: CancelSignal, items = 1): Promise<void> {
    const { priority, throttle } = this.#options;
    await Promise.all([
      this.#itemLimiter.spend(items, signal),
      this.#byteLimiter.spend(bytes, signal),
      throttle.spend(priority, bytes, signal),
    ]);
    this.count({ items, bytes });
  }

  /** Counts work that {@link spend} has not counted. */
  count({ items = 0, bytes = 0 }: Work): void {
    const recent = this.#faded();
    const atMs = this.#options.clock.nowMs();
    this.#recent = { items: recent.items + items, bytes: recent.bytes + bytes, ms: recent.ms, atMs };
  }

  /** Call it regularly in a scan. Waits while the node is busy, up to four times as long as the work took. */
  async yieldToClients(signal: CancelSignal): Promise<void> {
    const { throttle, clock } = this.#options;
    const workedMs = clock.nowMs() - this.#restedAtMs;
    if (workedMs < workedMsMin) return;
    await throttle.rest(Math.min(workedMs, workedMsMax), signal);
    this.#restedAtMs = clock.nowMs();
  }

  /** After a window without work, the average starts anew. */
  #faded(): { readonly items: number; readonly bytes: number; readonly ms: number } {
    const { items, bytes, ms, atMs } = this.#recent;
    const sinceMs = this.#options.clock.nowMs() - atMs;
    if (sinceMs > rateWindowMs * 2) return { items: 0, bytes: 0, ms: 0 };
    const weight = Math.exp(-sinceMs / rateWindowMs);
    return { items: items * weight, bytes: bytes * weight, ms: ms * weight + rateWindowMs * (1 - weight) };
  }
}
