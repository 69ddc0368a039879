import { assert } from "../assert.js";
import { QuorumError, type QuorumErrorOptions } from "../errors.js";
import type { CancelSignal } from "../ports/network.js";

export interface SemaphoreOptions {
  /** How many units may be held at once: tasks, bytes, or whatever is scarce. */
  readonly unitsMax: number;
  /**
   * How many callers may wait; further ones are refused. Unlimited by default, for callers that are bounded elsewhere.
   */
  readonly waitingMax?: number;
  /** The message and details of the `resource_exhausted` error that a refused caller gets. */
  readonly refusal?: Pick<QuorumErrorOptions, "message" | "details">;
}

interface Waiter {
  readonly units: number;
  readonly enter: () => void;
  readonly refuse: (error: QuorumError) => void;
}

/**
 * A weighted semaphore with a strict FIFO queue: small requests never overtake a large one, which they could otherwise
 * starve.
 */
export class Semaphore {
  readonly #unitsMax: number;
  readonly #waitingMax: number;
  readonly #refusal: Pick<QuorumErrorOptions, "message" | "details"> | undefined;
  readonly #waiting = new Set<Waiter>();
  #taken = 0;
  #closed: QuorumError | undefined;

  constructor({ unitsMax, waitingMax = Infinity, refusal }: SemaphoreOptions) {
    this.#unitsMax = unitsMax;
    this.#waitingMax = waitingMax;
    this.#refusal = refusal;
  }

  /** The units that are currently held. */
  get taken(): number {
    return this.#taken;
  }

  /** The number of waiting callers. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * Waits until `units` are free, and takes them.
   *
   * @returns an idempotent function that releases them
   * @throws QuorumError `resource_exhausted` if the queue is full; `cancelled` if `signal` aborts the wait; the reason
   *   given to {@link close}
   */
  async acquire(units = 1, signal?: CancelSignal): Promise<() => void> {
    await this.#take(units, signal);
    let isTaken = true;
    return () => {
      if (!isTaken) return;
      isTaken = false;
      this.#release(units);
    };
  }

  /** Runs a task with one unit. @throws as {@link acquire}, and what the task throws */
  async run<Result>(task: () => Promise<Result>, signal?: CancelSignal): Promise<Result> {
    await this.#take(1, signal);
    try {
      return await task();
    } finally {
      this.#release(1);
    }
  }

  /** Resolves when all current holders and waiters have released their units. */
  async settled(): Promise<void> {
    if (this.#taken === 0) return;
    await this.#wait(this.#unitsMax, undefined);
    this.#release(this.#unitsMax);
  }

  /** Rejects all current and future waiters. Idempotent. */
  close(reason: QuorumError): void {
    this.#closed ??= reason;
    for (const { refuse } of [...this.#waiting]) refuse(reason);
  }

  async #take(units: number, signal: CancelSignal | undefined): Promise<void> {
    assert(units <= this.#unitsMax, "more units were requested than the semaphore has");
    if (this.#closed) throw this.#closed;
    if (signal?.aborted === true) throw cancelled();
    if (this.#waiting.size === 0 && this.#taken + units <= this.#unitsMax) {
      this.#taken += units;
      return;
    }
    if (this.#waiting.size >= this.#waitingMax) throw this.#queueFullError();
    await this.#wait(units, signal);
  }

  #wait(units: number, signal: CancelSignal | undefined): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const leaveQueue = (): void => {
        this.#waiting.delete(waiting);
        signal?.removeEventListener("abort", abandon);
      };
      const waiting: Waiter = {
        units,
        enter: () => {
          leaveQueue();
          this.#taken += units;
          resolve();
        },
        refuse: (error) => {
          leaveQueue();
          reject(error);
        },
      };
      const abandon = (): void => {
        waiting.refuse(cancelled());
        // The waiters behind the one that gave up may fit now.
        this.#admit();
      };
      this.#waiting.add(waiting);
      signal?.addEventListener("abort", abandon, { once: true });
    });
  }

  #release(units: number): void {
    this.#taken -= units;
    this.#admit();
  }

  #admit(): void {
    for (const waiting of this.#waiting) {
      if (this.#taken + waiting.units > this.#unitsMax) return;
      waiting.enter();
    }
  }

  #queueFullError(): QuorumError {
    const message = `${this.#waitingMax} requests are already waiting; try again later`;
    return new QuorumError({ code: "resource_exhausted", message, ...this.#refusal });
  }
}

function cancelled(): QuorumError {
  return new QuorumError({ code: "cancelled", message: "cancelled by the caller while waiting" });
}
