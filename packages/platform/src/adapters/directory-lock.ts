/** Allows one process per directory, by a lock on the file `LOCK` in it. */
import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import { closeDataDirectory } from "./closed-directory.js";
import { lockFile, LockHeld } from "./file-lock.js";

export interface DirectoryLockOptions {
  /** Default: `LOCK`. */
  readonly fileName?: string;
  /** The directories of LMDB stores that the holder keeps open. Default: the directory itself, if it is one. */
  readonly stores?: readonly string[];
}

const ownedDirectories = new Set<string>();

/**
 * Creates the directory if needed and locks it.
 *
 * @returns a function that releases the lock
 * @throws QuorumError `unavailable`; if the directory is in use, its cause is a {@link LockHeld}
 */
export function lockDirectory(directory: string, options: DirectoryLockOptions = {}): () => void {
  if (ownedDirectories.has(resolve(directory))) return noop;
  const { fileName = "LOCK", stores = [directory] } = options;
  const path = join(directory, fileName);
  try {
    mkdirSync(directory, { recursive: true });
    // LMDB keeps a kernel lock on this file while the store is open.
    return lockFile(path, { guardsData: true, witnesses: stores.map((store) => join(store, "lock.mdb")) });
  } catch (cause) {
    throw new QuorumError({ code: "unavailable", message: refusal({ directory, path }, cause), cause });
  }
}

/**
 * Closes a data directory to other users, and locks it until this process ends. Within the process,
 * {@link lockDirectory} on it then always succeeds.
 *
 * @returns a function that releases the lock earlier
 */
export function ownDirectory(directory: string, options?: DirectoryLockOptions): () => void {
  const release = lockDirectory(directory, options);
  process.once("exit", release);
  closeDataDirectory(directory);
  ownedDirectories.add(resolve(directory));
  return () => {
    process.off("exit", release);
    ownedDirectories.delete(resolve(directory));
    release();
  };
}

function refusal({ directory, path }: { directory: string; path: string }, cause: unknown): string {
  if (!(cause instanceof LockHeld)) {
    return `cannot use ${directory}: ${cause instanceof Error ? cause.message : String(cause)}`;
  }
  return cause.isCertain
    ? `${directory} is in use by ${cause.holder}; stop it or choose another --data-dir`
    : `${directory} may be in use by ${cause.holder}; stop that process or, if it is not a QuorumFS process, delete ${path}`;
}
