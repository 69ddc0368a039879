/**
 * Reads all that is left of a store, however damaged. It takes no lock and changes nothing.
 *
 * LMDB keeps the commit before the newest, and the journal still has what was written since. So the pages that each
 * commit rewrites, such as the list of tables, exist twice. The older commit is used only together with the journal,
 * and if that cannot be shown to be complete, the result says so.
 *
 * A bad branch costs nothing either: its leaves are the pages that are neither reached nor free. A bad sector in a leaf
 * costs the rows that it touches.
 */
import { Buffer } from "node:buffer";
import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { QuorumError } from "@quorumfs/core";
import { isMissing, isUnreadable, systemCodeOf } from "../content/system-error.js";
import { type DataKeys, saltBytes } from "../encryption/data-keys.js";
import { RowCipher } from "../encryption/row-cipher.js";
import { journalTable } from "../journal/lost-commits.js";
import { sectorBytes } from "../lmdb/garbled-keys.js";
import { isMetaPage, metaHeadBytes } from "../lmdb/meta-page.js";
import type { PageFile } from "../lmdb/tree-check.js";
import { salvageEncrypted } from "../salvage/encrypted-salvage.js";
import { findCommits } from "../salvage/found-commits.js";
import { salvageLmdb } from "../salvage/lmdb-salvage.js";
import {
  allKeys,
  type RowChecks,
  type SalvagedTable,
  type SalvagedTables,
  tableOfLeaves,
  withChanges,
} from "../salvage/salvaged-table.js";
import { isSealedRow } from "../sealed-table.js";
import { rowsTable } from "./encrypted-tables.js";
import { salvageJournal } from "./journal-replay.js";
import { isMoveComplete, moveTable } from "./moving-tables.js";
import { isEncrypted, keyNeededError } from "./open-tables.js";

/** LMDB uses the page size of the machine that created the file. */
const pageSizes = [4096, 8192, 16_384, 32_768, 65_536] as const;

export interface DamagedStoreOptions {
  readonly directory: string;
  /** Needed if the store is encrypted. */
  readonly keys?: DataKeys | undefined;
  /** By table: whether a row is intact and belongs under its key. A row that fails counts as lost. */
  readonly rowChecks?: RowChecks | undefined;
}

