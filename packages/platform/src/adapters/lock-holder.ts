/**
 * The line in a lock file: `PID START BOOT KIND PID HOST`. It names the holder for messages.
 *
 * Without a kernel lock, it has only the first three words: a process id, that process's start time (ids are reused),
 * and the machine's boot id.
 */
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { unlessThrown } from "@quorumfs/core";
import type { LockKind } from "./kernel-lock.js";
import { isNodeError } from "./local-error.js";

export interface Holder {
  /** In the holder's own container; 0 if unknown. */
  readonly pid: number;
  readonly host: string | undefined;
}

const unknown = "-";

export function holderLine(kind: LockKind | undefined): string {
  const ours = kind ? [kind, process.pid, hostname()] : [];
  return `${[process.pid, startTimeOf(process.pid), bootId(), ...ours].join(" ")}\n`;
}

export function holderOf(line: string): Holder {
  const [firstPid, , , kind, pid, host] = line.trim().split(" ");
  return isLockKind(kind) ? { pid: Number(pid) || 0, host } : { pid: Number(firstPid) || 0, host: undefined };
}

/** Whether the line names a lock that ours does not meet, as between Alpine and Debian, taken since the last boot. */
export function isOfOtherKind(line: string, ours: LockKind): boolean {
  const [, , boot, kind] = line.trim().split(" ");
  return isLockKind(kind) && kind !== ours && boot === bootId();
}

function isLockKind(word: string | undefined): word is LockKind {
  return word === "kernel-lock" || word === "flock";
}

/**
 * Whether the line was written without a kernel lock by a process that still runs.
 *
 * @returns `maybe` if a process has its id, but /proc is missing or hides it (`hidepid`, systemd's `ProtectProc`)
 */
export function isHeldByProcessId(line: string): "yes" | "no" | "maybe" {
  const [first, start = unknown, boot = unknown, kind] = line.trim().split(" ");
  const pid = Number(first);
  if (kind !== undefined || !Number.isInteger(pid) || pid < 1 || pid === process.pid) return "no";
  if (boot !== unknown && ![boot, unknown].includes(bootId())) return "no";
  // Read the start time before probing with signal 0, so that the probe detects a process that exits in between.
  const currentStart = startTimeOf(pid);
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (!isNodeError(error) || error.code !== "EPERM") return "no";
  }
  if (start === unknown || currentStart === unknown) return "maybe";
  return currentStart === start ? "yes" : "no";
}

/** In ticks since boot; `ended` for a zombie, which no longer holds anything. */
function startTimeOf(pid: number): string {
  const stat = readProc(`${pid}/stat`);
  // The second field, the command in parentheses, may contain anything. After it, the state is the first field and the
  // start time the 20th.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields[0] === "Z" || fields[0] === "X" ? "ended" : (fields[19] ?? unknown);
}

function bootId(): string {
  return readProc("sys/kernel/random/boot_id");
}

function readProc(name: string): string {
  return unlessThrown(() => readFileSync(`/proc/${name}`, "utf8").trim()) ?? unknown;
}
