/**
 * Replaces a damaged store by a new one, and sets the original aside. The store's directory stays in place, since a
 * missing one means something else, and its files are exchanged in steps that a start repeats after a crash:
 *
 *     rebuilding/   the new store, incomplete; it is deleted
 *     rebuilt/      the new store, complete; the original's files move to damaged/
 *     installing/   the new store; its files move up
 *     damaged/      the original; it becomes a store that was set aside
 *
 * Without room for both, the store is rebuilt within its own file; see `rebuild-in-place.ts`. Before the switch
 * to the new tables, an empty directory notes what becomes of the journal after it:
 *
 *     old-journal/    it holds something that was not taken over, so it moves here and is set aside
 *     spent-journal/  it is deleted
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import { lockDirectory, volumeSpace } from "@quorumfs/platform";
import type { DataKeys } from "../encryption/data-keys.js";
import { journalTable, lostCommitsWrite } from "../journal/lost-commits.js";
import type { PlacedWrite } from "../rebuild/shared-leaves.js";
import type { Progress } from "../salvage/progress.js";
import { SealedTable } from "../sealed-table.js";
import { type DamagedStore, type DamagedStoreOptions, readDamagedStore } from "./damaged-store.js";
import { segmentBytes } from "./journal-file.js";
import { appliedWrite, hasRun, idWrite } from "./journal-replay.js";
import type { LmdbWrite, Tables } from "./lmdb-tables.js";
import { openTables } from "./open-tables.js";
import { areKeysProven, requireOwnKeys } from "./own-keys.js";
import { rebuildInPlace } from "./rebuild-in-place.js";
import { setStoreAside } from "./set-aside.js";
import { syncDirectory } from "./sync-directory.js";

const journalFiles = ["journal-0", "journal-1"];
const oldJournal = "old-journal";
const spentJournal = "spent-journal";
const storeFiles = ["data.mdb", "data.mdb.damaged", "lock.mdb", ...journalFiles, "encrypted", "plain"];

// Large enough that the waits for the disk hardly count.
const rowsPerCommit = 8192;
const bytesPerCommit = 8 * 2 ** 20;

const emptyStoreBytesMax = 256 * 1024;

const emptyJournalTable = { name: journalTable, get: () => undefined, range: () => [], count: () => 0 };

/** What the new store is to hold. */
export interface RebuiltStore {
  /** A later write of a key replaces an earlier one. */
  readonly writes: Iterable<PlacedWrite>;
  /** Marks the new store as one that may lack commits that it has acknowledged; see `hasLostCommits`. */
  readonly areCommitsLost: boolean;
}

/**
 * @param plan decides what to keep of the damaged store. If it throws, nothing changes
 * @returns the plan, and the directory that now holds the original; undefined if there was no room to keep it
 * @throws QuorumError `unavailable`: the store is in use, or the new one cannot be written; `permission_denied`: the
 *   keys are not its own; what `readDamagedStore` throws
 */
export async function rebuildStore<Plan extends RebuiltStore>(
  options: DamagedStoreOptions,
  plan: (damaged: DamagedStore) => Plan,
): Promise<{ readonly plan: Plan; readonly original: string | undefined }> {
  const { directory, keys } = options;
  using cleanup = new DisposableStack();
  cleanup.defer(lockDirectory(directory));
  const draft = join(directory, "rebuilding");
  let [rowsInAll, isWriting] = [0, false];
  const onProgress = (progress: Progress): void => {
    if (progress.step === "reading rows") rowsInAll = Math.max(progress.done, progress.total);
    // Those rows are the ones that are being written.
    if (progress.step !== "searching rows" || !isWriting) options.onProgress?.(progress);
  };
  function* counted(writes: Iterable<PlacedWrite>): Generator<PlacedWrite> {
    let done = 0;
    isWriting = true;
    for (const write of writes) {
      onProgress({ step: "writing rows", done: (done += 1), total: rowsInAll });
      yield write;
    }
    isWriting = false;
  }
  try {
    let planned: Plan;
    {
      using damaged = readDamagedStore({ ...options, onProgress });
      if (keys && damaged.file) requireOwnKeys(damaged.file, keys);
      planned = plan(damaged);
      rmSync(draft, { recursive: true, force: true });
      const writes = counted(withPosition(planned, damaged.commits));
      if (await tryInPlace(damaged, writes, options)) return { plan: planned, original: undefined };
      await writeStore(draft, writes, keys);
    }
    renameSync(draft, join(directory, "rebuilt"));
    syncDirectory(directory);
    exchangeFiles(directory);
    return { plan: planned, original: setPartAside(directory, "damaged") };
  } catch (cause) {
    rmSync(draft, { recursive: true, force: true });
    if (cause instanceof QuorumError) throw cause;
    const message =
      `cannot rebuild the damaged store in ${directory}: ${QuorumError.from(cause).message}; ` +
      "keep all its files, make room for a second copy of them or move the data directory to a sound disk, and start again";
    throw new QuorumError({ code: "unavailable", message, cause });
  }
}

