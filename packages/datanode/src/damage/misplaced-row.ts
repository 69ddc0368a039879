/**
 * A flipped bit in a row's key puts the row under the wrong name. The row's checksum is seeded with its key, so it
 * identifies the bit. Until the row is moved back, lookups find it by the same checksum (`row-checks.ts`).
 */
import { Buffer } from "node:buffer";
import { type BucketId, bucketId, type Table } from "@quorumfs/core";
import { keyAfter, pageOf } from "../store/chunks/row-range.js";
import { asBuffer } from "../store/records/as-buffer.js";
import type { DamagedFile } from "../store/records/file-table.js";
import {
  type KeyRange,
  keySeed,
  pathOfKey,
  prefixRange,
  type RecordKey,
  recordKey,
} from "../store/records/record-key.js";

export interface StoredRow {
  readonly key: Buffer;
  readonly value: Buffer;
}

export interface MisplacedRow extends StoredRow {
  readonly table: Table;
  /** The key under which the row belongs. */
  readonly home: RecordKey & { readonly bucket: BucketId; readonly path: string };
}

/** Whether a row matches its checksum under a key. */
export type MatchesKey = (key: RecordKey, row: Buffer) => boolean;

/** Another list of the keys, which helps where more than one bit has flipped. */
export interface KnownKeys {
  keysNear(key: Buffer): readonly Buffer[];
}

/** Rows that belong to another file, but whose key equals this file's name or decodes to it. */
export function misplacedRows(
  table: Table,
  file: DamagedFile,
  matches: MatchesKey,
  known?: KnownKeys,
): readonly MisplacedRow[] {
  return rowsNamed(table, file).flatMap(({ key, value }) => {
    // If a known key has its row, this one is a copy of that, and has overwritten the record of `file`.
    const vacant = known?.keysNear(key).filter((near) => pageOf(table, only(near), 1).length === 0) ?? [];
    const home = findHomeKey(key, value, matches, vacant);
    return home ? [{ table, key, value, home }] : [];
  });
}

/** The rows whose key equals this file's name or decodes to it. */
export function rowsNamed(table: Table, { bucket, path }: DamagedFile): readonly StoredRow[] {
  // Damage may have made the key invalid UTF-8, which decodes to U+FFFD. Only the part of the path before the first
  // such character matches the stored key, and the byte that follows is not ASCII.
  const [prefix = ""] = path.split("\ufffd", 1);
  const { bytes } = recordKey(bucket, prefix);
  const range =
    prefix === path ? only(bytes) : { ...prefixRange(bucket, prefix), start: Buffer.concat([bytes, Buffer.of(0x80)]) };
  const rows: StoredRow[] = [];
  for (const { key, value } of table.range(range))
    if (pathOfKey(asBuffer(key)) === path) rows.push({ key: Buffer.from(key), value: Buffer.from(value) });
  return rows;
}

/** Unlike `get`, a range finds no row that is stored under another key. */
function only(key: Buffer): KeyRange {
  return { start: key, end: keyAfter(key) };
}

/** Finds the other key under which the row's checksum matches. */
function findHomeKey(
  key: Buffer,
  row: Buffer,
  matches: MatchesKey,
  others: readonly Buffer[],
): MisplacedRow["home"] | undefined {
  if (matches({ bytes: key, seed: keySeed(key) }, row)) return undefined;
  for (const bytes of candidatesFor(key, others)) {
    const candidate = { bytes, seed: keySeed(bytes) };
    // No bucket has the id 0.
    if (matches(candidate, row) && bytes.readUInt32BE(0) !== 0) {
      return { ...candidate, bucket: bucketId(bytes.readUInt32BE(0)), path: pathOfKey(bytes) };
    }
  }
  return undefined;
}

/** The key with each bit flipped in turn, in a buffer that is reused; then the others. */
function* candidatesFor(key: Buffer, others: readonly Buffer[]): Generator<Buffer> {
  const bytes = Buffer.from(key);
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const byte = bit >>> 3;
    const mask = 1 << (bit & 7);
    bytes[byte] = (bytes[byte] ?? 0) ^ mask;
    yield bytes;
    bytes[byte] = (bytes[byte] ?? 0) ^ mask;
  }
  yield* others;
}
