/**
 * A flipped bit in a row's key puts the row under the wrong name. The row's checksum is seeded with its key, so it
 * identifies the bit. Until the row is moved back, lookups find it by the same checksum (`row-checks.ts`).
 */
import { Buffer } from "node:buffer";
import { type BucketId, bucketId, type Table } from "@quorumfs/core";
import type { DamagedFile } from "./file-table.js";
import { rangeAfterKey, keySeed, pathOfKey, prefixRange, type RecordKey } from "./record-key.js";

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

/** Rows that belong to another file, but whose key equals this file's name or decodes to it. */
export function misplacedRows(table: Table, file: DamagedFile, matches: MatchesKey): readonly MisplacedRow[] {
  return rowsNamed(table, file).flatMap(({ key, value }) => {
    const home = findHomeKey(key, value, matches);
    return home ? [{ table, key, value, home }] : [];
  });
}

/** The rows whose key equals this file's name or decodes to it. */
export function rowsNamed(table: Table, file: DamagedFile): readonly StoredRow[] {
  const rows: StoredRow[] = [];
  // A flipped bit may have made the key invalid UTF-8, which decodes to U+FFFD. Only the part of the path before the
  // first such character matches the stored key.
  const [prefix = ""] = file.path.split("\ufffd", 1);
  let range = prefixRange(file.bucket, prefix);
  // The byte that follows is not ASCII.
  if (prefix !== file.path) range = { ...range, start: Buffer.concat([range.start, Buffer.of(0x80)]) };
  for (let scanned = 0; scanned < scannedKeysMax; scanned += 1) {
    const [entry] = table.range(range);
    if (!entry) break;
    const key = Buffer.from(entry.key);
    if (pathOfKey(key) === file.path) {
      rows.push({ key, value: Buffer.from(entry.value) });
      if (!file.path.includes("\ufffd")) break;
    }
    range = rangeAfterKey(range, key);
  }
  return rows;
}

// Limit on keys scanned for an invalid name. Such a key sorts early in the range, unless more than one bit has flipped.
const scannedKeysMax = 4096;

/** Flips each bit of the key in turn, to find the key under which the row's checksum matches. */
function findHomeKey(key: Buffer, row: Buffer, matches: MatchesKey): MisplacedRow["home"] | undefined {
  if (matches({ bytes: key, seed: keySeed(key) }, row)) return undefined;
  const bytes = Buffer.from(key);
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const byte = bit >>> 3;
    const mask = 1 << (bit & 7);
    bytes[byte] = (bytes[byte] ?? 0) ^ mask;
    const candidate = { bytes, seed: keySeed(bytes) };
    // No bucket has the id 0.
    if (matches(candidate, row) && bytes.readUInt32BE(0) !== 0) {
      return { ...candidate, bucket: bucketId(bytes.readUInt32BE(0)), path: pathOfKey(bytes) };
    }
    bytes[byte] = (bytes[byte] ?? 0) ^ mask;
  }
  return undefined;
}
