/**
 * Merges the pages that several replicas return for a range of paths.
 *
 * Each page is sorted and may end early. A replica has answered for a path if its page got that far, with or without an
 * entry for it. So only paths up to the end of the shortest page are settled here, and the next pages start after that.
 * Only values that are known to be chosen are listed. One that may be half-written is returned as `unknown`, and needs
 * a read of its own (PROTOCOL.md, "Listings").
 *
 * With a delimiter, a replica skips the rest of a common prefix after the first file that it holds as live, and has not
 * answered for what it skipped. One live file settles the common prefix. If all reported files turn out to be deleted,
 * a `skipped` entry says where to ask again.
 */
import { comparePaths } from "../file/path.js";
import type { NodeId } from "../ids.js";
import { type Electorate, hasQuorum } from "../quorum/electorate.js";
import { type Ballot, compareBallots, sameBallot, zeroBallot } from "../register/ballot.js";
import type { Value } from "../register/value.js";
import { hasBlock } from "../versions/block.js";
import type { ListingGap } from "./gaps.js";

/** What one replica holds of one path. */
export type RangeEntry =
  | {
      readonly kind: "record";
      readonly path: string;
      readonly accepted: Ballot;
      /** The value, without its content. */
      readonly value: Value;
      readonly committed: Ballot;
      /** The paths after this one that share its common prefix are left out. */
      readonly isRestSkipped?: boolean;
    }
  /** The record is damaged: the replica abstains for this path. */
  | { readonly kind: "corrupt"; readonly path: string };

/** What one replica holds of a range. */
export interface RangePage {
  /** In byte order of path, each path once. */
  readonly entries: readonly RangeEntry[];
  /** Whether there may be more after `lastPath`. */
  readonly truncated: boolean;
  /** When truncated: everything up to and including this path has been reported. */
  readonly lastPath: string;
  /** The highest floor of any partition on the node: it may have erased votes up to this counter. */
  readonly floor: number;
  /** Where the node has lost records, if it was asked to step over them. */
  readonly gaps?: readonly ListingGap[] | undefined;
}

export type MergedEntry =
  | { readonly kind: "live"; readonly path: string; readonly value: Value }
  /** There are too few votes to decide, so this path needs a read of its own. */
  | { readonly kind: "unknown"; readonly path: string }
  /** The rest of the common prefix after `path` must be requested, unless a live file is found under that prefix. */
  | { readonly kind: "skipped"; readonly path: string };

export interface MergedRange {
  /** In byte order of path; deleted files are left out. */
  readonly entries: readonly MergedEntry[];
  /** The last path that all pages cover; undefined if they cover the rest of the range. */
  readonly upTo: string | undefined;
}

/** How far one page has been merged. */
interface Cursor {
  readonly node: NodeId;
  readonly entries: readonly RangeEntry[];
  readonly floor: number;
  next: number;
  /** The path of the entry at `next`. */
  nextPath: string;
  /** The entry at the path that is being decided, if the page has one. */
  entry: RangeEntry | undefined;
  /** The common prefix whose remaining paths this page skipped, once the cursor has reached it. */
  skipped: string | undefined;
}

/**
 * @param options.pages at least a read quorum of the voters of every path in the range
 * @param options.votersOf the electorate of a path
 * @param options.commonPrefixOf what a path rolls up into, if anything
 * @param options.withMarkers also lists, as `live`, the tombstones that carry versioning metadata, such as the delete
 *   markers of a versioned bucket
 * @param options.shows leaves out the files that it refuses, as if they were deleted
 */
