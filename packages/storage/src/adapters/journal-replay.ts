/**
 * Brings a store's tables up to date with its journal, and notices a journal that is missing or not the store's own.
 *
 * Each segment begins with the store's id. Those of 0.2.0 and earlier lack it; they are replayed, and then get one. The
 * rows that say something about the journal hold the salt of the run for which it is true.
 */
import { randomBytes } from "node:crypto";
import type { Log } from "@quorumfs/core";
import type { DataKeys } from "../encryption/data-keys.js";
import { FrameCipher } from "../encryption/frame-cipher.js";
import { frameAlign, saltBytes } from "../journal/frame.js";
import { Layer } from "../journal/layer.js";
import { journalTable, lostCommitsWrite } from "../journal/lost-commits.js";
import { framesToReplay } from "../journal/recovery.js";
import { SealedTable } from "../sealed-table.js";
import { isLabelled, readSegments, resetSegments } from "./journal-file.js";
import type { LmdbWrite, Tables } from "./lmdb-tables.js";

const idBytes = 16;

export const rows = {
  salt: Buffer.from("salt"),
  applied: Buffer.from("applied"),
  /** The number of the data key that encrypts the frames; absent if they are not encrypted. */
  dataKey: Buffer.from("data-key"),
  id: Buffer.from("id"),
  /** The salt of the last run whose segments begin with the id. */
  labelled: Buffer.from("labelled"),
  /** The salt of a run that has left nothing in the journal that the tables lack. */
  drained: Buffer.from("drained"),
};

export type Meta = Pick<SealedTable, "get">;

export interface ReplayResult {
  /** The salt for new frames. */
  readonly salt: Uint8Array;
  /** Number of the last frame that is in the tables. */
  readonly applied: number;
  /** Undefined if the frames are not encrypted. */
  readonly cipher: FrameCipher | undefined;
}

/**
 * Applies the journal frames that the tables lack, then picks a new salt. That invalidates all frames of earlier runs,
 * including a killed process's last write that reaches the disk late.
 */
export function replay(
  tables: Tables,
  options: { readonly directory: string; readonly keys: DataKeys | undefined; readonly log: Log | undefined },
): ReplayResult {
  const { directory, keys, log } = options;
  const meta = new SealedTable(tables.table(journalTable));
  const segments = readSegments(directory);
  const id = idIn(meta) ?? randomBytes(idBytes);
  const hasLabels = areLabelled(segments, id);
  const areCommitsLost = lacksSegment(meta, segments);
  const { layer, applied } = missingWrites(meta, { segments, keys, stopsAtGap: areCommitsLost });
  const salt = randomBytes(saltBytes);
  const writes = [...writesOf(layer), appliedWrite(meta, applied), metaWrite(meta, rows.salt, salt)];
  if (areCommitsLost) {
    const reason = "a journal file is missing, empty or from another store, so the last commits may be lost";
    log?.error("store.journal-lost", { directory, reason });
    writes.push({ ...lostCommitsWrite(tables, "with their journal"), table: journalTable });
  }
  const opening = [idWrite(meta, id), metaWrite(meta, rows.labelled, salt), drainedWrite(meta, undefined)];
  if (keys) opening.push(metaWrite(meta, rows.dataKey, numberBytes(keys.current.number, 2)));
  const holdsPlaintext = keys !== undefined && !meta.get(rows.dataKey);
  if (hasLabels && !holdsPlaintext) tables.applySync([...writes, ...opening]);
  else {
    // In this order, a crash at any point loses nothing, and the next start resets the segments again.
    tables.applySync([...writes, drainedWrite(meta, salt)]);
    resetSegments(directory, { id, wipe: holdsPlaintext });
    tables.applySync(opening);
  }
  return { salt, applied, cipher: keys && new FrameCipher({ keys, number: keys.current.number, salt }) };
}

export function areLabelled(segments: readonly (Buffer | undefined)[], id: Uint8Array): boolean {
  return segments.every((segment) => segment && isLabelled(segment, id));
}

