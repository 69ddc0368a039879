import { Buffer } from "node:buffer";
import { assert, dataShardSpan, QuorumError, sameScheme, type Scheme, shardBytes, type ShardId } from "@quorumfs/core";
import { computeShards, crc32c } from "@quorumfs/platform";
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
  const shards = scheme && shardsOf(bytes, scheme, shardIds);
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

/** All data shards, and the wanted parity shards. */
function shardsOf(
  bytes: Uint8Array,
  scheme: Scheme,
  shardIds: readonly (ShardId | undefined)[],
): ReadonlyMap<number, Uint8Array> {
  const data = new Map<number, Uint8Array>();
  for (let number = 0; number < scheme.data; number += 1) {
    const { offset, end } = dataShardSpan({ ...scheme, number }, bytes.length);
    data.set(number, bytes.subarray(offset, end));
  }
  const parityNumbers = shardIds.flatMap((shard) => (shard && shard.number >= scheme.data ? [shard.number] : []));
  // With one data shard, every shard is a full copy of the chunk.
  if (scheme.data === 1) return new Map([0, ...parityNumbers].map((number) => [number, bytes]));
  const parity = new Map(
    parityNumbers.map((number) => [number, Buffer.allocUnsafeSlow(shardBytes(scheme, bytes.length))]),
  );
  if (parity.size > 0) computeShards(scheme, data, parity);
  for (const shard of parity) checkParity(scheme, data, shard);
  return new Map([...data, ...parity]);
}

/**
 * Verifies each new parity shard by decoding with it, so that a codec or memory fault cannot corrupt the only remaining
 * form of the data.
 */
function checkParity(
  scheme: Scheme,
  data: ReadonlyMap<number, Uint8Array>,
  [number, parity]: readonly [number, Uint8Array],
): void {
  const decodeInputs = new Map(data).set(number, parity);
  decodeInputs.delete(0);
  const restored = Buffer.allocUnsafeSlow(parity.length);
  computeShards(scheme, decodeInputs, new Map([[0, restored]]));
  if (restored.equals(data.get(0) ?? Buffer.alloc(0))) return;
  throw new QuorumError({ code: "corrupt", message: `parity shard ${number} does not restore its chunk` });
}
