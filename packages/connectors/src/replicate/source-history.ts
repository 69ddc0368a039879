/**
 * Makes sure that the source has not gone back, in which case the target may have the only copies of some files.
 *
 * The feed's own cursor is not enough. Workers read what is newer than that cursor, and they may reach a restored source
 * before the feed does.
 */
import { isCursorExpired } from "@quorumfs/client";
import { noop } from "@quorumfs/core";
import type { ClusterBucket } from "./cluster-bucket.js";

export class SourceHistory {
  readonly #source: ClusterBucket;
  readonly #stop: AbortController;
  #seen: string;
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<string> | undefined;

  constructor({ source, stop }: { readonly source: ClusterBucket; readonly stop: AbortController }, seen: string) {
    this.#source = source;
    this.#stop = stop;
    this.#seen = seen;
  }

  /** The cursor of the last confirmation. */
  get seen(): string {
    return this.#seen;
  }

  /**
   * Confirms that what was read before this call continues all that was confirmed earlier, and stops the replication if
   * it does not. Callers share a request, but never one that is already under way.
   *
   * @returns a cursor for the present
   */
  confirm(): Promise<string> {
    this.#next ??= this.#last.then(() => this.#ask());
    this.#last = this.#next.catch(noop);
    return this.#next;
  }

  async #ask(): Promise<string> {
    this.#next = undefined;
    try {
      this.#seen = await this.#source.cursor(this.#seen);
      return this.#seen;
    } catch (error) {
      if (isCursorExpired(error)) this.#stop.abort(error);
      throw error;
    }
  }
}
