/**
 * Limits retries to a fraction of the traffic, so that clients do not multiply the load on an overloaded cluster (the
 * idea is Finagle's `RetryBudget`). Every operation deposits part of a token, and every retry of a slow or refused
 * attempt withdraws one. Failing over from an unreachable node is free, since it adds no load.
 *
 * Bursts are allowed: when a busy node hangs, all of its pending operations need a retry at once.
 */

// Half of the maximum concurrent operations (client.ts): the share affected when one of two replicas hangs.
const burst = 512;
// Tokens also accrue over time, so that a mostly idle client can always retry a single failure.
const refillPerSecond = 10;

/** One retry for every five operations. */
export const retriesPerOperation = 0.2;
/** At most one read in ten is hedged; normally the hedge delay makes it one in twenty. */
export const hedgesPerRead = 0.1;

export class RetryBudget {
  readonly #perOperation: number;
  #tokens = burst;
  #refilledAtMs: number;

  constructor(nowMs: number, perOperation: number = retriesPerOperation) {
    this.#refilledAtMs = nowMs;
    this.#perOperation = perOperation;
  }

  /** Called when an operation starts. */
  deposit(): void {
    if (this.#tokens < burst) this.#tokens += this.#perOperation;
  }

  /** @returns whether the retry may go ahead now */
  withdraw(nowMs: number): boolean {
    const elapsedMs = nowMs - this.#refilledAtMs;
    this.#refilledAtMs = nowMs;
    this.#tokens = Math.min(burst, this.#tokens + (elapsedMs * refillPerSecond) / 1000);
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }
}
