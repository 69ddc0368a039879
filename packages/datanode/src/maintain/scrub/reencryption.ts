/**
 * While the node serves, encrypts data that was stored in plaintext or with an earlier key. The stores keep the
 * progress, so a restart resumes where the previous process stopped.
 */
import { type Clock, type Log, QuorumError } from "@quorumfs/core";
import type { KeyRing, Rewritable } from "@quorumfs/storage";
import type { Jobs } from "../../jobs/jobs.js";
import type { StoreMeter } from "../../observe/store-meter.js";
import { storageFullError } from "../../store/chunks/disk-space.js";

/** Encrypts a TiB in nine hours, using a twentieth of a core and of the disk's time. */
const bytesPerSecond = 32 * 1024 * 1024;

const reportEveryMs = 60_000;

// A failure such as a full disk lasts.
const retryLongestMs = 60_000;

export interface ReencryptionOptions {
  readonly records: Rewritable;
  readonly chunks: Rewritable;
  readonly spare?: Rewritable | undefined;
  readonly keyRing: Pick<KeyRing, "isComplete" | "complete" | "plainStores">;
  readonly meter: StoreMeter;
  /** Knows which chunk files are missing. They need their old key if their volume returns. */
  readonly node: {
    readonly lostChunks: number;
    readonly isTakingInventory?: boolean;
    sharersOf?(place: string): readonly string[];
    /** Resolves once the links have been compared with the files. */
    readonly linksChecked?: Promise<void>;
    readonly room?: { readonly isReserveInUse: boolean };
  };
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly log: Log;
}

export function startReencryption(options: ReencryptionOptions): void {
  const { keyRing, meter, node, clock, log } = options;
  // These are the fractions of each store that are done, not counts.
  meter.encrypted = keyRing.isComplete ? { records: 1, chunks: 1 } : { records: 0, chunks: 0 };
  if (keyRing.isComplete) return;
  const job = options.jobs.get("encryption");
  const startedAtMs = clock.nowMs();
  let reportedAtMs = startedAtMs;
  let bytes = 0;
  /** Of the store that is being encrypted, extrapolated from the part that this run has done. */
  let bytesLeft = 0;
  job.limit = () => ({ bytesPerSecond });
  job.watch(() => ({ bytes: bytesLeft }));
  job.worker({ retryLongestMs, work }).start();

  async function work(signal: AbortSignal): Promise<boolean> {
    if (!(await encrypt("records", signal))) return false;
    // A file that has just been rewritten looks unshared for a moment.
    await node.linksChecked;
    if (!(await encrypt("chunks", signal))) return false;
    for (let step; (step = await options.spare?.rewriteSome());) {
      await job.spend(step.bytes, signal);
      if (signal.aborted) return false;
    }
    if (signal.aborted || node.isTakingInventory) return false;
    if (node.lostChunks > 0) {
      const message = `chunk files are missing: ${node.lostChunks}; waiting until they are repaired, or their files are deleted`;
      throw new QuorumError({ code: "unavailable", message });
    }
    keyRing.complete();
    log.info("encryption.completed", { bytes, elapsedMs: clock.nowMs() - startedAtMs });
    const directories = keyRing.plainStores();
    if (directories.length > 0) log.warn("encryption.delete-plain-stores", { directories });
    return true;
  }

  /** @returns false if the node is closed before everything is encrypted */
  async function encrypt(what: "records" | "chunks", signal: AbortSignal): Promise<boolean> {
    let first: { readonly share: number; readonly bytes: number } | undefined;
    while (!signal.aborted) {
      // The records check for themselves that all of them fit, since a store that is half copied frees nothing.
      if (what === "chunks" && node.room?.isReserveInUse)
        throw storageFullError("the disk is nearly full, and lacks room to encrypt its chunks");
      // Undefined once nothing is left; otherwise `share` is the fraction of the store that is done.
      const step = await options[what].rewriteSome((place) => node.sharersOf?.(place) ?? []);
      if (signal.aborted) return false;
      meter.encrypted = { records: 0, chunks: 0, ...meter.encrypted, [what]: step?.share ?? 1 };
      bytesLeft = 0;
      if (!step) return true;
      bytes += step.bytes;
      first ??= { share: step.share, bytes };
      const bytesPerShare = step.share > first.share ? (bytes - first.bytes) / (step.share - first.share) : 0;
      bytesLeft = Math.max(0, Math.round(bytesPerShare * (1 - step.share)));
      if (clock.nowMs() - reportedAtMs >= reportEveryMs) {
        reportedAtMs = clock.nowMs();
        log.info("encryption.progress", { what, percent: Math.floor(step.share * 100), bytes });
      }
      await job.spend(step.bytes, signal);
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    }
    return false;
  }
}
