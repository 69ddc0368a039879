import { Buffer } from "node:buffer";
import {
  blockOf,
  type BucketId,
  bucketId,
  entryIdOf,
  type FileHash,
  isPreservedId,
  isTwinBucketId,
  recordHashHigh,
  recordHashLow,
  sharedBytesOf,
  twinBucketId,
} from "@quorumfs/core";
import { type BucketCount, type FileBytes, ScanPart } from "@quorumfs/proto";
import { pathOfKey } from "../../store/records/record-key.js";
import type { StoredRecord } from "../../store/records/record.js";
import type { WindowRequest } from "../../store/records/window.js";

/**
 * The size of one partition's tally in `ScanWindowResponse.tallies`: u32 partition, u32 files, u32 damaged records
 * (left at 0 here), u64 digest, f64 bytes.
 */
const tallyBytes = 28;

export interface Tally {
  readonly files: number;
  readonly bytes: number;
  /** The part of `bytes` that is in the store, and not in chunks. */
  readonly inlineBytes: number;
  /** The two halves of the 64-bit digest. */
  readonly low: number;
  readonly high: number;
}

export type BucketFileBytes = Record<"current" | "versions" | "snapshots", FileBytes>;

/** Where a record is counted. */
export interface TallyKey {
  readonly bucket: BucketId;
  readonly partition: number;
  /** See {@link isPreservedKey}. */
  readonly isPreserved: boolean;
}

/** Added to the id of a bucket or twin, this gives an id that no bucket has. */
const extraIdOffset = 2 ** 31;

/** Whether this is the record of a file that is preserved for snapshots. */
export function isPreservedKey(bucket: BucketId, key: Buffer): boolean {
  return isTwinBucketId(bucket) && isPreservedId(entryIdOf(pathOfKey(key)));
}

/** A preserved file counts in its twin like an older version, and once more under an id of its own. */
export function totalsIdsOf({ bucket, isPreserved }: TallyKey): readonly BucketId[] {
  return isPreserved ? [bucket, bucketId(bucket + extraIdOffset)] : [bucket];
}

export const storedTallyBytes = 28;
/** A row of {@link Totals}, in memory and on disk: u32 partition, then its tally. */
const storedRowBytes = 4 + storedTallyBytes;

/** @returns the offset after it */
export function writeTally(target: Buffer, offset: number, { files, low, high, bytes, inlineBytes }: Tally): number {
  target.writeInt32LE(files, offset);
  target.writeInt32LE(low | 0, offset + 4);
  target.writeInt32LE(high | 0, offset + 8);
  target.writeDoubleLE(bytes, offset + 12);
  return target.writeDoubleLE(inlineBytes, offset + 20);
}

export function tallyAt(source: Buffer, offset: number): Tally {
  return {
    files: source.readInt32LE(offset),
    low: source.readInt32LE(offset + 4),
    high: source.readInt32LE(offset + 8),
    bytes: source.readDoubleLE(offset + 12),
    inlineBytes: source.readDoubleLE(offset + 20),
  };
}

export function sumOf(a: Tally, b: Tally): Tally {
  return {
    files: a.files + b.files,
    bytes: a.bytes + b.bytes,
    inlineBytes: a.inlineBytes + b.inlineBytes,
    low: a.low ^ b.low,
    high: a.high ^ b.high,
  };
}

/** What replacing one record of a file by another adds to the totals. Tombstones count for nothing. */
export function tallyOf(hash: FileHash, before: StoredRecord | undefined, after: StoredRecord | undefined): Tally {
  const [removed, added] = [before?.isTombstone ? undefined : before, after?.isTombstone ? undefined : after];
  return {
    files: (added ? 1 : 0) - (removed ? 1 : 0),
    bytes: (added?.size ?? 0) - (removed?.size ?? 0),
    inlineBytes: inlineBytesOf(added) - inlineBytesOf(removed),
    low: (removed ? recordHashLow(hash, removed.version) : 0) ^ (added ? recordHashLow(hash, added.version) : 0),
    high: (removed ? recordHashHigh(hash, removed.version) : 0) ^ (added ? recordHashHigh(hash, added.version) : 0),
  };
}

/** The heads that note shared content count once more, under an id of their own, with the bytes that they share. */
export function sharedKeyOf({ bucket, partition }: Omit<TallyKey, "isPreserved">): TallyKey {
  return { bucket: sharedIdOf(bucket), partition, isPreserved: false };
}

function sharedIdOf(bucket: BucketId): BucketId {
  return bucketId(bucket + extraIdOffset);
}

