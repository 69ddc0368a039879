import type { StoreMeter } from "../observe/store-meter.js";
import { ChunkStore, type ChunkStoreOptions } from "./chunks/chunk-store.js";
import type { StoreSources } from "./metrics.js";

export interface StoreOptions extends ChunkStoreOptions, Pick<StoreSources, "dataVolume"> {
  /** Receives the disk's commit statistics; undefined if it is not metered. */
  readonly storeMeter: StoreMeter | undefined;
}

/** A node's stored data. Records are available as soon as the disk is open; the chunk store is opened separately. */
export class Store {
  readonly chunks: ChunkStore;
  readonly metrics: Omit<StoreSources, "replica" | "diskWatch">;

  private constructor(chunks: ChunkStore, { disk, dataVolume, storeMeter }: StoreOptions) {
    this.chunks = chunks;
    this.metrics = { chunks, disk, dataVolume, storeMeter };
  }

  static async open(options: StoreOptions): Promise<Store> {
    return new Store(await ChunkStore.open(options), options);
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.chunks.close();
  }
}
