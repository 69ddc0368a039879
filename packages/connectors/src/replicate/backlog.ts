import type { Clock, QuorumError } from "@quorumfs/core";
import { strongerProof, type Task } from "./target.js";

// The limit for paths that are ready: enough to keep the workers busy, and few enough that a change does not wait long
// behind a full pass.
const readyMax = 500;
/** The limit for all paths, including those that wait for a retry. All of them are written to the state file. */
export const backlogMax = 10_000;

export interface PendingTask extends Task {
  /** The target may lack changes to this path that were made after this time (ms since 1970). */
  sinceMs: number;
}

export interface BacklogEntry extends PendingTask {
  /** When the path changed again during the current attempt, if it did. */
  changedAgainAtMs?: number | undefined;
  failures: number;
  error?: QuorumError | undefined;
}

export interface BacklogOptions {
  readonly parallel: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /**
   * Must not reject.
   *
   * @returns undefined on success, otherwise the delay until the next attempt, or Infinity to give up
   */
  readonly attempt: (entry: BacklogEntry) => Promise<number | undefined>;
}

/**
 * The paths that may differ between source and target. Each is worked on by one worker at a time, and stays here until
 * an attempt that began after its last change has succeeded. So a large or failing file does not hold up the others.
 */
export class Backlog {
  readonly #options: BacklogOptions;
  readonly #entries = new Map<string, BacklogEntry>();
  readonly #ready = new Set<BacklogEntry>();
  readonly #running = new Set<BacklogEntry>();
  /** Entries that are waiting for a retry, each with the function that cancels its timer. */
  readonly #retryTimers = new Map<BacklogEntry, () => void>();
  readonly #waiters: (() => void)[] = [];

  constructor(options: BacklogOptions) {
    this.#options = options;
    options.signal.addEventListener("abort", () => this.#advance(), { once: true });
  }

  get entries(): readonly BacklogEntry[] {
    return [...this.#entries.values()];
  }

  add(task: PendingTask): void {
    const entry = this.#entries.getOrInsert(task.path, { ...task, failures: 0 });
    entry.proof = strongerProof(entry.proof, task.proof);
    entry.sinceMs = Math.min(entry.sinceMs, task.sinceMs);
    if (this.#running.has(entry)) entry.changedAgainAtMs = Math.min(entry.changedAgainAtMs ?? Infinity, task.sinceMs);
    else this.#enqueue(entry);
  }

  /** Resolves when more may be added. Rejects once the signal is aborted. */
  waitForRoom(): Promise<void> {
    return this.#until(() => this.#ready.size < readyMax && this.#entries.size < backlogMax);
  }

  /** Resolves when all paths are done or have failed for good. Rejects once the signal is aborted. */
  drained(): Promise<void> {
    return this.#until(() => this.#ready.size + this.#running.size + this.#retryTimers.size === 0);
  }

  #enqueue(entry: BacklogEntry): void {
    this.#retryTimers.get(entry)?.();
    this.#retryTimers.delete(entry);
    this.#ready.add(entry);
    this.#advance();
  }

  #advance(): void {
    for (const entry of this.#ready) {
      if (this.#running.size >= this.#options.parallel || this.#options.signal.aborted) break;
      this.#ready.delete(entry);
      this.#running.add(entry);
      void this.#work(entry);
    }
    for (const wake of this.#waiters.splice(0)) wake();
  }

  async #work(entry: BacklogEntry): Promise<void> {
    const { attempt, clock } = this.#options;
    const retryMs = await attempt(entry);
    const { changedAgainAtMs } = entry;
    entry.changedAgainAtMs = undefined;
    this.#running.delete(entry);
    if (changedAgainAtMs !== undefined) {
      if (retryMs === undefined) entry.sinceMs = changedAgainAtMs;
      this.#ready.add(entry);
    } else if (retryMs === undefined) this.#entries.delete(entry.path);
    else if (retryMs !== Infinity)
      this.#retryTimers.set(
        entry,
        clock.after(retryMs, () => this.#enqueue(entry)),
      );
    this.#advance();
  }

  async #until(condition: () => boolean): Promise<void> {
    const { signal } = this.#options;
    while (!signal.aborted && !condition()) await new Promise<void>((resolve) => this.#waiters.push(resolve));
    signal.throwIfAborted();
  }
}