/** Completes a rebuild that a crash has interrupted. The caller must hold the directory's lock. */
export function resumeRebuild(directory: string): void {
  rmSync(join(directory, "rebuilding"), { recursive: true, force: true });
  exchangeFiles(directory);
  if (existsSync(join(directory, "damaged"))) setPartAside(directory, "damaged");
}

/** Completes a rebuild in place that a crash has interrupted. Call it before anything is written to the journal. */
export function resumeRebuildInPlace(directory: string, tables: Tables): void {
  if (!hasRun(tables)) return retireJournal(directory);
  // The switch has not happened, and the old tables can be read again.
  rmSync(join(directory, spentJournal), { recursive: true, force: true });
}

/** Whether a crash has interrupted the exchange of files, so that `data.mdb` may be missing although nothing is lost. */
export function isBeingRebuilt(directory: string): boolean {
  return ["rebuilt", "installing"].some((name) => existsSync(join(directory, name)));
}

/** @returns false, without reading `writes`, if the store should be copied instead */
async function tryInPlace(
  damaged: DamagedStore,
  writes: Iterable<PlacedWrite>,
  { directory, keys }: DamagedStoreOptions,
): Promise<boolean> {
  const { file } = damaged;
  // A store that is being encrypted has two files.
  if (!file || (keys && !file.encryptedRows)) return false;
  // The copy must leave room for its journal, and for further writes.
  if (hasRoom(directory, 2 * file.pages.pages * file.pages.pageBytes + 2 * segmentBytes)) return false;
  // Other keys may still open the original, so it must be kept.
  if (keys && !areKeysProven(file, keys)) return false;
  // The pages of unproven rows become free, so those rows are set aside first. If they are many, a copy of the rest may fit.
  const unprovenBytes = roomFor(doubtfulRows(damaged, "unproven"));
  if (!hasRoom(directory, unprovenBytes)) return false;
  // A few rows of the journal take less room than all of it.
  const unreplayedBytes = roomFor(doubtfulRows(damaged, "unreplayed"));
  const lacksRoom = unreplayedBytes > 0 && !hasRoom(directory, unprovenBytes + unreplayedBytes + segmentBytes);
  const keepsJournal = damaged.isJournalNeeded || lacksRoom;
  const kinds: DoubtfulKind[] = unprovenBytes > 0 ? ["unproven"] : [];
  if (unreplayedBytes > 0 && !keepsJournal) kinds.push("unreplayed");
  for (const kind of kinds) await writeStore(join(directory, "rebuilding", kind), doubtfulRows(damaged, kind), keys);
  // No earlier, or each failed attempt would leave another copy, and less room for the next.
  rebuildInPlace(file, withJournalId(writes, file.journalId), keys, () => {
    for (const kind of kinds) setPartAside(directory, join("rebuilding", kind));
    rmSync(join(directory, "rebuilding"), { recursive: true, force: true });
    mkdirSync(join(directory, keepsJournal ? oldJournal : spentJournal), { recursive: true });
    syncDirectory(directory);
  });
  retireJournal(directory);
  return true;
}

type DoubtfulKind = "unproven" | "unreplayed";

