/** Reads process statistics from Linux's /proc. On other systems these figures are omitted. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";

/** `getconf CLK_TCK` is 100 on every Linux that Node.js runs on. */
const microsecondsPerTick = 10_000;

/** CPU time, user and system, that the processes have used together. */
export function cpuMicroseconds(pids: readonly number[]): number | undefined {
  let sum = 0;
  for (const pid of pids) {
    const stat = read(`/proc/${pid}/stat`);
    // The command name is in parentheses and may contain anything. CPU times are fields 14 and 15 of the whole line.
    const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ");
    if (!fields) return undefined;
    sum += (Number(fields[11]) + Number(fields[12])) * microsecondsPerTick;
  }
  return sum;
}

/** The processes that a process's main thread has started. */
export function childrenOf(pid: number): readonly number[] {
  return (read(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g) ?? []).map(Number);
}

/** A process and its descendants. */
export function treeOf(pid: number): readonly number[] {
  return [pid, ...childrenOf(pid).flatMap(treeOf)];
}

/** The CPU time of the processes' living threads. It is exact, while {@link cpuMicroseconds} counts in steps of 10 ms. */
export function threadMicroseconds(pids: readonly number[]): number {
  return [...microsecondsByThread(pids).values()].reduce((sum, microseconds) => sum + microseconds, 0);
}

/** @returns a function that gives the most CPU time that any one thread of the processes has used since this call */
export function watchBusiestThread(pids: readonly number[]): () => number {
  const before = microsecondsByThread(pids);
  return () =>
    Math.max(...Array.from(microsecondsByThread(pids), ([thread, used]) => used - (before.get(thread) ?? 0)));
}

function microsecondsByThread(pids: readonly number[]): ReadonlyMap<string, number> {
  return new Map(
    threadsOf(pids).map((thread) => [thread, Number.parseInt(read(`${thread}/schedstat`) ?? "0", 10) / 1000]),
  );
}

/** How often the processes' living threads have gone to sleep. */
export function threadWaits(pids: readonly number[]): number {
  const waitsOf = (thread: string) => /^voluntary_ctxt_switches:\s+(\d+)/m.exec(read(`${thread}/status`) ?? "")?.[1];
  return threadsOf(pids).reduce((sum, thread) => sum + Number(waitsOf(thread) ?? 0), 0);
}

function threadsOf(pids: readonly number[]): readonly string[] {
  const folders = pids.map((pid) => `/proc/${pid}/task`).filter((folder) => existsSync(folder));
  return folders.flatMap((folder) => readdirSync(folder).map((id) => `${folder}/${id}`));
}

/** The cache flushes of all disks of this machine, which are the 19th field of each line. */
export function diskFlushes(): number {
  const lines = read("/proc/diskstats")?.trim().split("\n") ?? [];
  return lines.reduce((sum, line) => sum + Number(line.trim().split(/\s+/)[18]), 0);
}

/** What the processes have caused to be written to disks. */
export function writtenBytes(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + Number(/^write_bytes: (\d+)/m.exec(read(`/proc/${pid}/io`) ?? "")?.[1]), 0);
}

export interface ResidentMemory {
  readonly totalBytes: number;
  /** Private memory: heap, stacks, buffers. */
  readonly ownBytes: number;
  /** File-backed pages, such as the store's, which the kernel can reclaim. */
  readonly fileBytes: number;
}

export function residentMemory(pid: number): ResidentMemory | undefined {
  const status = read(`/proc/${pid}/status`);
  if (status === undefined) return undefined;
  const bytes = (field: string): number => 1024 * Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(status)?.[1]);
  return {
    totalBytes: bytes("VmRSS"),
    ownBytes: bytes("RssAnon"),
    fileBytes: bytes("RssFile") + bytes("RssShmem"),
  };
}

/** The memory of the processes together. A page that several processes share is divided among them (PSS). */
export function proportionalMemoryBytes(pids: readonly number[]): number {
  const kibOf = (pid: number) => Number(/^Pss:\s+(\d+) kB/m.exec(read(`/proc/${pid}/smaps_rollup`) ?? "")?.[1]);
  return pids.reduce((sum, pid) => sum + 1024 * kibOf(pid), 0);
}

/** Resets a process's peak memory. Returns `false` if that is not permitted. */
export function restartPeakMemory(pid: number): boolean {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, "5");
    return true;
  } catch {
    return false;
  }
}

/** A process's peak resident memory since it started, or since {@link restartPeakMemory}. */
export function peakMemoryBytes(pid: number): number | undefined {
  const peak = /^VmHWM:\s+(\d+) kB/m.exec(read(`/proc/${pid}/status`) ?? "")?.[1];
  return peak === undefined ? undefined : 1024 * Number(peak);
}

function read(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
