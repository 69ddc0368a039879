import { Buffer } from "node:buffer";
import { type BucketId, type FileHash, recordHashHigh, recordHashLow } from "@quorumfs/core";
import { type BucketCount, ScanPart } from "@quorumfs/proto";
import type { StoredRecord } from "../../store/records/record.js";
import type { WindowRequest } from "../../store/records/window.js";

/**
 * The size of one partition's tally in `ScanWindowResponse.tallies`: u32 partition, u32 files, u32 damaged records
 * (left at 0 here), u64 digest, f64 bytes.
 */
const tallyBytes = 28;

/** One bucket's totals by partition; they take 20 KiB. */
interface Totals {
  /** The sum of `files`. A bucket without any is forgotten, since deleted buckets would otherwise add up. */
  fileCount: number;
  readonly files: Uint32Array;
  readonly bytes: Float64Array;
  /** The two halves of the 64-bit digest. */
  readonly low: Uint32Array;
  readonly high: Uint32Array;
}

/**
 * File count, bytes, and a digest of paths and versions for each partition of each bucket. Maintained incrementally, so
 * that state queries on whole buckets need not read all records.
 */
export class BucketTotals {
  readonly #partitions: number;
  readonly #buckets = new Map<BucketId, Totals>();

  constructor(partitions: number) {
    this.#partitions = partitions;
  }

  /** The number of buckets that have files. */
  get size(): number {
    return this.#buckets.size;
  }

  /** @param change 1 adds the record, -1 removes it; tombstones are ignored */
  count(
    file: { readonly bucket: BucketId; readonly partition: number; readonly hash: FileHash },
    record: StoredRecord | undefined,
    change: 1 | -1,
  ): void {
    if (!record || record.isTombstone) return;
    const { partition, hash } = file;
    const totals = this.#totalsOf(file.bucket);
    totals.fileCount += change;
    if (totals.fileCount === 0) this.#buckets.delete(file.bucket);
    const { files, bytes, low, high } = totals;
    const { version } = record;
    files[partition] = (files[partition] ?? 0) + change;
    bytes[partition] = (bytes[partition] ?? 0) + change * record.size;
    low[partition] = (low[partition] ?? 0) ^ recordHashLow(hash, version);
    high[partition] = (high[partition] ?? 0) ^ recordHashHigh(hash, version);
  }

  /** Resets the totals of a partition. */
  clear(partition: number): void {
    for (const [bucket, totals] of this.#buckets) {
      const { files, bytes, low, high } = totals;
      totals.fileCount -= files[partition] ?? 0;
      if (totals.fileCount === 0) this.#buckets.delete(bucket);
      for (const column of [files, bytes, low, high]) column[partition] = 0;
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
    for (const [partition, part] of parts.entries()) {
      const files = totals?.files[partition] ?? 0;
      if (!totals || files === 0 || part === ScanPart.SCAN_PART_UNSPECIFIED) continue;
      const isCounted = part === ScanPart.SCAN_PART_COUNT;
      const tally = Buffer.alloc(tallyBytes);
      tally.writeUInt32LE(partition, 0);
      tally.writeUInt32LE(isCounted ? files : 0, 4);
      tally.writeUInt32LE(totals.low[partition] ?? 0, 12);
      tally.writeUInt32LE(totals.high[partition] ?? 0, 16);
      tally.writeDoubleLE(isCounted ? (totals.bytes[partition] ?? 0) : 0, 20);
      tallies.push(tally);
    }
    return Buffer.concat(tallies);
  }

  /** See `CountBucketsRequest`. */
  countsOf(buckets: readonly BucketId[], weights: readonly number[]): BucketCount[] {
    return buckets.flatMap((bucket) => {
      const totals = this.#buckets.get(bucket);
      if (!totals) return [];
      const count = { bucket, files: 0, bytes: 0, balanceLow: 0, balanceHigh: 0 };
      for (let partition = 0; partition < weights.length; partition += 1) {
        const weight = weights[partition] ?? 0;
        const factor = weight > 0 ? weight - 1 : weight;
        count.balanceLow = (count.balanceLow + Math.imul(factor, totals.low[partition] ?? 0)) | 0;
        count.balanceHigh = (count.balanceHigh + Math.imul(factor, totals.high[partition] ?? 0)) | 0;
        if (weight <= 0) continue;
        count.files += totals.files[partition] ?? 0;
        count.bytes += totals.bytes[partition] ?? 0;
      }
      return count.files === 0 && count.balanceLow === 0 && count.balanceHigh === 0 ? [] : [count];
    });
  }

  #totalsOf(bucket: BucketId): Totals {
    const existing = this.#buckets.get(bucket);
    if (existing) return existing;
    const totals = {
      fileCount: 0,
      files: new Uint32Array(this.#partitions),
      bytes: new Float64Array(this.#partitions),
      low: new Uint32Array(this.#partitions),
      high: new Uint32Array(this.#partitions),
    };
    this.#buckets.set(bucket, totals);
    return totals;
  }
}
