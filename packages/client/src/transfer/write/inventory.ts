import { type ChunkRange, type NodeFailure, QuorumError, type ShardLocation } from "@quorumfs/core";
import { ChunkServiceService, type ChunkState, type StoredShard } from "@quorumfs/proto";
import type { ChunkOwner, TransferContext } from "../context.js";

/** Chunks per request; the answer takes about 12 bytes for each. */
export const inventoryChunksMax = 16_384;
// An answer takes one index lookup, so a node that needs longer counts as unreachable.
const callTimeoutMs = 2_000;

/** A snapshot of which DataNodes have which chunks of one upload. */
export interface ChunkInventory {
  /** Nodes on which the chunk is durable with this size and CRC-32C. */
  holders(index: number, chunk: { readonly bytes: number; readonly checksum: number }): readonly number[];
  /** The durable shards of a chunk with this size and CRC-32C. */
  shards(index: number, chunk: { readonly bytes: number; readonly checksum: number }): readonly ShardLocation[];
  /** Nodes that did not answer. */
  readonly unreachable: readonly NodeFailure[];
}

/**
 * Asks all DataNodes at once. Does not fail because some do not answer.
 *
 * @param ranges of one upload, at most {@link inventoryChunksMax} chunks
 * @param options.renew whether to extend the lease of the stored chunks
 * @param options.forVote count only chunks that a new version may reference; default: all stored chunks
 * @throws QuorumError `permission_denied` if all that answer refuse the caller
 */
export async function fetchInventory(
  context: TransferContext,
  owner: ChunkOwner,
  ranges: readonly ChunkRange[],
  options: { readonly renew: boolean; readonly forVote?: boolean; readonly signal?: AbortSignal },
): Promise<ChunkInventory> {
  const { renew, forVote = false, signal } = options;
  const withShards = context.view().mayHaveShards(owner.bucket) || undefined;
  const request = { owner: { ...owner }, ranges: [...ranges], renew, forVote, withShards };
  const unreachable: NodeFailure[] = [];
  const refusals: QuorumError[] = [];
  const answers = new Map<number, readonly ChunkState[]>();
  const shardsByPosition = new Map<number, (StoredShard & { readonly node: number })[]>();
  const call = signal ? { timeoutMs: callTimeoutMs, signal } : { timeoutMs: callTimeoutMs };
  const requests = [...context.dataNodes.targets].map(async ([node, { bulk }]) => {
    try {
      const { chunks, shards } = await bulk.channel.unary(ChunkServiceService.statChunks, request, call);
      answers.set(node, chunks);
      for (const stored of shards?.shards ?? []) {
        shardsByPosition.getOrInsert(stored.chunk, []).push({ ...stored, node });
      }
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code === "permission_denied") refusals.push(error);
      unreachable.push({ node, reason: error.message });
    }
  });
  await Promise.all(requests);
  if (answers.size === 0 && refusals[0]) throw refusals[0];
  const positions = positionsOf(ranges);
  return {
    unreachable,
    holders: (index, { bytes, checksum }) => {
      const holders: number[] = [];
      const position = positions.get(index) ?? -1;
      for (const [node, states] of answers) {
        const state = states[position];
        if (state?.size === bytes && state.crc32c === checksum) holders.push(node);
      }
      return holders;
    },
    shards: (index, { bytes, checksum }) =>
      (shardsByPosition.get(positions.get(index) ?? -1) ?? []).flatMap(({ node, shard, size, crc32c }) =>
        shard && size === bytes && crc32c === checksum ? [{ node, shard }] : [],
      ),
  };
}

/** Maps each chunk index to its position in the answer. */
function positionsOf(ranges: readonly ChunkRange[]): ReadonlyMap<number, number> {
  const positions = new Map<number, number>();
  for (const { first, count } of ranges) {
    for (let index = first; index < first + count; index += 1) positions.set(index, positions.size);
  }
  return positions;
}
