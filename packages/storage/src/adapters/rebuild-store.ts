/**
 * Replaces a damaged store by a new one, and sets the original aside. The store's directory stays in place, since a
 * missing one means something else, and its files are exchanged in steps that a start repeats after a crash:
 *
 *     rebuilding/   the new store, incomplete; it is deleted
 *     rebuilt/      the new store, complete; the original's files move to damaged/
 *     installing/   the new store; its files move up
 *     damaged/      the original; it becomes a store that was set aside
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import { lockDirectory } from "@quorumfs/platform";
import type { DataKeys } from "../encryption/data-keys.js";
import { journalTable, lostCommitsWrite } from "../journal/lost-commits.js";
import { SealedTable } from "../sealed-table.js";
import { type DamagedStore, type DamagedStoreOptions, readDamagedStore } from "./damaged-store.js";
import { appliedWrite } from "./journal-replay.js";
import type { LmdbWrite } from "./lmdb-tables.js";
import { openTables } from "./open-tables.js";
import { setStoreAside } from "./set-aside.js";
import { syncDirectory } from "./sync-directory.js";

const storeFiles = ["data.mdb", "data.mdb.damaged", "lock.mdb", "journal-0", "journal-1", "encrypted", "plain"];

// Large enough that the waits for the disk hardly count.
const rowsPerCommit = 16_384;
const bytesPerCommit = 16 * 2 ** 20;

/** What the new store is to hold. */
export interface RebuiltStore {
  /** A later write of a key replaces an earlier one. */
  readonly writes: Iterable<LmdbWrite>;
  /** Marks the new store as one that may lack commits that it has acknowledged; see `hasLostCommits`. */
  readonly areCommitsLost: boolean;
}

/**
 * @param plan decides what to keep of the damaged store. If it throws, nothing changes
 * @returns the plan, and the directory that now holds the original
 * @throws QuorumError `unavailable`: the store is in use, or the new one cannot be written; what `readDamagedStore` throws
 */
export async function rebuildStore<Plan extends RebuiltStore>(
  options: DamagedStoreOptions,
  plan: (damaged: DamagedStore) => Plan,
): Promise<{ readonly plan: Plan; readonly original: string }> {
  const { directory, keys } = options;
  const unlock = lockDirectory(directory);
  const draft = join(directory, "rebuilding");
  try {
    let planned: Plan;
    {
      using damaged = readDamagedStore(options);
      planned = plan(damaged);
      rmSync(draft, { recursive: true, force: true });
      await writeStore(draft, planned, { keys, commits: damaged.commits });
    }
    renameSync(draft, join(directory, "rebuilt"));
    syncDirectory(directory);
    exchangeFiles(directory);
    return { plan: planned, original: setOriginalAside(directory) };
  } catch (cause) {
    rmSync(draft, { recursive: true, force: true });
    if (cause instanceof QuorumError) throw cause;
    const message =
      `cannot rebuild the damaged store in ${directory}: ${QuorumError.from(cause).message}; ` +
      "keep all its files, make room for a second copy of them or move the data directory to a sound disk, and start again";
    throw new QuorumError({ code: "unavailable", message, cause });
  } finally {
    unlock();
  }
}

/** Completes a rebuild that a crash has interrupted. The caller must hold the directory's lock. */
export function resumeRebuild(directory: string): void {
  rmSync(join(directory, "rebuilding"), { recursive: true, force: true });
  exchangeFiles(directory);
  if (existsSync(join(directory, "damaged"))) setOriginalAside(directory);
}

/** Whether a crash has interrupted the exchange of files, so that `data.mdb` may be missing although nothing is lost. */
export function isBeingRebuilt(directory: string): boolean {
  return ["rebuilt", "installing"].some((name) => existsSync(join(directory, name)));
}

async function writeStore(
  directory: string,
  { writes, areCommitsLost }: RebuiltStore,
  { keys, commits }: { readonly keys: DataKeys | undefined; readonly commits: number },
): Promise<void> {
  mkdirSync(directory);
  const tables = openTables({ directory, keys });
  try {
    let [batch, bytes] = [[] as LmdbWrite[], 0];
    for (const write of writes) {
      bytes += write.value?.length ?? 0;
      if (batch.push(write) < rowsPerCommit && bytes < bytesPerCommit) continue;
      await tables.apply(batch);
      [batch, bytes] = [[], 0];
    }
    // Others have seen this number of commits, and would take a store with fewer for an old copy.
    const position = appliedWrite(new SealedTable(tables.table(journalTable)), commits);
    await tables.apply([...batch, position, { ...lostCommitsWrite(tables, areCommitsLost), table: journalTable }]);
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

function setOriginalAside(directory: string): string {
  return setStoreAside({ dataDirectory: dirname(directory), store: join(basename(directory), "damaged") }).directory;
}
