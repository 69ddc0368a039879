/**
 * The ranges of keys in which this store has lost records without knowing which (PROTOCOL.md, "Lost records"). A file in
 * such a range that has no record may have had one, so the replica treats it as one whose record is damaged.
 *
 * The sealed table `lost` is part of the storage format: "r" and the first key → the key after the last; empty for none.
 */
import { Buffer } from "node:buffer";
import { bisect, type BucketId, type Disk, type TableWrite } from "@quorumfs/core";
import { joinedRanges, type LostRange, SealedTable } from "@quorumfs/storage";
import { keyAfter } from "../store/chunks/row-range.js";
import { prefixRange, wholeRange } from "../store/records/record-key.js";

export const lostTable = "lost";
const keyPrefix = Buffer.from("r");

export const everyKey: LostRange = { start: wholeRange.start, end: undefined };

export class LostRanges {
  readonly #table: SealedTable;
  #ranges: readonly LostRange[];

  /** @throws QuorumError `corrupt` */
  constructor(disk: Pick<Disk, "table">) {
    this.#table = new SealedTable(disk.table(lostTable));
    this.#ranges = joinedRanges(this.#table.entries().map(({ key, value }) => lostRangeOfRow(key, value)));
  }

  /** Sorted and disjoint. */
  get all(): readonly LostRange[] {
    return this.#ranges;
  }

  has(key: Buffer): boolean {
    return this.#ranges.length > 0 && (this.#firstEndingAfter(key)?.start.compare(key) ?? 1) <= 0;
  }

  /** A range that has a key from `start` (inclusive) to `end` (exclusive). */
  overlapping(start: Buffer, end: Buffer | undefined): LostRange | undefined {
    const range = this.#firstEndingAfter(start);
    return range && (!end || (range.start.compare(end) < 0 && start.compare(end) < 0)) ? range : undefined;
  }

  /**
   * The writes that record further ranges. Commit them before a replica is opened on the store.
   *
   * @param buckets all buckets that the store may have had records of, with their twins. A range is cut to these, so that
   * it does not reach into buckets that are created later. Undefined if they are unknown.
   */
  add(ranges: readonly LostRange[], buckets: Iterable<BucketId> | undefined): readonly TableWrite[] {
    const added = buckets ? [...buckets].flatMap((bucket) => partsIn(ranges, bucket)) : ranges;
    const removals = this.removals();
    this.#ranges = joinedRanges([...this.#ranges, ...added]);
    const rows = this.#ranges.map(({ start, end }) => this.#table.write(keyOf(start), end ?? new Uint8Array()));
    return [...removals, ...rows];
  }

  /** Like {@link add}, for a key that no file can have, and so also while a replica is open. */
  addKey(key: Buffer): readonly TableWrite[] {
    if (this.has(key)) return [];
    const [countBefore, end] = [this.#ranges.length, keyAfter(key)];
    const ranges = joinedRanges([...this.#ranges, { start: key, end }]);
    // There may be thousands, so the other rows are written again only if ranges have been joined.
    if (ranges.length <= countBefore) return this.add([{ start: key, end }], undefined);
    this.#ranges = ranges;
    return [this.#table.write(keyOf(key), end)];
  }

  /** The writes that forget all ranges; call {@link clear} once they are durable. */
  removals(): readonly TableWrite[] {
    return this.#ranges.map(({ start }) => this.#table.write(keyOf(start), undefined));
  }

  clear(): void {
    this.#ranges = [];
  }

  #firstEndingAfter(key: Buffer): LostRange | undefined {
    const at = bisect(this.#ranges.length, (one) => (this.#ranges[one]?.end?.compare(key) ?? 1) <= 0);
    return this.#ranges[at];
  }
}

export function lostRangeOfRow(key: Uint8Array, value: Uint8Array): LostRange {
  return { start: Buffer.from(key.subarray(keyPrefix.length)), end: value.length > 0 ? Buffer.from(value) : undefined };
}

/** The parts of these ranges that lie in one bucket. */
export function partsIn(ranges: readonly LostRange[], bucket: BucketId): readonly LostRange[] {
  const whole = prefixRange(bucket, "");
  return ranges.flatMap((range) => {
    const start = range.start.compare(whole.start) > 0 ? range.start : whole.start;
    const end = range.end && (!whole.end || range.end.compare(whole.end) < 0) ? range.end : whole.end;
    return !end || start.compare(end) < 0 ? [{ start, end }] : [];
  });
}

/**
 * The paths between which the files of a range lie, both inclusive. For older versions, those of their files.
 *
 * @returns `to` is undefined at the end of the bucket
 */
export function pathsOf(
  range: LostRange,
  bucket: BucketId,
): { readonly from: string; readonly to: string | undefined } {
  const { start: prefix } = prefixRange(bucket, "");
  const pathIn = (key: Buffer | undefined): string | undefined => {
    if (!key?.subarray(0, prefix.length).equals(prefix)) return undefined;
    const text = key.toString("utf8", prefix.length);
    // A bound may be a part of a key that ends in the middle of a character.
    return text.split("\0", 1)[0]?.replace(/\ufffd+$/, key === range.end ? "\u{10ffff}" : "");
  };
  return { from: pathIn(range.start) ?? "", to: pathIn(range.end) };
}

function keyOf(start: Buffer): Buffer {
  return Buffer.concat([keyPrefix, start]);
}
