import { backOffMs, type Clock, pause, QuorumError, type Random } from "@quorumfs/core";
import { S3Refusal } from "./s3-refusal.js";

const backOff = { firstMs: 300, longestMs: 15_000 };
const attemptsMax = {
  /** About half a minute, in which a store can restart, or adapt to the load. */
  outage: 8,
  /** Stores also answer 500 to a name that they can never store. */
  internalError: 5,
  /** A wrong address, or a store that stays down, must not cost half a minute for each request. */
  hopeless: 2,
};

export interface S3RetriesOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Ends the retries, but not a request. */
  readonly signal: AbortSignal;
  readonly onRetry?: (error: QuorumError) => void;
}

/** When a request to an S3 store is repeated. The connections to one store share an instance. */
export class S3Retries {
  readonly #options: S3RetriesOptions;
  /** `down`: a request has used up its attempts, and none has got through since. */
  #state: "unknown" | "up" | "down" = "unknown";

  constructor(options: S3RetriesOptions) {
    this.#options = options;
  }

  async run<Result>(request: () => Promise<Result>): Promise<Result> {
    const { clock, random, signal, onRetry } = this.#options;
    const wasDown = this.#state === "down";
    for (let failures = 1; ; failures += 1) {
      try {
        const result = await request();
        this.#state = "up";
        return result;
      } catch (thrown) {
        const [error, refusal] = [QuorumError.from(thrown), S3Refusal.of(thrown)];
        if (refusal && (!error.retryable || this.#state === "unknown")) this.#state = "up";
        if (!error.retryable || refusal?.isFull || signal.aborted) throw thrown;
        const isHopeless = this.#state === "unknown" || (wasDown && this.#state === "down");
        const kind = isHopeless ? "hopeless" : refusal?.status === 500 ? "internalError" : "outage";
        if (failures >= attemptsMax[kind]) {
          if (this.#state === "up") this.#state = "down";
          throw thrown;
        }
        // One failure is usually a connection that the store has closed.
        if (failures > 1) onRetry?.(error);
        await pause(clock, backOffMs(failures, backOff, random), signal);
      }
    }
  }
}
