/**
 * Makes sure that the source has not gone back, in which case the target may have the only copies of some files.
 *
 * The feed's own cursor is not enough. Workers read what is newer than that cursor, and they may reach a restored source
 * before the feed does.
 */
import { isCursorExpired } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import type { ClusterBucket } from "./cluster-bucket.js";

export interface SourceHistoryOptions {
  readonly source: ClusterBucket;
  /** Aborting this ends the replication, which fails with the abort's reason. */
  readonly stop: AbortController;
  /** Stores the current checkpoint durably. */
  readonly save: () => Promise<void>;
}

export class SourceHistory {
  readonly #options: SourceHistoryOptions;
  #seen: string;
  #saved: string | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<string> | undefined;

  constructor(options: SourceHistoryOptions, seen: string) {
    this.#options = options;
    this.#seen = seen;
  }

  /** The cursor of the last confirmation. */
  get seen(): string {
    return this.#seen;
  }

  /**
   * Confirms that what was read before this call continues all that was confirmed earlier, and stops the replication if
   * it does not. The confirmation is saved, so that the next process knows of all that this one has copied. Callers
   * share a request, but never one that is already under way.
   *
   * @returns a cursor for the present
   */
  confirm(): Promise<string> {
    this.#next ??= this.#last.then(() => this.#ask());
    this.#last = this.#next.catch(noop);
    return this.#next;
  }

  async #ask(): Promise<string> {
    const { source, stop, save } = this.#options;
    this.#next = undefined;
    try {
      this.#seen = await source.cursor(this.#seen);
      if (this.#saved !== this.#seen) await save();
      this.#saved = this.#seen;
      return this.#seen;
    } catch (error) {
      if (isCursorExpired(error)) stop.abort(error);
      throw error;
    }
  }
}
