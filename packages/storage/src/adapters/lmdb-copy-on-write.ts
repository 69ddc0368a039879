/** Keeps LMDB from killing the process on a full volume. With copy-on-write, even an overwrite needs a new block. */
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statfsSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { constants } from "node:os";
import { join, resolve } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import { tryRecordLock, volumeSpace } from "@quorumfs/platform";

/** The magic numbers of btrfs, ZFS and bcachefs. */
const copyOnWriteTypes: ReadonlySet<number> = new Set([0x9123683e, 0x2fc12fc1, 0xca451a4e]);

/** Many times the size of a lock table. */
const memoryBytesMin = 2 ** 20;

/** What LMDB needs for its default of 126 readers, in whole blocks. */
const lockTableBytes = 12 * 1024;

/** For the pages on the way to a transaction's rows. */
export const transactionBytesMin = 256 * 1024;

const volumeIsFull = "its volume is full; make room on it";

/** Each row may lie in a leaf of its own. */
const rowBytes = 4096;

type Writes = readonly { readonly value: Uint8Array | undefined }[];

/** About how much these rows add to what a transaction writes. */
export function bytesOfRows(writes: Writes): number {
  return writes.reduce((sum, { value }) => sum + rowBytes + (value?.length ?? 0), 0);
}

/**
 * Refuses a transaction that will not fit, because a failed one stops the store until it is restarted.
 *
 * @param file.hasHoles then it needs new blocks on any file system
 * @param options.areAdjacent whether the rows are known to share their pages
 * @throws QuorumError `resource_exhausted`
 */
export function checkRoomToOverwrite(
  file: { readonly directory: string; readonly hasHoles: boolean },
  writes: Writes,
  { areAdjacent } = { areAdjacent: false },
): void {
  const { directory, hasHoles } = file;
  if (!hasHoles && !isCopyOnWrite(directory)) return;
  const rowBytesMin = hasHoles && !areAdjacent ? rowBytes : 0;
  const bytes = writes.reduce((sum, { value }) => sum + Math.max(rowBytesMin, value?.length ?? 0), transactionBytesMin);
  const { freeBytes, totalBytes } = volumeSpace(directory);
  if (freeBytes >= bytes || totalBytes === 0) return;
  throw new QuorumError({ code: "resource_exhausted", message: volumeIsFull });
}

/** Why a write has failed, in words. LMDB's codes are numbers, and it reports a partial write as EIO. */
export function writeFailureText(error: unknown, directory: string): string {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  if (code === "ENOSPC" || code === constants.errno.ENOSPC) return volumeIsFull;
  if (code !== constants.errno.EIO) return QuorumError.from(error).message;
  // The program that has filled the volume may have deleted its file again.
  const isFull = volumeSpace(directory).freeBytes < transactionBytesMin;
  return isFull
    ? volumeIsFull
    : "its volume was full for a moment, or the disk is failing; the kernel's log tells which";
}

/**
 * LMDB maps `lock.mdb` and writes to it in every transaction. If that finds no block, the kernel sends SIGBUS. So the
 * file gets its blocks first. With copy-on-write that does not help, so LMDB opens the store through a directory in
 * memory, and creates its lock table there. No other process needs the table.
 *
 * @param open opens LMDB in the directory that it is given
 * @returns its result, and an idempotent function to call once that is closed
 */
export function withSafeLockTable<Root>(
  directory: string,
  open: (path: string) => Root,
): { readonly root: Root; readonly release: () => void } {
  const detour = newDetour(directory);
  if (detour === undefined) {
    allocateLockTable(join(directory, "lock.mdb"));
    return { root: open(directory), release: noop };
  }
  let witness: number | undefined;
  const release = (): void => {
    if (witness !== undefined) closeSync(witness);
    witness = undefined;
  };
  try {
    // `lockDirectory` expects the lock that LMDB would hold on this file.
    witness = openSync(join(directory, "lock.mdb"), "a+");
    tryRecordLock(witness);
    symlinkSync(resolve(directory, "data.mdb"), join(detour, "data.mdb"));
    return { root: open(detour), release };
  } catch (error) {
    release();
    throw error;
  } finally {
    rmSync(detour, { recursive: true, force: true });
  }
}

/** LMDB would only set the file's size. One that it has used has the block that it needs, so a full store still opens. */
function allocateLockTable(path: string): void {
  if (statSync(path, { throwIfNoEntry: false })?.blocks) return;
  try {
    writeFileSync(path, Buffer.alloc(lockTableBytes));
  } catch (error) {
    // The next start would take a part for the whole.
    rmSync(path, { force: true });
    throw error;
  }
}

function isCopyOnWrite(directory: string): boolean {
  try {
    return copyOnWriteTypes.has(statfsSync(directory).type);
  } catch {
    // An open store works on if its directory has been moved.
    return false;
  }
}

/** @returns undefined if none is needed, or the system has no memory for it */
function newDetour(directory: string): string | undefined {
  mkdirSync(directory, { recursive: true });
  if (!isCopyOnWrite(directory)) return undefined;
  try {
    return volumeSpace("/dev/shm").freeBytes < memoryBytesMin ? undefined : mkdtempSync("/dev/shm/quorumfs-");
  } catch {
    // The store works without it, as long as its volume has room.
    return undefined;
  }
}
