import { CancelSource, QuorumError, type Semaphore } from "@quorumfs/core";
import type { AbortListeners } from "../operation/abort-listeners.js";

/**
 * The cancellation scope of one transfer. It lasts until the transfer completes or fails, its signal aborts, or the
 * client closes. Parts of the transfer can check it or subscribe to its end. The first error wins.
 */
export class Lifetime {
  #error: QuorumError | undefined;
  #ended = false;
  readonly #listeners = new Set<(error: QuorumError) => void>();
  readonly #cleanup: (() => void)[] = [];

  get ended(): boolean {
    return this.#ended;
  }

  /** @throws QuorumError the error that ended it, if any */
  check(): void {
    if (this.#error) throw this.#error;
  }

  /** Ends the lifetime with an error. Idempotent. */
  end(error: QuorumError): void {
    if (this.#ended) return;
    this.#error = error;
    this.#finish();
    for (const listener of [...this.#listeners]) listener(error);
    this.#listeners.clear();
  }

  /** Marks the transfer as completed: listeners are not called, and later errors are ignored. Idempotent. */
  done(): void {
    if (this.#ended) return;
    this.#finish();
    this.#listeners.clear();
  }

  #finish(): void {
    this.#ended = true;
    for (const cleanup of this.#cleanup) cleanup();
  }

  /**
   * Calls `listener` once if this ends with an error.
   * @returns a function that removes the listener
   */
  onEnd(listener: (error: QuorumError) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Runs `cleanup` at the end, on success or failure. */
  finally(cleanup: () => void): void {
    if (this.#ended) cleanup();
    else this.#cleanup.push(cleanup);
  }

  /** Runs `action` in a child lifetime, which ends when `action` settles or this lifetime ends. */
  async withChild<Result>(action: (child: Lifetime) => Promise<Result>): Promise<Result> {
    const child = new Lifetime();
    const unsubscribe = this.onEnd((error) => child.end(error));
    try {
      this.check();
      return await action(child);
    } finally {
      child.done();
      unsubscribe();
    }
  }

  /** Like `promise`, but rejects as soon as this lifetime ends; the promise then continues unobserved. */
  race<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const unsubscribe = this.onEnd(reject);
      promise.then(
        (value) => {
          unsubscribe();
          resolve(value);
        },
        (thrown: unknown) => {
          unsubscribe();
          reject(QuorumError.from(thrown));
        },
      );
      if (this.#error) reject(this.#error);
    });
  }

  /**
   * Runs `action` with one unit of a semaphore.
   * @throws QuorumError the error that ended this lifetime during the wait
   */
  async within<Result>(semaphore: Semaphore, action: () => Promise<Result>): Promise<Result> {
    this.check();
    const cancelWait = new CancelSource();
    const unsubscribe = this.onEnd((error) => cancelWait.abort(error));
    try {
      return await semaphore.run(action, cancelWait);
    } catch (thrown) {
      this.check();
      throw thrown;
    } finally {
      unsubscribe();
    }
  }
}

/** The lifetimes of a client's running transfers. */
export class Lifetimes {
  readonly #abortListeners: AbortListeners;
  readonly #running = new Set<Lifetime>();

  constructor(abortListeners: AbortListeners) {
    this.#abortListeners = abortListeners;
  }

  /** @param title for the error with which `signal` ends the lifetime */
  start(title: string, signal: AbortSignal | undefined): Lifetime {
    const lifetime = new Lifetime();
    this.#running.add(lifetime);
    lifetime.finally(() => this.#running.delete(lifetime));
    if (!signal) return lifetime;
    const abort = (): void =>
      lifetime.end(new QuorumError({ code: "cancelled", message: `${title} was cancelled`, cause: signal.reason }));
    if (signal.aborted) abort();
    else {
      this.#abortListeners.add(signal, abort);
      lifetime.finally(() => this.#abortListeners.remove(signal, abort));
    }
    return lifetime;
  }

  /** Runs `action` in a new lifetime, which ends with it. */
  async run<Result>(
    title: string,
    signal: AbortSignal | undefined,
    action: (lifetime: Lifetime) => Promise<Result>,
  ): Promise<Result> {
    const lifetime = this.start(title, signal);
    try {
      const result = await action(lifetime);
      lifetime.done();
      return result;
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      lifetime.end(error);
      throw error;
    }
  }

  endAll(error: QuorumError): void {
    for (const lifetime of [...this.#running]) lifetime.end(error);
  }
}
