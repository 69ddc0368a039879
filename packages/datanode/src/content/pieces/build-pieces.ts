import { assert, sameScheme, type ShardId } from "@quorumfs/core";
import { crc32c, encodeShards } from "@quorumfs/platform";
import type { WholeChunk } from "./chunk-assembler.js";
import type { BuiltPiece } from "./piece-peers.js";

/**
 * Makes pieces of a chunk whose bytes have been verified.
 *
 * @param shardIds the shards to build, all of one scheme; undefined stands for a copy
 * @throws QuorumError `corrupt`: the parity that was computed does not restore the chunk
 */
export function buildPieces(chunk: WholeChunk, shardIds: readonly (ShardId | undefined)[]): readonly BuiltPiece[] {
  const { bytes, checksum, blocks } = chunk;
  const scheme = shardIds.find((shard) => shard);
  const numbers = shardIds.flatMap((shard) => shard?.number ?? []);
  const shards = scheme && encodeShards(bytes, scheme, numbers);
  return shardIds.map((shard) => {
    if (!shard) return { bytes, content: { size: bytes.length, checksum } };
    const shardData = shards?.get(shard.number);
    assert(shardData !== undefined && sameScheme(shard, scheme), "the wanted shards must have one scheme");
    return {
      bytes: shardData,
      content: { size: shardData.length, checksum: crc32c(shardData), whole: { size: bytes.length, blocks } },
    };
  });
}
