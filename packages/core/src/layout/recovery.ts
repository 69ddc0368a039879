/**
 * The layout's record of disaster recoveries, in which the cluster resumed after losing more DataNodes than its quorums
 * tolerate (PROTOCOL.md, "Recovery").
 */
import { type QuorumSettings, quorumsFor } from "../quorum/quorum.js";

export interface Recovery {
  /** The layout that began the last recovery. */
  readonly layout: number;
  /** Ballot counters are above this value from that layout on, and were below it before. */
  readonly counterBase: number;
  /** The nodes that were declared lost, in this and all earlier recoveries. */
  readonly lostNodes: readonly number[];
  /** The groups that lost their quorum. Empty once the operator has finished the recovery. */
  readonly losses: readonly GroupLoss[];
}

/** Partitions whose group had `replicas` members, of which `lost` are gone. */
export interface GroupLoss {
  readonly replicas: number;
  readonly lost: number;
  readonly partitions: readonly number[];
}

/**
 * The partitions in which the lost nodes alone were a write quorum of a bucket, so that acknowledged writes may be
 * gone.
 *
 * @param first the quorums that the bucket was created with
 */
export function partitionsAtRisk(recovery: Pick<Recovery, "losses"> | undefined, first: QuorumSettings): Set<number> {
  const losses = recovery?.losses.filter(({ replicas, lost }) => lost >= quorumsFor(first, replicas).write);
  return new Set(losses?.flatMap(({ partitions }) => partitions));
}

/** Whether a recovery has begun, and the operator has not finished it. */
export function isRecovering(layout: { readonly recovery?: Recovery | undefined } | undefined): boolean {
  return (layout?.recovery?.losses.length ?? 0) > 0;
}
