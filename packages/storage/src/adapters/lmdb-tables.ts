/**
 * Tables in LMDB. lmdb-js writes them; `StoreReader` reads them, because LMDB does not notice damaged pages.
 *
 * By default lmdb-js turns on `overlappingSync`: a commit becomes visible before it is flushed, and an error in writing
 * the meta page is lost, because its mdb.c still returns success. We turn it off. Then `mdb_txn_commit` writes the
 * pages, calls fdatasync, and writes the meta page through an O_DSYNC descriptor before a batch's promise resolves, and
 * any error rejects it.
 */
import { close, closeSync, fstatSync, openSync, renameSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { assert, type Log, noop, QuorumError, type Table } from "@quorumfs/core";
import type { Database, RootDatabase } from "lmdb";
import type { RewriteStep } from "../encryption/rewrite-step.js";
import { StoreReader } from "../lmdb/store-reader.js";
import type { RowCheck } from "../lmdb/page-cache.js";
import type { PageFetcher } from "../lmdb/page-fetcher.js";
import type { TreePage } from "../lmdb/tree-page.js";
import { HoleBallast, statBlockBytes } from "./hole-ballast.js";
import { bytesOfRows, checkRoomToOverwrite, transactionBytesMin, withSafeLockTable } from "./lmdb-copy-on-write.js";
import { checkLmdbHeader } from "./lmdb-header.js";
import { loadLmdb } from "./lmdb-library.js";
import { checkLmdbTrees, fetchedFile, markDamaged, type ReadOptions } from "./lmdb-page-file.js";
import { explainOpenFailure } from "./shared-mappings.js";
import { syncDirectory } from "./sync-directory.js";

/** Tables that can be open at once; each costs a slot in every transaction. The file does not record this number. */
const tablesMax = 64;

/**
 * The least address space that the map takes. lmdb-js grows it as needed. A map for the largest store would not fit
 * under `ulimit -v` or into 39 bits, and lmdb-js crashes if it cannot grow the map.
 */
const mapBytesMin = 16 * 2 ** 20;

/**
 * For new stores; an existing one keeps its own. LMDB would take the system's, up to 64 KiB. Each commit would then
 * write more, and a damaged page would cost more records.
 */
const newPageBytes = 4096;

/** Otherwise each page fault also reads the unrelated pages around it. lmdb-js's types lack this option. */
const randomAccess = { noReadAhead: true };

/** How long to wait for the cause of a failed batch. */
const reasonTimeoutMs = 100;

export interface DamageOptions extends ReadOptions {
  /** Receives a warning when a damaged store has been corrected. */
  readonly log?: Log | undefined;
  /**
   * For tables whose rows have a checksum that covers their key. A row of such a table is found even if its stored key
   * is damaged, and a `get` that meets a damaged page returns an empty row instead of throwing.
   */
  readonly rowChecks?: Readonly<Record<string, RowCheck>> | undefined;
  /**
   * Called once if a damaged page is found while the store is open. The process should stop; the next start may correct
   * it.
   */
  readonly onDamage?: ((error: QuorumError) => void) | undefined;
}

export interface LmdbWrite {
  readonly table: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The on-disk tables, which lag behind the journal. */
export interface Tables {
  /** Bytes of the file that take room on its volume, but hold nothing. Later writes can use them. */
  readonly reusableBytes: number;
  table(name: string): Table;
  /** Applies the writes atomically, and resolves when they are durable. The caller may then reuse their memory. */
  apply(writes: readonly LmdbWrite[]): Promise<void>;
  /** Synchronous version of `apply`. */
  applySync(writes: readonly LmdbWrite[]): void;
  /** Does now what the first write to each would do. An encrypted store has no need, since it keeps all in one table. */
  openForWriting?(names: readonly string[]): void;
  /** Re-encrypts a batch of rows with the current data key; undefined when none are left. Only in encrypted stores. */
  rewriteSome?(): Promise<RewriteStep | undefined>;
  close(): Promise<void>;
}

/** Calls to `apply` must not overlap. */
export class LmdbTables implements Tables {
  readonly ballast: HoleBallast;
  readonly #directory: string;
  readonly #log: Log | undefined;
  #lmdb: { readonly root: RootDatabase<Uint8Array, Uint8Array>; readonly release: () => void };
  readonly #databases = new Map<string, Database<Uint8Array, Uint8Array>>();
  readonly #reader: StoreReader;
  readonly #fetcher: PageFetcher;
  #descriptor: number | undefined;
  #damage: QuorumError | undefined;
  /** Set while it is not certain which file a crash would leave. */
  #failure: QuorumError | undefined;

  /** Opens or creates the store in a directory. */
  constructor(directory: string, { log, rowChecks = {}, onDamage, ...readOptions }: DamageOptions = {}) {
    const path = join(directory, "data.mdb");
    checkLmdbHeader(path);
    checkLmdbTrees(path, log, rowChecks);
    this.#directory = directory;
    this.ballast = new HoleBallast(directory);
    this.#log = log;
    this.#lmdb = withSafeLockTable(directory, openRoot);
    try {
      this.#descriptor = openSync(path, "r");
      const { file, fetcher } = fetchedFile(() => this.#openDescriptor(), readOptions);
      this.#fetcher = fetcher;
      this.#reader = new StoreReader({
        file,
        fetcher,
        rowChecks,
        onDamage: (damage) => {
          if (this.#damage) return this.#damage;
          this.#damage = markDamaged(path, damage, damage.location);
          onDamage?.(this.#damage);
          return this.#damage;
        },
      });
    } catch (error) {
      void this.close();
      throw error;
    }
  }

  table(name: string): Table {
    return this.#reader.table(name);
  }

  /** Bytes of the file that hold tables. */
  get usedBytes(): number {
    return this.#reader.space.usedBytes;
  }

  /** The rest of the file, including its holes. */
  get unusedBytes(): number {
    return this.#reader.space.reusableBytes;
  }

  get reusableBytes(): number {
    if (this.#descriptor === undefined) return 0;
    const allocatedBytes = fstatSync(this.#descriptor).blocks * statBlockBytes;
    return Math.max(0, Math.min(this.unusedBytes, allocatedBytes - this.usedBytes));
  }

  /** See {@link StoreReader.leaves}. */
  leaves(table: string, start: Buffer): Iterable<TreePage> {
    return this.#reader.leaves(table, start);
  }

  /** Commits without a change, so that the commit before the newest has the same rows, and nearly the same pages. */
  async commitAgain(): Promise<void> {
    for (const table of this.names())
      for (const row of this.table(table).range({ start: Buffer.of(0) })) return this.apply([{ table, ...row }]);
  }

  /** @throws QuorumError if the file must not be changed any more */
  requireWritable(): void {
    if (this.#damage) throw this.#damage;
    if (this.#failure) throw this.#failure;
  }

  /** Whether a complete copy of a table can have this many rows. */
  mayHaveRows(name: string, count: number): boolean {
    const recorded = this.table(name).count();
    return this.#reader.isMended(name) ? count <= recorded : count === recorded;
  }

  /** The names of all tables that were ever written to. */
  names(): readonly string[] {
    return this.#reader.names;
  }

  /** @param options.movesRows set if the writes remove rows to put them back, so that no journal could repeat them */
  async apply(writes: readonly LmdbWrite[], { movesRows } = { movesRows: false }): Promise<void> {
    this.#beginWrite();
    const checked = this.#prepare(writes, "unless cold") ?? (await this.#fetchAndPrepare(writes));
    const file = { directory: this.#directory, hasHoles: this.ballast.hasHoles };
    checkRoomToOverwrite(file, writes, { areAdjacent: movesRows });
    this.openForWriting(writes.map(({ table }) => table));
    try {
      await this.#lmdb.root.batch(() => (movesRows ? this.#putAllOrAbort(checked) : this.#putAll(checked)));
    } catch (error) {
      throw await reasonOf(error);
    }
    this.#reader.refresh();
  }

  applySync(writes: readonly LmdbWrite[]): void {
    this.#beginWrite();
    const checked = this.#prepare(writes);
    this.ballast.lend(transactionBytesMin + bytesOfRows(writes), () => {
      // A start cannot wait for room, and its pages may miss the holes.
      checkRoomToOverwrite({ directory: this.#directory, hasHoles: false }, writes);
      this.openForWriting(writes.map(({ table }) => table));
      this.#lmdb.root.transactionSync(() => this.#putAll(checked));
    });
    this.#reader.refresh();
  }

  openForWriting(names: readonly string[]): void {
    const unopened = new Set(names.filter((name) => !this.#databases.has(name)));
    for (const name of unopened) {
      this.#databases.set(name, this.#lmdb.root.openDB({ name, encoding: "binary", keyEncoding: "binary" }));
    }
    // Creating a table commits a transaction.
    if (unopened.size > 0) this.#reader.refresh();
  }

  /**
   * Durably replaces the file with that of a closed store that has the same rows, on the same volume. Reads and scans
   * go on meanwhile; writes must wait. If the rename fails, the old file stays in use. After any other error, all
   * writes fail.
   */
  async replaceWith(directory: string): Promise<void> {
    if (this.#damage) throw this.#damage;
    const [path, newPath] = [join(this.#directory, "data.mdb"), join(directory, "data.mdb")];
    checkLmdbHeader(newPath);
    this.#failure = new QuorumError({ code: "unavailable", message: `${path} could not be replaced by its copy` });
    await this.#lmdb.root.close();
    this.#lmdb.release();
    this.#databases.clear();
    try {
      renameSync(newPath, path);
    } finally {
      syncDirectory(this.#directory);
      this.#lmdb = withSafeLockTable(this.#directory, openRoot);
      const oldDescriptor = this.#openDescriptor();
      this.#descriptor = openSync(path, "r");
      // Closing the last descriptor frees the old file's blocks, which can take seconds.
      close(oldDescriptor, noop);
      this.#reader.reset();
      this.#failure = undefined;
    }
    this.ballast.adjust();
  }

  async close(): Promise<void> {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
    await this.#lmdb.root.close();
    this.#lmdb.release();
  }

  #openDescriptor(): number {
    if (this.#descriptor === undefined) throw new QuorumError({ code: "unavailable", message: "the store is closed" });
    return this.#descriptor;
  }

  /** Makes the checks read their pages from the file again, since LMDB will copy those. */
  #beginWrite(): void {
    this.requireWritable();
    this.#reader.refresh();
  }

  /** The checks read every page that LMDB will need, so its one thread does not wait for them in turn either. */
  async #fetchAndPrepare(writes: readonly LmdbWrite[]): Promise<readonly LmdbWrite[]> {
    await this.#fetcher.fetchFor(writes.map((write) => () => this.#check(write)));
    return this.#prepare(writes);
  }

  #check({ table, key, value }: LmdbWrite): Buffer | undefined {
    return this.#reader.checkForWrite(table, key, { isRemoval: !value });
  }

  /**
   * Checks the pages that the writes will touch.
   * @returns the writes, preceded by removals of rows that are stored under a damaged key
   */
  #prepare(writes: readonly LmdbWrite[]): readonly LmdbWrite[];
  #prepare(writes: readonly LmdbWrite[], condition: "unless cold"): readonly LmdbWrite[] | undefined;
  #prepare(writes: readonly LmdbWrite[], condition?: "unless cold"): readonly LmdbWrite[] | undefined {
    this.requireWritable();
    const removals: LmdbWrite[] = [];
    for (const write of writes) {
      if (condition && this.#fetcher.isCold) return undefined;
      const misplaced = this.#check(write);
      if (misplaced) removals.push({ table: write.table, key: misplaced, value: undefined });
    }
    return [...removals, ...writes];
  }

  /** lmdb-js would commit what a batch has queued before it threw, as for lack of memory. */
  #putAllOrAbort(writes: readonly LmdbWrite[]): void {
    try {
      this.#putAll(writes);
    } catch (error) {
      this.#log?.error("store.batch-failed", { directory: this.#directory, error });
      process.abort();
    }
  }

  #putAll(writes: readonly LmdbWrite[]): void {
    for (const { table, key, value } of writes) {
      const database = this.#databases.get(table);
      assert(database !== undefined, "a table is opened before it is written");
      // The batch's promise covers the promises of the individual writes.
      void (value ? database.put(key, value) : database.remove(key));
    }
  }
}

function openRoot(directory: string): RootDatabase<Uint8Array, Uint8Array> {
  const path = join(directory, "data.mdb");
  const isEmpty = () => !statSync(path, { throwIfNoEntry: false })?.size;
  const isNew = isEmpty();
  try {
    return loadLmdb().open<Uint8Array, Uint8Array>({
      path: directory,
      noSubdir: false,
      maxDbs: tablesMax,
      encoding: "binary",
      keyEncoding: "binary",
      overlappingSync: false,
      eventTurnBatching: false,
      ...randomAccess,
      mapSize: mapBytesMin,
      pageSize: newPageBytes,
    });
  } catch (error) {
    // A full volume can leave half a header, which the next start would take for damage.
    if (isNew && !isEmpty()) truncateSync(path);
    throw explainOpenFailure(directory, error);
  }
}

// From lmdb.h: page missing or of the wrong kind, invalid meta page, version mismatch, incompatible table, and
// unexpected internal failure.
const damageCodes: ReadonlySet<unknown> = new Set([-30797, -30796, -30793, -30794, -30784, -30779]);

/** Whether LMDB failed because the file is damaged. */
export function isDamage(error: unknown): boolean {
  return error instanceof Error && "code" in error && damageCodes.has(error.code);
}

/** lmdb-js reports the cause in a second promise, `commitError`, which it rejects a moment after the first. */
async function reasonOf(error: unknown): Promise<Error> {
  const reported = error instanceof Error ? error : new Error(String(error));
  if (!("commitError" in reported)) return reported;
  const reason = Promise.resolve(reported.commitError).then(
    () => reported,
    (cause: unknown) => (cause instanceof Error ? cause : reported),
  );
  const timeout = new Promise<Error>((resolve) => void setTimeout(() => resolve(reported), reasonTimeoutMs));
  return Promise.race([reason, timeout]);
}
