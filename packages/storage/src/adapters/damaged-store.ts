/**
 * Reads all that is left of a store, however damaged. It takes no lock and changes nothing.
 *
 * LMDB keeps the commit before the newest, and the journal still has what was written since. So the pages that each
 * commit rewrites, such as the list of tables, exist twice. The older commit is used only together with the journal,
 * and if that cannot be shown to be complete, the result says so.
 *
 * A bad branch costs nothing either: its leaves are the pages that are neither reached nor free. A bad sector in a leaf
 * costs the rows that it touches. What no tree leads to any more is found by a scan; see `unreached.ts`.
 */
import { Buffer } from "node:buffer";
import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import { isMissing, isUnreadable, systemCodeOf } from "../content/system-error.js";
import { type DataKeys, saltBytes } from "../encryption/data-keys.js";
import { RowCipher } from "../encryption/row-cipher.js";
import { journalTable } from "../journal/lost-commits.js";
import { sectorBytes } from "../lmdb/garbled-keys.js";
import { isMetaPage, metaHeadBytes } from "../lmdb/meta-page.js";
import type { PageFile } from "../lmdb/tree-check.js";
import { decodeNote, mendNotesTable } from "../mend/mend-notes.js";
import { salvageCommit, type SalvagedCommit, type SalvageOptions } from "../salvage/commit-salvage.js";
import { findCommits } from "../salvage/found-commits.js";
import {
  forEachKey,
  isLost,
  lostTable,
  type RowChecks,
  type SalvagedTable,
  tableOfLeaves,
  withChanges,
  withLost,
  withRows,
} from "../salvage/salvaged-table.js";
import type { ObservedFile, SalvageObserver } from "../salvage/subtrees.js";
import { findValues, type WantedRow } from "../salvage/unreached.js";
import { isSealedRow, unsealed } from "../sealed-table.js";
import { idIn } from "./journal-replay.js";
import { allChangesIn, type FoundJournal, lastKnownMeta, salvageJournal } from "./journal-salvage.js";
import { isMoveComplete, moveTable } from "./moving-tables.js";
import { isEncrypted, keyNeededError } from "./open-tables.js";
import { ReadAhead } from "./read-ahead.js";

/** LMDB uses the page size of the machine that created the file. */
const pageSizes = [4096, 8192, 16_384, 32_768, 65_536] as const;

const commitsLostText = "the last commits may be missing";
const emptyTable = tableOfLeaves([], []);

/** By default, late damage throws QuorumError `unavailable` from the call that reads the rows. */
export interface DamagedStoreOptions extends Partial<SalvageObserver> {
  readonly directory: string;
  /** Needed if the store is encrypted. */
  readonly keys?: DataKeys | undefined;
  /** By table: whether a row is intact and belongs under its key. A row that fails counts as lost. */
  readonly rowChecks?: RowChecks | undefined;
  readonly search?: RowSearch | undefined;
}

/** By table: how to recognize its rows without its tree. */
export interface RowSearch {
  /** No row of another table may pass such a check. */
  readonly byCheck: RowChecks;
  /** Describes the lost rows, from what the other tables say. */
  readonly byHash: Readonly<Record<string, (store: Pick<DamagedStore, "table" | "unproven">) => Iterable<WantedRow>>>;
}

/** The file to which the locations of a damaged store's rows refer. */
export interface DamagedFile {
  readonly path: string;
  readonly pages: ObservedFile;
  readonly encryptedRows: SalvagedTable | undefined;
  /** The id by which its pages know their journal, if any of them still has it. */
  readonly journalId?: Uint8Array | undefined;
}

