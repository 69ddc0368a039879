/**
 * Runs the reconciler and all that finds tasks for it: comparisons with other holders, sweeps after a change of
 * placement, and checks of files. Sums up the tasks as this node's status.
 */
import { Buffer } from "node:buffer";
import { holdersOf, type Route, shardGroups, unaryRoute } from "@quorumfs/core";
import { type CodingStatus, type DegradedChunks, SyncServiceService } from "@quorumfs/proto";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { Worker } from "../../jobs/worker.js";
import { ownerFromWire } from "../../store/chunks/chunk-wire.js";
import { groupOf } from "../../store/chunks/kept-digests.js";
import { votingCaller } from "../../vote/replica/caller.js";
import { IntegrityRow } from "../scrub/integrity-row.js";
import { ChunkComparison, type ChunkComparisonOptions } from "./chunk-comparison.js";
import { FileTasks, scheduleOwnerChecks } from "./file-tasks.js";
import { PlacementSweep, type PlacementSweepOptions } from "./placement-sweep.js";
import { Reconciler, type ReconcilerOptions } from "./reconciler.js";

export interface ChunkUpkeepOptions
  extends ReconcilerOptions, PlacementSweepOptions, Pick<ChunkComparisonOptions, "context" | "isLocal"> {
  readonly uploadLeaseMs: number;
  /** The incarnation of this run. */
  readonly run: number;
  /** See `Identity.summarizedSince`. */
  readonly summarizedSince: number;
}

export interface ChunkUpkeepStatus {
  /** Chunks that this node lacks and another one has, or may have. */
  readonly owedChunks: number;
  /** Whether unfinished work may yet show that more is missing. */
  readonly isChecking: boolean;
  /** Whether copies or shards may be here that another node needs before this one can leave. */
  readonly isHandingOver: boolean;
  readonly joinedBytes: number;
  /** Explains to the user what blocks progress; empty if nothing does. */
  readonly obstacle: string;
}

export class ChunkUpkeep {
  readonly routes: readonly Route[];
  readonly comparison: ChunkComparison;
  readonly #options: ChunkUpkeepOptions;
  readonly #reconciler: Reconciler;
  readonly #sweep: PlacementSweep;
  readonly #fileTasks: FileTasks;
  readonly #checkAllOwners: () => void;
  readonly #digestRebuilds: Worker;
  #areDigestsReady = false;

