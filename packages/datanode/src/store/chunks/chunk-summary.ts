/**
 * What a start would otherwise compute from all rows of the index. It is written in the commits that change it, so it
 * matches them after any crash. The table `chunk-summary` is part of the storage format; checksums and numbers are as
 * in `chunk-rows.ts`:
 *
 *     0                → u32 CRC, u32 the run that counted, the XOR of all digests, f64 for each of the totals
 *     1                → the shelf that was compared last (`inventory.ts`)
 *     2, group, slice  → u32 CRC, the digests of 32 sub-ranges, i32 the number of their entries (`kept-digests.ts`)
 *     3                → see `owner-round.ts`
 *
 * The first row is missing while the next start has to count. A slice keeps both a commit and a start small: a row for
 * each group would add 2 KiB to every commit, and a row for each sub-range would make 262,144 rows.
 */
import { Buffer } from "node:buffer";
import { type Table, type TableWrite } from "@quorumfs/core";
import { asBuffer } from "../records/as-buffer.js";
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

const totalNames = ["chunks", "bytes", "shards", "shardBytes", "retiredBytes", "leasedBytes"] as const;

/** Sums over all rows. `shards` are among the `chunks`; `leasedBytes` are those that no version has referenced. */
export type ChunkTotals = Record<(typeof totalNames)[number], number>;

export function noTotals(): ChunkTotals {
  return { chunks: 0, bytes: 0, shards: 0, shardBytes: 0, retiredBytes: 0, leasedBytes: 0 };
}

const totalsKey = Buffer.of(0);
export const lastShelfKey = Buffer.of(1);
const slicePrefix = Buffer.of(2);
const sliceKeyBytes = 6;
const checksumBytes = 4;
const offsets = { run: 4, digest: 8, totals: 16, end: 16 + 8 * totalNames.length } as const;

/** Earlier releases change the rows, but not the summary. */
export interface SummaryRuns {
  readonly incarnation: number;
  /** No earlier release has run on the store since this incarnation. */
  readonly summarizedSince: number;
}

export class ChunkSummary {
  readonly #table: Table;
  readonly #digests: KeptDigests;
  readonly #runs: SummaryRuns;
  /** The XOR of all digests, which shows a lost slice. */
  #digest = Buffer.alloc(digestBytes);
  #storedTotals: Buffer | undefined;
  #areSlicesStored = false;
  #countedInRun: number;

  constructor(options: { readonly table: Table; readonly digests: KeptDigests; readonly runs: SummaryRuns }) {
    this.#table = options.table;
    this.#digests = options.digests;
    this.#runs = options.runs;
    this.#countedInRun = options.runs.incarnation;
    const row = options.table.get(totalsKey);
    this.#storedTotals = row && asBuffer(row);
  }

  /** @returns undefined if the rows have to be counted */
  get totals(): ChunkTotals | undefined {
    const row = this.#storedTotals;
    if (row?.length !== offsets.end || !isIntact(totalsKey, row)) return undefined;
    if (row.readUInt32LE(offsets.run) < this.#runs.summarizedSince) return undefined;
    const totals = noTotals();
    for (const [at, name] of totalNames.entries()) totals[name] = row.readDoubleLE(offsets.totals + 8 * at);
    return totals;
  }

  /** Fills the digests. Call it only if there are {@link totals}. @returns false, and leaves them empty, on damage */
  loadDigests(): boolean {
    for (const { key, value } of this.#table.range(prefixRange(slicePrefix))) {
      const row = asBuffer(value);
      if (key.length !== sliceKeyBytes || row.length !== checksumBytes + sliceBytes || !isIntact(key, row)) continue;
      const [group, slice] = [asBuffer(key).readUInt32BE(1), asBuffer(key).readUInt8(sliceKeyBytes - 1)];
      this.#digests.load(group, slice, row.subarray(checksumBytes));
    }
    this.#digest = this.#digestOfAll();
    const row = this.#storedTotals;
    const isSame = row?.subarray(offsets.digest, offsets.totals).equals(this.#digest) === true;
    this.#areSlicesStored = isSame && this.#digests.isComplete;
    if (row && this.#areSlicesStored) this.#countedInRun = row.readUInt32LE(offsets.run);
    else this.#digests.clear();
    return this.#areSlicesStored;
  }

  /**
   * The writes that go with a commit. Call it once for each, before the digests are changed.
   *
   * @param totals as they are after the commit; undefined if the next start has to count
   * @param toggledEntries what the commit adds to the digests, or removes from them
   */
  writesFor(totals: ChunkTotals | undefined, toggledEntries: readonly ToggledEntry[]): TableWrite[] {
    const table = this.#table;
    const writes: TableWrite[] = [];
    const slices = new Map<number, { readonly key: Buffer; readonly row: Buffer }>();
    const rowOf = (group: number, slice: number): Buffer => {
      const name = group * slicesPerGroup + slice;
      const entry = slices.get(name) ?? this.#slice(group, slice);
      slices.set(name, entry);
      return entry.row;
    };
    if (!this.#areSlicesStored) {
      this.#areSlicesStored = true;
      this.#digest = this.#digestOfAll();
      for (const { key } of table.range(prefixRange(slicePrefix)))
        writes.push({ table, key: Buffer.from(key), value: undefined });
      for (const group of this.#digests.groups) {
        for (let slice = 0; slice < slicesPerGroup; slice += 1) rowOf(group, slice);
      }
    }
    for (const toggled of toggledEntries) {
      const found = sliceOfEntry(toggled.entry);
      const slice = found && rowOf(found.group, found.slice).subarray(checksumBytes);
      if (slice) toggleInSlice({ slice, sum: this.#digest }, toggled);
    }
    for (const { key, row } of slices.values()) {
      writes.push({ table, key, value: row.some((byte) => byte !== 0) ? withChecksum(key, row) : undefined });
    }
    const row = totals && this.#encode(totals);
    if (row ? !this.#storedTotals?.equals(row) : this.#storedTotals) writes.push({ table, key: totalsKey, value: row });
    this.#storedTotals = row;
    return writes;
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
