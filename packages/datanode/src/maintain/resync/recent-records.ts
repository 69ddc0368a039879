import { bucketId, type DigestChange, subRangeCount, SubRangeSet, type Table } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import type { PulledRecord } from "@quorumfs/proto";
import type { FileState } from "../../store/records/file-state.js";
import { recordKey } from "../../store/records/record-key.js";
import { openRecord } from "../../store/records/record.js";
import type { DigestDifference } from "./compare-digests.js";

/** Covers seconds at full load, or minutes at ordinary load. About 10 MiB with typical paths. */
const changesMax = 65_536;

/**
 * Tracks recently changed records. A replica that was briefly down lacks only these, and finding them otherwise takes a
 * scan of the whole table.
 */
export class RecentRecords {
  readonly #records: Table;
  /**
   * Ring buffers, with change n at n modulo {@link changesMax}: the file's name, its global sub-range index,
   * and the two halves of its effect on the digest.
   */
  readonly #names: string[] = [];
  readonly #subRanges = new Uint32Array(changesMax);
  readonly #effects = new Int32Array(2 * changesMax);
  #nextSlot = 0;

  constructor(records: Table) {
    this.#records = records;
  }

  changed({ name }: Pick<FileState, "name">, { partition, subRange, low, high }: DigestChange): void {
    this.#names[this.#nextSlot] = name;
    this.#subRanges[this.#nextSlot] = partition * subRangeCount + subRange;
    this.#effects[2 * this.#nextSlot] = low;
    this.#effects[2 * this.#nextSlot + 1] = high;
    this.#nextSlot = (this.#nextSlot + 1) % changesMax;
  }

  /** Call it when records may have vanished without a change, so that this node may lack what it once wrote. */
  forgetEffects(): void {
    this.#effects.fill(0);
  }

  /**
   * Leaves out the sub-ranges in which the peer is merely behind: the digests differ by exactly one of this node's
   * changes, or by its last few. Pulling those would make the peer scan all its records for nothing.
   */
  withoutOwnLead(differences: readonly DigestDifference[]): readonly DigestDifference[] {
    const gaps = new Map<number, { low: number; high: number; sumLow: number; sumHigh: number }>();
    for (const { partition, subRanges, ours, theirs } of differences) {
      const half = (at: number) => asBuffer(ours).readInt32LE(at) ^ asBuffer(theirs).readInt32LE(at);
      for (const at of subRanges) {
        gaps.set(partition * subRangeCount + at, { low: half(at * 8), high: half(at * 8 + 4), sumLow: 0, sumHigh: 0 });
      }
    }
    for (let age = 1; age <= this.#names.length && gaps.size > 0; age += 1) {
      const slot = (this.#nextSlot - age + changesMax) % changesMax;
      const subRange = this.#subRanges[slot] ?? 0;
      const gap = gaps.get(subRange);
      if (!gap) continue;
      const [low = 0, high = 0] = this.#effects.subarray(2 * slot, 2 * slot + 2);
      gap.sumLow ^= low;
      gap.sumHigh ^= high;
      const isSum = gap.sumLow === gap.low && gap.sumHigh === gap.high;
      if (isSum || (low === gap.low && high === gap.high)) gaps.delete(subRange);
    }
    return differences.flatMap((difference) => {
      const left = [...difference.subRanges].filter((at) => gaps.has(difference.partition * subRangeCount + at));
      return left.length > 0 ? { ...difference, subRanges: SubRangeSet.of(left) } : [];
    });
  }

  /** Names of the files in some sub-ranges that have changed lately, each once. */
  namesIn(selection: ReadonlyMap<number, SubRangeSet>): ReadonlySet<string> {
    const names = new Set<string>();
    for (const [index, name] of this.#names.entries()) {
      const subRange = this.#subRanges[index] ?? 0;
      if (selection.get(Math.floor(subRange / subRangeCount))?.has(subRange % subRangeCount) === true) names.add(name);
    }
    return names;
  }

  /** A summary of the file's stored record. @returns undefined if it is missing or damaged */
  summaryOf(name: string): PulledRecord | undefined {
    const slash = name.indexOf("/");
    const [bucket, path] = [bucketId(Number(name.slice(0, slash))), name.slice(slash + 1)];
    const key = recordKey(bucket, path);
    const row = this.#records.get(key.bytes);
    const record = row && openRecord(key, asBuffer(row));
    if (!record) return undefined;
    const { accepted, isTombstone: tombstone, size } = record;
    return { bucket, path, accepted, committed: undefined, tombstone, size, corrupt: false };
  }
}
