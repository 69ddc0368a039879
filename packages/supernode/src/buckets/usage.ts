/**
 * The size of each bucket over time. A measurement may take a state query over the whole bucket. To bound that cost,
 * the pause between two measurements is a multiple of the time that the last one took.
 */
import {
  type Clock,
  dayMs,
  type Disk,
  expiryTimeMs,
  isInternalBucket,
  type Log,
  mayInCluster,
  pause,
  QuorumError,
  type Route,
  unaryRoute,
  within,
} from "@quorumfs/core";
import { AdminServiceService, type Bucket, GetBucketUsageResponse, type UsageSample } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { BucketTotals, StateQueries } from "../state/state-queries.js";
import { requireMayWatch } from "./settings.js";

export interface BucketUsageOptions {
  readonly state: ClusterState;
  readonly queries: Pick<StateQueries, "totalsOfMany">;
  readonly disk: Disk;
  readonly stopping: AbortSignal;
  readonly clock: Clock;
  readonly log: Log;
}

const tableName = "bucket-usage";
const hourMs = 3_600_000;
/** These limit measuring to 5 % of the time if it is requested, and to 1 % if it is scheduled. */
const pauseFactors = { requested: 20, scheduled: 100 } as const;
/** About 200 kB, to keep each entry of the SuperNodes' log small. */
const rowsPerCommit = 64;
/** A request waits this long for a new measurement, and otherwise gets the earlier samples. */
const waitMs = 2_000;
/** One sample per hour for two days, and one per day for 90: about 3 kB for each bucket. */
const retention = { hourlyMs: 2 * dayMs, dailyMs: 90 * dayMs } as const;

interface Measurements {
  latest?: UsageSample;
  /** The last sample of a rest. It shows until when the usage stayed the same. */
  unstored?: UsageSample | undefined;
  running?: Promise<void> | undefined;
  /** When the measurement ended, by the monotonic clock. */
  endedAtMs: number;
  elapsedMs: number;
}

export class BucketUsage {
  readonly #options: BucketUsageOptions;
  /** The samples of each bucket, by its id in decimal. */
  readonly #table: SealedTable;
  readonly #measurements = new Map<number, Measurements>();

  constructor(options: BucketUsageOptions) {
    this.#options = options;
    this.#table = new SealedTable(options.disk.table(tableName));
  }

