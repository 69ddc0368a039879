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

export interface LargeFileCheckerOptions {
  readonly walks: Pick<OwnerWalks, "owners">;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Checks large files after catch-up: looks up which chunks their chosen versions reference, so that missing chunks are
 * fetched and replaced ones can be deleted.
 */
export class LargeFileChecker {
  readonly #options: LargeFileCheckerOptions;
  readonly #stop = new AbortController();
  #pendingFiles = new Map<string, FileOwner>();
  #running: Promise<void> | undefined;

  constructor(options: LargeFileCheckerOptions) {
    this.#options = options;
  }

  /** Whether any files are still waiting to be checked. */
  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  scheduleChecks(owners: readonly FileOwner[]): void {
    for (const owner of owners) {
      if (this.#pendingFiles.size < filesMax) this.#pendingFiles.set(`${owner.bucket}/${owner.path}`, owner);
    }
    if (this.#pendingFiles.size > 0 && !this.#stop.signal.aborted) {
      this.#running ??= this.#work().finally(() => (this.#running = undefined));
    }
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  async #work(): Promise<void> {
    const { walks, clock, log } = this.#options;
    const { signal } = this.#stop;
    while (this.#pendingFiles.size > 0 && !signal.aborted) {
      const owners = this.#pendingFiles;
      this.#pendingFiles = new Map();
      try {
        const { failed } = await walks.owners(signal, owners.values());
        if (failed === 0) continue;
      } catch (thrown) {
        log.debug("catch-up.large-files-failed", { reason: QuorumError.from(thrown).message });
      }
      for (const [name, owner] of owners) this.#pendingFiles.set(name, owner);
      await pause(clock, retryMs, signal);
    }
  }
}
