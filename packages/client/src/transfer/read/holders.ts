/** Decides which DataNode to ask for a chunk, and when to ask a second one. */
import type { ChunkRef } from "@quorumfs/core";
import type { ShardRoute } from "../../cluster/shard-route.js";
import type { BulkPeer } from "../../routing/bulk-peer.js";
import { Latency } from "../../routing/latency.js";
import { isSlow } from "../../routing/outlier-detector.js";
import type { Target } from "../../routing/target.js";
import type { TransferContext } from "../context.js";

// Roughly how long a node takes to assemble a range from other nodes' shards. The node that holds the range is passed
// over as slow only if it takes much longer than this.
const assemblyMs = 25;
// A shorter delay would not help: a brief disk stall ends before a second replica could answer.
const delayMinMs = 50;
// The largest fraction of reads that is hedged. More than one in twenty are slow only while the estimate warms up, or
// when hedging does not help.
const hedgesPerRead = 0.1;
const initialHedges = 2;

interface WantedChunk {
  readonly chunkRef: ChunkRef;
  readonly route: ShardRoute | undefined;
}

/** The best node that is not among `tried`, if any is left. */
export function pickHolder(context: TransferContext, chunk: WantedChunk, tried: readonly number[]): Target | undefined {
  const { chunkRef, route } = chunk;
  const { replicas, others } = context.view().chunkReaders(chunkRef.upload, chunkRef.index);
  // `replicas` has two groups: the current replicas, and the nodes taking over from them. `others` is the rest of the
  // cluster. A stage is a list of groups that are ranked together; the next stage is used only when it is exhausted.
  const stages = route ? [[route.direct, ...route.assembling, ...replicas]] : replicas.map((nodes) => [nodes]);
  for (const groups of [...stages, [others]]) {
    const untried = groups.map((nodes) => nodes.filter((node) => !tried.includes(node)));
    const target = bestOf(context, chunk, untried);
    if (target) return target;
  }
  return undefined;
}

/** @param groups in order of preference, among nodes that are equally healthy */
function bestOf(
  context: TransferContext,
  { route }: WantedChunk,
  groups: readonly (readonly number[])[],
): Target | undefined {
  const { clock, dataNodes, random, hedging } = context;
  const nowMs = clock.nowMs();
  const targets = groups.flat().flatMap((node) => dataNodes.target(node) ?? []);
  const fastestMs = Math.max(
    route ? assemblyMs : 0,
    Math.min(...targets.map(({ bulk }) => bulk.firstByteLatency.expectedMs(nowMs))),
  );
  let best: { readonly target: Target; readonly rank: number } | undefined;
  for (const target of targets) {
    // Rank by health, then slowness, then group, then locality, then outstanding bytes; break ties at random.
    // Lower is better. `tier` runs from 0 (up) to 2 (down); a node from which we are backing off comes after those.
    const health = target.bulk.backoffRemainingMs(nowMs) > 0 ? 3 : target.tier;
    const slow = hedging.isSlow(target.bulk, fastestMs, nowMs) ? 1 : 0;
    const group = groups.findIndex((nodes) => nodes.includes(target.id));
    const remote = target.bulk.isLocal ? 0 : 1;
    const rank =
      (2 * ((2 * health + slow) * groups.length + group) + remote) * 2 ** 36 +
      target.bulk.pendingReadBytes +
      random.fraction();
    if (!best || rank < best.rank) best = { target, rank };
  }
  return best?.target;
}

/**
 * Decides when to ask a second replica for a chunk: as soon as the first bytes take longer than in 95 % of recent reads
 * (Dean and Barroso, "The Tail at Scale"). A slow disk thus costs a reader little, and few chunks are read twice. If
 * our own link is slow, all reads are, and the delay grows with them.
 */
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
