/**
 * What a start would otherwise compute from all rows of the index. It is written in the commits that change it, so it
 * matches them after any crash. The table `chunk-summary` is part of the storage format; checksums and numbers are as
 * in `chunk-rows.ts`:
 *
 *     0                → u32 CRC, u32 the run that counted, the XOR of all digests, f64 for each of the totals; up to
 *                        0.9.0 without the last
 *     1                → the subdirectory that was compared last (`inventory.ts`)
 *     2, group, slice  → u32 CRC, the digests of 32 sub-ranges, i32 the number of their entries (`kept-digests.ts`)
 *     3                → see `owner-round.ts`
 *     4, bucket        → u32 CRC, f64 for each of its counters (`bucket-chunks.ts`)
 *
 * The first row is missing while the next start has to count. A slice keeps both a commit and a start small: a row for
 * each group would add 2 KiB to every commit, and a row for each sub-range would make 262,144 rows.
 */
import { Buffer } from "node:buffer";
import { type BucketId, bucketId, type Table, type TableWrite } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { type BucketChunks, type ChunkCounters, isEmpty, noCounters } from "./bucket-chunks.js";
import { isIntact, withChecksum } from "./chunk-rows.js";
import {
  digestBytes,
  type KeptDigests,
  sliceBytes,
  sliceOfEntry,
  slicesPerGroup,
  toggleDigest,
  type ToggledEntry,
  toggleInSlice,
} from "./kept-digests.js";
import { prefixRange } from "./row-range.js";

const totalNames = [
  "chunks",
  "bytes",
  "shards",
  "shardBytes",
  "retiredBytes",
  "leasedBytes",
  "diskBytes",
  "sharedBytes",
] as const;
const counterNames = ["bytes", "diskBytes", "copyBytes", "codedBytes", "retiredDiskBytes", "retiredAtMs"] as const;

/**
 * Sums over all rows. `shards` are among the `chunks`; `leasedBytes` are those that no version has referenced;
 * `shared-chunks.ts` keeps `sharedBytes`.
 */
export type ChunkTotals = Record<(typeof totalNames)[number], number>;

export function noTotals(): ChunkTotals {
  return {
    chunks: 0,
    bytes: 0,
    shards: 0,
    shardBytes: 0,
    retiredBytes: 0,
    leasedBytes: 0,
    diskBytes: 0,
    sharedBytes: 0,
  };
}

const totalsKey = Buffer.of(0);
export const lastSubdirectoryKey = Buffer.of(1);
const slicePrefix = Buffer.of(2);
const sliceKeyBytes = 6;
const checksumBytes = 4;
const bucketPrefix = Buffer.of(4);
const bucketKeyBytes = 5;
const bucketRowBytes = checksumBytes + 8 * counterNames.length;
const offsets = { run: 4, digest: 8, totals: 16, end: 16 + 8 * totalNames.length } as const;

export interface SummaryRuns {
  readonly incarnation: number;
  /** See `Identity.summarizedSince`. */
  readonly summarizedSince: number;
}

export class ChunkSummary {
  readonly #table: Table;
  readonly #digests: KeptDigests;
  readonly #buckets: BucketChunks;
  readonly #runs: SummaryRuns;
  /** The XOR of all digests, which shows a lost slice. */
  #digest = Buffer.alloc(digestBytes);
  #storedTotals: Buffer | undefined;
  #areRowsStored = false;
  #countedInRun: number;

  constructor(options: {
    readonly table: Table;
    readonly digests: KeptDigests;
    readonly buckets: BucketChunks;
    readonly runs: SummaryRuns;
  }) {
    this.#table = options.table;
    this.#digests = options.digests;
    this.#buckets = options.buckets;
    this.#runs = options.runs;
    this.#countedInRun = options.runs.incarnation;
    const row = options.table.get(totalsKey);
    this.#storedTotals = row && asBuffer(row);
  }

