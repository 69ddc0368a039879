import { backOffMs, type Clock, pause, QuorumError, type Random } from "@quorumfs/core";
import type { Reporter } from "../reporter.js";

const outageBackOff = { firstMs: 250, longestMs: 10_000 };
// For errors that need an operator, such as a missing permission or a name that the target rejects.
const refusalBackOff = { firstMs: 1000, longestMs: 10 * 60_000 };
/** With `once`, give up after this many attempts. */
export const onceAttemptsMax = 3;
const reportEveryMs = 30_000;

export interface RetriesOptions {
  /** Give up after a few attempts, instead of retrying forever. */
  readonly once: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly signal: AbortSignal;
  readonly reporter: Reporter;
}

/**
 * Whether the error is temporary. An unknown outcome is safe to retry, because the next attempt checks the target
 * first.
 */
export function isOutage({ retryable, code }: QuorumError): boolean {
  return retryable || code === "unknown_outcome" || code === "cancelled";
}

/** Decides when a replication retries, and reports its failures. */
export class Retries {
  readonly #options: RetriesOptions;
  #reportedAtMs = -Infinity;

  constructor(options: RetriesOptions) {
    this.#options = options;
  }

  /** Reports a failure. @returns the time until the next attempt; Infinity for none */
  delayMs(error: QuorumError, failures: number): number {
    const { once, random, signal, reporter } = this.#options;
    if (signal.aborted || (once && failures >= onceAttemptsMax)) return Infinity;
    if (isOutage(error)) this.reportOutage(error);
    // A single refusal may be a race with another write.
    else if (!once && failures > 1) reporter.problem(error);
    return backOffMs(failures, once || isOutage(error) ? outageBackOff : refusalBackOff, random);
  }

  /** Rate-limited, because an outage fails thousands of operations with the same error. */
  reportOutage({ code, message }: QuorumError): void {
    const { clock, reporter } = this.#options;
    if (clock.nowMs() - this.#reportedAtMs < reportEveryMs) return;
    this.#reportedAtMs = clock.nowMs();
    reporter.problem(new QuorumError({ code, message: `${message} (retrying)` }));
  }

  /** Retries a step for as long as an outage lasts. */
  async retryThroughOutage<T>(step: () => Promise<T>): Promise<T> {
    const { clock, signal } = this.#options;
    for (let failures = 1; ; failures += 1) {
      signal.throwIfAborted();
      try {
        return await step();
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        const delayMs = isOutage(error) ? this.delayMs(error, failures) : Infinity;
        if (delayMs === Infinity) throw error;
        await pause(clock, delayMs, signal);
      }
    }
  }
}
