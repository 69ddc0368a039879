/** Wires a replication together: connections, state file and status reports. */
import { setMaxListeners } from "node:events";
import type { OperationOptions, QuorumFs } from "@quorumfs/client";
import { type CopyLoss, lossError, noop, pause, QuorumError } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { S3Client } from "../s3/s3-client.js";
import { S3Retries } from "../s3/s3-retries.js";
import type { S3Credentials, S3Store } from "../s3/s3-settings.js";
import type { ReplicationFile } from "./adapters/replication-file.js";
import { type Checkpoint, completeUntilMs, startingPoint } from "./checkpoint.js";
import { type BucketPrefix, ClusterBucket } from "./cluster-bucket.js";
import { clusterTarget } from "./cluster-target.js";
import { uncoveredDenial } from "./denials.js";
import { fileCopier, type Sides } from "./reconcile.js";
import { type ReplicationStatus, Replicator, type ReplicatorOptions } from "./replicator.js";
import { Retries } from "./retries.js";
import { s3Target } from "./s3-target.js";
import type { Target } from "./target.js";

// How often the state is saved, and thus how much work is repeated after kill -9.
const saveEveryMs = 1000;
/** How often the lag is reported to the source cluster, for its console. */
const publishEveryMs = 5000;
/** How soon a new Deny at the source stops the replication. */
const denialsEveryMs = 5000;

export interface ReplicationOptions extends Pick<
  ReplicatorOptions & Sides,
  "once" | "deletes" | "readsBack" | "judgement" | "passEveryMs" | "parallel" | "clock" | "reporter"
> {
  /** The caller closes this connection. */
  readonly from: BucketPrefix & { connect(): Promise<QuorumFs> };
  /** The replication closes this connection. */
  readonly to: BucketPrefix &
    (
      | { readonly kind: "cluster"; connect(): Promise<QuorumFs> }
      | (S3Store & { readonly kind: "s3"; readonly credentials: S3Credentials })
    );
  /** How the source cluster's console names the target. */
  readonly targetUrl: string;
  /** The caller holds its lock. */
  readonly stateFile: ReplicationFile;
  readonly overwrite: boolean;
  /** Ignore the state file, and make the target equal to the source as it is now. */
  readonly resync: boolean;
  /** The timeout of each request to either side. */
  readonly timeoutMs: number;
  readonly reportEveryMs: number;
  /** Called every `reportEveryMs`. If it rejects, the replication ends. */
  readonly onStatus: (status: ReplicationStatus) => Promise<void>;
}

export class Replication {
  readonly #options: ReplicationOptions;
  readonly #stop = new AbortController();
  readonly #random = systemRandom();
  readonly #call: OperationOptions;
  readonly #startedAtMs: number;
  readonly #stored: Checkpoint | undefined;
  #replicator: Replicator | undefined;
  #lastSave: Promise<void> = Promise.resolve();
  #source: QuorumFs | undefined;

  /** Reads the state file. */
  static async open(options: ReplicationOptions): Promise<Replication> {
    const stored = await options.stateFile.read();
    return new Replication(options, options.resync ? undefined : stored);
  }

