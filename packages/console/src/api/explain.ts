/**
 * The vote on a file.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/files/explain?bucket&path` | | {@link Explanation} |
 */
import type { Durability } from "./buckets.js";

/** The vote on one file, now. */
export interface Explanation {
  readonly bucket: string;
  readonly path: string;
  readonly partition: number;
  readonly layout: number;
  /** The DataNode that asked the others. */
  readonly coordinator: number;
  /** N, R, W, and how many promises a contended write needs. */
  readonly replicas: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly promiseQuorum: number;
  readonly durability: Durability;
  readonly votes: readonly ReplicaVoteView[];
  readonly verdict: Verdict;
  /** The reasoning, one sentence per step, in order. */
  readonly reasons: readonly string[];
  /** What a linearizable read would answer; null for absent files and without a verdict. */
  readonly version: ExplainedVersionView | null;
  /** What a read and a write would have to do now. */
  readonly readNeeds: string;
  readonly writeNeeds: string;
  /** The file is moving: votes need their quorum in both groups. */
  readonly joint: boolean;
  /** If the version has chunks, every DataNode that should hold some. */
  readonly chunkHolders: readonly ChunkHolderView[];
}

export interface ChunkHolderView {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  /** How many copies and shards of the version's chunks this node should hold, and how many it does. */
  readonly wanted: number;
  readonly held: number;
  /** Why it did not answer. */
  readonly failure: string | null;
}

/**
 * `found`: a read quorum agrees on a version that is known to be chosen. `absent`: a read quorum has no such file, or
 * only its tombstone. `unsettled`: the newest version seen is not known to be chosen, and a read would complete that
 * write first. `no_quorum`: too few replicas answered.
 */
export type Verdict = "found" | "absent" | "unsettled" | "no_quorum";

export interface BallotView {
  readonly counter: number;
  readonly node: number;
  readonly incarnation: number;
}

export interface ExplainedVersionView {
  readonly version: number;
  readonly ballot: BallotView | null;
  readonly size: number;
  readonly etag: string;
  readonly modifiedAtMs: number;
  readonly deleted: boolean;
  /** 0: the content is in the record. */
  readonly chunks: number;
}

export interface ReplicaVoteView {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  /** Null if it did not answer; `failure` then says why. */
  readonly copy: ReplicaCopyView | null;
  readonly failure: string | null;
  /** How long its answer took; 0 for the coordinator itself. */
  readonly latencyMs: number;
  /** Whether it belongs to the current group, to the future group, or to both. */
  readonly current: boolean;
  readonly joining: boolean;
  /** Whether the verdict is based on this vote. */
  readonly counted: boolean;
}

/**
 * `good`: its checksum matches, or it has no record and needs none. `content_damaged`: it votes, but cannot deliver its
 * content. `damaged`: it abstains until it is repaired. `forgotten`: it has lost its record of this file, and abstains.
 * `arriving`: it is still taking over the partition.
 */
export type CopyState = "good" | "content_damaged" | "damaged" | "forgotten" | "arriving";

export interface ReplicaCopyView {
  readonly state: CopyState;
  readonly promised: BallotView | null;
  readonly accepted: BallotView | null;
  /** Null if it does not know of any chosen ballot. */
  readonly committed: BallotView | null;
  /** 0: it has no record. */
  readonly version: number;
  readonly size: number;
  readonly etag: string;
  readonly modifiedAtMs: number | null;
  readonly deleted: boolean;
  /** How many of the version's chunks this node should hold, and how many it does. */
  readonly chunksWanted: number;
  readonly chunksHeld: number;
}
