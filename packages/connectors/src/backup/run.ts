import { type Clock, comparePaths, type Random } from "@quorumfs/core";
import type { Reporter } from "../reporter.js";
import type { Backend } from "./backend.js";

/** What every backup command receives. */
export interface BackupRun {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly random: Random;
  readonly reporter: Reporter;
  /** Files to work on at once. */
  readonly parallel: number;
  /** How many small files count as one of `parallel` when they are read from the cluster. Default: 1. */
  readonly smallFilesAsOne?: number | undefined;
  /** Options for each cluster operation. The signal also ends the run. */
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
  /** Updated as the run goes on. `bytes` includes `skippedBytes`, which did not have to be transferred. */
  readonly progress: { files: number; bytes: number; skippedBytes: number; totalBytes?: number };
}

export function countSkipped({ progress }: BackupRun, bytes: number, files = 1): void {
  progress.files += files;
  progress.bytes += bytes;
  progress.skippedBytes += bytes;
}

/** Looks up ascending paths in a sorted listing, without keeping it in memory. */
export class Cursor<Item extends { readonly path: string }> {
  readonly #items: AsyncIterator<Item>;
  #current: IteratorResult<Item, unknown> | undefined;

  constructor(items: AsyncIterable<Item>) {
    this.#items = items[Symbol.asyncIterator]();
  }

  async find(path: string): Promise<Item | undefined> {
    while (!this.#current || (!this.#current.done && comparePaths(this.#current.value.path, path) < 0)) {
      this.#current = await this.#items.next();
    }
    return !this.#current.done && this.#current.value.path === path ? this.#current.value : undefined;
  }

  async close(): Promise<void> {
    await this.#items.return?.();
  }
}
