/** Puts a replication together: connections, state file, and reports. */
import { setMaxListeners } from "node:events";
import { pause, QuorumError } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import type { ReplicationFile } from "../adapters/replication-file.js";
import { type Context, operationOptions } from "../context.js";
import { partialSuccess, Reported } from "../transfer/for-each-file.js";
import { type Checkpoint, completeUntilMs, startingPoint } from "./checkpoint.js";
import { ClusterBucket } from "./cluster-bucket.js";
import { clusterTarget } from "./cluster-target.js";
import { serveMetrics } from "./metrics.js";
import { Replicator, type ReplicatorOptions } from "./replicator.js";
import { Retries } from "./retries.js";
import { s3Target } from "./s3-target.js";
import { type ReplicationStatus, statusText } from "./status.js";
import type { Target } from "./target.js";
import type { BucketPrefix, TargetAddress } from "./target-address.js";

// After kill -9, the files of this much time are compared again.
const saveEveryMs = 1000;

export interface ReplicationOptions extends Pick<ReplicatorOptions, "once" | "deletes" | "readsBack" | "passEveryMs"> {
  readonly from: BucketPrefix;
  readonly to: TargetAddress;
  readonly stateFile: ReplicationFile;
  readonly overwrite: boolean;
  readonly reportEveryMs: number;
  readonly metrics: { readonly host: string; readonly port: string };
}

export class Replication {
  readonly #context: Context;
  readonly #options: ReplicationOptions;
  readonly #stop = new AbortController();
  readonly #random = systemRandom();
  readonly #startedAtMs: number;
  #stored: Checkpoint | undefined;
  #replicator: Replicator | undefined;

  constructor(context: Context, options: ReplicationOptions) {
    this.#context = { ...context, signal: this.#stop.signal };
    this.#options = options;
    this.#startedAtMs = context.clock.wallMs();
    // Every request in flight listens to it.
    setMaxListeners(0, this.#stop.signal);
  }

  /** Runs until Ctrl-C, an error that waiting cannot cure or, with `once`, until it has caught up. The caller holds the lock. */
  async run(): Promise<void> {
    const { printer, stopping } = this.#context;
    const { stateFile, metrics, reportEveryMs } = this.#options;
    const end = (): void =>
      this.#stop.abort(new QuorumError({ code: "cancelled", message: "the replication was stopped" }));
    stopping.addEventListener("abort", end, { once: true });
    this.#stored = await stateFile.read();
    const server = await serveMetrics(metrics, () => this.#status());
    if (server) printer.detail(`metrics are at ${server.url}/metrics`);
    const endDisplay = printer.progress((columns) => statusText(this.#status()).slice(0, columns));
    const background = [this.#every(saveEveryMs, () => this.#save()), this.#every(reportEveryMs, () => this.#report())];
    try {
      await this.#replicate();
    } catch (thrown) {
      // If something else ended it first, that is the cause.
      this.#stop.abort(thrown);
      this.#stop.signal.throwIfAborted();
    } finally {
      end();
      endDisplay();
      await Promise.all(background);
      await Promise.all([this.#save(), server?.close()]);
    }
    await this.#report();
    const errors = this.#replicator?.errors ?? [];
    for (const error of errors) printer.problem(error);
    if (errors[0]) throw new Reported(errors[0], partialSuccess);
  }

  async #replicate(): Promise<void> {
    const context = this.#context;
    const {
      clock,
      printer,
      signal,
      config: { parallel },
    } = context;
    const { from, once, overwrite, stateFile } = this.#options;
    const retries = new Retries({ once, clock, printer, signal, random: this.#random });
    const source = new ClusterBucket(await retries.outlast(() => context.cluster()), from, operationOptions(context));
    const target = await retries.outlast(() => this.#openTarget());
    try {
      const sides = { ...this.#options, source, target };
      const start = await retries.outlast(() =>
        startingPoint(sides, { stored: this.#stored, overwrite, nowMs: clock.wallMs() }),
      );
      // Before the first file is copied, or the next start would take that for somebody else's.
      await stateFile.write(start);
      this.#replicator = new Replicator({ ...sides, parallel, retries, clock, printer, stop: this.#stop }, start);
      await this.#replicator.run();
    } catch (thrown) {
      this.#stop.abort(thrown);
      throw thrown;
    } finally {
      await target.close();
    }
  }

  async #openTarget(): Promise<Target> {
    const { to } = this.#options;
    if (to.kind === "s3") return s3Target(this.#context, to);
    const client = await this.#context.connect(to.cluster);
    try {
      return await clusterTarget(new ClusterBucket(client, to, operationOptions(this.#context)), this.#random);
    } catch (cause) {
      await client.close();
      const { code, message } = QuorumError.from(cause);
      throw new QuorumError({ code, message: `in the target cluster: ${message}`, cause });
    }
  }

  #status(): ReplicationStatus {
    if (this.#replicator) return this.#replicator.status;
    const sinceMs = this.#stored ? completeUntilMs(this.#stored) : this.#startedAtMs;
    const lagSeconds = (this.#context.clock.wallMs() - sinceMs) / 1000;
    return {
      state: "connecting",
      lagSeconds,
      pending: this.#stored?.pending.length ?? 0,
      failing: 0,
      copied: 0,
      deleted: 0,
      unchanged: 0,
      bytes: 0,
    };
  }

  #report(): Promise<void> {
    const status = this.#status();
    return this.#context.printer.line(status, statusText(status));
  }

  async #save(): Promise<void> {
    if (this.#replicator) await this.#options.stateFile.write(this.#replicator.checkpoint);
  }

  async #every(intervalMs: number, action: () => Promise<void>): Promise<void> {
    const { clock, signal } = this.#context;
    for (;;) {
      await pause(clock, intervalMs, signal);
      if (signal.aborted) return;
      await action().catch((error: unknown) => this.#stop.abort(error));
    }
  }
}