export interface DamagedStore extends Disposable {
  /** The tables that were found, without the store's own. */
  readonly tableNames: readonly string[];
  /** A table that never existed is empty. If the list of tables is lost, all keys of every table are. */
  table(name: string): SalvagedTable;
  /** The newest versions that are left of rows which the table has lost. They may have been replaced or deleted since. */
  unproven(name: string): SalvagedTable;
  /** The journal's copies of rows that a searched table may lack. They may be outdated, or another store's. */
  unreplayed(name: string): SalvagedTable;
  /** Whether the journal has frames that were not replayed, and may never have reached the tables. */
  readonly isJournalNeeded: boolean;
  /** Undefined if it is missing. */
  readonly file: DamagedFile | undefined;
  /** Whether the last commits may be missing, so that any row may be older than one that was acknowledged. */
  readonly areCommitsLost: boolean;
  /** Whether that is certain, because the journal has lost a file or frames. A copy of a running store has not. */
  readonly isJournalDamaged?: boolean;
  /** The number of the last commit that was found. */
  readonly commits: number;
  /** What was found wrong, for people. Much of it costs no row. */
  readonly damage: readonly string[];
  close(): void;
}

type Reading = Omit<DamagedStore, "close" | typeof Symbol.dispose>;

/**
 * Surveys the whole store before it returns, which takes about as long as reading its file. The store may also be
 * sound, or missing. It should not be in use.
 *
 * @throws QuorumError `permission_denied`: it is encrypted, and `keys` is missing; `unavailable`: it cannot be opened
 */
export function readDamagedStore(options: DamagedStoreOptions): DamagedStore {
  const descriptors: number[] = [];
  const threads: ReadAhead[] = [];
  const close = (): void => {
    for (const thread of threads.splice(0)) thread[Symbol.dispose]();
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
  };
  const open = (...names: readonly string[]): TolerantFile | undefined => {
    try {
      const path = join(options.directory, ...names);
      const descriptor = openSync(path, "r");
      descriptors.push(descriptor);
      const file = tolerantFile(path, descriptor);
      const ahead = new ReadAhead(file);
      threads.push(ahead);
      return { ...file, ahead };
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw error;
    }
  };
  try {
    return { ...readStore(options, open), close, [Symbol.dispose]: close };
  } catch (cause) {
    close();
    if (cause instanceof QuorumError || systemCodeOf(cause) === undefined) throw cause;
    const message = `cannot read the store in ${options.directory}: ${QuorumError.from(cause).message}`;
    throw new QuorumError({ code: "unavailable", message, cause });
  }
}

function readStore(
  { directory, keys, rowChecks: callersChecks, search = { byCheck: {}, byHash: {} }, ...observer }: DamagedStoreOptions,
  open: (...path: readonly string[]) => TolerantFile | undefined,
): Reading {
  const rowChecks = { ...callersChecks, [journalTable]: isSealedRow, [mendNotesTable]: isSealedRow };
  const segments = ["journal-0", "journal-1"].map((name) => open(name)).map((file) => file?.read(0, file.size));
  const read = (file: TolerantFile | undefined, cipher?: RowCipher) => {
    const options = { segments, keys, rowChecks, cipher, distinctChecks: search.byCheck };
    if (!file) {
      const reading = withJournal(undefined, { segments, keys, lastKnown: lastKnownMeta(lostTable, []) }, false);
      return { ...reading, ...unreplayedOf(reading, search), file, damage: ["data.mdb is missing", commitsLostText] };
    }
    const { onProgress = noop, onLateDamage = () => failLate(file.path) } = observer;
    const pages = { ...pagesOf(file), onProgress, onLateDamage };
    const { commit, ...best } = bestReading(pages, options);
    for (const [name, wanted] of Object.entries(search.byHash)) {
      if (best.table(name).lost.length === 0) continue;
      best.tables.set(name, withRows(best.table(name), findValues(wanted(best), commit.unreached.values())));
    }
    return {
      ...best,
      ...unreplayedOf(best, search),
      file: { path: file.path, pages, encryptedRows: commit.encryptedRows, journalId: idIn(best.journal.lastKnown) },
    };
  };
  if (!isEncrypted(directory)) return read(open("data.mdb"));
  if (!keys) throw keyNeededError(directory);
  const encrypted = read(open("encrypted", "data.mdb"), new RowCipher({ keys, salt: Buffer.alloc(saltBytes) }));
  const isMoving = existsSync(join(directory, "plain", "data.mdb")) && !isMoveComplete(encrypted);
  return isMoving ? read(open("plain", "data.mdb")) : encrypted;
}

