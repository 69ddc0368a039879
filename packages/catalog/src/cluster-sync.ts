/** Keeps all tables current over one connection: follows the cluster's members and buckets, and syncs each bucket. */
import type { BucketInfo } from "@quorumfs/client";
import { pause, QuorumError, Semaphore } from "@quorumfs/core";
import { BucketSync } from "./bucket-sync.js";
import { fillChunks } from "./chunk-table.js";
import { storeBuckets, storeNodes, storePartitions, storeUsage } from "./cluster-tables.js";
import { retryBackOff, type SyncContext } from "./context.js";

const refreshMs = 1000;

export class ClusterSync {
  readonly #context: SyncContext;
  readonly #scans = new Semaphore({ unitsMax: 1 });
  /** The sync of each bucket, by bucket id. */
  readonly #runningSyncs = new Map<number, { readonly stop: AbortController; readonly ended: Promise<void> }>();
  /** The layout whose partitions are in the tables; undefined before the first refresh, or while the cluster forms. */
  #layoutNumber: number | undefined;
  #partitionCount = 0;

  constructor(context: SyncContext) {
    this.#context = context;
  }

  /** Brings everything up to date. @throws QuorumError at the first failure; at the end for lost files */
  async once(): Promise<void> {
    const { config, database, signal } = this.#context;
    const buckets = await this.#refresh();
    for (const bucket of buckets) {
      await this.#syncBucket(bucket, signal);
      // After each bucket, because usage is recorded only for buckets that caught up within the last minute.
      await storeUsage(database.query);
    }
    if (config.chunks) await fillChunks(this.#context);
    const losses = await database.query<{ loss: string }>("SELECT loss FROM progress WHERE loss IS NOT NULL");
    if (losses.length > 0)
      throw new QuorumError({ code: "corrupt", message: losses.map(({ loss }) => loss).join("\n") });
  }

  /** Runs until the connection ends. Never throws. */
  async follow(): Promise<void> {
    const { config, database } = this.#context;
    await Promise.all([
      this.#repeat("cluster", async () => this.#startNewSyncs(await this.#refresh())),
      this.#repeat("usage", () => storeUsage(database.query)),
      ...(config.chunks ? [this.#repeat("chunks", () => fillChunks(this.#context))] : []),
    ]);
    await this.#stopSyncsExcept([]);
  }

  /** Stores nodes, partitions and buckets, and stops the syncs of buckets that are gone. @returns those to sync */
  async #refresh(): Promise<readonly BucketInfo[]> {
    const { config, fs, database, signal } = this.#context;
    const { nodes, layout } = await fs.status({ signal });
    const partitions = layout === this.#layoutNumber ? undefined : await fs.layout.partitions({ signal });
    const hasBucketFilter = config.buckets.length > 0;
    const allBuckets = layout === undefined ? [] : await fs.buckets.list({ internal: hasBucketFilter, signal });
    const buckets = allBuckets.filter(({ name }) => !hasBucketFilter || config.buckets.includes(name));
    await this.#stopSyncsExcept(buckets);
    await database.transaction(async (query) => {
      await storeNodes(query, nodes);
      if (partitions) await storePartitions(query, partitions);
      if (layout !== undefined) await storeBuckets(query, buckets);
    });
    this.#layoutNumber = layout;
    this.#partitionCount = partitions?.length ?? this.#partitionCount;
    return buckets;
  }

  #startNewSyncs(buckets: readonly BucketInfo[]): void {
    for (const bucket of buckets.filter(({ id }) => !this.#runningSyncs.has(id))) {
      const stop = new AbortController();
      this.#runningSyncs.set(bucket.id, { stop, ended: this.#syncBucket(bucket, stop.signal) });
    }
  }

  async #stopSyncsExcept(buckets: readonly BucketInfo[]): Promise<void> {
    const keptIds = new Set(buckets.map(({ id }) => id));
    const stopping = [...this.#runningSyncs].filter(([id]) => !keptIds.has(id));
    for (const [id, { stop }] of stopping) {
      stop.abort();
      this.#runningSyncs.delete(id);
    }
    await Promise.all(stopping.map(([, { ended }]) => ended));
  }

  #syncBucket(bucket: BucketInfo, signal: AbortSignal): Promise<void> {
    return new BucketSync({
      ...this.#context,
      signal,
      bucket,
      partitions: this.#partitionCount,
      scans: this.#scans,
    }).run();
  }

  async #repeat(task: string, work: () => Promise<void>): Promise<void> {
    const { signal, clock, log } = this.#context;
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