/** Like {@link tallyOf}, for {@link sharedKeyOf}. @returns undefined if nothing changes */
export function sharedTallyOf(before: StoredRecord | undefined, after: StoredRecord | undefined): Tally | undefined {
  const [removed, added] = [sharedBytesIn(before), sharedBytesIn(after)];
  if (added === removed) return undefined;
  return { files: Math.sign(added) - Math.sign(removed), bytes: added - removed, inlineBytes: 0, low: 0, high: 0 };
}

function sharedBytesIn(record: StoredRecord | undefined): number {
  // Few records have these fields, and searching is cheaper than decoding.
  if (!record?.isVersioned || !(record.bytes.includes('"shared":') || record.bytes.includes('"hasEntry":'))) return 0;
  return sharedBytesOf(blockOf(record.listedValue()), record.size);
}

function inlineBytesOf(record: StoredRecord | undefined): number {
  return record && !record.hasManifest ? record.size : 0;
}

/**
 * One bucket's totals: a row of 32 bytes for each partition that has had files, in order. Rows for all partitions would
 * take 330 MB for 10,000 buckets, however small they are and however few partitions the node holds.
 */
class Totals {
  /** The sum of all rows' files. */
  fileCount = 0;
  rows = 0;
  #bytes = Buffer.alloc(2 * storedRowBytes);

  partitionAt(row: number): number {
    return this.#bytes.readUInt32LE(row * storedRowBytes);
  }

  tallyAt(row: number): Tally {
    return tallyAt(this.#bytes, row * storedRowBytes + 4);
  }

  add(partition: number, change: Tally): void {
    const row = this.#rowFrom(partition);
    if (row === this.rows || this.partitionAt(row) !== partition) this.#insert(row, partition);
    writeTally(this.#bytes, row * storedRowBytes + 4, sumOf(this.tallyAt(row), change));
    this.fileCount += change.files;
  }

  remove(partition: number): void {
    const row = this.#rowFrom(partition);
    if (row === this.rows || this.partitionAt(row) !== partition) return;
    this.fileCount -= this.tallyAt(row).files;
    this.#bytes.copyWithin(row * storedRowBytes, (row + 1) * storedRowBytes, this.rows * storedRowBytes);
    this.rows -= 1;
  }

  /** Part of the storage format: the rows that have files. */
  encode(): Buffer {
    const bytes = Buffer.allocUnsafe(this.rows * storedRowBytes);
    let length = 0;
    for (let row = 0; row < this.rows; row += 1) {
      const tally = this.tallyAt(row);
      if (tally.files !== 0) length = writeTally(bytes, bytes.writeUInt32LE(this.partitionAt(row), length), tally);
    }
    return bytes.subarray(0, length);
  }

  /** The first row of this partition or a later one. */
  #rowFrom(partition: number): number {
    let first = 0;
    let end = this.rows;
    while (first < end) {
      const middle = (first + end) >> 1;
      if (this.partitionAt(middle) < partition) first = middle + 1;
      else end = middle;
    }
    return first;
  }

  #insert(row: number, partition: number): void {
    const [start, end] = [row * storedRowBytes, this.rows * storedRowBytes];
    if (end === this.#bytes.length) this.#bytes = Buffer.alloc(2 * end, this.#bytes);
    this.#bytes.copyWithin(start + storedRowBytes, start, end).fill(0, start, start + storedRowBytes);
    this.#bytes.writeUInt32LE(partition, start);
    this.rows += 1;
  }
}

/**
 * File count, bytes, and a digest of paths and versions for each partition of each bucket. Maintained incrementally, so
 * that state queries on whole buckets need not read all records.
 */
export class BucketTotals {
  /** A bucket without files is forgotten, since deleted buckets would otherwise add up. */
  readonly #buckets = new Map<BucketId, Totals>();

  /** The number of buckets that have files. */
  get size(): number {
    return this.#buckets.size;
  }

  get buckets(): Iterable<BucketId> {
    return this.#buckets.keys();
  }

  /** The most that {@link encode} returns for all buckets together. */
  get storedBytes(): number {
    let rows = 0;
    for (const totals of this.#buckets.values()) rows += totals.rows;
    return rows * storedRowBytes;
  }

  add(key: TallyKey, change: Tally): void {
    if (change.files === 0 && change.low === 0 && change.high === 0 && change.bytes === 0) return;
    for (const id of totalsIdsOf(key)) this.#addTo(id, key.partition, change);
  }

  #addTo(bucket: BucketId, partition: number, change: Tally): void {
    const totals = this.#buckets.getOrInsertComputed(bucket, () => new Totals());
    totals.add(partition, change);
    if (totals.fileCount === 0) this.#buckets.delete(bucket);
  }

