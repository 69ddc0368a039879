import { QuorumError } from "@quorumfs/core";
import {
  type Ballot,
  type ChunkHolder as WireHolder,
  CopyState as WireState,
  type ExplainedVersion as WireVersion,
  type ExplainResponse,
  type ReplicaCopy as WireCopy,
  type ReplicaVote as WireVote,
  Verdict,
} from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { type DurabilityClass, toDurability } from "./durability.js";

/** The number under which a coordinator proposes; compared by counter, then node, then incarnation. */
export interface BallotInfo {
  readonly counter: number;
  /** The DataNode that proposes. */
  readonly node: number;
  /** How many times that DataNode has started. */
  readonly incarnation: number;
}

/**
 * What a linearizable read of the file would do now:
 *
 * - `found`: it returns `version`.
 * - `absent`: it reports that there is no such file. If `version` is set, it is the version of the delete.
 * - `unsettled`: `version` is the newest seen, but not known to be chosen. A read that finds it completes its write
 *   first.
 * - `no_quorum`: it fails, since too few replicas answer.
 */
export type ExplainVerdict = "found" | "absent" | "unsettled" | "no_quorum";

/** The voting state of one file. */
export interface Explanation {
  /** The file's name, as `bucket/path`. */
  readonly name: string;
  readonly bucket: string;
  readonly path: string;
  readonly partition: number;
  /** Number of the layout. */
  readonly layout: number;
  /** The DataNode that asked the others. */
  readonly coordinator: number;
  /** N, R, W, and how many promises a new ballot needs. */
  readonly replicas: number;
  readonly readQuorum: number;
  readonly writeQuorum: number;
  readonly promiseQuorum: number;
  readonly durability: DurabilityClass;
  /** The file is moving: every quorum is needed in both groups of replicas. */
  readonly joint: boolean;
  readonly verdict: ExplainVerdict;
  /** Undefined without a quorum, and where there never was such a file. */
  readonly version: ExplainedVersion | undefined;
  /** One for each replica, in order of preference as coordinator. */
  readonly votes: readonly ReplicaVote[];
  /** The reasoning, one sentence per step, in the order in which a read decides. */
  readonly reasons: readonly string[];
  /** What a read and a write need now, in sentences. */
  readonly readNeeds: string;
  readonly writeNeeds: string;
  /** If the version has chunks: every DataNode that should hold some. */
  readonly chunkHolders: readonly ChunkHolder[];
  /**
   * How many more DataNodes, in the worst case, can be lost before the file cannot be read; -1 if its content cannot be
   * read now. Only for files with chunks, in buckets that have had a scheme.
   */
  readonly spareNodes?: number;
}

export interface ExplainedVersion {
  readonly version: number;
  /** The ballot at which it was last accepted. */
  readonly ballot: BallotInfo;
  /** Bytes. */
  readonly size: number;
  /** SHA-256 in hexadecimal; empty for a delete. */
  readonly etag: string;
  readonly modifiedAt: WallDate;
  readonly deleted: boolean;
  /** 0 means that the content is in the record. */
  readonly chunks: number;
}

export interface ReplicaVote {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  /** The group in which the replica votes; always `current` unless the file is moving. */
  readonly group: "current" | "joining" | "both";
  /** Whether the verdict depends on this replica's answer. */
  readonly counted: boolean;
  /** Response time; 0 for the coordinator itself. */
  readonly latencyMs: number;
  /** Undefined if it did not answer; then `failure` says why. */
  readonly copy: ReplicaCopy | undefined;
  readonly failure: string | undefined;
}

/**
 * - `good`: its data matches its checksums, or it has nothing and needs nothing.
 * - `content_damaged`: it votes, but cannot deliver its content.
 * - `damaged`: it abstains until it is repaired.
 * - `forgotten`: it abstains until it sees a ballot above any that it may have promised.
 * - `arriving`: it is taking over the file's partition and does not have all of it yet.
 */
export type CopyState = "good" | "content_damaged" | "damaged" | "forgotten" | "arriving";

export interface ReplicaCopy {
  readonly state: CopyState;
  /** Undefined means that it has promised nothing above what it has accepted. */
  readonly promised: BallotInfo | undefined;
  /** Undefined means that it has nothing of the file, or abstains. */
  readonly accepted: BallotInfo | undefined;
  /** The highest ballot that it knows to be chosen, if any. This hint saves rounds, and is lost on restart. */
  readonly committed: BallotInfo | undefined;
  /** Undefined means that it has no version. */
  readonly version: number | undefined;
  readonly size: number;
  readonly etag: string;
  readonly modifiedAt: WallDate | undefined;
  readonly deleted: boolean;
  /** Without a record, it rejects ballots whose counter is at or below this. Deleted files raise the floor. */
  readonly floor: number;
  /** How many chunks of `version` this node should hold, and how many it does. */
  readonly chunksWanted: number;
  readonly chunksHeld: number;
}

