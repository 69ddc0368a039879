/**
 * The kernel's lock on an open file. It lasts until the file is closed, however the process ends, and holds across
 * containers. Node.js has no call for it.
 */
import { spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { isNodeError } from "./local-error.js";

/** `unsupported`: the file system has no locks, or nothing on this machine can ask for one. */
export type LockOutcome = "locked" | "held" | "unsupported";

/** A lock of one kind does not keep out one of the other. */
export type LockKind = "kernel-lock" | "flock";

/** Takes the kind of lock that `fcntl` does, which also conflicts with LMDB's. @param fd open for writing */
export function tryRecordLock(fd: number): LockOutcome {
  try {
    // Loaded on demand: most clients never lock, and the library has no binary for musl.
    const load: (name: string) => { tryLock(fd: number): boolean } = createRequire(import.meta.url);
    return load("fs-native-extensions").tryLock(fd) ? "locked" : "held";
  } catch (error) {
    return isNodeError(error) && (error.code === "EACCES" || error.code === "EBUSY") ? "held" : "unsupported";
  }
}

/** Asks the command `flock`, which Alpine has too. The lock belongs to the open file, so it outlasts the command. */
export function tryFlockCommand(fd: number): LockOutcome {
  const { status, stderr } = spawnSync("flock", ["-n", "3"], { stdio: ["ignore", "ignore", "pipe", fd] });
  if (status === 0) return "locked";
  // BusyBox exits with 1 after any failure, but is silent only if the lock is held.
  return status === 1 && stderr.length === 0 ? "held" : "unsupported";
}

/** Does not wait. @param fd open for writing */
export function tryKernelLock(fd: number): { readonly kind: LockKind; readonly outcome: LockOutcome } {
  const outcome = tryRecordLock(fd);
  return outcome === "unsupported" ? { kind: "flock", outcome: tryFlockCommand(fd) } : { kind: "kernel-lock", outcome };
}
