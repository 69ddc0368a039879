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
const held = new Set<string>();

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
 * @param proc the mount point of procfs
 * @returns an idempotent function that releases the lock
 * @throws LockHeld, and file system errors
 */
export function lockFile(path: string, proc = "/proc"): () => void {
  if (held.has(path)) throw new LockHeld({ path, pid: process.pid, isCertain: true });
  const own = `${path}.${process.pid}`;
  try {
    // Linked into place, so that no process sees a half-written lock.
    writeFileSync(own, `${process.pid} ${startOf(process.pid, proc) ?? "-"} ${bootOf(proc) ?? "-"}\n`);
    if (!tryLink(own, path)) takeOver({ path, own, proc });
  } finally {
    rmSync(own, { force: true });
  }
  held.add(path);
  return () => {
    if (held.delete(path)) rmSync(path, { force: true });
  };
}

interface TakeOver {
  readonly path: string;
  readonly own: string;
  readonly proc: string;
}

function takeOver({ path, own, proc }: TakeOver): void {
  refuseIfHeld(path, proc);
  // If several processes find the same stale lock, only one can rename it. It then checks the renamed file again.
  const stale = `${own}.stale`;
  renameSync(path, stale);
  try {
    refuseIfHeld(stale, proc);
  } catch (error) {
    tryLink(stale, path);
    throw error;
  } finally {
    rmSync(stale, { force: true });
  }
  if (!tryLink(own, path)) refuseIfHeld(path, proc);
}

function refuseIfHeld(path: string, proc: string): void {
  const holder = parseHolder(readFileSync(path, "utf8"));
  const state = stateOf(holder, proc);
  if (state !== "gone") throw new LockHeld({ path, pid: holder.pid, isCertain: state === "alive" });
}

function parseHolder(text: string): Holder {
  const [pid, start, boot] = text.trim().split(" ");
  return { pid: Number(pid), start: known(start), boot: known(boot) };
}

function known(text: string | undefined): string | undefined {
  return text === "-" ? undefined : text;
}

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
function stateOf({ pid, start, boot }: Holder, proc: string): "gone" | "alive" | "unknown" {
  if (!Number.isInteger(pid) || pid < 1 || pid === process.pid) return "gone";
  const currentBoot = bootOf(proc);
  if (boot !== undefined && currentBoot !== undefined && boot !== currentBoot) return "gone";
  // Read the start time before probing with signal 0, so that the probe detects a process that exits in between.
  const currentStart = startOf(pid, proc);
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (codeOf(error) === "ESRCH") return "gone";
  }
  if (start === undefined || currentStart === undefined) return "unknown";
  return currentStart === start ? "alive" : "gone";
}

/** A process's start time in ticks since boot; `ended` for a zombie; undefined if /proc does not provide it. */
function startOf(pid: number, proc: string): string | undefined {
  try {
    // The second field, the command in parentheses, may contain anything. After it, the state is the first field and
    // the start time the 20th.
    const stat = readFileSync(join(proc, String(pid), "stat"), "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // A zombie has exited but not been reaped yet, so it no longer holds anything.
    return fields[0] === "Z" || fields[0] === "X" ? "ended" : fields[19];
  } catch {
    return undefined;
  }
}

function bootOf(proc: string): string | undefined {
  try {
    return readFileSync(join(proc, "sys/kernel/random/boot_id"), "utf8").trim();
  } catch {
    return undefined;
  }
}

function codeOf(error: unknown): unknown {
  return typeof error === "object" && error !== null && "code" in error ? error.code : undefined;
}