export interface DamagedStore extends Disposable {
  /** The tables that were found, without the store's own. */
  readonly tableNames: readonly string[];
  /** A table that never existed is empty. If the list of tables is lost, all keys of every table are. */
  table(name: string): SalvagedTable;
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
  const close = (): void => {
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
  };
  const open = (...path: readonly string[]): TolerantFile | undefined => {
    try {
      const descriptor = openSync(join(options.directory, ...path), "r");
      descriptors.push(descriptor);
      return tolerantFile(descriptor);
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
  { directory, keys, rowChecks: callersChecks }: DamagedStoreOptions,
  open: (...path: readonly string[]) => TolerantFile | undefined,
): Reading {
  const rowChecks = { ...callersChecks, [journalTable]: isSealedRow };
  const segments = ["journal-0", "journal-1"].map((name) => open(name)).map((file) => file?.read(0, file.size));
  const read = (file: TolerantFile | undefined, cipher?: RowCipher) =>
    bestReading(file && pagesOf(file), { segments, keys, rowChecks, cipher });
  if (!isEncrypted(directory)) return read(open("data.mdb"));
  if (!keys) throw keyNeededError(directory);
  const encrypted = read(open("encrypted", "data.mdb"), new RowCipher({ keys, salt: Buffer.alloc(saltBytes) }));
  const isMoving = existsSync(join(directory, "plain", "data.mdb")) && !isMoveComplete(encrypted);
  return isMoving ? read(open("plain", "data.mdb")) : encrypted;
}

function bestReading(
  file: PageFile | undefined,
  options: {
    readonly segments: readonly (Buffer | undefined)[];
    readonly keys: DataKeys | undefined;
    readonly rowChecks: RowChecks;
    readonly cipher: RowCipher | undefined;
  },
): Reading {
  const { segments, keys, rowChecks, cipher } = options;
  const { commits, hasNewest } = file ? findCommits(file) : { commits: [], hasNewest: false };
  const damage = hasNewest ? [] : [file ? "a meta page is damaged" : "data.mdb is missing"];
  const readingOf = ({ tables }: Pick<SalvagedTables, "tables">, isNewest: boolean) => {
    const empty = tableOfLeaves([], tables ? [] : [allKeys]);
    // Without any tables, nothing shows that the journal belongs to this store.
    const ownSegments = tables ? segments : [];
    const journal = salvageJournal(tables?.get(journalTable) ?? empty, { segments: ownSegments, keys, isNewest });
    const names = new Set([...(tables?.keys() ?? []), ...journal.changes.keys()]);
    const withJournal = (name: string) =>
      withChanges(tables?.get(name) ?? empty, journal.changes.get(name) ?? new Map());
    const all = new Map([...names].map((name) => [name, withJournal(name)]));
    const tableNames = [...names].filter((name) => name !== journalTable && name !== moveTable);
    const lostRanges = tables ? tableNames.reduce((sum, name) => sum + (all.get(name)?.lost.length ?? 0), 0) : Infinity;
    const { areCommitsLost, isJournalDamaged, applied } = journal;
    return {
      tableNames,
      table: (name: string) => all.get(name) ?? empty,
      areCommitsLost,
      isJournalDamaged,
      commits: applied,
      lostRanges,
    };
  };
  let best = readingOf({ tables: undefined }, false);
  for (const [index, commit] of commits.entries()) {
    if (!file || (best.lostRanges === 0 && !best.areCommitsLost)) break;
    const lmdb = salvageLmdb(file, commit, cipher ? {} : rowChecks);
    const rows = lmdb.tables?.get(rowsTable);
    const tree = cipher && rows && salvageEncrypted(rows, cipher, rowChecks);
    if (index === 0) damage.push(...lmdb.damage, ...(tree?.damage ?? []));
    const reading = readingOf({ tables: cipher ? tree?.tables : lmdb.tables }, hasNewest && index === 0);
    const isBetter = !reading.areCommitsLost && (best.areCommitsLost || reading.lostRanges < best.lostRanges);
    if (isBetter || best.lostRanges === Infinity) best = reading;
  }
  if (best.areCommitsLost) damage.push("the last commits may be missing");
  return { ...best, damage: [...new Set(damage)] };
}

interface TolerantFile {
  readonly size: number;
  /** A sector that the disk cannot read comes back as zeros, like anything beyond the end. */
  read(position: number, length: number): Buffer;
}

function tolerantFile(descriptor: number): TolerantFile {
  const fill = (bytes: Buffer, position: number): void => {
    try {
      // A read ends early just before a bad sector.
      for (let filled = 0, last = 1; filled < bytes.length && last > 0; filled += last)
        last = readSync(descriptor, bytes, filled, bytes.length - filled, position + filled);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      if (bytes.length <= sectorBytes) return;
      for (let offset = 0; offset < bytes.length; offset += sectorBytes)
        fill(bytes.subarray(offset, offset + sectorBytes), position + offset);
    }
  };
  return {
    size: fstatSync(descriptor).size,
    read(position, length) {
      const bytes = Buffer.alloc(length);
      fill(bytes, position);
      return bytes;
    },
  };
}

function pagesOf(file: TolerantFile): PageFile {
  const hasMetaPage = (bytes: number) => [0, bytes].some((at) => isMetaPage(file.read(at, metaHeadBytes), bytes));
  const pageBytes = pageSizes.find(hasMetaPage) ?? pageSizes[0];
  const pages = Math.ceil(file.size / pageBytes);
  return { pageBytes, pages, read: (page, count) => file.read(page * pageBytes, count * pageBytes) };
}
