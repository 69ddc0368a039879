import type { Buffer } from "node:buffer";
import type { CancelTimer, Clock, ContentFiles, Log } from "@quorumfs/core";
import type { ChunkIndex } from "../chunk-index.js";
import type { ChunkFileReader } from "../read/chunk-file-reader.js";
import { placeKey } from "../chunk-rows.js";

// Delay the scan, so that clients that were waiting for this node are served first.
const startDelayMs = 10_000;

/** At this step size and pace, 10 TiB of chunks are scanned within an hour. */
const filesPerStep = 256;
const stepPauseMs = 250;

export interface LeftoverScanOptions {
  readonly index: ChunkIndex;
  readonly files: ContentFiles;
  readonly reader: ChunkFileReader;
  readonly clock: Clock;
  readonly log: Log;
  /** Resolves when every file published so far either has its row or never will. */
  readonly writesSettled: () => Promise<unknown>;
}

/** One slow pass that removes orphan files left by a crash: their row was never written, or was already deleted. */
export class LeftoverScan {
  readonly #options: LeftoverScanOptions;
  #timer: CancelTimer | undefined;
  #wake: () => void = () => undefined;
  #running: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(options: LeftoverScanOptions) {
    this.#options = options;
  }

  start(): void {
    this.#timer = this.#options.clock.after(startDelayMs, () => {
      this.#running = this.#run();
    });
  }

  /** Stops after the current step. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.();
    this.#wake();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { files, log } = this.#options;
    let removedCount = 0;
    let batch: string[] = [];
    try {
      for await (const place of files.list()) {
        if (this.#isClosed) return;
        batch.push(place);
        if (batch.length < filesPerStep) continue;
        removedCount += await this.#removeOrphans(batch);
        batch = [];
        await this.#pause();
      }
      removedCount += await this.#removeOrphans(batch);
      if (removedCount > 0) log.info("chunk.leftovers-removed", { files: removedCount });
    } catch (error) {
      log.warn("chunk.leftovers-failed", { error });
    }
  }

  async #removeOrphans(places: readonly string[]): Promise<number> {
    const { index, files, reader, writesSettled } = this.#options;
    const suspects: { readonly place: string; readonly key: Buffer | undefined }[] = [];
    for (const place of places) {
      if (!this.#isIndexed(place)) suspects.push({ place, key: await reader.keyIn(place) });
    }
    if (suspects.length === 0) return 0;
    await writesSettled();
    // This change runs after all earlier ones, so a file that has no row by then never gets one.
    const leftovers = await index.change((change) => {
      const orphans: string[] = [];
      for (const { place, key } of suspects) {
        if (this.#isIndexed(place)) continue;
        // If the chunk named in the footer still uses this file, only its row in `places` was damaged or lost.
        if (key && this.#isFileOf(key, place)) change.addPlace(place, key);
        else {
          change.dropPlace(place);
          orphans.push(place);
        }
      }
      return orphans;
    });
    await files.remove(leftovers);
    return leftovers.length;
  }

  #isIndexed(place: string): boolean {
    const chunkKey = this.#options.index.tables.places.get(placeKey(place));
    return chunkKey !== undefined && this.#isFileOf(chunkKey, place);
  }

  /** Whether the chunk's row points to this file. A damaged row counts too, since it may have pointed here. */
  #isFileOf(chunkKey: Uint8Array, place: string): boolean {
    const row = this.#options.index.chunk(chunkKey);
    return row === "damaged" || row?.place === place;
  }

  #pause(): Promise<void> {
    return new Promise<void>((resolve) => {
      this.#timer = this.#options.clock.after(stepPauseMs, resolve);
      this.#wake = resolve;
    });
  }
}
