import { readdirSync } from "node:fs";
import { unlessThrown } from "@quorumfs/core";
import { openFilesMax } from "@quorumfs/platform";

/** What this process runs on. */
export interface ProcessFacts {
  /** The Node.js version: `v26.10.0`. */
  readonly runtimeVersion: string;
  /** Open file descriptors and their limit; 0 if the system does not report them. */
  readonly filesOpen: number;
  readonly filesMax: number;
}

export function processFacts(): ProcessFacts {
  return { runtimeVersion: process.version, filesOpen: filesOpen() ?? 0, filesMax: openFilesMax() ?? 0 };
}

/** Available only on Linux, through /proc. */
export function filesOpen(): number | undefined {
  // Exclude the descriptor used for the listing itself.
  return unlessThrown(() => readdirSync("/proc/self/fd").length - 1);
}

/** Undefined while the process has no descriptor left, since Linux reports this figure in a file. */
export function residentBytes(): number | undefined {
  return unlessThrown(() => process.memoryUsage.rss());
}
