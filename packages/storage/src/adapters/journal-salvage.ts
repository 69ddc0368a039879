/**
 * Decides what a damaged store takes from its journal.
 *
 * The tables say which journal is theirs, and how much of it they have. If those rows are lost, a scan looks for their
 * newest version that is left. A journal of another store, or one that ends too early, is not replayed; nor is one beside
 * tables of which nothing is left. What is not replayed may still be the last copy of a row, and is kept for salvage.
 */
import { Buffer } from "node:buffer";
import { QuorumError } from "@quorumfs/core";
import type { DataKeys } from "../encryption/data-keys.js";
import { FrameCipher } from "../encryption/frame-cipher.js";
import { type Frame, frameAlign, frameNumberAt, highestFrameNumber, saltBytes } from "../journal/frame.js";
import { lostCommitsKey } from "../journal/lost-commits.js";
import { framesIn } from "../journal/recovery.js";
import { unlessDamaged } from "../lmdb/tree-check.js";
import { isLost, type SalvagedTable, withRows } from "../salvage/salvaged-table.js";
import { findRows, type Unreached } from "../salvage/unreached.js";
import { isSealedRow, unsealed } from "../sealed-table.js";
import { appliedIn, areLabelled, firstSaltOf, isOwnSegment, lacksSegment, type Meta, rows } from "./journal-replay.js";

/** By table, and by key in Latin-1. Undefined removes the row. */
type Changes = ReadonlyMap<string, ReadonlyMap<string, Buffer | undefined>>;

interface LastKnownMeta extends Meta {
  /** False if the tables may have more frames than its `applied` says. */
  readonly isAppliedProven: boolean;
}

export interface FoundJournal<Known extends Meta = LastKnownMeta> {
  readonly segments: readonly (Buffer | undefined)[];
  readonly keys: DataKeys | undefined;
  /** See {@link lastKnownMeta}. */
  readonly lastKnown: Known;
}

interface JournalSalvageOptions extends FoundJournal {
  /** False if the tables may be those of an earlier commit. */
  readonly isNewest: boolean;
  readonly hasTables: boolean;
}

interface SalvagedJournal {
  /** The writes that the tables lack, also those after a frame that is lost. */
  readonly changes: Changes;
  /** The writes before a lost frame that the tables may lack, or may have replaced with that frame's. */
  readonly skipped: Changes;
  readonly applied: number;
  readonly areCommitsLost: boolean;
  readonly isJournalDamaged: boolean;
  /** Whether a frame is neither in `changes` nor known to have reached the tables. */
  readonly isJournalNeeded: boolean;
}

/**
 * The newest versions that are left of the rows which identify a store's journal.
 *
 * @param table the journal's table in the newest commit
 * @param scans tried in turn, while such a row is lost
 */
export function lastKnownMeta(table: SalvagedTable, scans: readonly (() => Unreached)[]): LastKnownMeta {
  const wanted = [rows.id, rows.salt, rows.applied];
  const check = (key: Buffer, row: Buffer) => wanted.some((one) => one.equals(key)) && isSealedRow(key, row);
  let isAppliedProven = table.get(rows.applied) !== undefined;
  const withScan = (known: SalvagedTable, scan: () => Unreached): SalvagedTable => {
    if (!wanted.some((key) => isLost(known, key))) return known;
    const { current, unproven } = findRows(known, scan().leaves(), check);
    isAppliedProven ||= current.has(rows.applied.toString("latin1"));
    return withRows(known, new Map([...unproven, ...current]));
  };
  const meta = metaOf(scans.reduce(withScan, table));
  return { ...meta, isAppliedProven };
}

