/** Merges several nodes' copies of one path into one row of a state query. Pure. */
import { type Ballot as CoreBallot, compareBallots, type NodeId, zeroBallot } from "@quorumfs/core";
import type { Ballot, RangeEntry } from "@quorumfs/proto";

export interface Copy {
  readonly node: NodeId;
  readonly entry: RangeEntry;
}

/** A file and the nodes that hold it. */
export interface MergedFile {
  readonly path: string;
  /** The newest version. */
  readonly version: CoreBallot;
  readonly size: number;
  readonly etag: Uint8Array;
  readonly modifiedAtMs: number;
  /** Sorted by id. */
  readonly holders: readonly NodeId[];
  /** The nodes that hold an older version, or a damaged record. */
  readonly behind: readonly NodeId[];
  /** Set if a node lacks a copy or shard of one of its chunks. That node is `behind`. */
  readonly lacksChunks?: true;
}

const noEtag = new Uint8Array(32);

/**
 * The newest version is the value of the highest accepted ballot. A node with the same version at a lower ballot still
 * counts as a holder, because a reader that settles a value accepts it again.
 *
 * @param earlierVersion a version that was seen a moment ago: a node that holds it is not behind, since a newer one may
 *   still be on its way. Default: the newest version
 * @returns undefined for a file that is deleted, or that has no copies
 */
export function fileOf(path: string, copies: readonly Copy[], earlierVersion?: CoreBallot): MergedFile | undefined {
  const newest = newestOf(copies)?.entry.value;
  if (copies.length === 0 || newest?.tombstone) return undefined;
  const version = ballotOf(newest?.version);
  const requiredVersion = earlierVersion && compareBallots(earlierVersion, version) < 0 ? earlierVersion : version;
  const holders: NodeId[] = [];
  const behind: NodeId[] = [];
  for (const { node, entry } of copies) {
    const holds =
      newest !== undefined && !entry.corrupt && compareBallots(ballotOf(entry.value?.version), requiredVersion) >= 0;
    // A tombstone older than the newest value is not a copy of that value, whatever its version number.
    (holds && entry.value?.tombstone !== true ? holders : behind).push(node);
  }
  return {
    path,
    version,
    size: newest?.size ?? 0,
    etag: newest?.etag ?? noEtag,
    modifiedAtMs: newest?.modifiedAtMs ?? 0,
    holders: holders.sort(byId),
    behind: behind.sort(byId),
  };
}

/** @param nodes those that lack a piece of the file; they need not be replicas of its record */
export function withLackingNodes(file: MergedFile, nodes: readonly NodeId[] | undefined): MergedFile {
  if (!nodes) return file;
  const holders = file.holders.filter((node) => !nodes.includes(node));
  return { ...file, holders, behind: [...new Set([...file.behind, ...nodes])].sort(byId), lacksChunks: true };
}

function newestOf(copies: readonly Copy[]): Copy | undefined {
  let newest: Copy | undefined;
  for (const copy of copies) {
    if (copy.entry.corrupt || !copy.entry.value) continue;
    if (!newest || compareBallots(ballotOf(copy.entry.accepted), ballotOf(newest.entry.accepted)) > 0) newest = copy;
  }
  return newest;
}

function byId(a: NodeId, b: NodeId): number {
  return a - b;
}

function ballotOf(ballot: Ballot | undefined): CoreBallot {
  return ballot ?? zeroBallot;
}