/** Whether a segment is missing or foreign, and may have held frames that the tables lack. */
export function lacksSegment(meta: Meta, segments: readonly (Buffer | undefined)[]): boolean {
  if (!meta.get(rows.salt) || namesLastRun(meta, rows.drained)) return false;
  if (!namesLastRun(meta, rows.labelled)) return segments.includes(undefined);
  return !segments.every((segment) => segment && isOwnSegment(meta, segment));
}

export function isOwnSegment(meta: Meta, segment: Buffer): boolean {
  const [id, salt] = [meta.get(rows.id), meta.get(rows.salt)];
  // A bad sector may have destroyed the label. The salt of a first frame proves as much.
  return (id !== undefined && isLabelled(segment, id)) || (salt !== undefined && firstSaltOf(segment).equals(salt));
}

/** No value can pose as the first frame of a segment. */
export function firstSaltOf(segment: Buffer): Buffer {
  return segment.subarray(frameAlign, frameAlign + saltBytes);
}

/** The number of the last frame that is in the tables. */
export function appliedIn(meta: Meta): number {
  const stored = meta.get(rows.applied);
  return stored ? Buffer.from(stored).readUIntLE(0, 6) : 0;
}

export function idIn(meta: Meta): Uint8Array | undefined {
  return meta.get(rows.id);
}

/** False from a store's creation or rebuild until its next start. */
export function hasRun(tables: Tables): boolean {
  return new SealedTable(tables.table(journalTable)).get(rows.salt) !== undefined;
}

function lastRunOf(meta: Meta, keys: DataKeys | undefined) {
  const salt = meta.get(rows.salt);
  const dataKey = keys && meta.get(rows.dataKey);
  const cipher = dataKey && salt && new FrameCipher({ keys, number: Buffer.from(dataKey).readUInt16LE(), salt });
  return { applied: appliedIn(meta), salt, cipher };
}

function missingWrites(
  meta: SealedTable,
  options: {
    readonly segments: readonly (Buffer | undefined)[];
    readonly keys: DataKeys | undefined;
    readonly stopsAtGap: boolean;
  },
): { readonly layer: Layer; readonly applied: number } {
  const { keys, stopsAtGap } = options;
  const segments = options.segments.filter((segment) => segment !== undefined);
  const { applied, salt, cipher } = lastRunOf(meta, keys);
  const frames = salt ? framesToReplay({ segments, salt, applied, cipher, stopsAtGap }) : [];
  const layer = new Layer();
  for (const { writes } of frames) layer.add(writes);
  return { layer, applied: frames.at(-1)?.number ?? applied };
}

/** Records the number of the last frame that is in the tables. */
export function appliedWrite(meta: SealedTable, number: number): LmdbWrite {
  return metaWrite(meta, rows.applied, numberBytes(number, 6));
}

export function idWrite(meta: SealedTable, id: Uint8Array): LmdbWrite {
  return metaWrite(meta, rows.id, id);
}

/** Records that the tables do not need the journal of the run with this salt. */
export function drainedWrite(meta: SealedTable, salt: Uint8Array | undefined): LmdbWrite {
  return metaWrite(meta, rows.drained, salt);
}

/** Sorted by key, because adjacent keys share a page. */
export function* writesOf(layer: Layer): Generator<LmdbWrite> {
  for (const table of layer.tables) {
    for (const { key, value } of layer.entries(table)) {
      const bytes = value && value.frame.subarray(value.start, value.end);
      yield { table, key: Buffer.from(key, "latin1"), value: bytes };
    }
  }
}

function namesLastRun(meta: Meta, key: Buffer): boolean {
  const [named, salt] = [meta.get(key), meta.get(rows.salt)];
  return named !== undefined && salt !== undefined && Buffer.compare(named, salt) === 0;
}

function metaWrite(meta: SealedTable, key: Buffer, value: Uint8Array | undefined): LmdbWrite {
  return { ...meta.write(key, value), table: journalTable };
}

function numberBytes(number: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  bytes.writeUIntLE(number, 0, length);
  return bytes;
}
