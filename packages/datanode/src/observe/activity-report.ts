/** Summarizes this node's client activity since the last heartbeat. */
import { type Clock, isInternalBucket } from "@quorumfs/core";
import { type Activity, type BucketActivity, type OperationActivity, OperationKind as WireKind } from "@quorumfs/proto";
import type { ChunkTraffic } from "./chunk-traffic.js";
import type { HotFiles } from "./hot-files.js";
import {
  type BucketCounts,
  bucketsMeteredMax,
  type KindCounts,
  type MeteredKind,
  operationKinds,
  type OperationMeter,
} from "./operation-meter.js";

/** Enough for the table of hot files, at a few hundred bytes per heartbeat. */
const hotFilesMax = 10;

/** A file with less than one operation in this many seconds is never hot. */
const hotIntervalSecondsMax = 5;

export interface ActivityReportOptions {
  readonly meter: OperationMeter;
  readonly hotFiles: HotFiles;
  readonly chunkTraffic: ChunkTraffic;
  readonly clock: Clock;
  /** Whether the cluster has a bucket of this name. */
  readonly isBucket: (name: string) => boolean;
}

/** The totals at the previous report. */
interface ReportedTotals {
  answered: number;
  failed: number;
  refused: number;
  latencies: readonly number[];
}

export class ActivityReport {
  readonly #options: ActivityReportOptions;
  readonly #reportedByKind = new Map<MeteredKind, ReportedTotals>();
  #reportedByBucket = new Map<string, BucketActivity>();
  #chunkBytesRead = 0;
  #chunkBytesWritten = 0;
  #sinceMs: number;

  constructor(options: ActivityReportOptions) {
    this.#options = options;
    this.#sinceMs = options.clock.nowMs();
  }

  /** Discards the activity so far. It could not be reported, and would now look like a spike. */
  skip(): void {
    this.take();
  }

  /** The activity since the previous call. */
  take(): Activity {
    const { meter, hotFiles, chunkTraffic, clock, isBucket } = this.#options;
    const nowMs = clock.nowMs();
    const spanMs = nowMs - this.#sinceMs;
    this.#sinceMs = nowMs;
    const operations = operationKinds.flatMap((kind) => this.#operationsOf(kind, meter.kind(kind)));
    const buckets = this.#bucketsOf(meter).filter(({ bucket }) => !isInternalBucket(bucket));
    hotFiles.fade(spanMs);
    const { bytesRead, bytesWritten } = chunkTraffic.clients;
    const activity: Activity = {
      spanMs: Math.round(spanMs),
      operations,
      buckets,
      hotFiles: hotFiles
        .hottest(hotFilesMax)
        .filter(({ readsPerSecond, writesPerSecond }) => readsPerSecond + writesPerSecond >= 1 / hotIntervalSecondsMax)
        .map((file) => ({ ...file })),
      chunkBytesRead: bytesRead - this.#chunkBytesRead,
      chunkBytesWritten: bytesWritten - this.#chunkBytesWritten,
    };
    // A transfer can last much longer than the call that began it counts as use.
    if (activity.chunkBytesRead + activity.chunkBytesWritten > 0) clock.pace?.use();
    this.#chunkBytesRead = bytesRead;
    this.#chunkBytesWritten = bytesWritten;
    meter.retain(isBucket);
    return activity;
  }

  #operationsOf(kind: MeteredKind, counts: KindCounts): readonly OperationActivity[] {
    const { answered, failed, refused } = counts;
    const reported = this.#reportedByKind.get(kind) ?? { answered: 0, failed: 0, refused: 0, latencies: [] };
    if (answered === reported.answered && failed === reported.failed && refused === reported.refused) return [];
    const latencies = [...counts.latencies];
    this.#reportedByKind.set(kind, { answered, failed, refused, latencies });
    const latencyCounts = latencies.map((count, bucket) => count - (reported.latencies[bucket] ?? 0));
    return [
      {
        kind: kindToWire[kind],
        answered: answered - reported.answered,
        failed: failed - reported.failed,
        refused: refused - reported.refused,
        latencyCounts: latencyCounts.slice(0, latencyCounts.findLastIndex((count) => count > 0) + 1),
      },
    ];
  }

  /** The buckets with activity since the previous report, busiest first. */
  #bucketsOf(meter: OperationMeter): BucketActivity[] {
    const previous = this.#reportedByBucket;
    this.#reportedByBucket = new Map();
    const active: BucketActivity[] = [];
    for (const counts of meter.buckets()) {
      const current = totalsOf(counts);
      this.#reportedByBucket.set(counts.bucket, current);
      const delta = difference(current, previous.get(counts.bucket));
      if (delta.reads + delta.writes + delta.lists + delta.failed > 0) active.push(delta);
    }
    return active.sort((a, b) => callsOf(b) - callsOf(a)).slice(0, bucketsMeteredMax);
  }
}

function totalsOf(counts: BucketCounts): BucketActivity {
  const { bucket, bytesRead, bytesWritten } = counts;
  const answered = (...kinds: readonly MeteredKind[]): number =>
    kinds.reduce((sum, kind) => sum + counts.count(kind, "answered"), 0);
  return {
    bucket,
    reads: answered("get", "stat"),
    writes: answered("put", "delete"),
    lists: answered("list"),
    failed: operationKinds.reduce((sum, kind) => sum + counts.count(kind, "failed"), 0),
    bytesRead,
    bytesWritten,
  };
}

/** A count can decrease if its bucket was deleted and recreated. */
function difference(current: BucketActivity, previous: BucketActivity | undefined): BucketActivity {
  if (!previous) return { ...current };
  const increase = (count: number, earlier: number): number => (count >= earlier ? count - earlier : count);
  return {
    bucket: current.bucket,
    reads: increase(current.reads, previous.reads),
    writes: increase(current.writes, previous.writes),
    lists: increase(current.lists, previous.lists),
    failed: increase(current.failed, previous.failed),
    bytesRead: increase(current.bytesRead, previous.bytesRead),
    bytesWritten: increase(current.bytesWritten, previous.bytesWritten),
  };
}

function callsOf({ reads, writes, lists, failed }: BucketActivity): number {
  return reads + writes + lists + failed;
}

const kindToWire: Readonly<Record<MeteredKind, WireKind>> = {
  get: WireKind.OPERATION_KIND_GET,
  stat: WireKind.OPERATION_KIND_STAT,
  put: WireKind.OPERATION_KIND_PUT,
  delete: WireKind.OPERATION_KIND_DELETE,
  list: WireKind.OPERATION_KIND_LIST,
};
