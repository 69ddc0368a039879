/**
 * Mends a large store at the place where its last run met damage, so that one bad leaf does not cost the hours of a
 * rebuild. It reads a few leaves, and the list of free pages.
 *
 * It overwrites nothing that is damaged, and gives way to the rebuild wherever that could save more rows.
 *
 * Each step leaves a store that is safe to open: first a note of the loss is committed (`mend-notes.ts`), and only then
 * does the leaf go. After a crash, the damage is found again.
 */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { closeSync, existsSync, openSync, statSync } from "node:fs";
import { join } from "node:path";
import { type Disk, type Log, QuorumError, type TableWrite } from "@quorumfs/core";
import { lockDirectory } from "@quorumfs/platform";
import type { DataKeys } from "../encryption/data-keys.js";
import { journalTable } from "../journal/lost-commits.js";
import { freePagesOf, newestCommit, tablesOf } from "../lmdb/tree-check.js";
import { type DamageLocation, TreeDamage } from "../lmdb/tree-page.js";
import { badLeafNear, type SuspectTable } from "../mend/bad-leaf.js";
import { appendLeafCommit, requireReplaceable } from "../mend/leaf-commit.js";
import { type LostRows, noteWrite } from "../mend/mend-notes.js";
import { isInRange, type RowChecks, type SalvagedRow } from "../salvage/salvaged-table.js";
import { SealedTable } from "../sealed-table.js";
import { rowKeyOf, rowsTable } from "../tree/tree-root.js";
import { tolerantPages } from "./damaged-store.js";
import { EncryptedTables } from "./encrypted-tables.js";
import { readSegments } from "./journal-file.js";
import { allChangesIn } from "./journal-salvage.js";
import { checkLmdbHeader } from "./lmdb-header.js";
import { checkedAtStartBytesMax, markDamaged, pageFile, readMark, removeMark } from "./lmdb-page-file.js";
import type { LmdbWrite, Tables } from "./lmdb-tables.js";
import { isEncrypted, openTables } from "./open-tables.js";
import { commitInPlace } from "./rebuild-in-place.js";
import { isBeingRebuilt } from "./rebuild-store.js";

/** More bad leaves side by side suggest a failing disk, whose store is better read as a whole. */
const leavesMax = 32;

const noteKeyBytes = 8;

export interface MendOptions {
  /** Of a closed store. */
  readonly directory: string;
  readonly keys?: DataKeys | undefined;
  readonly rowChecks: RowChecks;
  /**
   * Whether the owner can go on with a note that this table has lost rows, and with a count of its rows that is too high.
   *
   * @param tables without the writes that are only in the journal
   */
  readonly mayLose: (table: string, tables: Pick<Disk, "table">) => boolean;
  /** Committed with the note of a loss, for each lost row of which the journal still has a copy. That may be outdated. */
  readonly unprovenWrite?: (tables: Pick<Disk, "table">, row: SalvagedRow) => TableWrite;
  readonly log: Log;
}

/**
 * After each start, the store's owner must act on {@link mendNotesIn} before it takes any key for absent.
 *
 * @returns false if nothing is known to be damaged, or if the start has to check the whole store
 * @throws QuorumError `unavailable`: the store is in use
 */
export async function mendStore(options: MendOptions): Promise<boolean> {
  const { directory, keys, log } = options;
  const path = join(directory, keys ? "encrypted" : "", "data.mdb");
  const mark = readMark(path);
  // A small store is rebuilt as quickly.
  if (!mark || !existsSync(path) || statSync(path).size <= checkedAtStartBytesMax) return false;
  if (isBeingRebuilt(directory) || existsSync(join(directory, "plain")) || (!keys && isEncrypted(directory)))
    return false;
  using cleanup = new DisposableStack();
  cleanup.defer(lockDirectory(directory));
  try {
    checkLmdbHeader(path);
    // With the mark, opening the tables would check them all.
    removeMark(path);
    await new Mender(options, path, mark.damage).run(mark.location);
    log.warn("store.mended", { directory, damage: mark.damage });
    return true;
  } catch (cause) {
    markDamaged(path, new Error(mark.damage));
    log.warn("store.not-mended", { directory, reason: QuorumError.from(cause).message });
    return false;
  }
}

class Mender {
  readonly #options: MendOptions;
  readonly #path: string;
  readonly #damage: string;