/** @param table the journal's table in the commit that is being read */
export function salvageJournal(table: SalvagedTable, options: JournalSalvageOptions): SalvagedJournal {
  const { isNewest, lastKnown } = options;
  const meta = metaOf(table);
  const segments = options.segments.filter((segment) => segment !== undefined);
  const [inTables, reached] = [appliedIn(meta), appliedIn(lastKnown)];
  const { found, hasUnknownRun, doubtful } = framesAfter(table, options);
  // Frames before a gap may be left over from an earlier use of their segment, and older than the tables.
  const afterLastGap = found.findLastIndex(({ number }, index) => found[index - 1]?.number !== number - 1);
  const isOutdated = found.length > 0 && found.every(({ number }) => number < reached);
  const isSafe = ({ number }: Frame, index: number) =>
    !isOutdated && (index >= afterLastGap || (lastKnown.isAppliedProven && number > reached));
  const frames = meta.get(rows.applied) ? found : found.filter(isSafe);
  const applied = frames.at(-1)?.number ?? inTables;
  const highest = Math.max(0, ...segments.map(highestFrameNumber));
  const id = meta.get(rows.id);
  // A later commit may have begun another run, whose salt is unknown, or a rebuild another journal.
  const mayLackRun = !isNewest && (!id || !areLabelled(options.segments, id) || highest === 0 || highest > applied);
  const hasDoubtfulFrames = doubtful.some((segment) => highestFrameNumber(segment) > 0);
  const isRefused = table.lost.length > 0 && (isOutdated || hasDoubtfulFrames);
  // A segment is begun again only when the tables have all its frames.
  const begun = Math.min(...segments.map((segment) => frameNumberAt(segment, frameAlign)));
  const skipped = found
    .slice(0, found.length - frames.length)
    .filter(({ number }) => number > reached && number >= begun);
  const isJournalDamaged =
    isRefused || lacksSegment(meta, options.segments) || hasHole([...skipped, ...frames], segments);
  const areCommitsLost = [
    table.lost.length > 0,
    hasUnknownRun,
    meta.get(lostCommitsKey) !== undefined,
    applied !== inTables + frames.length,
    applied < reached,
    isJournalDamaged,
    mayLackRun,
  ].includes(true);
  const isJournalNeeded = hasDoubtfulFrames || highest > applied || skipped.length > 0;
  return {
    changes: changesOf(frames),
    skipped: changesOf(skipped),
    applied: Math.max(applied, reached),
    areCommitsLost,
    isJournalDamaged,
    isJournalNeeded,
  };
}

/** The last write of each row that can still be read, however old. Segments that are known to be foreign are left out. */
export function allChangesIn({ segments: all, keys, lastKnown }: FoundJournal<Meta>): Changes {
  const segments = all.filter((segment) => segment !== undefined);
  const salts = [
    ...segments.filter((segment) => !isForeign(lastKnown, segment)).flatMap(likelySaltsOf),
    lastKnown.get(rows.salt),
  ];
  const frames = runsOf(salts, segments, keys).flatMap((run) => run.frames);
  return changesOf(frames.sort((a, b) => a.number - b.number));
}

/** The frames that may continue the tables, in order, and the segments that may be another store's. */
function framesAfter(table: SalvagedTable, options: JournalSalvageOptions) {
  const { keys, lastKnown, isNewest, hasTables } = options;
  const meta = metaOf(table);
  const [inTables, salt] = [appliedIn(meta), meta.get(rows.salt)];
  const segments = options.segments.filter((segment) => segment !== undefined);
  // Tables without their journal would serve old rows, so with them it takes proof to refuse it.
  const doubtful = segments.filter((one) => (hasTables ? isForeign(lastKnown, one) : !isOwnSegment(lastKnown, one)));
  // A lost row or a lost commit may have had the salt of the last run.
  const knowsLastRun = isNewest && (salt !== undefined || table.lost.length === 0);
  const [inJournal] = saltsOf(segments.filter((segment) => !doubtful.includes(segment)));
  // A damaged first frame does not show its salt.
  const [newest] = knowsLastRun ? [] : runsOf([inJournal, lastKnown.get(rows.salt)], segments, keys);
  const later = newest && !(salt && Buffer.compare(newest.salt, salt) === 0) ? newest.frames : [];
  const earlier = salt ? framesOfRun(segments, salt, keys) : [];
  const all = [...earlier.filter(({ number }) => number < (later[0]?.number ?? Infinity)), ...later];
  const isMissing = ({ number }: Frame) => number > inTables;
  return { found: all.filter(isMissing), hasUnknownRun: later.some(isMissing), doubtful };
}

