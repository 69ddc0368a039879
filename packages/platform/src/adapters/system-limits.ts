/**
 * What the system lets this process use. Node.js looks only at the process's own control group, but systemd slices and
 * LXC put their limits on groups above it.
 */
import { existsSync, readFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import { posix } from "node:path";
import { unlessThrown } from "@quorumfs/core";

/** Returns an empty text for a file that this system does not have. */
type ReadText = (path: string) => string;

/** The least of the machine's memory and all limits above this process. */
export function usableMemoryBytes(read: ReadText = readOrEmpty): number {
  const limits = groupsAbove("memory", read).flatMap((group) => [
    read(`${group}/memory.max`),
    read(`${group}/memory.high`),
    // Version 1. It includes the groups that a container cannot see.
    /^hierarchical_memory_limit (\d+)/m.exec(read(`${group}/memory.stat`))?.[1],
  ]);
  return leastLimit([totalmem(), process.constrainedMemory(), ...limits.map(Number)]);
}

/** {@link processorShare} in whole cores. At least 1. */
export function usableCores(read: ReadText = readOrEmpty): number {
  return Math.max(1, Math.floor(processorShare(read)));
}

/** The least of the cores that this process may run on and all CPU quotas above it, such as 0.25. */
export function processorShare(read: ReadText = readOrEmpty): number {
  const quotas = groupsAbove("cpu", read).map((group) => {
    const text =
      read(`${group}/cpu.max`) || `${read(`${group}/cpu.cfs_quota_us`)} ${read(`${group}/cpu.cfs_period_us`)}`;
    const [quota, period] = text.split(" ");
    return Number(quota) / Number(period);
  });
  return leastLimit([availableParallelism(), ...quotas]);
}

/** The limit on open files, including connections. Known only on Linux. */
export function openFilesMax(): number | undefined {
  const limit = /^Max open files +(\d+)/m.exec(readOrEmpty("/proc/self/limits"))?.[1];
  return limit === undefined ? undefined : Number(limit);
}

/** Whether there is a `ulimit -v`. Known only on Linux. */
export function isAddressSpaceLimited(): boolean {
  return /^Max address space +\d/m.test(readOrEmpty("/proc/self/limits"));
}

/** A number of descriptors, cut down to a share of those that the process may open. */
export function withinFileLimit(wanted: number, { share }: { readonly share: number }): number {
  return Math.min(wanted, Math.ceil(share * (openFilesMax() ?? Infinity)));
}

/** "No limit" comes as 0, as a negative number, or as no number. */
function leastLimit(limits: readonly number[]): number {
  return Math.min(...limits.filter((limit) => limit > 0));
}

/** The directories of this process's control group and of its visible ancestors. */
function groupsAbove(controller: "cpu" | "memory", read: ReadText): readonly string[] {
  const hasController = (list = ""): boolean => list.split(",").includes(controller);
  const memberships = [...read("/proc/self/cgroup").matchAll(/^\d+:([^:]*):(.*)$/gm)];
  const mounts = [...read("/proc/self/mountinfo").matchAll(/^(?:\S+ ){3}(\S+) (\S+) .* - (cgroup2?) \S+ (\S+)$/gm)];
  return mounts.flatMap(([, root = "", mountPoint = "", type, options]) => {
    if (type === "cgroup" && !hasController(options)) return [];
    const own = memberships.find(([, list]) => (type === "cgroup" ? hasController(list) : list === ""))?.[2];
    if (own === undefined) return [];
    // A container may mount only its part of the tree.
    const names = posix.relative(root, own).split("/").filter(Boolean);
    if (names.includes("..")) return [];
    return [mountPoint, ...names.map((_, last) => posix.join(mountPoint, ...names.slice(0, last + 1)))];
  });
}

/** The text of a file, or none if it cannot be read. */
export function readOrEmpty(path: string): string {
  // Most are missing, and an exception costs far more than a look.
  return unlessThrown(() => (existsSync(path) ? readFileSync(path, "utf8") : "")) ?? "";
}