export function mergeRange(options: {
  readonly pages: ReadonlyMap<NodeId, RangePage>;
  readonly votersOf: (path: string) => Electorate;
  readonly commonPrefixOf?: (path: string) => string | undefined;
  readonly withMarkers?: boolean | undefined;
  readonly shows?: ((value: Value) => boolean) | undefined;
}): MergedRange {
  const { votersOf, commonPrefixOf = () => undefined, withMarkers = false, shows } = options;
  const upTo = commonEndOf(options.pages.values());
  const cursors = new Cursors(options.pages);
  const isDecisive = decisiveAmong(options.pages);
  const merged: MergedEntry[] = [];
  /** The latest common prefix that any replica skipped, and the earliest path at which a replica began to skip it. */
  let skipped: { readonly prefix: string; readonly path: string } | undefined;
  /** The common prefix of the last live file. It is listed, so what was skipped under it is not needed. */
  let settledPrefix: string | undefined;
  for (;;) {
    const path = cursors.advance();
    const isPastEnd = path === undefined || (upTo !== undefined && comparePaths(path, upTo) > 0);
    if (skipped && (isPastEnd || !path.startsWith(skipped.prefix))) {
      if (skipped.prefix !== settledPrefix) endAtSkip(merged, skipped.path);
      skipped = undefined;
    }
    if (isPastEnd) return { entries: merged, upTo };
    const voters = votersOf(path);
    const agreed = agreedEntry(cursors);
    const decided = agreed && isDecisive(voters) ? agreed : decide(path, cursors, voters);
    const entry = decided?.kind === "record" ? toListedEntry(decided, withMarkers, shows) : decided;
    if (entry) merged.push(entry);
    if (entry?.kind === "live") settledPrefix = commonPrefixOf(path);
    for (const cursor of cursors.current) {
      if (cursor.entry?.kind !== "record" || cursor.entry.isRestSkipped !== true) continue;
      cursor.skipped = commonPrefixOf(path);
      if (cursor.skipped !== undefined) skipped ??= { prefix: cursor.skipped, path };
    }
  }
}

/** Drops the undecided paths after the skip: asking for them again takes one round, and reading them one each. */
function endAtSkip(merged: MergedEntry[], path: string): void {
  while (comparePaths(merged.at(-1)?.path ?? path, path) > 0) merged.pop();
  merged.push({ kind: "skipped", path });
}

function commonEndOf(pages: Iterable<RangePage>): string | undefined {
  let end: string | undefined;
  for (const { truncated, lastPath } of pages) {
    if (truncated && (end === undefined || comparePaths(lastPath, end) < 0)) end = lastPath;
  }
  return end;
}

/** Walks through all pages at once. A step touches only the few pages that have its path, however many there are. */
class Cursors {
  readonly byNode = new Map<NodeId, Cursor>();
  /** The cursors that have an entry at the path that is being decided. */
  readonly current: Cursor[] = [];
  /** The others that have entries left, with the lowest next path last. */
  readonly #waiting: Cursor[] = [];

  constructor(pages: ReadonlyMap<NodeId, RangePage>) {
    for (const [node, { entries, floor }] of pages) {
      const cursor: Cursor = { node, entries, floor, next: 0, nextPath: "", entry: undefined, skipped: undefined };
      this.byNode.set(node, cursor);
      this.#enqueue(cursor);
    }
  }

  /** Moves to the lowest path that any page still has. */
  advance(): string | undefined {
    for (let cursor = this.current.pop(); cursor; cursor = this.current.pop()) this.#enqueue(cursor);
    const waiting = this.#waiting;
    const path = waiting.at(-1)?.nextPath;
    for (let cursor = waiting.at(-1); cursor && cursor.nextPath === path; cursor = waiting.at(-1)) {
      waiting.pop();
      cursor.entry = cursor.entries[cursor.next];
      cursor.next += 1;
      this.current.push(cursor);
    }
    return path;
  }

  #enqueue(cursor: Cursor): void {
    cursor.entry = undefined;
    const path = cursor.entries[cursor.next]?.path;
    if (path === undefined) return;
    cursor.nextPath = path;
    const waiting = this.#waiting;
    let low = 0;
    for (let high = waiting.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (comparePaths(waiting[middle]?.nextPath ?? path, path) < 0) high = middle;
      else low = middle + 1;
    }
    if (low === waiting.length) waiting.push(cursor);
    else waiting.splice(low, 0, cursor);
  }
}

