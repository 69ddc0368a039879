import { LatencyEstimate } from "@quorumfs/core";

// One vote in this many is timed, and so is any vote that is sent while no timed vote is pending. This tracks changes
// promptly at little cost.
const timedEvery = 8;
// The mean starts from this sample. It is recorded as infinitely old, so it does not count until the first real one.
const initialLatencyMs = 1;

/** Start time of a timed vote; undefined if the vote is not timed. */
export type VoteStartTime = number | undefined;

/** Estimates a peer's vote latency from its recent answers and from how long a pending vote has waited. */
export class PeerLatency {
  // Votes are frequent, so old samples decay quickly. That also gives a once-slow peer another chance.
  readonly #estimate = new LatencyEstimate({ meanGain: 0.2, p95FirstMs: 10, forgetHalfMs: 2_000 });
  #votesSinceTimed = 0;
  /** Start time of one pending timed vote. Answers arrive roughly in order. */
  #waitingSinceMs: number | undefined;

  constructor() {
    this.#estimate.measured(initialLatencyMs, -Infinity);
  }

  /** Called when a vote is sent. */
  begin(clock: { nowMs(): number }): VoteStartTime {
    this.#votesSinceTimed += 1;
    if (this.#waitingSinceMs !== undefined && this.#votesSinceTimed < timedEvery) return undefined;
    this.#votesSinceTimed = 0;
    const nowMs = clock.nowMs();
    this.#waitingSinceMs ??= nowMs;
    return nowMs;
  }

  /** Called when a timed vote was answered or abandoned. */
  end(sinceMs: number, nowMs: number): void {
    this.#estimate.measured(nowMs - sinceMs, nowMs);
    this.drop(sinceMs);
  }

  /** Called when a timed vote was never sent. */
  drop(sinceMs: number): void {
    if (this.#waitingSinceMs !== undefined && sinceMs >= this.#waitingSinceMs) this.#waitingSinceMs = undefined;
  }

  /** The expected latency of the next vote. */
  expectedMs(nowMs: number): number {
    const waitedMs = this.#waitingSinceMs === undefined ? 0 : nowMs - this.#waitingSinceMs;
    return Math.max(waitedMs, this.#estimate.expectedMs(nowMs));
  }

  /** The 95th percentile of the latency. */
  get p95Ms(): number {
    return this.#estimate.p95Ms;
  }
}