  constructor(options: ChunkUpkeepOptions) {
    const { store, context, owedFiles, jobs } = options;
    this.#options = options;
    this.comparison = new ChunkComparison({ ...options, isReady: () => this.#areDigestsReady });
    this.#reconciler = new Reconciler(options);
    this.#sweep = new PlacementSweep(options);
    this.#fileTasks = new FileTasks(options);
    this.#checkAllOwners = scheduleOwnerChecks(options);
    this.#digestRebuilds = jobs
      .get("digests")
      .worker({ name: "chunk-digests", work: (signal) => this.#rebuild(signal) });
    const { owed } = options.chunks;
    jobs
      .get("chunks")
      .watch(() => ({ items: owed.count("owed") + owed.count("listed") + owed.count("degradedChunks") }));
    jobs.get("leaving").watch(() => ({ items: owed.count("foreign") }));
    jobs.get("coding").watch(() => ({ bytes: owed.count("convertingBytes") }));
    store.onInstalled((view, before) => {
      this.#sweep.onView(view);
      if (!isWorthRetrying(view, before)) return;
      this.#reconciler.retryNow();
      this.#fileTasks.retryNow();
    });
    const confirmRoute = unaryRoute(SyncServiceService.confirmNotices, async ({ notices }, call) => {
      votingCaller(call, context);
      for (const notice of notices) owedFiles.confirm({ ...notice, owner: ownerFromWire(notice.owner) });
      return {};
    });
    this.routes = [...this.comparison.routes, confirmRoute];
  }

  get status(): ChunkUpkeepStatus {
    const { self, store, chunks } = this.#options;
    const { owed } = chunks;
    const { obstacles, fetch } = this.#reconciler;
    const hasLeft = self.member !== undefined && !holdersOf(store.view.layout).has(self.id);
    const lost = owed.count("lost");
    return {
      // The missing files are owed too, but a node that has lost them for good is not in sync either.
      owedChunks: Math.max(owed.count("owed"), chunks.lostChunks),
      isChecking: this.#fileTasks.isPending,
      isHandingOver: owed.count("foreign") > 0 || (hasLeft && (this.#isScanning || owed.count("leavingBytes") > 0)),
      joinedBytes: fetch.joinedBytes,
      obstacle:
        obstacles.owed ||
        (obstacles.foreign && `cannot hand over its chunks: ${obstacles.foreign}`) ||
        (lost > 0 ? `no running DataNode has ${lost} of the chunks that belong here` : this.#fileTasks.obstacle),
    };
  }

  /** Undefined while no bucket uses erasure coding. */
  get codingStatus(): CodingStatus | undefined {
    const { store, chunks, jobs, clock } = this.#options;
    if (![...store.view.buckets.values()].some((bucket) => bucket.store)) return undefined;
    const { owed } = chunks;
    const oldestSecond = [...owed.groups("conversions").keys()].reduce((a, b) => Math.min(a, b), Infinity);
    return {
      ...chunks.pieces.usage(),
      waitingBytes: owed.count("waitingBytes"),
      convertingBytes: owed.count("convertingBytes"),
      leavingBytes: owed.count("leavingBytes"),
      backlogMs: Math.max(1, Math.ceil(clock.wallMs() - oldestSecond * 1000)),
      degraded: this.#degraded(),
      doneBytes: this.#reconciler.delivery.doneBytes,
      bytesPerSecond: jobs.get("coding").status.bytesPerSecond + jobs.get("chunks").status.bytesPerSecond,
      obstacle: this.#reconciler.obstacles.coding,
      scanning: this.#isScanning,
    };
  }

  /** Whether no copy of a partition that has moved away still has to go. */
  hasHandedOver(partition: number): boolean {
    return !this.#sweep.isPending && !this.#options.chunks.owed.groups("foreign").has(partition);
  }

  /** Looks for what damage may have hidden from the digests. */
  onScrubbed(): void {
    this.#digestRebuilds.wake();
    this.#checkAllOwners();
  }

  get #isScanning(): boolean {
    return this.#sweep.isPending || this.#options.chunks.owed.count("swept") > 0;
  }

  /** Shards on a node that is down make no task, so the first of their holders that is not reports whole partitions. */
  #degraded(): DegradedChunks[] {
    const { self, store, chunks } = this.#options;
    const { owed, digests, pieces } = chunks;
    const { shards, shardBytes } = pieces.usage();
    const groups = new Map<number, DegradedChunks>();
    const add = (spare: number, count: number, bytes: number) => {
      const before = groups.get(spare) ?? { chunks: 0, bytes: 0 };
      if (count > 0)
        groups.set(spare, { spare, chunks: before.chunks + count, bytes: before.bytes + Math.round(bytes) });
    };
    for (const [spare, count] of owed.groups("degradedChunks"))
      add(spare, count, owed.groups("degradedBytes").get(spare) ?? 0);
    for (const table of store.view.shardTables) {
      const { scheme } = table;
      for (const [partition, holders] of shardGroups(table).entries()) {
        const left = holders.filter((node) => store.view.nodes.get(node)?.state !== "down");
        if (!scheme || left.length === holders.length || left[0] !== self.id) continue;
        const count = digests.countOf(groupOf(scheme, partition)) / holders.filter((node) => node === self.id).length;
        add(Math.max(-1, left.length - scheme.data), Math.ceil(count), (count * scheme.data * shardBytes) / shards);
      }
    }
    return [...groups.values()].sort((a, b) => a.spare - b.spare);
  }

  /** The digests count only if a run has confirmed them since `summarizedSince`. */
  async #rebuild(signal: AbortSignal): Promise<boolean> {
    const { chunks, disk, run, summarizedSince, log } = this.#options;
    const lastRun = new IntegrityRow({ disk, log, name: "chunk-digests" });
    const isContinued = !this.#areDigestsReady && Number(lastRun.read()?.toString()) >= summarizedSince;
    if (!isContinued) {
      this.#sweep.restart();
      await chunks.rebuildDigests(signal);
      // Tasks may be missing too, and with them the KEEPs that all holders have missed.
      if (!this.#areDigestsReady && run > 1) this.#checkAllOwners();
    }
    if (signal.aborted) return false;
    this.#areDigestsReady = true;
    await disk.commit([lastRun.write(Buffer.from(String(run)))]);
    return true;
  }
}

/** Whether a node has come up or the layout has changed, so that failed work may now succeed. */
export function isWorthRetrying(view: ClusterView, before: ClusterView): boolean {
  if (view.layoutNumber !== before.layoutNumber) return true;
  return [...view.nodes.values()].some(({ id, state, incarnation }) => {
    const earlier = before.nodes.get(id);
    return state === "up" && (earlier?.state !== "up" || earlier.incarnation !== incarnation);
  });
}
