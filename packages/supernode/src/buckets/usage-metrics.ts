/**
 * Each bucket's usage, as metrics. Nothing is measured for them unless somebody scrapes, and then only the buckets that
 * have changed. A measurement may take longer than a scrape, so its result is for the next ones.
 */
import { type Clock, isInternalBucket } from "@quorumfs/core";
import type { Bucket, UsageSample } from "@quorumfs/proto";
import type { Metrics } from "@quorumfs/service/metrics";
import type { ClusterState } from "../cluster/cluster-state.js";
import { BucketChanges } from "../state/bucket-changes.js";
import type { DataNodes } from "../state/data-nodes.js";
import type { BucketUsage } from "./usage.js";

const measureEveryMs = 10_000;
const nearlyFullFraction = 0.9;

interface Used {
  readonly bucket: Pick<Bucket, "name" | "quotaBytes">;
  /** Undefined until the bucket has been measured. */
  readonly sample: UsageSample | undefined;
}

export interface ScrapedUsageOptions {
  readonly state: ClusterState;
  readonly dataNodes: DataNodes;
  readonly usage: Pick<BucketUsage, "latestOf" | "measureMany">;
  readonly stopping: AbortSignal;
  readonly clock: Clock;
}

export class ScrapedUsage {
  readonly #options: ScrapedUsageOptions;
  readonly #changes: BucketChanges;
  /** The ids of the buckets whose latest sample is known to be current. */
  #current = new Set<number>();
  #dueAtMs = -Infinity;

  constructor(options: ScrapedUsageOptions) {
    this.#options = options;
    this.#changes = new BucketChanges(options);
  }

  read(): readonly Used[] {
    const { state, usage, clock } = this.#options;
    const buckets = state.buckets.filter(({ name }) => !isInternalBucket(name));
    if (clock.nowMs() >= this.#dueAtMs) {
      this.#dueAtMs = Infinity;
      void this.#measure(buckets).finally(() => (this.#dueAtMs = clock.nowMs() + measureEveryMs));
    }
    return buckets.map((bucket) => ({ bucket, sample: usage.latestOf(bucket) }));
  }

  async #measure(buckets: readonly Bucket[]): Promise<void> {
    const { usage, stopping } = this.#options;
    const changed = await this.#changes.next(stopping);
    this.#current = new Set(buckets.map(({ id }) => id).filter((id) => this.#current.has(id) && !changed.has(id)));
    const measured = await usage.measureMany(buckets.filter(({ id }) => !this.#current.has(id)));
    for (const { id } of measured) this.#current.add(id);
  }
}

export function declareUsage(metrics: Pick<Metrics, "gauge">, usage: Pick<ScrapedUsage, "read">): void {
  const declare = (name: string, help: string, valueOf: (used: Used) => number | undefined) =>
    metrics.gauge({
      name: `quorumfs_supernode_bucket_${name}`,
      help,
      labels: ["bucket"],
      read: () =>
        usage.read().flatMap((used) => {
          const value = valueOf(used);
          return value === undefined ? [] : { labels: { bucket: used.bucket.name }, value };
        }),
    });
  const bytesOf = ({ bytes, olderBytes }: UsageSample) => bytes + olderBytes;
  declare(
    "bytes",
    "Size of a bucket as its quota counts it: files, older versions, and what snapshots keep.",
    ({ sample }) => sample && bytesOf(sample),
  );
  declare("objects", "Current files in a bucket.", ({ sample }) => sample?.files);
  declare(
    "versions",
    "Current files and older versions in a bucket.",
    ({ sample }) => sample && sample.files + sample.olderVersions,
  );
  declare("quota_bytes", "A bucket's quota; absent if it has none.", ({ bucket }) => bucket.quotaBytes);
  // Unlike a ratio of the others, this keeps its meaning for a scraper that gets only the sum over all buckets.
  declare(
    "nearly_full",
    "1 if a bucket holds at least 90 % of its quota, otherwise 0; absent if it has none.",
    ({ bucket: { quotaBytes }, sample }) =>
      sample && quotaBytes ? Number(bytesOf(sample) >= nearlyFullFraction * quotaBytes) : undefined,
  );
}
