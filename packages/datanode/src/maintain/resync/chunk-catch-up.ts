import type { CancelSignal, Channel, Clock } from "@quorumfs/core";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { LargeContent } from "../../serve/large-files/large-content.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import { pullChunks } from "../rebalance/pull-chunks.js";
import type { LargeFileChecker } from "./large-files.js";

export interface ChunkCatchUpOptions {
  readonly chunks: Pick<ChunkStore, "has">;
  readonly large: Pick<LargeContent, "missingChunks">;
  readonly files: Pick<LargeFileChecker, "scheduleChecks" | "isBusy">;
  readonly clock: Clock;
}

/**
 * Finds the chunks that another node has and this one lacks, and checks their files. Only a file's chosen version shows
 * whether a chunk is needed; the other node may have missed that it was replaced.
 */
export class ChunkCatchUp {
  readonly #options: ChunkCatchUpOptions;

  constructor(options: ChunkCatchUpOptions) {
    this.#options = options;
  }

  /** Whether any check or fetch is pending. */
  get isBusy(): boolean {
    const { large, files } = this.#options;
    return files.isBusy || large.missingChunks > 0;
  }

  /**
   * Starts fetching the missing chunks that are needed, without waiting for them.
   *
   * @returns how many are missing, needed or not
   * @throws as {@link pullChunks}
   */
  async compare(channel: Channel, partitions: readonly PartitionVersion[], signal: CancelSignal): Promise<number> {
    const { chunks, files, clock } = this.#options;
    let missingCount = 0;
    for await (const page of pullChunks({ channel, partitions, clock, signal })) {
      const owners: FileOwner[] = [];
      for (const { key } of page) {
        if (chunks.has(key)) continue;
        missingCount += 1;
        owners.push(key.owner);
      }
      files.scheduleChecks(owners);
    }
    return missingCount;
  }
}
