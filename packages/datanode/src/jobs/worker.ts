import { setMaxListeners } from "node:events";
import { BackOff, type CancelTimer, type Clock, type Log, QuorumError } from "@quorumfs/core";

// An unreachable node usually returns within seconds; the back-off limits the cost of one that never does.
const retryFirstMs = 500;
const retryLongestMsDefault = 5_000;

export interface WorkerOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** The worker's name in the log. */
  readonly name: string;
  /** The longest delay before a retry. Default: 5 s. */
  readonly retryLongestMs?: number;
  /** The delay from the start to the first pass; with Infinity, that waits for a wake-up. Default: none. */
  readonly firstAfterMs?: number;
  readonly onFailure: (reason: string) => void;
  /** Runs one pass. @returns whether all work is done; if not, the pass is retried after a delay */
  readonly work: (signal: AbortSignal) => Promise<boolean>;
}

/** Runs passes one at a time, whenever there may be work. */
export class Worker {
  /** Of the last pass. */
  state: "running" | "done" | "unfinished" = "done";
  readonly #options: WorkerOptions;
  readonly #stop = new AbortController();
  #isStarted = false;
  /** Whether something has changed since the current pass began. */
  #isDue = false;
  #running: Promise<void> | undefined;
  readonly #backOff: BackOff;
  #cancelRetry: CancelTimer | undefined;
  #alarm: { readonly atMs: number; readonly cancel: CancelTimer } | undefined;

  constructor(options: WorkerOptions) {
    this.#options = options;
    this.#backOff = new BackOff({ firstMs: retryFirstMs, longestMs: options.retryLongestMs ?? retryLongestMsDefault });
    // A pass may do dozens of things at a time, and each adds a listener.
    setMaxListeners(0, this.#stop.signal);
  }

  /** Idempotent. */
  start(delayMs = this.#options.firstAfterMs ?? 0): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    if (delayMs === 0 || this.#isDue) this.wake();
    else this.wakeWithin(delayMs);
  }

  /** Wakes the worker after a delay, or earlier if another call has asked for that. */
  wakeWithin(delayMs: number, timers: Pick<Clock, "after"> = this.#options.clock): void {
    const { clock } = this.#options;
    const atMs = clock.nowMs() + delayMs;
    if (atMs >= (this.#alarm?.atMs ?? Infinity) || this.#stop.signal.aborted) return;
    this.#alarm?.cancel();
    const cancel = timers.after(delayMs, () => {
      this.#alarm = undefined;
      this.#run();
    });
    this.#alarm = { atMs, cancel };
  }

  /** Runs a pass now, or after the current one. */
  wake(): void {
    this.#backOff.reset();
    this.#run();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.#alarm?.cancel();
    this.#cancelRetry?.();
    await this.#running;
  }

  #run(): void {
    this.#isDue = true;
    if (!this.#isStarted || this.#running || this.#stop.signal.aborted) return;
    this.#cancelRetry?.();
    this.#running = this.#runWhileDue().finally(() => {
      this.#running = undefined;
      if (this.#isDue) this.#run();
    });
  }

  async #runWhileDue(): Promise<void> {
    const { signal } = this.#stop;
    while (this.#isDue && !signal.aborted) {
      this.#isDue = false;
      this.state = "running";
      this.state = (await this.#runPass()) ? "done" : "unfinished";
    }
    if (this.state === "done" || signal.aborted) return;
    this.#cancelRetry = this.#options.clock.after(this.#backOff.nextMs(), () => this.#run());
  }

  async #runPass(): Promise<boolean> {
    const { name, log, work, onFailure } = this.#options;
    try {
      return await work(this.#stop.signal);
    } catch (thrown) {
      if (this.#stop.signal.aborted) return false;
      const { message: reason } = QuorumError.from(thrown);
      onFailure(reason);
      log.warn(`${name}.failed`, { reason });
      return false;
    }
  }
}
