/** Looks after what this node has set aside: schedules the reviews, keeps the time, and answers the operator. */
import {
  type CancelTimer,
  describePrincipal,
  isRecovering,
  noop,
  refused,
  type Route,
  Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import { type IdRange, MaintenanceServiceService, type QuarantineUsage } from "@quorumfs/proto";
import type { SetAsideStores } from "@quorumfs/storage";
import { groupsOf } from "../../cluster/witness/cover.js";
import type { Worker } from "../../jobs/worker.js";
import type { EventOutbox } from "../../observe/event-outbox.js";
import { type Disposal, QuarantineReview, type QuarantineReviewOptions } from "./quarantine-review.js";

/** With the default period, the time advances every ten minutes, and files are reviewed every seventeen hours. */
const ticksPerPeriod = 1000;
const reviewsPerPeriod = 10;
const tickMsMin = 1000;

/** A review reads the footers of all files, so one that keeps failing must not run all the time. */
const retryLongestMs = 600_000;

/** The SuperNode says which nodes are in sync within a second of a change, and else every three seconds. */
const inSyncValidMs = 5000;

/** A subdirectory has 4,096 files, so a million take four minutes and about 1 % of a core. */
const subdirectoriesPerSecond = 1;

export interface QuarantineOptions extends QuarantineReviewOptions {
  readonly refresh: () => Promise<void>;
  readonly setAsideStores: SetAsideStores | undefined;
  readonly events: EventOutbox;
  /** How long the cluster must have been in sync before a file that nothing needs is deleted. */
  readonly periodMs: number;
  readonly lostRecords: { readonly count: number };
}

export class Quarantine {
  readonly route: Route;
  readonly #options: QuarantineOptions;
  readonly #worker: Worker;
  readonly #reviews = new Semaphore({ unitsMax: 1 });
  readonly #stop = new AbortController();
  #inSync: { readonly nodes: readonly IdRange[]; readonly atMs: number } = { nodes: [], atMs: -Infinity };
  #stores = { stores: 0, bytes: 0 };
  #lastReview: QuarantineReview | undefined;
  #reportedFiles = 0;
  #isReviewOwed = true;
  /** By the quarantine's time. */
  #reviewedAtMs = 0;
  #cancelTick: CancelTimer | undefined;

  constructor(options: QuarantineOptions) {
    const { store } = options;
    this.#options = options;
    this.#worker = options.jobs.get("quarantine").worker({ retryLongestMs, work: () => this.#work() });
    const inventory = options.jobs.get("inventory");
    inventory.limit = () => ({ itemsPerSecond: subdirectoriesPerSecond });
    inventory.watch(() => ({ items: options.chunks.subdirectoriesLeft }));
    inventory.worker({ work: (signal) => this.#compareSubdirectories(signal) });
    options.jobs.get("quarantine").watch(() => ({ items: this.#lastReview?.filesLeft ?? 0 }));
    store.onInstalled((view, before) => {
      // A bucket that was unknown may have come back, or a quorum that the last review lacked.
      if (this.#isReviewOwed || view.buckets.size > before.buckets.size) this.#worker.wake();
    });
    this.route = unaryRoute(MaintenanceServiceService.emptyQuarantine, async (_, { principal }) => {
      const before = this.usage;
      await this.#empty(describePrincipal(principal));
      return { before, after: this.usage };
    });
  }

  /** Undefined if nothing is set aside. */
  get usage(): QuarantineUsage | undefined {
    const { files, bytes } = this.#options.chunks.quarantine.usage;
    const { stores, bytes: storeBytes } = this.#stores;
    return files + stores > 0 ? { chunks: files, stores, bytes: bytes + storeBytes } : undefined;
  }

  noteInSync(nodes: readonly IdRange[]): void {
    this.#inSync = { nodes, atMs: this.#options.clock.nowMs() };
  }

  start(): void {
    void this.#tick(0);
  }

  /** Adopts everything that a version names. @throws QuorumError if a file cannot be read */
  async adoptNeeded(): Promise<void> {
    await this.#review({ arrivedByMs: -Infinity, includesUnknown: false });
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    this.#cancelTick?.();
    await this.#reviews.run(() => Promise.resolve());
  }

  get #isClusterInSync(): boolean {
    const { store, clock } = this.#options;
    const { nodes, atMs } = this.#inSync;
    if (clock.nowMs() - atMs > inSyncValidMs || isRecovering(store.view.layout)) return false;
    return [...store.view.nodes.values()].every(({ id, state }) => {
      // A node that has been replaced stays in the view until the operator removes it.
      if (state === "down") return groupsOf(store.view, id).length === 0;
      return state === "up" && nodes.some(({ first, last }) => first <= id && id <= last);
    });
  }

  /** Finishes the inventory that the start has begun (`inventory.ts`). */
  async #compareSubdirectories(signal: AbortSignal): Promise<boolean> {
    const { chunks, jobs } = this.#options;
    while (chunks.subdirectoriesLeft > 0 && !signal.aborted) {
      if (await chunks.compareSubdirectory(signal)) this.#worker.wake();
      await jobs.get("inventory").spend(0, signal);
    }
    return await chunks.saveSummary();
  }

  async #work(): Promise<boolean> {
    const { chunks, periodMs } = this.#options;
    this.#isReviewOwed = true;
    await chunks.quarantine.ready();
    this.#reportArrivals();
    this.#reviewedAtMs = chunks.quarantine.timeMs;
    const arrivedByMs = this.#isClusterInSync ? this.#reviewedAtMs - periodMs : -Infinity;
    const { stranded } = await this.#review({ arrivedByMs, includesUnknown: false });
    this.#isReviewOwed = stranded > 0;
    return !this.#isReviewOwed;
  }

  #review(disposal: Disposal): Promise<{ readonly stranded: number }> {
    return this.#reviews.run(() =>
      (this.#lastReview = new QuarantineReview(this.#options, disposal, this.#stop.signal)).run(),
    );
  }

  /** Counts ticks instead of reading a clock, so neither a leap nor a suspended machine shortens the period. */
  async #tick(passedMs: number): Promise<void> {
    const { chunks, setAsideStores, periodMs, clock, log } = this.#options;
    const tickMs = Math.max(tickMsMin, periodMs / ticksPerPeriod);
    this.#cancelTick = clock.after(tickMs, () => void this.#tick(tickMs));
    try {
      this.#reportArrivals();
      if (!chunks.quarantine.isEmpty && this.#isClusterInSync) {
        await chunks.quarantine.advanceTime(passedMs);
        if (chunks.quarantine.timeMs - this.#reviewedAtMs >= periodMs / reviewsPerPeriod) this.#worker.wake();
      }
      if (setAsideStores) this.#stores = await setAsideStores.usage();
    } catch (error) {
      log.warn("quarantine.failed", { error });
    }
  }

  #reportArrivals(): void {
    const { chunks, events } = this.#options;
    const { files } = chunks.quarantine.usage;
    if (files > this.#reportedFiles) {
      const message = `chunk files that the records do not account for are in quarantine: ${files}`;
      events.notice("quarantine.filled", message, { chunks: files });
    }
    this.#reportedFiles = files;
  }

  async #empty(by: string | undefined): Promise<void> {
    const { store, refresh, setAsideStores, events } = this.#options;
    if (!this.usage) return;
    // The operator may already know that a node is down or that a recovery has begun. Without a SuperNode, nobody does.
    await refresh().catch(noop);
    if (isRecovering(store.view.layout) || this.#options.lostRecords.count > 0) {
      throw refused("the quarantine may hold the remains of lost files; run quorumfs recover finish first");
    }
    // What cannot be checked file by file goes only if the cluster lacks nothing.
    const includesUnknown = this.#isClusterInSync;
    await this.#review({ arrivedByMs: Infinity, includesUnknown });
    if (setAsideStores && this.#isClusterInSync) {
      await setAsideStores.remove();
      this.#stores = await setAsideStores.usage();
    }
    const fields = { left_bytes: this.usage?.bytes ?? 0, ...(by !== undefined && { by }) };
    events.notice("quarantine.emptied", `the quarantine was emptied; ${fields.left_bytes} bytes are left`, fields);
  }
}