/** The newest record if it is known to be chosen, `unknown` if the pages leave doubt, or undefined if there is none. */
function decide(path: string, cursors: Cursors, voters: Electorate): RecordEntry | MergedEntry | undefined {
  const newest = newestOf(cursors, voters);
  // If no voter has a record, there is no older value that an erasure could expose, so floors do not matter.
  const counter = newest?.accepted.counter ?? Infinity;
  const confirms = (node: NodeId) => {
    const cursor = cursors.byNode.get(node);
    return cursor !== undefined && confirmsNewest(cursor, path, counter);
  };
  if (!hasQuorum(voters, "read", confirms)) return { kind: "unknown", path };
  if (!newest) return undefined;
  if (!isKnownChosen(newest.accepted, cursors, voters)) return { kind: "unknown", path };
  return newest;
}

function toListedEntry(
  { path, value }: RecordEntry,
  withMarkers: boolean,
  shows?: (value: Value) => boolean,
): MergedEntry | undefined {
  if (shows?.(value) === false) return undefined;
  return value.kind === "live" || (withMarkers && hasBlock(value)) ? { kind: "live", path, value } : undefined;
}

/** The usual case: every page has a record for the path, and all have the same ballot. */
function agreedEntry({ byNode, current }: Cursors): RecordEntry | undefined {
  const first = current[0]?.entry;
  if (first?.kind !== "record" || current.length < byNode.size) return undefined;
  for (const { entry } of current) {
    if (entry === first) continue;
    if (entry?.kind !== "record" || !sameBallot(entry.accepted, first.accepted)) return undefined;
  }
  return first;
}

/** Whether these nodes form both a read and a write quorum, so that a value they agree on is the newest and chosen. */
function decisiveAmong(nodes: ReadonlyMap<NodeId, unknown>): (voters: Electorate) => boolean {
  const cache = new Map<Electorate, boolean>();
  const has = (node: NodeId): boolean => nodes.has(node);
  return (voters) => {
    return cache.getOrInsertComputed(voters, () => hasQuorum(voters, "read", has) && hasQuorum(voters, "write", has));
  };
}

/**
 * Whether a replica confirms that `counter` is the newest. As in a read of one file, it cannot if it has no entry and
 * may have erased a newer one.
 */
function confirmsNewest({ entry, floor, skipped }: Cursor, path: string, counter: number): boolean {
  if (entry) return entry.kind === "record";
  return floor < counter && !(skipped !== undefined && path.startsWith(skipped));
}

type RecordEntry = Extract<RangeEntry, { kind: "record" }>;

/** The entry with the highest ballot. Ignores leftovers on nodes that no longer vote on the file. */
function newestOf(cursors: Cursors, voters: Electorate): RecordEntry | undefined {
  let newest: RecordEntry | undefined;
  for (const { node, entry } of cursors.current) {
    if (entry?.kind !== "record" || !voters.members.includes(node)) continue;
    if (!newest || compareBallots(entry.accepted, newest.accepted) > 0) newest = entry;
  }
  return newest;
}

/** As for a read of one file: the ballot has W votes, or a voter has a commit hint for it. */
function isKnownChosen(accepted: Ballot, cursors: Cursors, voters: Electorate): boolean {
  const entryOf = (node: NodeId) => {
    const entry = cursors.byNode.get(node)?.entry;
    return entry?.kind === "record" ? entry : undefined;
  };
  const isVote = (node: NodeId) => sameBallot(entryOf(node)?.accepted ?? zeroBallot, accepted);
  const hasCommitHint = (node: NodeId) => sameBallot(entryOf(node)?.committed ?? zeroBallot, accepted);
  return hasQuorum(voters, "write", isVote) || voters.members.some(hasCommitHint);
}
