/**
 * Lock files, for resources that only one process may use at a time. Node.js has no file locks, so the file names its
 * holder: the process id and, where /proc provides them, the process's start time (ids are reused) and the machine's
 * boot id. These reveal a dead holder (kill -9, power loss), whose lock is then taken over. A process that is alive but
 * hidden (`hidepid`, systemd's `ProtectProc`) counts as the holder: a wrong refusal costs a restart, a wrong takeover
 * costs data.
 *
 * This guards against operator mistakes. It does not help on volumes shared between machines or containers that cannot
 * see each other's processes.
 */
import { constants, copyFileSync, linkSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The holder recorded in a lock file. Fields that could not be determined are undefined. */
interface Holder {
  readonly pid: number;
  /** The process's start time, in clock ticks since boot. */
  readonly start: string | undefined;
  readonly boot: string | undefined;
}

/**
 * The locks that this process holds. A lock file with our own process id may be left from an earlier process with that
 * id.
 */
const heldLocks = new Set<string>();

// Races are settled after a try or two. The limit is for a lock that can never be read, such as a dangling symlink.
const attemptsMax = 10;

/** Thrown when the lock is already held. */
export class LockHeld extends Error {
  override readonly name = "LockHeld";
  readonly pid: number;
  /** False if a process has the holder's id but cannot be confirmed to be the holder. */
  readonly isCertain: boolean;

  constructor({ path, pid, isCertain }: { path: string; pid: number; isCertain: boolean }) {
    super(`${path} is held by process ${pid}`);
    this.pid = pid;
    this.isCertain = isCertain;
  }
}

/**
 * Acquires a lock.
 *
 * @param path the lock file, in an existing directory
 * @param procPath the mount point of procfs
 * @returns an idempotent function that releases the lock
 * @throws LockHeld, and file system errors
 */
export function lockFile(path: string, procPath = "/proc"): () => void {
  if (heldLocks.has(path)) throw new LockHeld({ path, pid: process.pid, isCertain: true });
  const draftPath = `${path}.${process.pid}`;
  try {
    // Linked into place, so that no process sees a half-written lock.
    writeFileSync(
      draftPath,
      `${process.pid} ${startTimeOf(process.pid, procPath) ?? "-"} ${bootIdOf(procPath) ?? "-"}\n`,
    );
    for (let attempt = 1; !tryLink(draftPath, path); attempt += 1) {
      try {
        removeStaleLock({ path, stalePath: `${draftPath}.stale`, procPath });
      } catch (error) {
        // ENOENT: its holder has just released the lock, or another process has removed it first.
        if (codeOf(error) !== "ENOENT" || attempt >= attemptsMax) throw error;
      }
    }
  } finally {
    rmSync(draftPath, { force: true });
  }
  heldLocks.add(path);
  return () => {
    if (heldLocks.delete(path)) rmSync(path, { force: true });
  };
}

/** @throws LockHeld if the lock is not stale */
function removeStaleLock({ path, stalePath, procPath }: { path: string; stalePath: string; procPath: string }): void {
  refuseIfHeld(path, procPath);
  // If several processes find the same stale lock, only one can rename it. It then checks the renamed file again.
  renameSync(path, stalePath);
  try {
    refuseIfHeld(stalePath, procPath);
  } catch (error) {
    tryLink(stalePath, path);
    throw error;
  } finally {
    rmSync(stalePath, { force: true });
  }
}

function refuseIfHeld(path: string, procPath: string): void {
  const holder = parseHolder(readFileSync(path, "utf8"));
  const state = stateOf(holder, procPath);
  if (state !== "gone") throw new LockHeld({ path, pid: holder.pid, isCertain: state === "alive" });
}

function parseHolder(text: string): Holder {
  const [pid, start, boot] = text.trim().split(" ");
  return { pid: Number(pid), start: parseField(start), boot: parseField(boot) };
}

function parseField(text: string | undefined): string | undefined {
  return text === "-" ? undefined : text;
}

/** @returns false if `to` already exists */
function tryLink(from: string, to: string): boolean {
  return tryMake(() => {
    try {
      linkSync(from, to);
    } catch (error) {
      // FAT and some network file systems do not support hard links.
      if (!["EPERM", "ENOTSUP", "ENOSYS"].includes(String(codeOf(error)))) throw error;
      copyFileSync(from, to, constants.COPYFILE_EXCL);
    }
  });
}

function tryMake(make: () => void): boolean {
  try {
    make();
    return true;
  } catch (error) {
    if (codeOf(error) === "EEXIST") return false;
    throw error;
  }
}

/** Returns `unknown` if a process has the holder's id but cannot be confirmed to be the holder. */
function stateOf({ pid, start, boot }: Holder, procPath: string): "gone" | "alive" | "unknown" {
  if (!Number.isInteger(pid) || pid < 1 || pid === process.pid) return "gone";
  const currentBoot = bootIdOf(procPath);
  if (boot !== undefined && currentBoot !== undefined && boot !== currentBoot) return "gone";
  // Read the start time before probing with signal 0, so that the probe detects a process that exits in between.
  const currentStart = startTimeOf(pid, procPath);
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (codeOf(error) === "ESRCH") return "gone";
  }
  if (start === undefined || currentStart === undefined) return "unknown";
  return currentStart === start ? "alive" : "gone";
}

/** A process's start time in ticks since boot; `ended` for a zombie; undefined if /proc does not provide it. */
function startTimeOf(pid: number, procPath: string): string | undefined {
  try {
    // The second field, the command in parentheses, may contain anything. After it, the state is the first field and
    // the start time the 20th.
    const stat = readFileSync(join(procPath, String(pid), "stat"), "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // A zombie has exited but not been reaped yet, so it no longer holds anything.
    return fields[0] === "Z" || fields[0] === "X" ? "ended" : fields[19];
  } catch {
    return undefined;
  }
}

function bootIdOf(procPath: string): string | undefined {
  try {
    return readFileSync(join(procPath, "sys/kernel/random/boot_id"), "utf8").trim();
  } catch {
    return undefined;
  }
}

function codeOf(error: unknown): unknown {
  return typeof error === "object" && error !== null && "code" in error ? error.code : undefined;
}
