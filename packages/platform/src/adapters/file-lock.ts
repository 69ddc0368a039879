/**
 * Lock files, for what only one process may use at a time. The kernel holds the lock, so a file that a crash or a copy
 * has left behind means nothing, and a holder in another container counts.
 */
import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  statSync,
  unlinkSync,
  writeSync,
} from "node:fs";
import { resolve } from "node:path";
import { unlessThrown } from "@quorumfs/core";
import { tryKernelLock, tryRecordLock } from "./kernel-lock.js";
import { isMissing } from "./local-error.js";
import { type Holder, holderLine, holderOf, isHeldByProcessId, isOfOtherKind } from "./lock-holder.js";

/** Another attempt is needed only if a holder has removed the file between our opening and our locking it. */
const attemptsMax = 10;
const lineBytesMax = 512;

const heldPaths = new Set<string>();

/** Thrown when the lock is already held. */
export class LockHeld extends Error {
  override readonly name = "LockHeld";
  /** In the holder's own container; 0 if unknown. */
  readonly pid: number;
  /** Such as `process 7 on minio-5d8f`. */
  readonly holder: string;
  /** False if the holder that the file names may have ended: it took no kernel lock, or another kind. */
  readonly isCertain: boolean;

  constructor({
    path,
    pid,
    host,
    isCertain,
  }: {
    path: string;
    pid: number;
    host?: Holder["host"];
    isCertain: boolean;
  }) {
    const holder = pid === 0 ? "another process" : `process ${pid}${host === undefined ? "" : ` on ${host}`}`;
    super(`${path} is held by ${holder}`);
    this.pid = pid;
    this.holder = holder;
    this.isCertain = isCertain;
  }
}

export interface LockOptions {
  /** Whether a second holder would destroy data. If not, a file system without locks falls back to process ids. */
  readonly guardsData?: boolean;
  /**
   * Files that a holder keeps locked as well, and that this process does not have open. They reveal a holder whose lock
   * file was deleted.
   */
  readonly witnesses?: readonly string[];
}

/**
 * Acquires a lock, without waiting.
 *
 * @param path the lock file, in an existing directory
 * @returns an idempotent function that releases the lock and removes the file
 * @throws LockHeld, and file system errors
 */
export function lockFile(path: string, options: LockOptions = {}): () => void {
  const absolutePath = resolve(path);
  if (heldPaths.has(absolutePath)) throw new LockHeld({ path, pid: process.pid, isCertain: true });
  const fd = openLocked(absolutePath, options);
  heldPaths.add(absolutePath);
  let isReleased = false;
  return () => {
    if (isReleased) return;
    isReleased = true;
    heldPaths.delete(absolutePath);
    try {
      if (isAt(absolutePath, fd)) unlinkSync(absolutePath);
    } catch {
      // The file means nothing once it is closed.
    }
    closeSync(fd);
  };
}

function openLocked(path: string, options: LockOptions): number {
  for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
    const fd = openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW);
    let isClaimed = false;
    try {
      isClaimed = claim(path, fd, options);
      if (isClaimed) return fd;
    } finally {
      if (!isClaimed) closeSync(fd);
    }
  }
  throw new LockHeld({ path, pid: 0, isCertain: true });
}

/** @returns false if the open file is no longer the one at the path */
function claim(path: string, fd: number, { guardsData = false, witnesses = [] }: LockOptions): boolean {
  const { kind, outcome } = tryKernelLock(fd);
  if (outcome === "unsupported" && guardsData) {
    throw new Error(
      "its file system refuses locks, so nothing would keep a second process out; use a local disk, or enable locks",
    );
  }
  if (!isAt(path, fd)) return false;
  const line = readLine(fd);
  const isHeld = outcome === "held" || witnesses.some(isLocked) ? "yes" : isHeldByProcessId(line);
  if (isHeld !== "no" || (guardsData && isOfOtherKind(line, kind)))
    throw new LockHeld({ path, ...holderOf(line), isCertain: isHeld === "yes" });
  try {
    ftruncateSync(fd, writeSync(fd, holderLine(outcome === "locked" ? kind : undefined), 0));
  } catch (error) {
    // A kernel lock holds without its line, for which a full volume has no room.
    if (outcome !== "locked") throw error;
  }
  return true;
}

function isAt(path: string, fd: number): boolean {
  const [named, open] = [statSync(path, { bigint: true, throwIfNoEntry: false }), fstatSync(fd, { bigint: true })];
  return named?.ino === open.ino && named.dev === open.dev;
}

/** Empty if it cannot be read: Windows bars reading a locked file, and a bad sector here must not prevent a start. */
function readLine(fd: number): string {
  const buffer = Buffer.alloc(lineBytesMax);
  return unlessThrown(() => buffer.toString("utf8", 0, readSync(fd, buffer, 0, buffer.length, 0))) ?? "";
}

function isLocked(path: string): boolean {
  let fd: number | undefined;
  try {
    fd = openSync(path, "r+");
    return tryRecordLock(fd) === "held";
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
