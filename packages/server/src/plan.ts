/**
 * Which roles a machine runs, on which disks, and where. Pure.
 *
 * Each thread or process costs memory, so roles share one wherever they can. But a store is read with blocking calls,
 * and a disk that hangs stops its whole thread. So a store is kept away from any role that could work without it.
 */
import { join } from "node:path";
import { isWithin } from "@quorumfs/platform";
import type { Role } from "./flags.js";

export type Isolation =
  /** The server's main thread. */
  | "here"
  /** One second thread, or one child process, for all roles with this isolation. */
  | "thread"
  | "shared-child"
  | "child"
  /** A DataNode process for each disk or store. */
  | "children";

export interface PlannedRole {
  readonly role: Role;
  /** Where it keeps its files. */
  readonly directories: readonly string[];
  readonly isolation: Isolation;
  /** A role that has failed may do so again, on a bad disk, and must then not take the others with it. */
  readonly isolationAfterFailure: "child" | "children";
}

export interface MachineSettings {
  /** Whether the cluster has no other machine. */
  readonly isAlone: boolean;
  /** Whether the machine is among the peers that run a SuperNode. */
  readonly isSuperNode: boolean;
  /** `--one-process`, if it was given. */
  readonly oneProcess: boolean | undefined;
  /** Whether `--processes` was given. */
  readonly hasProcesses: boolean;
  readonly dataDirectory: string;
  readonly metadataDirectory?: string | undefined;
  readonly disks: readonly string[];
}

export interface MachineFacts {
  readonly hasSuperNodeStore: boolean;
  /** Whether the DataNode has once run with `--processes`. */
  readonly hasSeveralStores: boolean;
  /** Whether the thread pool has threads left when a hung disk has taken its part. */
  readonly hasLargePool: boolean;
  readonly isMemoryScarce: boolean;
  /** See {@link faultsPerMapping}. */
  readonly faultsPerMapping: boolean;
}

/** A new machine on a current Linux. */
export const usualFacts: MachineFacts = {
  hasSuperNodeStore: false,
  hasSeveralStores: false,
  hasLargePool: true,
  isMemoryScarce: false,
  faultsPerMapping: true,
};

/** @returns the roles in the order of their start; they stop in the opposite one */
export function planMachine(settings: MachineSettings, facts: MachineFacts): readonly PlannedRole[] {
  // A SuperNode that the settings no longer choose may still be a voter, so it runs until it is removed.
  const hasSuperNode = settings.isSuperNode || facts.hasSuperNodeStore;
  const roles: readonly Role[] = hasSuperNode ? ["supernode", "datanode", "s3"] : ["datanode", "s3"];
  return roles.map((role) => {
    const isolation = isolationOf(role, settings, facts);
    const isOnDisks = role === "datanode" && settings.disks.length > 0;
    const directories = isOnDisks ? settings.disks : [join(settings.dataDirectory, role)];
    return { role, directories, isolation, isolationAfterFailure: isolation === "children" ? isolation : "child" };
  });
}

function isolationOf(role: Role, settings: MachineSettings, facts: MachineFacts): Isolation {
  const { isAlone, oneProcess, hasProcesses, dataDirectory, metadataDirectory, disks } = settings;
  if (role === "datanode" && (disks.length > 0 || hasProcesses || facts.hasSeveralStores)) return "children";
  if (oneProcess !== undefined) return oneProcess ? "here" : "child";
  // This flag asks for more cores.
  if (hasProcesses) return "child";
  // The server writes copies to each disk, on the pool, and uses its own directory with blocking calls.
  if (disks.some((disk) => !facts.hasLargePool || isWithin(dataDirectory, disk))) return "child";
  // If the data directory hangs, only a gateway with other machines to turn to can go on.
  if (role === "s3" || isAlone) return "here";
  // A disk that stops the DataNode need not stop the SuperNode.
  if (role === "supernode" && metadataDirectory && disks.length === 0) return "child";
  // Only a process can get the runtime options that a small memory limit calls for.
  return facts.hasLargePool && facts.faultsPerMapping && !facts.isMemoryScarce ? "thread" : "shared-child";
}

/**
 * LMDB writes to a mapped lock file, and the page fault waits if the disk hangs. Before Linux 6.7, it held the lock of the
 * whole address space meanwhile, which stops every thread that maps memory.
 */
export function faultsPerMapping(platform: string, kernel: string): boolean {
  const [major = 0, minor = 0] = kernel.split(/\D/, 2).map(Number);
  return platform === "linux" && (major > 6 || (major === 6 && minor >= 7));
}
