/**
 * A flipped bit in a row's key puts the row under the wrong name. The row's checksum is seeded with its key, so it
 * identifies the bit. Until the row is moved back, lookups find it by the same checksum (`row-checks.ts`).
 */
import { Buffer } from "node:buffer";
import { type BucketId, bucketId, type Table } from "@quorumfs/core";
import type { DamagedFile } from "./file-table.js";
import { behindKey, keySeed, pathOfKey, prefixRange, type RecordKey } from "./record-key.js";

export interface MisplacedRow {
  readonly table: Table;
  /** The key under which the row is stored. */
  readonly key: Buffer;
  readonly value: Buffer;
  /** The key under which the row belongs. */
  readonly home: RecordKey & { readonly bucket: BucketId; readonly path: string };
}

/** Whether a row matches its checksum under a key. */
export type MatchesKey = (key: RecordKey, row: Buffer) => boolean;

/** Rows that belong to another file, but whose key equals this file's name or decodes to it. */
export function misplacedRows(table: Table, at: DamagedFile, matches: MatchesKey): readonly MisplacedRow[] {
  const rows: MisplacedRow[] = [];
  // Decoding replaced the invalid UTF-8 in the name, so only the part before the first replacement matches the stored
  // key.
  let range = prefixRange(at.bucket, at.path.split("\ufffd", 1)[0] ?? "");
  for (let scanned = 0; scanned < scannedKeysMax; scanned += 1) {
    const [found] = table.range(range);
    if (!found) break;
    const key = Buffer.from(found.key);
    if (pathOfKey(key) === at.path) {
      const value = Buffer.from(found.value);
      const home = homeOf(key, value, matches);
      if (home) rows.push({ table, key, value, home });
      if (!at.path.includes("\ufffd")) break;
    }
    range = behindKey(range, key);
  }
  return rows;
}

// Limit on keys scanned for an invalid name. It sorts early, unless the damage is more than a flipped bit.
const scannedKeysMax = 4096;

function homeOf(key: Buffer, row: Buffer, matches: MatchesKey): MisplacedRow["home"] | undefined {
  if (matches({ bytes: key, seed: keySeed(key) }, row)) return undefined;
  const bytes = Buffer.from(key);
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const byte = bit >>> 3;
    const flipped = 1 << (bit & 7);
    bytes[byte] = (bytes[byte] ?? 0) ^ flipped;
    const candidate = { bytes, seed: keySeed(bytes) };
    if (matches(candidate, row) && bytes.readUInt32BE(0) !== 0) {
      return { ...candidate, bucket: bucketId(bytes.readUInt32BE(0)), path: pathOfKey(bytes) };
    }
    bytes[byte] = (bytes[byte] ?? 0) ^ flipped;
  }
  return undefined;
}
