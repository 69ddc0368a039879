/**
 * The table `chunk-quarantine`. Part of the storage format; checksums and numbers as in `chunk-rows.ts`.
 *
 *     hash of the chunk's key (hexadecimal), place → u32 CRC, f64 since, u32 bytes, u8 1 for a leftover;
 *                                                    for a shard, if known: u32 size of its chunk, u32 CRC-32C per block
 *     "time"                                       → u32 CRC, f64 the quarantine's time
 */
import { Buffer } from "node:buffer";
import type { ChunkDigest } from "../chunk.js";
import { keyHashDigits, keyHashIn } from "../chunk-name.js";
import { isIntact, withChecksum } from "../chunk-rows.js";
import type { KeyRange, RowEntry } from "../row-range.js";

export interface QuarantinedFile {
  readonly place: string;
  /** When it arrived, by the quarantine's time. */
  readonly sinceMs: number;
  /** 0 until its footer has been read. */
  readonly bytes: number;
  /** A crash left it behind: this store never acknowledged it, or had decided to delete it. */
  readonly isLeftover: boolean;
  readonly whole?: ChunkDigest | undefined;
}

const offsets = { time: 4, bytes: 12, isLeftover: 16, digest: 17 } as const;
const wordBytes = 4;

export const timeKey = Buffer.from("time");
export const allFiles: KeyRange = { start: Buffer.of(0), end: timeKey };

export function quarantineKey(place: string): Buffer {
  return Buffer.from(keyHashIn(place) + place, "latin1");
}

export function placeOfQuarantineKey(key: Buffer): string {
  return key.toString("latin1", keyHashDigits);
}

export function encodeQuarantineRow({ place, sinceMs, bytes, isLeftover, whole }: QuarantinedFile): Buffer {
  const digest = whole ? [whole.size, ...whole.blocks] : [];
  const row = Buffer.alloc(offsets.digest + digest.length * wordBytes);
  row.writeDoubleLE(sinceMs, offsets.time);
  row.writeUInt32LE(bytes, offsets.bytes);
  row.writeUInt8(Number(isLeftover), offsets.isLeftover);
  for (const [at, word] of digest.entries()) row.writeUInt32LE(word, offsets.digest + at * wordBytes);
  return withChecksum(quarantineKey(place), row);
}

/** @returns undefined if it is damaged */
export function openQuarantineRow({ key, value }: RowEntry): QuarantinedFile | undefined {
  if (value.length < offsets.digest || !isIntact(key, value)) return undefined;
  const [size, ...blocks] = Array.from({ length: (value.length - offsets.digest) / wordBytes }, (_, at) =>
    value.readUInt32LE(offsets.digest + at * wordBytes),
  );
  return {
    place: placeOfQuarantineKey(key),
    sinceMs: value.readDoubleLE(offsets.time),
    bytes: value.readUInt32LE(offsets.bytes),
    isLeftover: value[offsets.isLeftover] === 1,
    whole: size === undefined ? undefined : { size, blocks },
  };
}

export function encodeTimeRow(timeMs: number): Buffer {
  const row = Buffer.alloc(offsets.bytes);
  row.writeDoubleLE(timeMs, offsets.time);
  return withChecksum(timeKey, row);
}

/** A missing or damaged row counts as 0, which only makes files stay longer. */
export function openTimeRow(value: Uint8Array | undefined): number {
  const row = Buffer.from(value ?? []);
  return row.length === offsets.bytes && isIntact(timeKey, row) ? row.readDoubleLE(offsets.time) : 0;
}
