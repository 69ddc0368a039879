/**
 * The progress of a node's scrub. On disk: flags (u8), the number of the walk (u8), eight numbers (f64), and the last
 * key that was checked.
 */
import { Buffer } from "node:buffer";

export interface ScrubProgress {
  /** Paused by an operator until started again. */
  readonly isPaused: boolean;
  /** A pass has begun and has not ended. */
  readonly isUnderWay: boolean;
  /** Wall-clock time from which the next pass is scheduled: the start of the last pass, or the store's creation. */
  readonly sinceMs: number;
  /** When the last pass started, by the wall clock; 0 if none ever has. */
  readonly startedAtMs: number;
  /** When the last complete pass ended, by the wall clock; 0 if none ever has. */
  readonly endedAtMs: number;
  /** The requested rate; 0 spreads a pass over the period. */
  readonly bytesPerSecond: number;
  readonly records: number;
  readonly chunks: number;
  readonly bytes: number;
  readonly bytesTotal: number;
  /** Index of the current walk. A pass has one walk for each kind of item: records, promises and chunks. */
  readonly walk: number;
  /** The last key that the current walk has checked. */
  readonly after: Uint8Array;
}

const pausedFlag = 1;
const underWayFlag = 2;
const offsets = { flags: 0, walk: 1, numbers: 2, after: 2 + 8 * 8 } as const;

export function encodeProgress(progress: ScrubProgress): Buffer {
  const row = Buffer.allocUnsafe(offsets.after + progress.after.length);
  row[offsets.flags] = (progress.isPaused ? pausedFlag : 0) | (progress.isUnderWay ? underWayFlag : 0);
  row[offsets.walk] = progress.walk;
  const { sinceMs, startedAtMs, endedAtMs, bytesPerSecond, records, chunks, bytes, bytesTotal } = progress;
  const numbers = [sinceMs, startedAtMs, endedAtMs, bytesPerSecond, records, chunks, bytes, bytesTotal];
  numbers.forEach((number, index) => row.writeDoubleLE(number, offsets.numbers + index * 8));
  row.set(progress.after, offsets.after);
  return row;
}

/** @returns undefined if the row is invalid */
export function decodeProgress(row: Buffer): ScrubProgress | undefined {
  return row.length < offsets.after ? undefined : progressIn(row);
}

/** All flags are off, and all numbers 0. */
export const initialProgress = progressIn(Buffer.alloc(offsets.after));

function progressIn(row: Buffer): ScrubProgress {
  const flags = row[offsets.flags] ?? 0;
  const number = (index: number) => row.readDoubleLE(offsets.numbers + index * 8);
  return {
    isPaused: (flags & pausedFlag) !== 0,
    isUnderWay: (flags & underWayFlag) !== 0,
    sinceMs: number(0),
    startedAtMs: number(1),
    endedAtMs: number(2),
    bytesPerSecond: number(3),
    records: number(4),
    chunks: number(5),
    bytes: number(6),
    bytesTotal: number(7),
    walk: row[offsets.walk] ?? 0,
    after: Buffer.from(row.subarray(offsets.after)),
  };
}