  constructor(options: MendOptions, path: string, damage: string) {
    this.#options = options;
    this.#path = path;
    this.#damage = damage;
  }

  async run(location: DamageLocation): Promise<void> {
    if (location.kind === "key")
      return this.#finish(await this.#mendLeavesNear(location.table, Buffer.from(location.key, "latin1")));
    // LMDB cannot even remove a row whose pages are damaged.
    const isMended = await this.#mendLeavesNear(rowsTable, rowKeyOf(location.row));
    const isDropped = await this.#withTables(
      (tables) =>
        tables instanceof EncryptedTables && tables.dropDamagedLeaf(location, (lost) => this.#noteOf(tables, lost)),
    );
    return this.#finish(isMended || isDropped);
  }

  /** The owner should also hear of a mend that has lost no key. */
  async #finish(isMended: boolean): Promise<void> {
    if (!isMended) throw new TreeDamage("no leaf near the damage is bad");
    await this.#withTables((tables) => tables.applySync(this.#noteOf(tables, [])));
  }

  /** @returns whether any was bad */
  async #mendLeavesNear(table: string, key: Buffer): Promise<boolean> {
    for (let count = 0; count <= leavesMax; count += 1) {
      const bad = this.#read(table, (suspect) => badLeafNear(suspect, key));
      if (!bad) return count > 0;
      requireReplaceable(bad);
      const lost = bad.lost.map((range) => ({ table, ...range }));
      if (lost.length > 0) {
        if (this.#options.keys) throw new TreeDamage("a leaf that may have led to rows which a rebuild can find");
        await this.#withTables((tables) => tables.applySync(this.#noteOf(tables, lost)));
      }
      const { commit, file } = this.#read(table, (suspect) => suspect);
      const target = {
        path: this.#path,
        pageBytes: file.pageBytes,
        highestTxn: commit.txn,
        endPage: commit.lastPage + 1,
      };
      commitInPlace(target, (options) => appendLeafCommit(table, bad, options));
    }
    throw new TreeDamage("too many bad leaves");
  }

  #noteOf(tables: Tables, lost: readonly LostRows[]): readonly LmdbWrite[] {
    const needed = lost.find(({ table }) => !this.#options.mayLose(table, tables));
    if (needed) throw new TreeDamage(`table ${needed.table} has lost rows`);
    const key = randomBytes(noteKeyBytes);
    const note = noteWrite(tables, key, { damage: this.#damage, lost });
    const writes = [note, ...this.#unprovenWrites(tables, lost)];
    return writes.map((write) => ({ ...write, table: write.table.name }));
  }

  *#unprovenWrites(tables: Tables, lost: readonly LostRows[]): Generator<TableWrite> {
    const { directory, keys, rowChecks, unprovenWrite } = this.#options;
    if (!unprovenWrite || lost.length === 0) return;
    const lastKnown = new SealedTable(tables.table(journalTable));
    const changes = allChangesIn({ segments: readSegments(directory), keys, lastKnown });
    for (const range of lost) {
      for (const [name, value] of changes.get(range.table) ?? []) {
        const key = Buffer.from(name, "latin1");
        // The row that stands for an earlier loss must not replace what has survived that.
        if (value && isInRange(key, range) && rowChecks[range.table]?.(key, value) !== false)
          yield unprovenWrite(tables, { key, value });
      }
    }
  }

  async #withTables<Result>(use: (tables: Tables) => Result | Promise<Result>): Promise<Result> {
    const { directory, keys, rowChecks } = this.#options;
    const tables = openTables({ directory, keys, rowChecks, shrinks: false });
    try {
      return await use(tables);
    } finally {
      await tables.close();
    }
  }

  #read<Result>(table: string, use: (suspect: SuspectTable) => Result): Result {
    using cleanup = new DisposableStack();
    const descriptor = cleanup.adopt(openSync(this.#path, "r"), closeSync);
    const [file, tolerant] = [pageFile(() => descriptor), tolerantPages(this.#path, descriptor)];
    const commit = newestCommit(file);
    const tree = tablesOf(file, commit).get(table);
    if (!tree) throw new TreeDamage(`table ${table} is missing`);
    const { pages: free } = freePagesOf(file, commit);
    return use({ file, tolerant, commit, free, tree, check: this.#options.rowChecks[table] });
  }
}
