import type { Random } from "../ports/random.js";

export interface BackOffBounds {
  readonly firstMs: number;
  readonly longestMs: number;
}

/**
 * The delay after consecutive failures: exponential, capped, and shortened by up to half at random, so that callers
 * that lost the same peer do not retry in step (Brooker, "Exponential Backoff And Jitter").
 *
 * @param failures the number of consecutive failures, at least 1
 * @param random left out for a delay without jitter
 */
export function backOffMs(failures: number, { firstMs, longestMs }: BackOffBounds, random?: Random): number {
  return Math.min(longestMs, firstMs * 2 ** (failures - 1)) * (random ? 1 - random.fraction() / 2 : 1);
}

/** {@link backOffMs} with its own count of failures. */
export class BackOff {
  readonly #bounds: BackOffBounds;
  readonly #random: Random | undefined;
  #failures = 0;

  constructor(bounds: BackOffBounds, random?: Random) {
    this.#bounds = bounds;
    this.#random = random;
  }

  /** Counts a failure and returns the delay before the next attempt. */
  nextMs(): number {
    this.#failures += 1;
    return backOffMs(this.#failures, this.#bounds, this.#random);
  }

  /** Call after an attempt has succeeded. */
  reset(): void {
    this.#failures = 0;
  }
}
