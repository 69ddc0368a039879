import { type Clock, type Log, pause, QuorumError } from "@quorumfs/core";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { OwnerWalks } from "../../serve/large-files/retention/owner-walks.js";

/**
 * About 20 MiB of names. Files beyond the limit are not missed, since their other replicas report them to a node that
 * has returned.
 */
const filesMax = 65_536;

/** The delay before a retry; often long enough for a quorum to be back. */
const retryMs = 5000;

export interface LargeFilesOptions {
  readonly walks: Pick<OwnerWalks, "owners">;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Checks large files after catch-up: looks up which chunks their chosen versions reference, so that missing chunks are
 * fetched and replaced ones can be deleted.
 */
export class LargeFiles {
  readonly #options: LargeFilesOptions;
  readonly #stop = new AbortController();
  #waiting = new Map<string, FileOwner>();
  #working: Promise<void> | undefined;

  constructor(options: LargeFilesOptions) {
    this.#options = options;
  }

  /** Whether any files are still waiting to be checked. */
  get isBusy(): boolean {
    return this.#working !== undefined;
  }

  scheduleChecks(owners: readonly FileOwner[]): void {
    for (const owner of owners) {
      if (this.#waiting.size < filesMax) this.#waiting.set(`${owner.bucket}/${owner.path}`, owner);
    }
    if (this.#waiting.size > 0 && !this.#stop.signal.aborted) {
      this.#working ??= this.#work().finally(() => (this.#working = undefined));
    }
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    await this.#working;
  }

  async #work(): Promise<void> {
    const { walks, clock, log } = this.#options;
    const { signal } = this.#stop;
    while (this.#waiting.size > 0 && !signal.aborted) {
      const owners = this.#waiting;
      this.#waiting = new Map();
      try {
        const { failed } = await walks.owners(signal, owners.values());
        if (failed === 0) continue;
      } catch (thrown) {
        log.debug("catch-up.large-files-failed", { reason: QuorumError.from(thrown).message });
      }
      for (const [name, owner] of owners) this.#waiting.set(name, owner);
      await pause(clock, retryMs, signal);
    }
  }
}