  private constructor(options: ReplicationOptions, stored: Checkpoint | undefined) {
    this.#options = options;
    this.#stored = stored;
    this.#call = { timeoutMs: options.timeoutMs, signal: this.#stop.signal };
    this.#startedAtMs = options.clock.wallMs();
    // Every request in flight adds a listener.
    setMaxListeners(0, this.#stop.signal);
  }

  /**
   * Runs until the signal is aborted or an error occurs that retries cannot fix. With `once`, it also ends when it has
   * caught up.
   *
   * @returns an error for each file that could not be replicated
   */
  async run(signal: AbortSignal): Promise<readonly QuorumError[]> {
    const end = (): void =>
      this.#stop.abort(new QuorumError({ code: "cancelled", message: "the replication was stopped" }));
    signal.addEventListener("abort", end, { once: true });
    if (signal.aborted) end();
    const report = (): Promise<void> => this.#options.onStatus(this.status);
    const background = [
      this.#every(saveEveryMs, () => this.#save()),
      this.#every(this.#options.reportEveryMs, report),
      this.#every(publishEveryMs, () => this.#publish()),
    ];
    try {
      await this.#replicate();
    } catch (thrown) {
      // If another error aborted the run first, report that one.
      this.#stop.abort(thrown);
      this.#stop.signal.throwIfAborted();
    } finally {
      end();
      await Promise.all(background);
      await this.#save();
    }
    return this.#replicator?.errors ?? [];
  }

  async #replicate(): Promise<void> {
    const { from, overwrite, resync, stateFile, clock, judgement } = this.#options;
    const retries = new Retries({ ...this.#options, signal: this.#stop.signal, random: this.#random });
    this.#source = await retries.retryThroughOutage(() => from.connect());
    const source = new ClusterBucket(this.#source, from, this.#call);
    const target = await retries.retryThroughOutage(() => this.#openTarget(retries));
    try {
      const sides = { ...this.#options, source, target };
      const start = await retries.retryThroughOutage(() =>
        startingPoint(sides, { stored: this.#stored, overwrite: overwrite || resync, nowMs: clock.wallMs() }),
      );
      if (judgement.verdictOn("denials") !== "allowed") {
        const check = () => uncoveredDenial(source, target.bucket);
        const stopFor = (loss: CopyLoss | undefined): void => {
          if (!loss) return;
          judgement.lose(loss);
          throw lossError(loss);
        };
        stopFor(await retries.retryThroughOutage(check));
        // An outage is the replicator's to report.
        void this.#every(denialsEveryMs, () => check().then(stopFor, noop));
      }
      // Save before copying the first file, or the next start would mistake that copy for somebody else's file.
      await stateFile.write(start);
      await target.removeLeftovers?.();
      const copier = fileCopier(sides);
      this.#replicator = new Replicator(
        { ...sides, copier, retries, stop: this.#stop, save: () => this.#save() },
        start,
      );
      await this.#replicator.run();
    } catch (thrown) {
      this.#stop.abort(thrown);
      throw thrown;
    } finally {
      await target.close();
    }
  }

  async #openTarget(outages: Retries): Promise<Target> {
    const { to, timeoutMs, clock } = this.#options;
    const { signal } = this.#stop;
    if (to.kind === "s3") {
      const random = this.#random;
      const retries = new S3Retries({ clock, random, signal, onRetry: (error) => outages.reportOutage(error) });
      return s3Target(new S3Client({ ...to, timeoutMs, signal, retries }), to, { signal, random });
    }
    const client = await to.connect();
    try {
      return await clusterTarget(new ClusterBucket(client, to, this.#call), this.#random);
    } catch (cause) {
      await client.close();
      const { code, message } = QuorumError.from(cause);
      throw new QuorumError({ code, message: `in the target cluster: ${message}`, cause });
    }
  }

  get status(): ReplicationStatus {
    if (this.#replicator) return this.#replicator.status;
    const sinceMs = this.#stored ? completeUntilMs(this.#stored) : this.#startedAtMs;
    const lagSeconds = (this.#options.clock.wallMs() - sinceMs) / 1000;
    return {
      state: "connecting",
      lagSeconds,
      pending: this.#stored?.pending.length ?? 0,
      failing: 0,
      kept: this.#stored?.kept?.length ?? 0,
      copied: 0,
      deleted: 0,
      unchanged: 0,
      bytes: 0,
    };
  }

  /** One at a time, so that an older checkpoint never replaces a newer one. */
  #save(): Promise<void> {
    const saved = this.#lastSave.then(
      () => this.#replicator && this.#options.stateFile.write(this.#replicator.checkpoint),
    );
    this.#lastSave = saved.catch(noop);
    return saved;
  }

  /** Reports the lag to the source cluster. Ignores failures, since its SuperNode may be down. */
  async #publish(): Promise<void> {
    const { from, targetUrl: target } = this.#options;
    const { lagSeconds, pending, failing, kept } = this.status;
    const report = { prefix: from.prefix, target, lagMs: lagSeconds * 1000, pending, failing: failing + kept };
    await this.#source?.buckets.reportReplication(from.bucket, report, this.#call).catch(noop);
  }

  async #every(intervalMs: number, action: () => Promise<void>): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#stop;
    for (;;) {
      await pause(clock, intervalMs, signal);
      if (signal.aborted) return;
      await action().catch((error: unknown) => this.#stop.abort(error));
    }
  }
}
