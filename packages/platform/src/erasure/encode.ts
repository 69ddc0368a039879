import { Buffer } from "node:buffer";
import { corrupt, dataShardSpan, type Scheme, shardBytes } from "@quorumfs/core";
import { plainBuffers } from "../adapters/buffer-pool.js";
import { computeShards } from "./reed-solomon.js";

/**
 * Cuts a chunk into shards.
 *
 * @param numbers the wanted shards
 * @returns at least those, by number. Data shards are views of `chunk`; parity comes from {@link plainBuffers}, unless
 *   the scheme has one data shard
 * @throws QuorumError `corrupt`: the parity that was computed does not restore the chunk
 */
export function encodeShards(
  chunk: Uint8Array,
  scheme: Scheme,
  numbers: readonly number[],
): ReadonlyMap<number, Uint8Array> {
  // With one data shard, every shard is a full copy of the chunk.
  if (scheme.data === 1) return new Map(numbers.map((number) => [number, chunk]));
  const data = new Map<number, Uint8Array>();
  for (let number = 0; number < scheme.data; number += 1) {
    const { offset, end } = dataShardSpan({ ...scheme, number }, chunk.length);
    data.set(number, chunk.subarray(offset, end));
  }
  const parity = new Map<number, Uint8Array>();
  for (const number of numbers) {
    if (number >= scheme.data) parity.set(number, plainBuffers.take(shardBytes(scheme, chunk.length)));
  }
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
  const restored = plainBuffers.take(parity.length);
  computeShards(scheme, decodeInputs, new Map([[0, restored]]));
  const isRestored = restored.equals(data.get(0) ?? Buffer.alloc(0));
  plainBuffers.giveBack(restored);
  if (!isRestored) throw corrupt(`parity shard ${number} does not restore its chunk`);
}