function* doubtfulRows(damaged: DamagedStore, kind: DoubtfulKind): Generator<LmdbWrite> {
  for (const table of damaged.tableNames) for (const row of damaged[kind](table).rows()) yield { table, ...row };
}

function hasRoom(directory: string, bytes: number): boolean {
  const { freeBytes, totalBytes } = volumeSpace(directory);
  return totalBytes === 0 || freeBytes >= bytes;
}

/** A row can take twice its size, in whole pages. */
function roomFor(writes: Iterable<LmdbWrite>): number {
  let bytes = 0;
  for (const { key, value } of writes) bytes += 2 * (key.length + (value?.length ?? 0));
  return bytes;
}

/** Adds the number of commits. Others have seen it, and would take a store with fewer for an old copy. */
function* withPosition({ writes, areCommitsLost }: RebuiltStore, commits: number): Generator<PlacedWrite> {
  yield* writes;
  yield appliedWrite(new SealedTable(emptyJournalTable), commits);
  yield { ...lostCommitsWrite({ table: () => emptyJournalTable }, areCommitsLost), table: journalTable };
}

/** The old pages stay in the file. After further damage, they would make a journal with a new id look foreign. */
function* withJournalId(writes: Iterable<PlacedWrite>, id: Uint8Array | undefined): Generator<PlacedWrite> {
  yield* writes;
  if (id) yield idWrite(new SealedTable(emptyJournalTable), id);
}

async function writeStore(directory: string, writes: Iterable<LmdbWrite>, keys: DataKeys | undefined): Promise<void> {
  mkdirSync(directory, { recursive: true });
  // lmdb-js may crash the process if it cannot create its file.
  const requireRoom = (bytes: number): void => {
    if (!hasRoom(directory, bytes + emptyStoreBytesMax)) throw new Error("its volume is too full");
  };
  requireRoom(0);
  const tables = openTables({ directory, keys, shrinks: false });
  const apply = (batch: readonly LmdbWrite[]): Promise<void> => {
    requireRoom(roomFor(batch));
    return tables.apply(batch);
  };
  try {
    let [batch, bytes] = [[] as LmdbWrite[], 0];
    for (const write of writes) {
      bytes += write.value?.length ?? 0;
      if (batch.push(write) < rowsPerCommit && bytes < bytesPerCommit) continue;
      await apply(batch);
      [batch, bytes] = [[], 0];
    }
    await apply(batch);
  } finally {
    await tables.close().catch(noop);
  }
  if (keys) syncDirectory(join(directory, "encrypted"));
  syncDirectory(directory);
}

function exchangeFiles(directory: string): void {
  const [rebuilt, installing] = [join(directory, "rebuilt"), join(directory, "installing")];
  if (existsSync(rebuilt)) {
    const damaged = join(directory, "damaged");
    mkdirSync(damaged, { recursive: true });
    moveAll(storeFiles, { from: directory, to: damaged });
    renameSync(rebuilt, installing);
    syncDirectory(directory);
  }
  if (!existsSync(installing)) return;
  moveAll(readdirSync(installing), { from: installing, to: directory });
  rmdirSync(installing);
  syncDirectory(directory);
}

function moveAll(names: readonly string[], { from, to }: { readonly from: string; readonly to: string }): void {
  for (const name of names) if (existsSync(join(from, name))) renameSync(join(from, name), join(to, name));
  syncDirectory(to);
  syncDirectory(from);
}

/** If two attempts have left different notes, the journal is kept. */
function retireJournal(directory: string): void {
  const [old, spent] = [join(directory, oldJournal), join(directory, spentJournal)];
  if (existsSync(old)) {
    moveAll(journalFiles, { from: directory, to: old });
    if (readdirSync(old).length === 0) rmdirSync(old);
    else setPartAside(directory, oldJournal);
  }
  if (!existsSync(spent)) return;
  for (const name of journalFiles) rmSync(join(directory, name), { force: true });
  rmdirSync(spent);
}

function setPartAside(directory: string, part: string): string {
  return setStoreAside({ dataDirectory: dirname(directory), store: join(basename(directory), part) }).directory;
}
