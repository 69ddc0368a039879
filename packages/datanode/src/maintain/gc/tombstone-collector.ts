/**
 * Collects tombstones (PROTOCOL.md, "Collecting tombstones"): finds local ones that are old enough and erases them on
 * all replicas, provided that all are up to vote.
 *
 * The first replica of a partition collects. Each of the others follows one grace period later, and collects the
 * tombstones that it still has because an ERASE was lost.
 *
 * A pass reads the index of tombstones, and only when one is known to be due.
 *
 * Listings step over every tombstone, so collection must keep up with any rate of deletes. It therefore takes its pace
 * from the times of the deletes, and does not slow down for clients: those who delete most would starve it. But
 * it has many votes under way only while deletes go on, because clients wait behind each of them.
 */
import { Buffer } from "node:buffer";
import {
  assignmentAt,
  assignmentsOf,
  type CancelSignal,
  type Clock,
  dayMs,
  type Disk,
  filePartition,
  type Log,
  type NodeId,
  pause,
  QuorumError,
  replicasMax,
  replicasOf,
  Semaphore,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { asPromise } from "../../content/files/current-file.js";
import type { Job } from "../../jobs/job.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import { type Tombstone, TombstoneIndex } from "../../store/records/tombstone-index.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CollectResult } from "../../vote/coordinator/operations.js";
import { IntegrityRow } from "../scrub/integrity-row.js";

/** Default minimum age of a tombstone before it is collected. By then the delete has reached every replica. */
export const tombstoneGraceMsDefault = 300_000;

/** Each collection takes two voting rounds, so this costs a few per cent of a core. */
const collectionsPerSecondMin = 200;
/** How much faster than the deletes a pass goes, to make up for the pause before it. */
const speedUp = 1.5;
/** To keep up, as many as a busy client has deletes under way. Otherwise enough for the lowest rate on a hard disk. */
const collectionsAtOnce = { toKeepUp: 256, otherwise: 8 };
/** Covers one `DeleteObjects`. */
const urgentMax = 1000 * speedUp;
/** Shorter waits add up, so that collections share their commits. */
const waitMinMs = 10;

// The same timeout as a client's. A failed collection is retried in the next pass.
const timeoutMs = 10_000;

/** After a crash, at most this much of a scan of all records is repeated. */
const saveEveryMs = 5000;

export interface TombstoneCollectorOptions {
  readonly disk: Disk;
  readonly coordinator: Coordinator;
  readonly store: ClusterStore;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  /** The incarnation of this run. */
  readonly run: number;
  /** See `Identity.summarizedSince`. */
  readonly summarizedSince: number;
  readonly graceMs: number;
}

export class TombstoneCollector {
  /** Since the start. An attempt is postponed if a replica is down, or the file was written meanwhile. */
  readonly counts = { collected: 0, postponed: 0 };
  readonly #options: TombstoneCollectorOptions;
  readonly #job: Job;
  readonly #index: TombstoneIndex;
  readonly #collector: Worker;
  readonly #indexer: Worker;
  /** Holds the last run, and how far it has checked the index: `done`, or `from` and a record's key. */
  readonly #indexedRow: IntegrityRow;
  /** The last record that has been checked against the index; undefined if all have. */
  #indexedUpTo: Buffer | undefined = Buffer.alloc(0);
  /** Wall-clock time at which the next known tombstone is due. */
  #dueMs = Infinity;
  /** Earliest time of the next pass, on the monotonic clock. */
  #notBeforeMs = 0;
  /** How many collections it takes to keep up with the deletes that have come during this pass. */
  #urgent = 0;

  constructor(options: TombstoneCollectorOptions) {
    const { disk, summarizedSince, jobs, log } = options;
    this.#options = options;
    this.#index = new TombstoneIndex(disk);
    this.#job = jobs.get("tombstones");
    this.#job.watch(() => ({ items: this.#index.count }));
    this.#collector = this.#job.worker({ firstAfterMs: Infinity, work: (signal) => this.#passIfDue(signal) });
    this.#indexer = this.#job.worker({ name: "tombstone-index", work: (signal) => this.#completeIndex(signal) });
    this.#indexedRow = new IntegrityRow({ disk, log, name: "tombstone-index" });
    const [run, state, key] = String(this.#indexedRow.read()).split(" ");
    if (Number(run) >= summarizedSince)
      this.#indexedUpTo = state === "done" ? undefined : Buffer.from(key ?? "", "hex");
  }

  /** Schedules a pass, because the previous process may have left tombstones. */
  start(): void {
    this.#expect(this.#options.clock.wallMs());
  }

  /** Looks for tombstones that damage has hidden from the index. */
  onScrubbed(): void {
    this.#indexedUpTo ??= Buffer.alloc(0);
    this.#indexer.wake();
  }

  /** Reports a locally stored tombstone, with the wall-clock time of its delete. */
  onTombstone(modifiedAtMs: number): void {
    const { clock, graceMs } = this.#options;
    // A collection votes for its tombstone again, which is no new delete.
    if (modifiedAtMs + graceMs > clock.wallMs()) this.#urgent = Math.min(this.#urgent + speedUp, urgentMax);
    this.#expect(modifiedAtMs);
  }

  /** A pass is due one grace period after this wall-clock time. */
  #expect(modifiedAtMs: number): void {
    const dueMs = modifiedAtMs + this.#options.graceMs;
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    this.#schedule();
  }

