import { join } from "node:path";
import { type Clock, QuorumError } from "@quorumfs/core";
import { ignoreMissing } from "@quorumfs/platform";
import type { FileSystem } from "./file-system.js";
import { exhaustionOf } from "./system-error.js";

/** Measures how long a disk takes to make something durable. */
export interface DiskProbe {
  /**
   * Writes, syncs and removes 4 KiB files one at a time.
   *
   * @returns the milliseconds for each file; fewer entries than requested if time ran out
   * @throws QuorumError `resource_exhausted` (also if another measurement is running), `internal`
   */
  measure(files: number): Promise<readonly number[]>;
}

export interface DiskProbeOptions {
  readonly fileSystem: FileSystem;
  /** A directory on the volume to measure. */
  readonly directory: string;
  readonly clock: Clock;
}

/** One page, the size of a small commit. */
const fileBytes = 4096;
// If a few files take longer than this, the disk is clearly slow and more samples add nothing.
const budgetMs = 3000;

export function diskProbe({ fileSystem, directory, clock }: DiskProbeOptions): DiskProbe {
  // A fixed name, so that a crash leaves at most one file behind.
  const path = join(directory, "disk-probe");
  const content = new Uint8Array(fileBytes).fill(0x51);
  let isRunning = false;

  const measureOneFile = async (): Promise<number> => {
    await fileSystem.unlink(path).catch(ignoreMissing);
    const file = await fileSystem.create(path);
    try {
      const startedAtMs = clock.nowMs();
      await file.write([content], 0);
      await file.sync();
      return clock.nowMs() - startedAtMs;
    } finally {
      await file.close();
      await fileSystem.unlink(path).catch(ignoreMissing);
    }
  };

  return {
    measure: async (files) => {
      if (isRunning) {
        throw new QuorumError({ code: "resource_exhausted", message: "the disk is already being measured" });
      }
      isRunning = true;
      const startedAtMs = clock.nowMs();
      const tookMs: number[] = [];
      try {
        while (tookMs.length < files && clock.nowMs() - startedAtMs < budgetMs) tookMs.push(await measureOneFile());
        return tookMs;
      } catch (error) {
        const message = `the disk cannot be measured: ${error instanceof Error ? error.message : String(error)}`;
        throw exhaustionOf(error) ?? new QuorumError({ code: "internal", message, cause: error });
      } finally {
        isRunning = false;
      }
    },
  };
}
