/** Where the copies and shards of a chunk should be, under one view of the cluster. */
import {
  chunkAssignmentOf,
  includesPiece,
  membersOf,
  type NodeId,
  type PieceLocation,
  locationsAtOnce,
  type Scheme,
  schemeOfChunk,
  shardHolders,
  type ShardLocation,
  type ShardTable,
  tableOf,
} from "@quorumfs/core";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import { type ChunkName, chunkVoters } from "./chunk-locations.js";

export interface ChunkTargets {
  readonly copies: readonly PieceLocation<NodeId>[];
  /** The replica count, N. */
  readonly replicas: number;
  /** Undefined if the chunk should be copies. */
  readonly shards: readonly PieceLocation<NodeId>[] | undefined;
  /** Whether the shards would not survive the loss of one host, although N copies would. */
  readonly isCrowded: boolean;
}

/** False if the chunk's bucket has never used erasure coding. */
export function mayHaveShards(view: ClusterView, { owner }: ChunkKey): boolean {
  return view.buckets.get(owner.bucket)?.store !== undefined;
}

/** @param bytes the size of the whole chunk */
export function targetsOf(view: ClusterView, chunk: ChunkKey, bytes: number): ChunkTargets {
  const assignment = chunkAssignmentOf(view.layout, chunk.upload, chunk.index);
  const copies = (assignment ? membersOf(assignment) : []).map((node) => ({ node }));
  const scheme = schemeOfChunk(view.buckets.get(chunk.owner.bucket)?.store, { ...chunk, bytes });
  const table = scheme && tableOf(view.shardTables, scheme);
  const shards = scheme && table && locationsIn(table, scheme, chunk);
  return { copies, replicas: assignment?.nodes.length ?? 0, shards, isCrowded: table?.crowded ?? false };
}

export function holdsShard(view: ClusterView, node: NodeId, key: ChunkKey, chunkBytes: number): boolean {
  return includesPiece(targetsOf(view, key, chunkBytes).shards ?? [], { node, shard: key.shard });
}

/** The chunk's shard placements under all schemes, since it may still be stored under its bucket's previous one. */
export function shardLocationsOf(view: ClusterView, chunk: ChunkKey): readonly PieceLocation<NodeId>[] {
  const locations = view.shardTables.flatMap((table) => (table.scheme ? locationsIn(table, table.scheme, chunk) : []));
  // The table of a scheme that is no longer used may name nodes that have left, and will never answer.
  return locations.filter(({ node }) => view.nodes.has(node));
}

/** The shards that may stand in for a new chunk's W copies; undefined if none may. */
export function shardsAtOnce(
  view: ClusterView,
  bucket: BucketView,
  chunk: ChunkName & { readonly bytes: number },
): readonly ShardLocation<NodeId>[] | undefined {
  const { store } = bucket;
  if (!store) return undefined;
  const copies = chunkVoters(view, bucket, chunk).groups.map(({ members, write }) => ({
    nodes: members,
    needed: write,
  }));
  return locationsAtOnce(view, { ...chunk, store, copies });
}

function locationsIn(table: ShardTable<NodeId>, { data, parity }: Scheme, chunk: ChunkKey): PieceLocation<NodeId>[] {
  return shardHolders(table, chunk).map((node, number) => ({ node, shard: { data, parity, number } }));
}
