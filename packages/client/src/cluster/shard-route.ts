/**
 * Which nodes to ask for a chunk that is stored as shards. In an erasure-coded bucket any node can serve any range, so
 * a wrong guess costs only time: a node that does not hold the bytes assembles them from others.
 */
import { blockBytes, type Scheme, shardBytes } from "@quorumfs/core";

// A shard that is not block-aligned forces its holder to fetch from other nodes too. If such shards are small, it is
// cheaper for one node to do that once for all of them.
const unalignedBytesMin = 256 * 1024;

/** The nodes to ask for the part of a chunk that one data shard holds. */
export interface ShardRoute {
  readonly scheme: Scheme;
  /** By shard number. */
  readonly holders: readonly number[];
  /** Where that part ends in the chunk: at the end of a block, or of the chunk. */
  readonly end: number;
  /** The nodes that can send it straight from their disks. */
  readonly direct: readonly number[];
  /**
   * The nodes to fall back on, in two groups: the holders of parity shards, then those of data shards. Parity holders
   * come first: they have a shard that is needed to rebuild the part, and reads of intact chunks leave them idle.
   */
  readonly assembling: readonly (readonly number[])[];
}

/** @param holders by shard number */
export function shardRoute(
  scheme: Scheme,
  holders: readonly number[],
  { chunkBytes, offset }: { readonly chunkBytes: number; readonly offset: number },
): ShardRoute {
  // With one data shard, every shard is a full copy of the chunk.
  if (scheme.data === 1) return { scheme, holders, end: chunkBytes, direct: holders, assembling: [] };
  const bytes = shardBytes(scheme, chunkBytes);
  // Blocks are verified whole. One that spans several shards goes to the holder of its first byte.
  const number = Math.floor((offset - (offset % blockBytes)) / bytes);
  // Either each holder is asked for its own shard, or this one is asked for all the rest of the chunk.
  const readsByShard = bytes % blockBytes === 0 || bytes >= unalignedBytesMin;
  return {
    scheme,
    holders,
    end: readsByShard ? Math.min(chunkBytes, Math.ceil(((number + 1) * bytes) / blockBytes) * blockBytes) : chunkBytes,
    direct: holders.slice(number, number + 1),
    assembling: [holders.slice(scheme.data), holders.slice(0, scheme.data)],
  };
}
