/** Keeps all tables up to date for one session: follows the cluster's members and buckets, and syncs each bucket. */
import type { BucketInfo } from "@quorumfs/client";
import { pause, QuorumError, Semaphore } from "@quorumfs/core";
import { BucketSync } from "./bucket-sync.js";
import { fillChunks } from "./chunk-table.js";
import { storeBuckets, storeNodes, storePartitions, storeUsage } from "./cluster-tables.js";
import { retryBackOff, type Session } from "./session.js";

const refreshMs = 1000;

export class ClusterSync {
  readonly #session: Session;
  readonly #scans = new Semaphore({ unitsMax: 1 });
  /** By bucket id. */
  readonly #running = new Map<number, { readonly stop: AbortController; readonly ended: Promise<void> }>();
  #layout: number | undefined;
  #partitions = 0;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Brings everything up to date. @throws QuorumError at the first failure */
  async once(): Promise<void> {
    const { config, database, signal } = this.#session;
    const buckets = await this.#refresh();
    for (const bucket of buckets) {
      await this.#sync(bucket, signal);
      await storeUsage(database.query);
    }
    if (config.chunks) await fillChunks(this.#session);
  }

  /** Runs until the session ends. Never throws. */
  async follow(): Promise<void> {
    const { config, database } = this.#session;
    await Promise.all([
      this.#repeat("cluster", async () => this.#startNew(await this.#refresh())),
      this.#repeat("usage", () => storeUsage(database.query)),
      ...(config.chunks ? [this.#repeat("chunks", () => fillChunks(this.#session))] : []),
    ]);
    await this.#stopAllBut([]);
  }

  async #refresh(): Promise<readonly BucketInfo[]> {
    const { config, fs, database, signal } = this.#session;
    const { nodes, layout } = await fs.status({ signal });
    const partitions = layout === this.#layout ? undefined : await fs.layout.partitions({ signal });
    const isLimited = config.buckets.length > 0;
    const listed = layout === undefined ? [] : await fs.buckets.list({ internal: isLimited, signal });
    const buckets = listed.filter(({ name }) => !isLimited || config.buckets.includes(name));
    await this.#stopAllBut(buckets);
    await database.transaction(async (query) => {
      await storeNodes(query, nodes);
      if (partitions) await storePartitions(query, partitions);
      if (layout !== undefined) await storeBuckets(query, buckets);
    });
    this.#layout = layout;
    this.#partitions = partitions?.length ?? this.#partitions;
    return buckets;
  }

  #startNew(buckets: readonly BucketInfo[]): void {
    for (const bucket of buckets.filter(({ id }) => !this.#running.has(id))) {
      const stop = new AbortController();
      this.#running.set(bucket.id, { stop, ended: this.#sync(bucket, stop.signal) });
    }
  }

  async #stopAllBut(buckets: readonly BucketInfo[]): Promise<void> {
    const kept = new Set(buckets.map(({ id }) => id));
    const stopping = [...this.#running].filter(([id]) => !kept.has(id));
    for (const [id, { stop }] of stopping) {
      stop.abort();
      this.#running.delete(id);
    }
    await Promise.all(stopping.map(([, { ended }]) => ended));
  }

  #sync(bucket: BucketInfo, signal: AbortSignal): Promise<void> {
    return new BucketSync({ ...this.#session, signal, bucket, partitions: this.#partitions, scans: this.#scans }).run();
  }

  async #repeat(task: string, work: () => Promise<void>): Promise<void> {
    const { signal, clock, log } = this.#session;
    while (!signal.aborted) {
      try {
        await work();
        await pause(clock, refreshMs, signal);
      } catch (thrown) {
        if (!signal.aborted) log.warn("catalog.refresh-failed", { task, reason: QuorumError.from(thrown).message });
        await pause(clock, retryBackOff.longestMs, signal);
      }
    }
  }
}
