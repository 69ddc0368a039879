/**
 * An entry of the change log as it is stored. Part of the storage format.
 *
 *     key, big-endian        0  u32 bucket      4  u32 epoch of its feed      8  f64 position
 *     value, little-endian   0  u32 CRC-32 of the rest, started from the key's seed
 *                            4  u8  1 for a delete, 2 if only attributes have changed, 3 if only the history has, else 0
 *                            5  f64 position of the previous entry, 0 for the first
 *                           13  f64 version    21  f64 modified at, ms       29  the path in UTF-8
 *
 * Since each entry names its predecessor, a reader notices any entry that is missing, whatever the reason.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { asBuffer } from "@quorumfs/platform";
import { keySeed } from "../records/record-key.js";

/** Names one log. A feed that is turned off and on again gets a new epoch. */
export interface FeedId {
  readonly bucket: number;
  readonly epoch: number;
}

export interface ChangeRow {
  readonly position: number;
  readonly previous: number;
  /** Empty in the marker row that remains when all of a log's entries have been trimmed. */
  readonly path: string;
  readonly version: number;
  readonly deleted: boolean;
  readonly attributesOnly?: boolean;
  /** Only a lock or an older version has changed, and `version` is the revision of that change. */
  readonly historyOnly?: boolean;
  readonly modifiedAtMs: number;
}

/** Positions track the wall clock where possible, which gives entries an age and aligns the logs of all nodes. */
export const positionsPerMs = 1024;

const keyOffsets = { bucket: 0, epoch: 4, position: 8, end: 16 } as const;
const valueOffsets = { checksum: 0, kind: 4, previous: 5, version: 13, modifiedAt: 21, path: 29 } as const;

/** Big-endian doubles that are not negative sort like their values, up to and including Infinity. */
export function changeKey({ bucket, epoch }: FeedId, position: number): Buffer {
  const key = Buffer.allocUnsafe(keyOffsets.end);
  key.writeUInt32BE(bucket, keyOffsets.bucket);
  key.writeUInt32BE(epoch, keyOffsets.epoch);
  key.writeDoubleBE(position, keyOffsets.position);
  return key;
}

/** The keys of a log from a position on, including those whose position is damaged. */
export function changeRange(feed: FeedId, from = 0): { readonly start: Buffer; readonly end: Buffer } {
  const end = Buffer.alloc(keyOffsets.end + 1, 0xff);
  const start = changeKey(feed, from);
  start.copy(end, 0, 0, keyOffsets.position);
  return { start, end };
}

export function feedOfKey(key: Uint8Array): FeedId {
  const bytes = asBuffer(key);
  return { bucket: bytes.readUInt32BE(keyOffsets.bucket), epoch: bytes.readUInt32BE(keyOffsets.epoch) };
}

export function encodeChange(key: Uint8Array, row: Omit<ChangeRow, "position">): Buffer {
  const value = Buffer.allocUnsafe(valueOffsets.path + Buffer.byteLength(row.path));
  value[valueOffsets.kind] = row.historyOnly ? 3 : row.attributesOnly ? 2 : Number(row.deleted);
  value.writeDoubleLE(row.previous, valueOffsets.previous);
  value.writeDoubleLE(row.version, valueOffsets.version);
  value.writeDoubleLE(row.modifiedAtMs, valueOffsets.modifiedAt);
  value.write(row.path, valueOffsets.path);
  value.writeUInt32LE(checksumOf(key, value), valueOffsets.checksum);
  return value;
}

/** @returns undefined if the row is damaged */
export function decodeChange(key: Uint8Array, bytes: Uint8Array): ChangeRow | undefined {
  const value = asBuffer(bytes);
  if (value.length < valueOffsets.path || value.readUInt32LE(valueOffsets.checksum) !== checksumOf(key, value))
    return undefined;
  return {
    position: asBuffer(key).readDoubleBE(keyOffsets.position),
    previous: value.readDoubleLE(valueOffsets.previous),
    path: value.toString("utf8", valueOffsets.path),
    version: value.readDoubleLE(valueOffsets.version),
    deleted: value[valueOffsets.kind] === 1,
    ...(value[valueOffsets.kind] === 2 && { attributesOnly: true }),
    ...(value[valueOffsets.kind] === 3 && { historyOnly: true }),
    modifiedAtMs: value.readDoubleLE(valueOffsets.modifiedAt),
  };
}

function checksumOf(key: Uint8Array, value: Buffer): number {
  return crc32(value.subarray(valueOffsets.kind), keySeed(key));
}
