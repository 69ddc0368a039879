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
  readonly #waiters = new Set<Waiter>();
  #unitsTaken = 0;
  #closeReason: QuorumError | undefined;

  constructor({ unitsMax, waitingMax = Infinity, refusal }: SemaphoreOptions) {
    this.#unitsMax = unitsMax;
    this.#waitingMax = waitingMax;
    this.#refusal = refusal;
  }

  /** The units that are currently held. */
  get taken(): number {
    return this.#unitsTaken;
  }

  /** The number of waiting callers. */
  get waiting(): number {
    return this.#waiters.size;
  }

  /**
   * Waits until `units` are free, and takes them.
   *
   * @returns an idempotent function that releases them
   * @throws QuorumError `resource_exhausted` if the queue is full; `cancelled` if `signal` aborts the wait; the reason
   *   given to {@link close}
   */
  acquire(units = 1, signal?: CancelSignal): Promise<() => void> {
    return new Promise((resolve, reject) => {
      const release = this.tryAcquire(units, signal);
      if (release) return resolve(release);
      if (this.#waiters.size >= this.#waitingMax) throw this.#queueFullError();
      this.#wait(units, signal, { onEnter: () => resolve(this.#releaserOf(units)), onRefused: reject });
    });
  }

  /** Like {@link acquire}, but returns undefined instead of waiting. */
  tryAcquire(units = 1, signal?: CancelSignal): (() => void) | undefined {
    assert(units <= this.#unitsMax, "more units were requested than the semaphore has");
    if (this.#closeReason) throw this.#closeReason;
    if (signal?.aborted === true) throw cancelledError();
    if (this.#waiters.size > 0 || this.#unitsTaken + units > this.#unitsMax) return undefined;
    this.#unitsTaken += units;
    return this.#releaserOf(units);
  }

  /** Runs a task with one unit. @throws as {@link acquire}, and what the task throws */
  async run<Result>(task: () => Promise<Result>, signal?: CancelSignal): Promise<Result> {
    const release = await this.acquire(1, signal);
    try {
      return await task();
    } finally {
      release();
    }
  }

  /** Resolves when all current holders and waiters have released their units. */
  async settled(): Promise<void> {
    if (this.#unitsTaken === 0) return;
    await new Promise<void>((onEnter, onRefused) => this.#wait(this.#unitsMax, undefined, { onEnter, onRefused }));
    this.#release(this.#unitsMax);
  }

  /** Rejects all current and future waiters. Idempotent. */
  close(reason: QuorumError): void {
    this.#closeReason ??= reason;
    for (const { refuse } of [...this.#waiters]) refuse(reason);
  }

  #releaserOf(units: number): () => void {
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#release(units);
    };
  }

  #wait(
    units: number,
    signal: CancelSignal | undefined,
    { onEnter, onRefused }: { readonly onEnter: () => void; readonly onRefused: (error: QuorumError) => void },
  ): void {
    const leaveQueue = (): void => {
      this.#waiters.delete(waiter);
      signal?.removeEventListener("abort", abandon);
    };
    const waiter: Waiter = {
      units,
      enter: () => {
        leaveQueue();
        this.#unitsTaken += units;
        onEnter();
      },
      refuse: (error) => {
        leaveQueue();
        onRefused(error);
      },
    };
    const abandon = (): void => {
      waiter.refuse(cancelledError());
      // The waiters behind the one that gave up may fit now.
      this.#admit();
    };
    this.#waiters.add(waiter);
    signal?.addEventListener("abort", abandon, { once: true });
  }

  #release(units: number): void {
    this.#unitsTaken -= units;
    this.#admit();
  }

  #admit(): void {
    for (const waiter of this.#waiters) {
      if (this.#unitsTaken + waiter.units > this.#unitsMax) return;
      waiter.enter();
    }
  }

  #queueFullError(): QuorumError {
    const message = `${this.#waitingMax} requests are already waiting; try again later`;
    return new QuorumError({ code: "resource_exhausted", message, ...this.#refusal });
  }
}

function cancelledError(): QuorumError {
  return new QuorumError({ code: "cancelled", message: "cancelled by the caller while waiting" });
}
