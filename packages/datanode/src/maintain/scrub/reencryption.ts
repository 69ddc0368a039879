/**
 * While the node serves, encrypts data that was stored in plaintext or with an earlier key. The stores keep the
 * progress, so a restart resumes where the previous process stopped.
 */
import { type Clock, type Log, pause, QuorumError } from "@quorumfs/core";
import type { KeyRing, Rewritable } from "@quorumfs/storage";
import type { StoreMeter } from "../../observe/store-meter.js";
import { BackgroundThrottle } from "../background-throttle.js";

/** Encrypts a TiB in nine hours, using a twentieth of a core and of the disk's time. */
const bytesPerSecond = 32 * 1024 * 1024;

const reportEveryMs = 60_000;

// Pause after a failure such as a full disk.
const failurePauseMs = 60_000;

export interface ReencryptionOptions {
  readonly records: Rewritable;
  readonly chunks: Rewritable;
  readonly keyRing: Pick<KeyRing, "isComplete" | "complete" | "plainStores">;
  readonly meter: StoreMeter;
  readonly clock: Clock;
  readonly log: Log;
}

export class Reencryption {
  readonly #options: ReencryptionOptions;
  readonly #closing = new AbortController();
  readonly #throttle: BackgroundThrottle;
  #bytes = 0;
  #reportedAtMs: number;
  #running: Promise<void> = Promise.resolve();

  constructor(options: ReencryptionOptions) {
    this.#options = options;
    this.#throttle = new BackgroundThrottle({ clock: options.clock, isBusy: () => false });
    this.#reportedAtMs = options.clock.nowMs();
  }

  /** @param node knows which chunk files are missing. They need their old key if their volume returns. */
  start(node: { readonly lostChunks: number }): void {
    const { keyRing, meter } = this.#options;
    // These are the fractions of each store that are done, not counts.
    meter.encrypted = keyRing.isComplete ? { records: 1, chunks: 1 } : { records: 0, chunks: 0 };
    if (!keyRing.isComplete) this.#running = this.#run(node);
  }

  /** Waits for the current step to end. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #run(node: { readonly lostChunks: number }): Promise<void> {
    const { clock, keyRing, log } = this.#options;
    const startedAtMs = clock.nowMs();
    while (!this.#closing.signal.aborted) {
      try {
        if (!(await this.#encrypt("records")) || !(await this.#encrypt("chunks"))) return;
        if (node.lostChunks > 0) {
          const message = `chunk files are missing: ${node.lostChunks}; waiting until they are repaired, or their files are deleted`;
          throw new QuorumError({ code: "unavailable", message });
        }
        keyRing.complete();
        log.info("encryption.completed", { bytes: this.#bytes, elapsedMs: clock.nowMs() - startedAtMs });
        const directories = keyRing.plainStores();
        if (directories.length > 0) log.warn("encryption.delete-plain-stores", { directories });
        return;
      } catch (thrown) {
        if (this.#closing.signal.aborted) return;
        log.error("encryption.step-failed", { error: QuorumError.from(thrown) });
        await pause(clock, failurePauseMs, this.#closing.signal);
      }
    }
  }

  /** @returns false if the node is closed before everything is encrypted */
  async #encrypt(what: "records" | "chunks"): Promise<boolean> {
    const { signal } = this.#closing;
    const { clock, log, meter } = this.#options;
    while (!signal.aborted) {
      // Undefined once nothing is left; otherwise `share` is the fraction of the store that is done.
      const step = await this.#options[what].rewriteSome();
      if (signal.aborted) return false;
      meter.encrypted = { records: 0, chunks: 0, ...meter.encrypted, [what]: step?.share ?? 1 };
      if (!step) return true;
      this.#bytes += step.bytes;
      if (clock.nowMs() - this.#reportedAtMs >= reportEveryMs) {
        this.#reportedAtMs = clock.nowMs();
        log.info("encryption.progress", { what, percent: Math.floor(step.share * 100), bytes: this.#bytes });
      }
      await this.#throttle.spendBytes(step.bytes, bytesPerSecond, signal);
    }
    return false;
  }
}
