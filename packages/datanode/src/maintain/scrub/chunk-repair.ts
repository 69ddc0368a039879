import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ChunkFetch } from "../../serve/large-files/fetch/chunk-fetch.js";
import type { RepairOutcome } from "./repair-queue.js";

export interface ChunkRepairOptions {
  readonly store: Pick<ChunkStore, "verify" | "replace">;
  readonly fetch: Pick<ChunkFetch, "restore">;
}

/** Gets a damaged copy or shard back from the other holders of its chunk. */
export class ChunkRepair {
  readonly #options: ChunkRepairOptions;

  constructor(options: ChunkRepairOptions) {
    this.#options = options;
  }

  /**
   * `repaired` means that the local chunk was read in full and matches its checksums.
   *
   * @throws QuorumError `not_found`, `unavailable`: no other replica has it, or can be read; `resource_exhausted`:
   * there is no room for it here; `cancelled` by `signal`
   */
  async repair(key: ChunkKey, signal: AbortSignal): Promise<RepairOutcome> {
    const { store, fetch } = this.#options;
    const stateBefore = await store.verify(key);
    if (stateBefore === "damaged") {
      await fetch.restore(key, { into: (content, writeSignal) => store.replace(key, content, writeSignal), signal });
    }
    // The chunk can be intact without a fetch if a repeated upload has rewritten it.
    const stateAfter = stateBefore === "damaged" ? await store.verify(key) : stateBefore;
    return stateAfter === "gone" ? "gone" : stateAfter === "intact" ? "repaired" : "failed";
  }
}