function metaOf(table: SalvagedTable): Meta {
  return { get: (key) => unsealed(key, table.get(key) ?? Buffer.alloc(0)) };
}

function isForeign(meta: Meta, segment: Buffer): boolean {
  return meta.get(rows.id) !== undefined && !isOwnSegment(meta, segment);
}

function changesOf(frames: readonly Frame[]): Changes {
  const changes = new Map<string, Map<string, Buffer | undefined>>();
  for (const { table, key, value } of frames.flatMap(({ writes }) => writes)) {
    const values = changes.get(table) ?? new Map<string, Buffer | undefined>();
    changes.set(table, values.set(key, value?.frame.subarray(value.start, value.end)));
  }
  return changes;
}

/** The runs with these salts, the newest first. */
function runsOf(salts: readonly (Uint8Array | undefined)[], segments: readonly Buffer[], keys: DataKeys | undefined) {
  const distinct = new Map(salts.filter((salt) => salt !== undefined).map((salt) => [salt.join(), salt]));
  const framesOf = (salt: Uint8Array): readonly Frame[] => {
    try {
      return framesOfRun(segments, salt, keys);
    } catch (thrown) {
      // With a damaged salt, or from another store, an encrypted frame has a good checksum but cannot be read.
      if (thrown instanceof QuorumError && thrown.code === "corrupt") return [];
      throw thrown;
    }
  };
  return [...distinct.values()]
    .map((salt) => ({ salt, frames: framesOf(salt) }))
    .sort((a, b) => (b.frames.at(-1)?.number ?? 0) - (a.frames.at(-1)?.number ?? 0));
}

/** In order. The row that names their key may be lost, but a frame can be decrypted only with its own. */
function framesOfRun(segments: readonly Buffer[], salt: Uint8Array, keys: DataKeys | undefined): readonly Frame[] {
  const ciphers = keys?.all.map(({ number }) => new FrameCipher({ keys, number, salt })) ?? [];
  for (const cipher of [...ciphers, undefined]) {
    const frames = unlessDamaged(() => segments.flatMap((segment) => framesIn(segment, salt, cipher))) ?? [];
    if (frames.length > 0) return frames.sort((a, b) => a.number - b.number);
  }
  return [];
}

/**
 * The salts of the first two intact frames, since a frame's checksum does not cover its salt. Not for a replay: a value
 * in a damaged frame can pose as a frame.
 */
function likelySaltsOf(segment: Buffer): readonly Buffer[] {
  const salts: Buffer[] = [];
  for (let offset = frameAlign; offset < segment.length && salts.length < 2; offset += frameAlign)
    if (frameNumberAt(segment, offset) > 0) salts.push(segment.subarray(offset, offset + saltBytes));
  return salts;
}

/** The salts of the segments whose first frame is intact, the newest first. */
function saltsOf(segments: readonly Buffer[]): readonly Buffer[] {
  return segments
    .map((segment) => ({ salt: firstSaltOf(segment), number: frameNumberAt(segment, frameAlign) }))
    .filter(({ number }) => number > 0)
    .sort((a, b) => b.number - a.number)
    .map(({ salt }) => salt);
}

/**
 * Whether frames are missing in the middle of a segment, which takes damage. A copy of a running store has gaps too, but
 * only before the first frame of a segment.
 */
function hasHole(frames: readonly Frame[], segments: readonly Buffer[]): boolean {
  const firsts = segments.map((segment) => frameNumberAt(segment, frameAlign)).filter((number) => number > 0);
  const numbers = frames.map(({ number }) => number).filter((number) => number >= Math.min(...firsts));
  return numbers.some((number, index) => index > 0 && numbers[index - 1] !== number - 1 && !firsts.includes(number));
}
