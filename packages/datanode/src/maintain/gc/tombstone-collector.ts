/**
 * Collects tombstones (PROTOCOL.md, "Collecting tombstones"): finds local ones that are old enough and erases them on
 * all replicas, provided that all are up to vote.
 *
 * The first replica of a partition collects. Each of the others follows one grace period later, and collects the
 * tombstones that it still has because an ERASE was lost.
 *
 * Records are scanned only when a tombstone is known to be due, and rarely enough to cost at most a few per cent of a
 * core.
 */
import {
  assignmentAt,
  assignmentsOf,
  type CancelSignal,
  type CancelTimer,
  type Clock,
  dayMs,
  filePartition,
  type Log,
  type NodeId,
  QuorumError,
  replicasMax,
  replicasOf,
  Semaphore,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Jobs } from "../../jobs/jobs.js";
import { asPromise } from "../../serve/large-files/current-file.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CollectResult } from "../../vote/coordinator/operations.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { SurveyedRecord } from "../../store/records/messages.js";
import type { FileState } from "../../store/records/file-state.js";
import type { RecordChanges } from "../../store/records/record-changes.js";
import type { StoredRecord } from "../../store/records/record.js";

/** Default minimum age of a tombstone before it is collected. By then the delete has reached every replica. */
export const tombstoneGraceMsDefault = 300_000;

/** Each collection takes two voting rounds, so this costs a few per cent of a core. */
const collectionsPerSecond = 200;
const collectionsAtOnce = 8;

// The same timeout as a client's. A failed collection is retried in the next pass.
const timeoutMs = 10_000;

/** Maximum fraction of time spent scanning records, however many there are. */
const timeShareMax = 0.02;

export interface CollectorCounts {
  /** Tombstones that this node has collected since it started. */
  readonly collected: number;
  /** Attempts that failed because a replica was down or the file was written meanwhile. */
  readonly postponed: number;
}

export interface TombstoneCollectorOptions {
  readonly replica: Pick<LocalReplica, "scans">;
  readonly coordinator: Pick<Coordinator, "collect">;
  readonly store: Pick<ClusterStore, "view">;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  readonly graceMs: number;
}

export class TombstoneCollector {
  readonly #options: TombstoneCollectorOptions;
  readonly #stop = new AbortController();
  #timer: CancelTimer | undefined;
  #pass: Promise<void> | undefined;
  #isStarted = false;
  /** Wall-clock time at which the next known tombstone is due. */
  #dueMs = Infinity;
  /** Earliest time of the next pass, on the monotonic clock. */
  #notBeforeMs = 0;
  #collectedCount = 0;
  #postponedCount = 0;

  constructor(options: TombstoneCollectorOptions) {
    this.#options = options;
    options.jobs.get("tombstones").limit = () => ({ itemsPerSecond: collectionsPerSecond });
  }

  get counts(): CollectorCounts {
    return { collected: this.#collectedCount, postponed: this.#postponedCount };
  }

  /** Schedules a pass, because the previous process may have left tombstones. */
  start(): void {
    this.#isStarted = true;
    this.onTombstone(this.#options.clock.wallMs());
  }

  /**
   * Reports a locally stored tombstone, with the wall-clock time of its delete. A pass is due one grace period after
   * that time, so this class also calls it to schedule retries.
   */
  onTombstone(modifiedAtMs: number): void {
    const dueMs = modifiedAtMs + this.#options.graceMs;
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    this.#schedule();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.#timer?.();
    await this.#pass;
  }

  #schedule(): void {
    this.#timer?.();
    this.#timer = undefined;
    if (!this.#isStarted || this.#pass || this.#stop.signal.aborted || this.#dueMs === Infinity) return;
    // Wait at least 1 ms, because a tombstone is reported just before it is committed. The delay is capped because the
    // wall clock may jump.
    const delayMs = Math.max(1, Math.min(this.#untilNextPassMs, this.#options.graceMs));
    this.#timer = this.#options.clock.after(delayMs, () => this.#startPassIfDue());
  }

  get #untilNextPassMs(): number {
    const { clock } = this.#options;
    return Math.max(this.#unlessPostdated(this.#dueMs) - clock.wallMs(), this.#notBeforeMs - clock.nowMs());
  }

  /** A time that was taken while the clock was far ahead counts as long past, instead of being waited for. */
  #unlessPostdated(atMs: number): number {
    const { clock, graceMs } = this.#options;
    return atMs > clock.wallMs() + replicasMax * graceMs + dayMs ? 0 : atMs;
  }

  #startPassIfDue(): void {
    this.#timer = undefined;
    if (this.#untilNextPassMs > 0) {
      this.#schedule();
      return;
    }
    this.#pass = this.#run().finally(() => {
      this.#pass = undefined;
      this.#schedule();
    });
  }