  /** @returns undefined if the rows have to be counted */
  get totals(): ChunkTotals | undefined {
    const row = this.#storedTotals;
    if (!row || (!this.hasSharedBytes && row.length !== offsets.end - 8) || !isIntact(totalsKey, row)) return undefined;
    if (row.readUInt32LE(offsets.run) < this.#runs.summarizedSince) return undefined;
    const totals = noTotals();
    const stored = this.hasSharedBytes ? totalNames : totalNames.slice(0, -1);
    for (const [at, name] of stored.entries()) totals[name] = row.readDoubleLE(offsets.totals + 8 * at);
    return totals;
  }

  get hasSharedBytes(): boolean {
    return this.#storedTotals?.length === offsets.end;
  }

  /** Fills the digests and the buckets' counters. @returns false, and leaves them empty, on damage */
  load(): boolean {
    if (this.#loadBuckets() && this.#loadDigests()) return true;
    this.#buckets.clear();
    return false;
  }

  /** @returns whether they add up to the total, which shows a lost row */
  #loadBuckets(): boolean {
    let diskBytes = 0;
    for (const { key, value } of this.#table.range(prefixRange(bucketPrefix))) {
      const row = asBuffer(value);
      if (key.length !== bucketKeyBytes || row.length !== bucketRowBytes || !isIntact(key, row)) return false;
      const counters = { ...noCounters };
      for (const [at, name] of counterNames.entries()) counters[name] = row.readDoubleLE(checksumBytes + 8 * at);
      this.#buckets.set(bucketId(asBuffer(key).readUInt32BE(1)), counters);
      diskBytes += counters.diskBytes + counters.retiredDiskBytes;
    }
    return diskBytes === this.totals?.diskBytes;
  }

  #loadDigests(): boolean {
    for (const { key, value } of this.#table.range(prefixRange(slicePrefix))) {
      const row = asBuffer(value);
      if (key.length !== sliceKeyBytes || row.length !== checksumBytes + sliceBytes || !isIntact(key, row)) continue;
      const [group, slice] = [asBuffer(key).readUInt32BE(1), asBuffer(key).readUInt8(sliceKeyBytes - 1)];
      this.#digests.load(group, slice, row.subarray(checksumBytes));
    }
    this.#digest = this.#digestOfAll();
    const row = this.#storedTotals;
    const isSame = row?.subarray(offsets.digest, offsets.totals).equals(this.#digest) === true;
    this.#areRowsStored = isSame && this.#digests.isComplete;
    if (row && this.#areRowsStored) this.#countedInRun = row.readUInt32LE(offsets.run);
    else this.#digests.clear();
    return this.#areRowsStored;
  }

  /**
   * The writes that go with a commit. Call it once for each, before the digests are changed.
   *
   * @param totals as they are after the commit; undefined if the next start has to count
   * @param change.toggledEntries what the commit adds to the digests, or removes from them
   * @param change.buckets the counters that it changes
   */
  writesFor(
    totals: ChunkTotals | undefined,
    change: { readonly toggledEntries: readonly ToggledEntry[]; readonly buckets: BucketChunks },
  ): TableWrite[] {
    const table = this.#table;
    const writes: TableWrite[] = [];
    const slices = new Map<number, { readonly key: Buffer; readonly row: Buffer }>();
    const rowOf = (group: number, slice: number): Buffer => {
      const name = group * slicesPerGroup + slice;
      const entry = slices.getOrInsertComputed(name, () => this.#slice(group, slice));
      return entry.row;
    };
    const buckets = this.#areRowsStored ? change.buckets : new Map([...this.#buckets, ...change.buckets]);
    if (!this.#areRowsStored) {
      this.#areRowsStored = true;
      this.#digest = this.#digestOfAll();
      for (const prefix of [slicePrefix, bucketPrefix]) {
        for (const { key } of table.range(prefixRange(prefix)))
          writes.push({ table, key: Buffer.from(key), value: undefined });
      }
      for (const group of this.#digests.groups) {
        for (let slice = 0; slice < slicesPerGroup; slice += 1) rowOf(group, slice);
      }
    }
    for (const toggled of change.toggledEntries) {
      const found = sliceOfEntry(toggled.entry);
      const slice = found && rowOf(found.group, found.slice).subarray(checksumBytes);
      if (slice) toggleInSlice({ slice, sum: this.#digest }, toggled);
    }
    for (const { key, row } of slices.values()) {
      writes.push({ table, key, value: row.some((byte) => byte !== 0) ? withChecksum(key, row) : undefined });
    }
    for (const [bucket, counters] of buckets) writes.push(this.#bucketWrite(bucket, counters));
    const row = totals && this.#encode(totals);
    if (row ? !this.#storedTotals?.equals(row) : this.#storedTotals) writes.push({ table, key: totalsKey, value: row });
    this.#storedTotals = row;
    return writes;
  }

  #bucketWrite(bucket: BucketId, counters: ChunkCounters): TableWrite {
    const key = Buffer.alloc(bucketKeyBytes, bucketPrefix);
    key.writeUInt32BE(bucket, 1);
    const row = Buffer.allocUnsafe(bucketRowBytes);
    for (const [at, name] of counterNames.entries()) row.writeDoubleLE(counters[name], checksumBytes + 8 * at);
    return { table: this.#table, key, value: isEmpty(counters) ? undefined : withChecksum(key, row) };
  }

  #slice(group: number, slice: number): { readonly key: Buffer; readonly row: Buffer } {
    const key = Buffer.alloc(sliceKeyBytes, slicePrefix);
    key.writeUInt8(slice, key.writeUInt32BE(group, 1));
    const row = Buffer.allocUnsafe(checksumBytes + sliceBytes).fill(0, 0, checksumBytes);
    row.set(this.#digests.sliceOf(group, slice), checksumBytes);
    return { key, row };
  }

  #digestOfAll(): Buffer<ArrayBuffer> {
    const digest = Buffer.alloc(digestBytes);
    for (const group of this.#digests.groups) toggleDigest(digest, 0, this.#digests.digestOf(group));
    return digest;
  }

  #encode(totals: ChunkTotals): Buffer {
    const row = Buffer.allocUnsafe(offsets.end);
    row.writeUInt32LE(this.#countedInRun, offsets.run);
    row.set(this.#digest, offsets.digest);
    for (const [at, name] of totalNames.entries()) row.writeDoubleLE(totals[name], offsets.totals + 8 * at);
    return withChecksum(totalsKey, row);
  }
}