export interface ChunkHolder {
  readonly node: number;
  readonly address: string;
  readonly zone: string;
  /** How many copies and shards of the file's chunks the layout assigns to this node. */
  readonly wanted: number;
  readonly held: number;
  /** The shards among them; absent if it should have none. */
  readonly shardsWanted?: number;
  readonly shardsHeld?: number;
  /** Why the node did not answer; undefined if it did. */
  readonly failure: string | undefined;
}

export function toExplanation(
  file: { readonly name: string; readonly bucket: string; readonly path: string },
  response: ExplainResponse,
): Explanation {
  const { partition, layout, coordinator, replicas, readQuorum, writeQuorum, promiseQuorum, joint } = response;
  const { reasons, readNeeds, writeNeeds } = response;
  return {
    ...file,
    partition,
    layout,
    coordinator,
    replicas,
    readQuorum,
    writeQuorum,
    promiseQuorum,
    durability: toDurability(response.durability),
    joint,
    verdict: toVerdict(response.verdict),
    version: response.version && toVersion(response.version),
    votes: response.votes.map(toVote),
    reasons,
    readNeeds,
    writeNeeds,
    chunkHolders: response.chunkHolders.map(toHolder).sort((a, b) => a.node - b.node),
    ...(response.spareNodes !== undefined && { spareNodes: response.spareNodes }),
  };
}

/** @throws QuorumError `internal` if a newer DataNode sends a verdict unknown to this client */
function toVerdict(verdict: Verdict): ExplainVerdict {
  switch (verdict) {
    case Verdict.VERDICT_FOUND:
      return "found";
    case Verdict.VERDICT_ABSENT:
      return "absent";
    case Verdict.VERDICT_UNSETTLED:
      return "unsettled";
    case Verdict.VERDICT_NO_QUORUM:
      return "no_quorum";
    case Verdict.VERDICT_UNSPECIFIED:
    case Verdict.UNRECOGNIZED:
      throw new QuorumError({ code: "internal", message: "the DataNode answered with an unknown verdict" });
  }
}

function toVersion({ version, ballot, size, etag, modifiedAtMs, deleted, chunks }: WireVersion): ExplainedVersion {
  const { counter = version, node = 0, incarnation = 0 } = ballot ?? {};
  return {
    version,
    ballot: { counter, node, incarnation },
    size,
    etag: etag.toHex(),
    modifiedAt: wallDate(modifiedAtMs),
    deleted,
    chunks,
  };
}

function toVote({ node, address, zone, current, joining, counted, latencyUs, copy, failure }: WireVote): ReplicaVote {
  return {
    node,
    address,
    zone,
    group: joining ? (current ? "both" : "joining") : "current",
    counted,
    latencyMs: latencyUs / 1000,
    copy: copy && toCopy(copy),
    failure: failure === "" ? undefined : failure,
  };
}

function toCopy(copy: WireCopy): ReplicaCopy {
  const { promised, accepted, committed, version, size, etag, modifiedAtMs, deleted, floor } = copy;
  const { chunksWanted, chunksHeld } = copy;
  return {
    state: copyStates[copy.state] ?? (accepted ? "content_damaged" : "damaged"),
    promised: toBallot(promised),
    accepted: toBallot(accepted),
    committed: toBallot(committed),
    version: accepted ? version : undefined,
    size,
    etag: etag.toHex(),
    modifiedAt: accepted ? wallDate(modifiedAtMs) : undefined,
    deleted,
    floor,
    chunksWanted,
    chunksHeld,
  };
}

const copyStates: Partial<Record<WireState, CopyState>> = {
  [WireState.COPY_STATE_GOOD]: "good",
  [WireState.COPY_STATE_ARRIVING]: "arriving",
  [WireState.COPY_STATE_FORGOTTEN]: "forgotten",
};

function toBallot(ballot: Ballot | undefined): BallotInfo | undefined {
  if (!ballot) return undefined;
  const { counter, node, incarnation } = ballot;
  return { counter, node, incarnation };
}

function toHolder({ node, address, zone, wanted, held, shardsWanted, shardsHeld, failure }: WireHolder): ChunkHolder {
  const shards = shardsWanted > 0 && { shardsWanted, shardsHeld };
  return { node, address, zone, wanted, held, ...shards, failure: failure === "" ? undefined : failure };
}
