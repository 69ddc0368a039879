/**
 * While the node serves, encrypts data that was stored in plaintext or with an earlier key. The stores keep the
 * progress, so a restart resumes where the previous process stopped.
 */
import { type Clock, type Log, QuorumError } from "@quorumfs/core";
import type { KeyRing, Rewritable } from "@quorumfs/storage";
import type { Job } from "../../jobs/job.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import type { StoreMeter } from "../../observe/store-meter.js";

/** Encrypts a TiB in nine hours, using a twentieth of a core and of the disk's time. */
const bytesPerSecond = 32 * 1024 * 1024;

const reportEveryMs = 60_000;

// A failure such as a full disk lasts.
const retryLongestMs = 60_000;

export interface ReencryptionOptions {
  readonly records: Rewritable;
  readonly chunks: Rewritable;
  readonly keyRing: Pick<KeyRing, "isComplete" | "complete" | "plainStores">;
  readonly meter: StoreMeter;
  /** Knows which chunk files are missing. They need their old key if their volume returns. */
  readonly node: { readonly lostChunks: number; readonly isTakingInventory?: boolean };
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly log: Log;
}

export class Reencryption {
  readonly #options: ReencryptionOptions;
  readonly #job: Job;
  readonly #worker: Worker;
  readonly #startedAtMs: number;
  #bytes = 0;
  /** Of the store that is being encrypted, extrapolated from the part that this run has done. */
  #bytesLeft = 0;
  #reportedAtMs: number;

  constructor(options: ReencryptionOptions) {
    this.#options = options;
    this.#job = options.jobs.get("encryption");
    this.#job.limit = () => ({ bytesPerSecond });
    this.#job.watch(() => ({ bytes: this.#bytesLeft }));
    this.#worker = this.#job.worker({ retryLongestMs, work: (signal) => this.#run(signal) });
    this.#startedAtMs = this.#reportedAtMs = options.clock.nowMs();
  }

  start(): void {
    const { keyRing, meter } = this.#options;
    // These are the fractions of each store that are done, not counts.
    meter.encrypted = keyRing.isComplete ? { records: 1, chunks: 1 } : { records: 0, chunks: 0 };
    if (!keyRing.isComplete) this.#worker.start();
  }

  /** Waits for the current step to end. Idempotent. */
  close(): Promise<void> {
    return this.#worker.close();
  }

  async #run(signal: AbortSignal): Promise<boolean> {
    const { clock, keyRing, node, log } = this.#options;
    if (!(await this.#encrypt("records", signal)) || !(await this.#encrypt("chunks", signal))) return false;
    if (node.isTakingInventory) return false;
    if (node.lostChunks > 0) {
      const message = `chunk files are missing: ${node.lostChunks}; waiting until they are repaired, or their files are deleted`;
      throw new QuorumError({ code: "unavailable", message });
    }
    keyRing.complete();
    log.info("encryption.completed", { bytes: this.#bytes, elapsedMs: clock.nowMs() - this.#startedAtMs });
    const directories = keyRing.plainStores();
    if (directories.length > 0) log.warn("encryption.delete-plain-stores", { directories });
    return true;
  }

  /** @returns false if the node is closed before everything is encrypted */
  async #encrypt(what: "records" | "chunks", signal: AbortSignal): Promise<boolean> {
    const { clock, log, meter } = this.#options;
    let first: { readonly share: number; readonly bytes: number } | undefined;
    while (!signal.aborted) {
      // Undefined once nothing is left; otherwise `share` is the fraction of the store that is done.
      const step = await this.#options[what].rewriteSome();
      if (signal.aborted) return false;
      meter.encrypted = { records: 0, chunks: 0, ...meter.encrypted, [what]: step?.share ?? 1 };
      this.#bytesLeft = 0;
      if (!step) return true;
      this.#bytes += step.bytes;
      first ??= { share: step.share, bytes: this.#bytes };
      const bytesPerShare = step.share > first.share ? (this.#bytes - first.bytes) / (step.share - first.share) : 0;
      this.#bytesLeft = Math.max(0, Math.round(bytesPerShare * (1 - step.share)));
      if (clock.nowMs() - this.#reportedAtMs >= reportEveryMs) {
        this.#reportedAtMs = clock.nowMs();
        log.info("encryption.progress", { what, percent: Math.floor(step.share * 100), bytes: this.#bytes });
      }
      await this.#job.spend(step.bytes, signal);
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    }
    return false;
  }
}
