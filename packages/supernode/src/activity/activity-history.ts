/**
 * The cluster's activity over the last 15 minutes, kept across restarts and changes of leader. The heartbeats of each
 * second are added up into one sample, which all watchers share.
 */
import {
  type CancelTimer,
  type Clock,
  type Disk,
  latencyBuckets,
  type Log,
  type NodeId,
  Notifier,
  pathBytesMax,
  restTickMs,
  type TableWrite,
} from "@quorumfs/core";
import { type Activity, ActivitySample, type Load, type Node, NodeState, type NodeSample } from "@quorumfs/proto";
import { RowQueue } from "../cluster/row-queue.js";
import { addActivity } from "./add-activity.js";

export const historySecondsMax = 900;

const sampleMs = 1000;

/**
 * A lone SuperNode writes samples in which nothing has happened together, this many at a time, and none while it rests.
 * A crash loses the unwritten ones.
 */
const quietSamplesMax = 60;
/** Only a write shows that a leader's disk hangs. So a group collects fewer, and only after a long quiet. */
const quietGroup = { samplesMax: 5, afterSamples: 30 };

/**
 * The encoded history must fit into one message of a watch. A busy DataNode takes about 240 bytes a second, so this
 * holds 15 minutes for 14 nodes, and less for more.
 */
const historyBytesMax = 3 * 1024 * 1024;

// Limits on a DataNode's activity report, since it is stored and sent to all watchers.
const kindsMax = 5;
const bucketsMax = 101;
const hotFilesMax = 10;
const nameLengthMax = 64;

interface Report {
  readonly load: Load | undefined;
  readonly activity: Activity | undefined;
}

export interface ActivityHistoryOptions {
  /** All members with their current loads. */
  readonly nodes: () => readonly Node[];
  /** Whether this SuperNode has never been part of a group. */
  readonly isAlone: () => boolean;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
}

export class ActivityHistory {
  /** Announces each sample. */
  readonly sampled = new Notifier();
  readonly #options: ActivityHistoryOptions;
  /** The reports received since the last sample. */
  #reports = new Map<number, Report>();
  /** The samples, oldest first. They are kept encoded, since objects would take ten times the memory. */
  readonly #history: RowQueue;
  /** Samples that are being written to disk. */
  #pendingWrites = 0;
  /** By key. */
  readonly #unwritten = new Map<string, TableWrite>();
  #unwrittenSamples = 0;
  /** The newest report, if its node rests. It stands for the seconds without one. */
  #restReport: Report | undefined;
  #isResting = false;
  #latest: ActivitySample | undefined;
  #count = 0;
  #quietInARow = 0;
  #dueMs: number;
  #cancelTimer: CancelTimer | undefined;

