/**
 * Decides when to ask a second replica for a chunk: as soon as the first bytes take longer than in 95 % of recent reads
 * (Dean and Barroso, "The Tail at Scale"). A slow disk thus costs a reader little, and few chunks are read twice. If
 * our own link is slow, all reads are, and the delay grows with them.
 */
import type { BulkPeer } from "../routing/bulk-peer.js";
import { Latency } from "../routing/latency.js";
import { isSlow } from "../routing/outlier-detector.js";

// A shorter delay would not help: a brief disk stall ends before a second replica could answer.
const delayMinMs = 50;
// The largest fraction of reads that is hedged. More than one in twenty are slow only while the estimate warms up, or
// when hedging does not help.
const hedgesPerRead = 0.1;
const initialHedges = 2;

export class ChunkHedging {
  readonly #overallLatency = new Latency();
  #reads = 0;
  #hedges = 0;

  /** Records that the first bytes of a read have arrived. */
  recordAnswer(peer: BulkPeer, elapsedMs: number, nowMs: number): void {
    this.#reads += 1;
    this.#overallLatency.measured(elapsedMs, nowMs);
    peer.firstByteLatency.measured(elapsedMs, nowMs);
  }

  /** Records that another replica, asked later, answered first. */
  recordLostRace(peer: BulkPeer, elapsedMs: number, nowMs: number): void {
    peer.firstByteLatency.measured(elapsedMs, nowMs);
  }

  /** How long to wait for the first replica's first bytes before asking a second one; at most `longestMs`. */
  delayMs(longestMs: number): number {
    const mayHedge = this.#hedges < initialHedges + this.#reads * hedgesPerRead;
    return mayHedge ? Math.min(longestMs, Math.max(delayMinMs, this.#overallLatency.p95Ms)) : longestMs;
  }

  /** Records that a second replica was asked. */
  recordHedge(): void {
    this.#hedges += 1;
  }

  /** Whether a replica has been so much slower than the fastest that it should be asked last. */
  isSlow(peer: BulkPeer, fastestMs: number, nowMs: number): boolean {
    return isSlow(peer.firstByteLatency.expectedMs(nowMs), fastestMs);
  }
}