  get routes(): readonly Route[] {
    const { state, queries, stopping, clock } = this.#options;
    const totalsOf = async (bucket: Bucket) => (await queries.totalsOfMany([bucket], stopping))(bucket);
    return [
      unaryRoute(AdminServiceService.getBucketUsage, async ({ name }, call) => {
        if (!mayInCluster(call.principal, "observe")) requireMayWatch(call.principal, name);
        const bucket = state.requireBucket(name);
        await within(clock, waitMs, this.#measure(bucket, pauseFactors.requested, totalsOf), undefined);
        return { samples: this.#samplesOf(bucket) };
      }),
    ];
  }

  latestOf({ id }: Bucket): UsageSample | undefined {
    return this.#measurements.get(id)?.latest;
  }

  /** Never rejects. @returns the buckets that now have a sample which was begun after this call */
  async measureMany(buckets: readonly Bucket[]): Promise<readonly Bucket[]> {
    const { queries, stopping } = this.#options;
    const totalsOf = await queries.totalsOfMany(buckets, stopping);
    const measured: Bucket[] = [];
    for (const bucket of buckets) {
      if (stopping.aborted || this.#measurements.get(bucket.id)?.running) continue;
      const before = this.latestOf(bucket);
      await this.#measure(bucket, pauseFactors.requested, totalsOf);
      if (this.latestOf(bucket) !== before) measured.push(bucket);
    }
    return measured;
  }

  /** Stores a sample of every bucket once an hour, until the leader stops. Never throws. */
  async record(): Promise<void> {
    const { state, queries, clock, stopping, log } = this.#options;
    for (;;) {
      await pause(clock, hourMs, stopping);
      const buckets = stopping.aborted ? [] : state.buckets.filter(({ name }) => !isInternalBucket(name));
      const totalsOf = await queries.totalsOfMany(buckets, stopping);
      for (const bucket of buckets)
        if (!stopping.aborted) await this.#measure(bucket, pauseFactors.scheduled, totalsOf);
      if (stopping.aborted) return;
      // Equal samples are not worth waking the disks. The latest is still shown.
      if (clock.pace?.isResting && buckets.every((bucket) => this.#isUnchanged(bucket))) {
        for (const measurement of this.#measurements.values()) measurement.unstored = measurement.latest;
        continue;
      }
      await this.#store().catch((error: unknown) => log.warn("bucket.usage-not-stored", { error }));
    }
  }

  /** Never rejects: after a failure, the earlier samples remain. */
  async #measure(
    bucket: Bucket,
    pauseFactor: number,
    totalsOf: (bucket: Bucket) => Promise<BucketTotals>,
  ): Promise<void> {
    const { state, stopping, clock, log } = this.#options;
    const measurement = this.#measurements.getOrInsertComputed(bucket.id, () => ({
      endedAtMs: -Infinity,
      elapsedMs: 0,
    }));
    const beganMs = clock.nowMs();
    if (beganMs - measurement.endedAtMs < measurement.elapsedMs * pauseFactor) return;
    measurement.running ??= totalsOf(bucket)
      .then(({ files, bytes, olderVersions = 0, olderBytes: allOlderBytes = 0, sharedBytes = 0, unreachable }) => {
        // With N nodes unreachable, some files may not have been counted.
        if (unreachable.length >= state.replicas) return;
        const olderBytes = Math.max(0, allOlderBytes - sharedBytes);
        measurement.latest = { atMs: clock.wallMs(), files, bytes, olderVersions, olderBytes };
      })
      .catch((thrown: unknown) => {
        if (stopping.aborted) return;
        log.warn("bucket.not-measured", { bucket: bucket.name, reason: QuorumError.from(thrown).message });
      })
      .finally(() => {
        measurement.endedAtMs = clock.nowMs();
        measurement.elapsedMs = measurement.endedAtMs - beganMs;
        measurement.running = undefined;
      });
    await measurement.running;
  }

  #samplesOf({ id }: Bucket): UsageSample[] {
    const { latest, unstored } = this.#measurements.get(id) ?? {};
    const stored = this.#storedSamples(id);
    if (unstored && stored.every(({ atMs }) => atMs < unstored.atMs)) stored.push(unstored);
    return latest ? [...stored.filter(({ atMs }) => atMs < latest.atMs), latest] : stored;
  }

  #isUnchanged({ id }: Bucket): boolean {
    const [stored, latest] = [this.#storedSamples(id).at(-1), this.#measurements.get(id)?.latest];
    const fields = ["files", "bytes", "olderVersions", "olderBytes"] as const;
    return fields.every((field) => stored?.[field] === latest?.[field]);
  }

  /** A damaged row counts as empty: the next sample replaces it. */
  #storedSamples(id: number): UsageSample[] {
    const row = this.#table.find(Buffer.from(String(id)));
    return row ? GetBucketUsageResponse.decode(row).samples : [];
  }

  async #store(): Promise<void> {
    const { state, disk, clock } = this.#options;
    const ids = new Set(state.buckets.map(({ id }) => id));
    for (const id of this.#measurements.keys()) if (!ids.has(id)) this.#measurements.delete(id);
    const staleKeys = this.#table.keys().filter((key) => !ids.has(Number(key.toString())));
    if (staleKeys.length > 0) await disk.commit(staleKeys.map((key) => this.#table.write(key, undefined)));
    const buckets = state.buckets.filter(({ id }) => this.#measurements.has(id));
    for (let start = 0; start < buckets.length; start += rowsPerCommit) {
      const writes = buckets.slice(start, start + rowsPerCommit).map((bucket) => {
        const samples = thinned(this.#samplesOf(bucket), expiryTimeMs(clock));
        return this.#table.write(Buffer.from(String(bucket.id)), GetBucketUsageResponse.encode({ samples }).finish());
      });
      await disk.commit(writes);
    }
  }
}

/** Keeps all recent samples, and of older ones the last of each day. */
function thinned(samples: readonly UsageSample[], nowMs: number): UsageSample[] {
  const dayOf = (atMs: number): number => Math.floor(atMs / dayMs);
  return samples.filter(({ atMs }, index) => {
    const isLastOfDay = dayOf(samples[index + 1]?.atMs ?? Infinity) > dayOf(atMs);
    return nowMs - atMs <= (isLastOfDay ? retention.dailyMs : retention.hourlyMs);
  });
}