function failLate(path: string): never {
  const message = `a page of ${path} went bad while the store was being read; move the data directory to a sound disk, and start again`;
  throw new QuorumError({ code: "unavailable", message });
}

type ReadingOptions = SalvageOptions & Omit<FoundJournal, "lastKnown">;

type CommitReading = ReturnType<typeof withJournal> & { readonly commit: SalvagedCommit };

function bestReading(file: ObservedFile, options: ReadingOptions): CommitReading & Pick<DamagedStore, "damage"> {
  const { commits, hasNewest } = findCommits(file);
  const newest = salvageCommit(file, commits[0], options);
  const damage = [...(hasNewest ? [] : ["a meta page is damaged"]), ...newest.damage];
  const withFreePages = () => salvageCommit(file, undefined, { ...options, distinctChecks: {} }).unreached;
  const ownTable = newest.tables.get(journalTable) ?? absentTableOf(newest);
  const journal = { ...options, lastKnown: lastKnownMeta(ownTable, [() => newest.unreached, withFreePages]) };
  const read = (index: number): CommitReading => {
    const commit = index === 0 ? newest : salvageCommit(file, commits[index], options);
    return { ...withJournal(commit, journal, hasNewest && index === 0), commit };
  };
  let best: CommitReading | undefined;
  for (const [index, { free }] of commits.entries()) {
    if (best?.lostRanges === 0 && !best.areCommitsLost) break;
    const reading = read(index);
    // A commit without a meta page may be of any age, unless the journal continues it.
    if (!free && reading.areCommitsLost) continue;
    if (!best || isOlderBetter({ older: reading, newer: best }, options.rowChecks)) best = reading;
  }
  best ??= read(commits.length);
  if (best.areCommitsLost) damage.push(commitsLostText);
  return { ...best, damage: [...new Set(damage)] };
}

function isOlderBetter({ older, newer }: Record<"older" | "newer", CommitReading>, rowChecks: RowChecks): boolean {
  if (older.areCommitsLost && newer.commit.hasListOfTables) return false;
  if (!older.areCommitsLost && (newer.areCommitsLost || older.lostRanges === 0)) return true;
  const rowsIn = ({ table }: CommitReading): number => {
    let count = 0;
    for (const name of Object.keys(rowChecks)) if (name !== journalTable) forEachKey(table(name), () => (count += 1));
    return count;
  };
  const gain = rowsIn(older) - rowsIn(newer);
  return gain === 0 ? older.lostRanges < newer.lostRanges : gain > 0;
}

function withJournal(commit: SalvagedCommit | undefined, journal: FoundJournal, isNewest: boolean) {
  const tables = new Map(commit?.tables);
  const table = (name: string) => tables.get(name) ?? absentTableOf(commit);
  const hasTables = commit?.hasListOfTables === true || tables.size > 0;
  const { changes, applied, ...outcome } = salvageJournal(table(journalTable), { ...journal, isNewest, hasTables });
  for (const [name, values] of changes) tables.set(name, withChanges(table(name), values));
  // The owner has not yet acted on these.
  for (const { key, value } of table(mendNotesTable).rows()) {
    const note = unsealed(key, value);
    for (const { table: name, ...range } of note ? decodeNote(note).lost : [])
      tables.set(name, withLost(table(name), range));
  }
  const unproven = new Map<string, SalvagedTable>();
  for (const [name, rows] of commit?.unproven ?? [])
    unproven.set(name, withRows(emptyTable, new Map([...rows].filter(([key]) => !changes.get(name)?.has(key)))));
  const tableNames = namesOf(tables);
  return {
    ...outcome,
    journal,
    tables,
    tableNames,
    table,
    unproven: (name: string) => unproven.get(name) ?? emptyTable,
    commits: applied,
    lostRanges: commit?.hasListOfTables ? tableNames.reduce((sum, name) => sum + table(name).lost.length, 0) : Infinity,
  };
}

