/**
 * What a walk through a bucket has stepped over, because damage has destroyed the only records (PROTOCOL.md, "Lost
 * records"). Within a gap, the absence of a file proves nothing, so no walker may delete its copy.
 */
import { QuorumError } from "../errors.js";
import { comparePaths } from "../file/path.js";

/** Paths among which a listing may lack files. Those that it does show there are intact. */
export interface ListingGap {
  /** Inclusive; empty at the start of the bucket. */
  readonly from: string;
  /** Inclusive, and equal to `from` for a single file. Absent if the gap reaches the end of the listing. */
  readonly to?: string | undefined;
  /** Only older versions are missing. */
  readonly olderVersions: boolean;
}

/** With the longest paths, twice as many take half a megabyte of a message. */
const condensedMax = 128;
const namedInErrorMax = 10;

export class ListingGaps {
  readonly #all = new Map<string, ListingGap>();
  /** Single files can be many, so they are looked up instead of searched. */
  readonly #ranges: ListingGap[] = [];
  readonly #onNew: ((gap: ListingGap) => void) | undefined;

  constructor(onNew?: (gap: ListingGap) => void) {
    this.#onNew = onNew;
  }

  /** Pass this as a listing's `onGap`. It ignores repetitions. */
  readonly add = (gap: ListingGap): void => {
    if (this.has(gap)) return;
    this.#all.set(keyOf(gap), gap);
    if (gap.from !== gap.to) this.#ranges.push(gap);
    this.#onNew?.(gap);
  };

  has(gap: ListingGap): boolean {
    return this.#all.has(keyOf(gap));
  }

  get all(): ListingGap[] {
    return [...this.#all.values()].sort((a, b) => comparePaths(a.from, b.from));
  }

  /** Few enough for a message: the last gap of each kind is widened to cover those that are left out. */
  condensed(): ListingGap[] {
    if (this.#all.size <= condensedMax) return this.all;
    return [false, true].flatMap((olderVersions) => {
      const gaps = this.all.filter((gap) => gap.olderVersions === olderVersions);
      const rest = gaps.splice(condensedMax - 1);
      return rest.length === 0 ? gaps : [...gaps, rest.reduce(widened)];
    });
  }

  /** Whether this file may exist although it was not listed; with `olderVersions`, whether those may. */
  mayHide(path: string, { olderVersions = false } = {}): boolean {
    if (this.#all.size === 0) return false;
    const file = gapOfFile(path, { olderVersions });
    return this.has(file) || this.#ranges.some((gap) => gapsOverlap(gap, file));
  }

  /** @throws QuorumError `corrupt`, which names the gaps */
  requireNone(bucket: string): void {
    if (this.#all.size > 0) throw gapError(bucket, this.all);
  }
}

export function gapOfFile(path: string, { olderVersions = false } = {}): ListingGap {
  return { from: path, to: path, olderVersions };
}

export function gapsOverlap(a: ListingGap, b: ListingGap): boolean {
  return a.olderVersions === b.olderVersions && reaches(a, b.from) && reaches(b, a.from);
}

/** The part of a gap whose paths begin with `prefix`, if there is one. */
export function gapWithin(gap: ListingGap, prefix: string): ListingGap | undefined {
  const from = comparePaths(gap.from, prefix) < 0 ? prefix : gap.from;
  if (!from.startsWith(prefix) || !reaches(gap, prefix)) return undefined;
  return { ...gap, from, to: gap.to?.startsWith(prefix) ? gap.to : undefined };
}

/** Such as `files from "a" to "c"`. */
export function gapText({ from, to, olderVersions }: ListingGap): string {
  const [start, end] = [
    from === "" ? "the start" : JSON.stringify(from),
    to === undefined ? "the end" : JSON.stringify(to),
  ];
  return `${olderVersions ? "older versions of " : ""}${from === to ? start : `files from ${start} to ${end}`}`;
}

export function gapError(bucket: string, gaps: readonly ListingGap[]): QuorumError {
  const names = gaps.slice(0, namedInErrorMax).map(gapText);
  if (gaps.length > names.length) names.push(`and ${gaps.length - names.length} more`);
  const message = `damage has destroyed records of bucket ${bucket}, so ${names.join(", ")} may be missing; see quorumfs recover report`;
  return new QuorumError({ code: "corrupt", message });
}

function reaches({ to }: ListingGap, path: string): boolean {
  return to === undefined || comparePaths(path, to) <= 0;
}

function widened(gap: ListingGap, { to }: ListingGap): ListingGap {
  return to !== undefined && reaches(gap, to) ? gap : { ...gap, to };
}

function keyOf({ from, to, olderVersions }: ListingGap): string {
  return JSON.stringify([from, to, olderVersions]);
}