  async #completeIndex(signal: AbortSignal): Promise<boolean> {
    const { disk, run, clock } = this.#options;
    for (let savedAtMs = -Infinity; !signal.aborted;) {
      const { writes = [], after } = this.#indexedUpTo ? await this.#index.findUnlisted(this.#indexedUpTo, clock) : {};
      if (writes.length > 0 || !after || clock.nowMs() - savedAtMs >= saveEveryMs) {
        const state = after ? `from ${after.toString("hex")}` : "done";
        await disk.commit([...writes, this.#indexedRow.write(Buffer.from(`${run} ${state}`))]);
        savedAtMs = clock.nowMs();
      }
      if (writes.length > 0) this.#expect(0);
      this.#indexedUpTo = after;
      if (!after) break;
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      await this.#job.yieldToClients(signal);
    }
    return true;
  }

  #schedule(): void {
    // Wait at least 1 ms, because a tombstone is reported just before it is committed. The delay is capped because the
    // wall clock may jump.
    const delayMs = Math.max(1, Math.min(this.#untilNextPassMs, this.#options.graceMs));
    if (this.#dueMs !== Infinity) this.#collector.wakeWithin(delayMs);
  }

  get #untilNextPassMs(): number {
    const { clock } = this.#options;
    if (this.#dueMs === Infinity) return Infinity;
    return Math.max(this.#unlessPostdated(this.#dueMs) - clock.wallMs(), this.#notBeforeMs - clock.nowMs());
  }

  /** A time that was taken while the clock was far ahead counts as long past, instead of being waited for. */
  #unlessPostdated(atMs: number): number {
    const { clock, graceMs } = this.#options;
    return atMs > clock.wallMs() + replicasMax * graceMs + dayMs ? 0 : atMs;
  }

  async #passIfDue(signal: AbortSignal): Promise<boolean> {
    const { clock, graceMs } = this.#options;
    if (this.#untilNextPassMs > 0) {
      this.#schedule();
      return true;
    }
    this.#dueMs = Infinity;
    this.#notBeforeMs = clock.nowMs() + graceMs / 2;
    let isComplete = false;
    try {
      if (!this.#canCollectAnywhere) return true;
      await this.#collectAll(signal);
      return (isComplete = true);
    } finally {
      if (!isComplete) this.#expect(clock.wallMs());
    }
  }

  async #collectAll(signal: AbortSignal): Promise<void> {
    const { clock, log, jobs, graceMs } = this.#options;
    const before = { ...this.counts };
    const inFlight = new Semaphore({ unitsMax: collectionsAtOnce.toKeepUp });
    this.#urgent = 0;
    let nextAtMs = clock.nowMs();
    let previousDeleteMs = -Infinity;
    for await (const tombstones of this.#index.pages(clock)) {
      let hasCollected = false;
      for (const tombstone of tombstones) {
        if (!this.#isDue(tombstone)) continue;
        hasCollected = true;
        nextAtMs += Math.min((tombstone.modifiedAtMs - previousDeleteMs) / speedUp, 1000 / collectionsPerSecondMin);
        previousDeleteMs = tombstone.modifiedAtMs;
        const waitMs = nextAtMs - clock.nowMs();
        if (waitMs >= waitMinMs) await pause(clock, waitMs, signal);
        if (jobs.throttle.isFixed) await this.#job.spend(0, signal);
        else this.#job.count({ items: 1 });
        if (signal.aborted) break;
        const units = this.#urgent > 0 ? 1 : collectionsAtOnce.toKeepUp / collectionsAtOnce.otherwise;
        this.#urgent = Math.max(0, this.#urgent - 1);
        const release = await inFlight.acquire(units);
        void this.#collect(tombstone, signal).finally(release);
      }
      if (!hasCollected) await this.#job.yieldToClients(signal);
      if (signal.aborted) break;
    }
    await inFlight.settled();
    this.#notBeforeMs = clock.nowMs() + graceMs / 2;
    const [collected, postponed] = [this.counts.collected - before.collected, this.counts.postponed - before.postponed];
    if (collected + postponed > 0) log.info("tombstones.collected", { collected, postponed });
  }

  /** Whether it is this node's turn to collect the tombstone. If not, schedules another check. */
  #isDue({ bucket, path, modifiedAtMs }: Tombstone): boolean {
    const { store, clock, isLocal, graceMs } = this.#options;
    const { layout, buckets } = store.view;
    const partition = filePartition(layout, bucket, path);
    const rank = replicasOf(layout, bucket, path).findIndex(isLocal);
    // Skip buckets that are being deleted, which take no votes, and partitions that have moved away.
    if (rank < 0 || buckets.get(bucket)?.deleting !== false) return false;
    const graceStartMs = this.#unlessPostdated(modifiedAtMs) + rank * graceMs;
    const isDue = graceStartMs + graceMs <= clock.wallMs() && this.#canCollectIn(partition);
    if (!isDue) this.#expect(Math.max(graceStartMs, clock.wallMs() - graceMs));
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

  async #collect({ bucket: id, path }: Tombstone, signal: CancelSignal): Promise<void> {
    const { coordinator, store, clock, log } = this.#options;
    const bucket = store.view.buckets.get(id);
    if (!bucket) return;
    try {
      const deadlineMs = clock.nowMs() + timeoutMs;
      const outcome = await asPromise<CollectResult>(
        (done) => coordinator.collect({ bucket, path, deadlineMs }, done),
        signal,
      );
      if (outcome.kind === "erasing") this.counts.collected += 1;
      if (outcome.kind !== "postponed") return;
      log.debug("tombstone.postponed", { bucket: id, path, reason: outcome.reason });
    } catch (thrown) {
      if (signal.aborted) return;
      this.#job.fail(QuorumError.from(thrown).message);
      log.debug("tombstone.postponed", { bucket: id, path, reason: QuorumError.from(thrown).message });
    }
    this.counts.postponed += 1;
    this.#expect(clock.wallMs() - this.#options.graceMs);
  }
}