function absentTableOf(commit: SalvagedCommit | undefined): SalvagedTable {
  return commit?.hasListOfTables ? emptyTable : lostTable;
}

function unreplayedOf(
  { tables, table, journal, skipped }: ReturnType<typeof withJournal>,
  { byCheck, byHash }: RowSearch,
): Pick<DamagedStore, "unreplayed" | "tableNames"> {
  const searched = Object.keys({ ...byCheck, ...byHash });
  // A row without a check of its own may be damaged unnoticed. Its hash tells salvage which copy is right.
  const isWanted = (name: string, key: Buffer, value: Buffer) =>
    isLost(table(name), key) ||
    (skipped.get(name)?.has(key.toString("latin1")) === true && !table(name).get(key)?.equals(value)) ||
    (name in byHash && table(name).get(key)?.equals(value) === false);
  const unreplayed = new Map<string, SalvagedTable>();
  for (const [name, values] of searched.length > 0 ? allChangesIn(journal) : []) {
    if (!searched.includes(name)) continue;
    const rows = [...values].filter(([key, value]) => value && isWanted(name, Buffer.from(key, "latin1"), value));
    if (rows.length > 0) unreplayed.set(name, withChanges(emptyTable, new Map(rows)));
  }
  const tableNames = namesOf(new Map([...tables, ...unreplayed]));
  return { tableNames, unreplayed: (name) => unreplayed.get(name) ?? emptyTable };
}

function namesOf(tables: ReadonlyMap<string, SalvagedTable>): readonly string[] {
  return [...tables.keys()].filter((name) => name !== journalTable && name !== moveTable && name !== mendNotesTable);
}

interface TolerantFile {
  readonly path: string;
  readonly size: number;
  readonly ahead?: ReadAhead;
  /** A sector that the disk cannot read comes back as zeros, like anything beyond the end. */
  read(position: number, length: number): Buffer;
}

function tolerantFile(path: string, descriptor: number): TolerantFile {
  const fill = (bytes: Buffer, position: number): void => {
    try {
      // A read ends early just before a bad sector.
      let filled = 0;
      for (let last = 1; filled < bytes.length && last > 0; filled += last)
        last = readSync(descriptor, bytes, filled, bytes.length - filled, position + filled);
      if (filled < bytes.length) bytes.fill(0, filled);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      bytes.fill(0);
      if (bytes.length <= sectorBytes) return;
      for (let offset = 0; offset < bytes.length; offset += sectorBytes)
        fill(bytes.subarray(offset, offset + sectorBytes), position + offset);
    }
  };
  return {
    path,
    size: fstatSync(descriptor).size,
    read(position, length) {
      const bytes = Buffer.allocUnsafe(length);
      fill(bytes, position);
      return bytes;
    },
  };
}

/** A sector that the disk cannot read comes back as zeros. */
export function tolerantPages(path: string, descriptor: number): PageFile {
  return pagesOf(tolerantFile(path, descriptor));
}

function pagesOf(file: TolerantFile): PageFile {
  const hasMetaPage = (bytes: number) => [0, bytes].some((at) => isMetaPage(file.read(at, metaHeadBytes), bytes));
  const pageBytes = pageSizes.find(hasMetaPage) ?? pageSizes[0];
  const pages = Math.ceil(file.size / pageBytes);
  const read = (page: number, count: number) => file.read(page * pageBytes, count * pageBytes);
  return { pageBytes, pages, read, readAhead: file.ahead?.ofPages(pageBytes) };
}
