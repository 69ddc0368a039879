/**
 * DataNodes keep a part for 24 hours unless a file references it. Uploads may take longer, so gateways renew the parts
 * of all open uploads, and abort those that have been idle for too long, by default a week. Every gateway does this for
 * all uploads: duplicate work is harmless, and any gateway may be the last one running.
 */
import { backOffMs, type Clock, type Log, noop, QuorumError, type Random, s3UploadRecords } from "@quorumfs/core";
import type { QuorumFs } from "@quorumfs/client";
import type { BucketNames } from "../buckets/bucket-names.js";
import type { ListedUpload, UploadRecords } from "./upload-records.js";

export interface UploadUpkeepOptions {
  readonly fs: QuorumFs;
  readonly buckets: BucketNames;
  readonly uploads: UploadRecords;
  /** Measured from an upload's latest part, or from its start. */
  readonly abandonedAfterMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/**
 * The first round comes soon, since the leases may be nearly over after a downtime or a series of restarts. At least
 * four of the later ones fit into a part's 24-hour lease.
 */
const delays = { firstMs: 90_000, longestMs: 5 * 3_600_000 };

export class UploadUpkeep {
  readonly #options: UploadUpkeepOptions;
  #cancel: () => void = noop;
  #running: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(options: UploadUpkeepOptions) {
    this.#options = options;
    this.#schedule(1);
  }

  #schedule(attempt: number): void {
    const { clock, random } = this.#options;
    // Jitter keeps gateways that started together from running at the same time.
    this.#cancel = clock.after(backOffMs(attempt, delays, random), () => {
      this.#running = this.run().then((isComplete) => {
        // The first round may fail because the cluster is still starting. Once one is complete, the delay is the longest.
        if (!this.#isClosed) this.#schedule(isComplete ? Infinity : attempt + 1);
      });
    });
  }

  /**
   * One round over all open uploads. Never fails: the next round retries anything that failed.
   *
   * @returns false if the round stopped early
   */
  async run(): Promise<boolean> {
    const { fs, uploads, abandonedAfterMs, log } = this.#options;
    const openUploadIds = new Set<string>();
    try {
      // The first upload creates the bucket. Until then, a round makes no requests.
      if (!fs.buckets.known().some(({ name }) => name === s3UploadRecords.bucket)) return true;
      const abandonedBeforeMs = (await this.#expiryTimeMs()) - abandonedAfterMs;
      for await (const upload of uploads.all()) {
        if (this.#isClosed) return false;
        openUploadIds.add(upload.uploadId);
        await this.#renewOrAbort(upload, abandonedBeforeMs);
      }
      await uploads.removeStrayParts(openUploadIds, { beforeMs: abandonedBeforeMs });
      return true;
    } catch (thrown) {
      log.warn("s3.uploads-not-kept", { error: QuorumError.from(thrown) });
      return false;
    }
  }

  /** The cluster's time. Without it, the round renews all uploads and aborts none. */
  async #expiryTimeMs(): Promise<number> {
    try {
      return (await this.#options.fs.time.now()).getTime();
    } catch (thrown) {
      this.#options.log.warn("s3.upload-expiry-paused", { error: QuorumError.from(thrown) });
      return -Infinity;
    }
  }

  /** One upload whose parts are lost must not keep the others from being renewed. */
  async #renewOrAbort(upload: ListedUpload, abandonedBeforeMs: number): Promise<void> {
    const { fs, buckets, uploads, log } = this.#options;
    const { bucketId, key, uploadId, initiatedAt } = upload;
    try {
      const parts = await Array.fromAsync(uploads.parts(uploadId));
      const lastActivityMs = Math.max(initiatedAt.getTime(), ...parts.map(({ modifiedAt }) => modifiedAt.getTime()));
      const bucket = (await buckets.list()).find(({ id }) => id === bucketId);
      if (lastActivityMs < abandonedBeforeMs) {
        log.info("s3.upload-abandoned", { bucket: bucket?.name, key, uploadId, parts: parts.length });
        await uploads.close(upload, uploadId);
        if (bucket) await fs.uploads.abort(`${bucket.name}/${key}`, { uploadId });
      } else if (bucket && parts.length > 0) {
        await fs.uploads.renew(`${bucket.name}/${key}`, { uploadId, parts: parts.map(({ content }) => content) });
      }
    } catch (thrown) {
      log.warn("s3.upload-not-kept", { key, uploadId, error: QuorumError.from(thrown) });
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancel();
    await this.#running;
  }
}
