/** How a chunk is cut into shards. Part of the storage format. */
import { blockBytes } from "../content/manifest.js";
import { invalidArgument } from "../errors/invalid-argument.js";

/** Any `data` of the `data + parity` shards restore a chunk. With one data shard, each shard is a full copy. */
export interface Scheme {
  readonly data: number;
  readonly parity: number;
}

/** One shard of a chunk. The data shards come first. */
export interface ShardId extends Scheme {
  readonly number: number;
}

const dataShardsMax = 16;
const parityShardsMax = 8;

export function widthOf({ data, parity }: Scheme): number {
  return data + parity;
}

export function sameScheme(a: Scheme | undefined, b: Scheme | undefined): boolean {
  return a?.data === b?.data && a?.parity === b?.parity;
}

/** `4+2`, or `2x` for two copies. */
export function schemeName({ data, parity }: Scheme): string {
  return data === 1 ? `${1 + parity}x` : `${data}+${parity}`;
}

/** The inverse of {@link schemeName}. @throws QuorumError `invalid_argument` */
export function parseScheme(text: string): Scheme {
  const [, data, parity, copies] = /^(?:(\d{1,3})\+(\d{1,3})|(\d{1,3})x)$/.exec(text) ?? [];
  if (copies !== undefined) return checkScheme({ data: 1, parity: Number(copies) - 1 });
  if (data !== undefined) return checkScheme({ data: Number(data), parity: Number(parity) });
  throw invalidArgument(
    `${JSON.stringify(text.slice(0, 40))} is not a scheme; give data and parity shards, such as 4+2, or copies, such as 2x`,
  );
}

/** @throws QuorumError `invalid_argument` */
export function checkScheme({ data, parity }: Scheme): Scheme {
  const isWithin = (count: number, max: number) => Number.isInteger(count) && count >= 1 && count <= max;
  if (isWithin(data, dataShardsMax) && isWithin(parity, parityShardsMax)) return { data, parity };
  throw invalidArgument(
    `a scheme needs 1 to ${dataShardsMax} data shards and 1 to ${parityShardsMax} parity shards, ` +
      `or 2 to ${parityShardsMax + 1} copies`,
  );
}

/**
 * The size of each shard, except that the last data shard may be shorter. It is a multiple of the block size if that
 * wastes little, so that no block is split between two shards, and each holder can serve its blocks alone.
 */
export function shardBytes({ data }: Scheme, chunkBytes: number): number {
  const minimumBytes = Math.ceil(chunkBytes / data);
  const aligned = Math.ceil(minimumBytes / blockBytes) * blockBytes;
  return data > 1 && (aligned - minimumBytes) * 32 <= minimumBytes ? aligned : minimumBytes;
}

/** The part of a chunk that a data shard holds. */
export function dataShardSpan(shard: ShardId, chunkBytes: number): { readonly offset: number; readonly end: number } {
  const bytes = shardBytes(shard, chunkBytes);
  return { offset: shard.number * bytes, end: Math.min(chunkBytes, (shard.number + 1) * bytes) };
}

/** The stored size of one shard. */
export function sizeOfShard(shard: ShardId, chunkBytes: number): number {
  if (shard.number >= shard.data) return shardBytes(shard, chunkBytes);
  const { offset, end } = dataShardSpan(shard, chunkBytes);
  return end - offset;
}