  /** Empty if the bucket has no files. */
  encode(bucket: BucketId): Buffer {
    return this.#buckets.get(bucket)?.encode() ?? Buffer.alloc(0);
  }

  /** @param bytes from {@link encode} */
  load(bucket: BucketId, bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += storedRowBytes) {
      this.#addTo(bucket, bytes.readUInt32LE(at), tallyAt(bytes, at + 4));
    }
  }

  /** Resets the totals of a partition. */
  clear(partition: number): void {
    for (const [bucket, totals] of this.#buckets) {
      totals.remove(partition);
      if (totals.fileCount === 0) this.#buckets.delete(bucket);
    }
  }

  /**
   * The tallies that a scan of the whole bucket would produce, as `ScanWindowResponse.tallies`.
   *
   * @returns undefined if the request needs a scan: it covers part of the bucket, filters by size, or wants rows
   */
  talliesOf(request: WindowRequest): Buffer | undefined {
    const { bucket, prefix, after, until, parts, sizeMin, sizeMax } = request;
    if (prefix !== "" || after !== "" || until !== "" || sizeMin > 0 || sizeMax !== Infinity) return undefined;
    // `parts` says for each partition what to report. The values above COUNT ask for individual records.
    if (parts.some((part) => part > ScanPart.SCAN_PART_COUNT)) return undefined;
    const totals = this.#buckets.get(bucket);
    const tallies: Buffer[] = [];
    for (let row = 0; totals && row < totals.rows; row += 1) {
      const partition = totals.partitionAt(row);
      const { files, bytes, low, high } = totals.tallyAt(row);
      const part = parts[partition] ?? ScanPart.SCAN_PART_UNSPECIFIED;
      if (files === 0 || part === ScanPart.SCAN_PART_UNSPECIFIED) continue;
      const isCounted = part === ScanPart.SCAN_PART_COUNT;
      const tally = Buffer.alloc(tallyBytes);
      tally.writeUInt32LE(partition, 0);
      tally.writeUInt32LE(isCounted ? files : 0, 4);
      tally.writeInt32LE(low, 12);
      tally.writeInt32LE(high, 16);
      tally.writeDoubleLE(isCounted ? bytes : 0, 20);
      tallies.push(tally);
    }
    return Buffer.concat(tallies);
  }

  /** The sizes of a bucket's files in all partitions. */
  fileBytesOf(bucket: BucketId): BucketFileBytes {
    const twin = twinBucketId(bucket);
    const [older, snapshots] = [this.#bytesIn(twin), this.#bytesIn(bucketId(twin + extraIdOffset))];
    const versions = { inline: older.inline - snapshots.inline, chunked: older.chunked - snapshots.chunked };
    return { current: this.#bytesIn(bucket), versions, snapshots };
  }

  #bytesIn(bucket: BucketId): FileBytes {
    const totals = this.#buckets.get(bucket);
    const sum = { inline: 0, chunked: 0 };
    for (let row = 0; totals && row < totals.rows; row += 1) {
      const { bytes, inlineBytes } = totals.tallyAt(row);
      sum.inline += inlineBytes;
      sum.chunked += bytes - inlineBytes;
    }
    return sum;
  }

  /** See `CountBucketsRequest`. */
  countsOf(buckets: readonly BucketId[], weights: readonly number[]): BucketCount[] {
    return buckets.flatMap((bucket) => {
      const count = this.#countOf(bucket, weights);
      const sharedBytes = isTwinBucketId(bucket) ? 0 : this.#countOf(sharedIdOf(bucket), weights).bytes;
      if (sharedBytes > 0) return [{ ...count, sharedBytes }];
      return count.files === 0 && count.balanceLow === 0 && count.balanceHigh === 0 ? [] : [count];
    });
  }

  #countOf(bucket: BucketId, weights: readonly number[]): BucketCount {
    const totals = this.#buckets.get(bucket);
    const count = { bucket, files: 0, bytes: 0, balanceLow: 0, balanceHigh: 0 };
    for (let row = 0; totals && row < totals.rows; row += 1) {
      const { files, bytes, low, high } = totals.tallyAt(row);
      const weight = weights[totals.partitionAt(row)] ?? 0;
      const factor = weight > 0 ? weight - 1 : weight;
      count.balanceLow = (count.balanceLow + Math.imul(factor, low)) | 0;
      count.balanceHigh = (count.balanceHigh + Math.imul(factor, high)) | 0;
      if (weight <= 0) continue;
      count.files += files;
      count.bytes += bytes;
    }
    return count;
  }
}