  async #run(): Promise<void> {
    const { clock, log, graceMs } = this.#options;
    this.#dueMs = Infinity;
    this.#notBeforeMs = clock.nowMs() + graceMs / 2;
    if (!this.#canCollectAnywhere) {
      this.onTombstone(clock.wallMs());
      return;
    }
    const countsBefore = this.counts;
    try {
      await this.#collectAll(this.#stop.signal);
    } catch (thrown) {
      log.warn("tombstones.collection-failed", { reason: QuorumError.from(thrown).message });
      this.onTombstone(clock.wallMs());
    }
    const collected = this.#collectedCount - countsBefore.collected;
    const postponed = this.#postponedCount - countsBefore.postponed;
    if (collected + postponed > 0) log.info("tombstones.collected", { collected, postponed });
  }

  async #collectAll(signal: AbortSignal): Promise<void> {
    const { replica, clock, graceMs } = this.#options;
    const inFlight = new Semaphore({ unitsMax: collectionsAtOnce });
    let scanMs = 0;
    let scanSinceMs = clock.nowMs();
    for await (const records of replica.scans.survey({ filter: () => true })) {
      scanMs += clock.nowMs() - scanSinceMs;
      for (const record of records) {
        // A versioned tombstone, such as a delete marker, belongs to the file's history and must stay.
        if (record.kind !== "record" || !record.isTombstone || record.isVersioned || !this.#isDue(record)) continue;
        const release = await inFlight.acquire();
        await this.#options.jobs.get("tombstones").spend(0, signal);
        if (signal.aborted) {
          release();
          break;
        }
        void this.#collect(record, signal).finally(release);
      }
      await this.#options.jobs.get("tombstones").yieldToClients(signal);
      if (signal.aborted) break;
      scanSinceMs = clock.nowMs();
    }
    await inFlight.settled();
    this.#notBeforeMs = clock.nowMs() + Math.max(graceMs / 2, scanMs / timeShareMax);
  }

  /** Whether it is this node's turn to collect the tombstone. If not, schedules another check. */
  #isDue({ bucket, path, modifiedAtMs }: Extract<SurveyedRecord, { kind: "record" }>): boolean {
    const { store, clock, isLocal, graceMs } = this.#options;
    const { layout, buckets } = store.view;
    const partition = filePartition(layout, bucket, path);
    const rank = replicasOf(layout, bucket, path).findIndex(isLocal);
    // Skip buckets that are being deleted, which take no votes, and partitions that have moved away.
    if (rank < 0 || buckets.get(bucket)?.deleting !== false) return false;
    const graceStartMs = this.#unlessPostdated(modifiedAtMs) + rank * graceMs;
    const isDue = graceStartMs + graceMs <= clock.wallMs() && this.#canCollectIn(partition);
    if (!isDue) this.onTombstone(Math.max(graceStartMs, clock.wallMs() - graceMs));
    return isDue;
  }

  get #canCollectAnywhere(): boolean {
    return assignmentsOf(this.#options.store.view.layout).some((_, partition) => this.#canCollectIn(partition));
  }

  /** Whether this node votes on the partition, the partition is not moving, and all its voters are up. */
  #canCollectIn(partition: number): boolean {
    const { store, isLocal } = this.#options;
    const { layout, nodes } = store.view;
    const assignment = assignmentAt(layout, partition);
    if (!assignment || assignment.joining.length > 0 || !assignment.nodes.some(isLocal)) return false;
    return assignment.nodes.every((node) => nodes.get(node)?.state === "up");
  }

  async #collect({ bucket: id, path }: SurveyedRecord, signal: CancelSignal): Promise<void> {
    const { coordinator, store, clock, log } = this.#options;
    const bucket = store.view.buckets.get(id);
    if (!bucket) return;
    try {
      const deadlineMs = clock.nowMs() + timeoutMs;
      const outcome = await asPromise<CollectResult>(
        (done) => coordinator.collect({ bucket, path, deadlineMs }, done),
        signal,
      );
      if (outcome.kind === "erasing") this.#collectedCount += 1;
      if (outcome.kind !== "postponed") return;
      log.debug("tombstone.postponed", { bucket: id, path, reason: outcome.reason });
    } catch (thrown) {
      if (signal.aborted) return;
      log.debug("tombstone.postponed", { bucket: id, path, reason: QuorumError.from(thrown).message });
    }
    this.#postponedCount += 1;
    this.onTombstone(clock.wallMs() - this.#options.graceMs);
  }
}

/** Reports stored tombstones to the collector, and forwards all changes. */
export class TombstoneWatch implements RecordChanges {
  readonly #next: RecordChanges;
  readonly #onTombstone: (modifiedAtMs: number) => void;

  constructor(options: { readonly next: RecordChanges; readonly onTombstone: (modifiedAtMs: number) => void }) {
    this.#next = options.next;
    this.#onTombstone = options.onTombstone;
  }

  changed(file: FileState, before: StoredRecord | undefined): void {
    this.#next.changed(file, before);
    if (file.record?.isTombstone === true && !file.record.isVersioned) this.#onTombstone(file.record.modifiedAtMs);
  }

  invalidated(): void {
    this.#next.invalidated();
  }

  emptied(partitions: ReadonlySet<number>): void {
    this.#next.emptied(partitions);
  }
}