  constructor(options: ActivityHistoryOptions) {
    this.#options = options;
    this.#history = new RowQueue({
      ...options,
      table: "activity",
      rowsMax: historySecondsMax,
      bytesMax: historyBytesMax,
    });
    this.#dueMs = options.clock.nowMs() + sampleMs;
    this.#scheduleSample();
  }

  /** The newest sample, with all details; undefined in the first second. */
  get latest(): ActivitySample | undefined {
    return this.#latest;
  }

  /** How many samples have been taken since the start. */
  get count(): number {
    return this.#count;
  }

  /** Adds a DataNode's heartbeat to the current sample. */
  addHeartbeat(node: NodeId, beat: Report & { readonly restMs?: number | undefined }): void {
    const earlierReport = this.#reports.get(node);
    const activity = beat.activity && addActivity(earlierReport?.activity, boundedActivity(beat.activity));
    // A stall in the first half of the second must not be hidden by a quiet second half.
    const eventLoopDelayMs = Math.max(beat.load?.eventLoopDelayMs ?? 0, earlierReport?.load?.eventLoopDelayMs ?? 0);
    const load = beat.load && { ...beat.load, eventLoopDelayMs };
    this.#reports.set(node, { load: load ?? earlierReport?.load, activity: activity ?? earlierReport?.activity });
    this.#restReport = beat.restMs && activity && isQuiet(activity) ? this.#reports.get(node) : undefined;
  }

  /** The samples of the last `seconds` seconds, oldest first, without hot files, buckets or load details. */
  last(seconds: number): ActivitySample[] {
    this.#fillRest();
    if (seconds <= 0) return [];
    const samples = this.#history.values.slice(-seconds).map((bytes) => ActivitySample.decode(bytes));
    // Stored samples can be of any age.
    const oldestMs = this.#options.clock.wallMs() - (historySecondsMax + 1) * sampleMs;
    return samples.filter(({ atMs }) => atMs >= oldestMs);
  }

  /** Idempotent. */
  close(): void {
    this.#cancelTimer?.();
    this.#write();
    this.sampled.announce();
  }

  #scheduleSample(): void {
    const { clock } = this.#options;
    const pace = this.#restReport && clock.pace?.isResting ? clock.pace : undefined;
    this.#isResting = pace !== undefined;
    this.#cancelTimer = (pace ?? clock).after(Math.max(1, this.#dueMs - clock.nowMs()), () => {
      this.#fillRest();
      this.#sample();
      // Skip the seconds during which this process was paused.
      this.#dueMs = Math.max(this.#dueMs + sampleMs, clock.nowMs() + sampleMs / 2);
      this.#scheduleSample();
    });
  }

  /** Repeats the last sample for the seconds of a rest, so that the history has no gaps. */
  #fillRest(): void {
    if (!this.#isResting) return;
    const { clock } = this.#options;
    const nodes = this.#latest?.nodes.map(forHistory) ?? [];
    const nowMs = clock.nowMs();
    // A longer gap means that this process was paused.
    if (nowMs - this.#dueMs > restTickMs || !nodes.every(isQuietNode)) return;
    for (; nowMs - this.#dueMs >= sampleMs / 2; this.#dueMs += sampleMs) {
      const atMs = Math.round(clock.wallMs() - (nowMs - this.#dueMs));
      this.#store(ActivitySample.encode({ atMs, nodes }).finish());
    }
  }

  #sample(): void {
    const { nodes, clock } = this.#options;
    const reports = this.#reports;
    this.#reports = new Map();
    const sample: ActivitySample = {
      atMs: clock.wallMs(),
      nodes: nodes().map(({ id, state }) => {
        const { load, activity } =
          reports.get(id) ?? (state === NodeState.NODE_STATE_UP ? this.#restReport : undefined) ?? {};
        return { node: id, state, load, activity };
      }),
    };
    this.#latest = sample;
    this.#count += 1;
    this.#store(ActivitySample.encode({ ...sample, nodes: sample.nodes.map(forHistory) }).finish());
    this.#quietInARow = sample.nodes.every(isQuietNode) ? this.#quietInARow + 1 : 0;
    if (this.#unwrittenSamples >= this.#samplesPerWrite()) this.#write();
    this.sampled.announce();
  }

  #samplesPerWrite(): number {
    const { isAlone, clock } = this.#options;
    if (this.#quietInARow > 0 && clock.pace?.isResting) return Infinity;
    if (isAlone()) return this.#quietInARow > 0 ? quietSamplesMax : 1;
    return clock.pace && this.#quietInARow > quietGroup.afterSamples ? quietGroup.samplesMax : 1;
  }

  #store(bytes: Uint8Array): void {
    // Drop samples while commits are stalled, so that waiting writes do not pile up.
    if (this.#pendingWrites >= historySecondsMax) return;
    this.#unwrittenSamples += 1;
    for (const write of this.#history.add(bytes)) {
      // In a long rest, a sample's removal cancels its write.
      const key = write.key.join();
      if (!this.#unwritten.delete(key)) this.#unwritten.set(key, write);
    }
  }

  #write(): void {
    const writes = [...this.#unwritten.values()];
    // The samples of a rest are no sign that commits stall.
    const samples = Math.min(this.#unwrittenSamples, quietSamplesMax);
    this.#unwritten.clear();
    this.#unwrittenSamples = 0;
    if (samples === 0) return;
    this.#pendingWrites += samples;
    this.#options.disk.commit(writes).then(
      () => (this.#pendingWrites -= samples),
      // A failed commit ends the term or the process, and is reported there.
      () => undefined,
    );
  }
}

function isQuietNode({ state, activity }: NodeSample): boolean {
  return state === NodeState.NODE_STATE_UP && activity !== undefined && isQuiet(activity);
}

/** Whether no client has used the node. */
export function isQuiet(activity: Activity): boolean {
  return activity.operations.length === 0 && activity.chunkBytesRead + activity.chunkBytesWritten === 0;
}

function forHistory({ load, activity, ...rest }: NodeSample): NodeSample {
  return {
    ...rest,
    load: load && { ...load, damage: undefined, sync: undefined },
    activity: activity && { ...activity, buckets: [], hotFiles: [] },
  };
}

/** Drops the details of a report that exceeds the limits. */
function boundedActivity(activity: Activity): Activity {
  const { operations, buckets, hotFiles } = activity;
  const isBounded =
    operations.length <= kindsMax &&
    buckets.length <= bucketsMax &&
    hotFiles.length <= hotFilesMax &&
    operations.every(({ latencyCounts }) => latencyCounts.length <= latencyBuckets) &&
    buckets.every(({ bucket }) => bucket.length <= nameLengthMax) &&
    hotFiles.every(({ bucket, path }) => bucket.length <= nameLengthMax && path.length <= pathBytesMax);
  return isBounded ? activity : { ...activity, operations: [], buckets: [], hotFiles: [] };
}
