import type { Clock } from "@quorumfs/core";

/** This many elections in a row are normal, as in a rolling restart. */
const electionsTolerated = 2;
/** Bounds the wait for a leader that hangs at about five seconds. */
const doublingsMax = 3;
/** Each such period without an election makes up for one. */
const calmMs = 120_000;

/**
 * Stretches the timeouts after which a leader is given up, while elections follow each other. On machines that are
 * short of CPU, every leader is late, and each takeover adds to the load.
 */
export class ElectionBackOff {
  readonly #clock: Clock;
  #term: number | undefined;
  #elections = 0;
  #lastAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call with the term of each ballot that this SuperNode has promised or followed. */
  observe(term: number): void {
    if (this.#term !== undefined && term !== this.#term) {
      this.#elections = Math.min(this.#recentElections() + 1, electionsTolerated + doublingsMax);
      this.#lastAtMs = this.#clock.nowMs();
    }
    this.#term = term;
  }

  stretch(timeoutMs: number): number {
    return timeoutMs * 2 ** Math.max(0, this.#recentElections() - electionsTolerated);
  }

  #recentElections(): number {
    return Math.max(0, this.#elections - Math.floor((this.#clock.nowMs() - this.#lastAtMs) / calmMs));
  }
}
