/**
 * Keeps this node's copies and shards what the chosen versions need (PROTOCOL.md, "Keeping chunks in place"). Notices
 * and comparisons only record debts; the work is done from those records, so it survives failures and restarts.
 */
import { Buffer } from "node:buffer";
import { holdersOf, type Route, unaryRoute } from "@quorumfs/core";
import { type CodingStatus, SyncServiceService } from "@quorumfs/proto";
import type { ClusterView } from "../../cluster/cluster-view.js";
import { ownerFromWire } from "../../store/chunks/chunk-wire.js";
import { votingCaller } from "../../vote/replica/caller.js";
import type { Worker } from "../../jobs/worker.js";
import type { Parts } from "../parts.js";
import { IntegrityRow } from "../scrub/integrity-row.js";
import { ChunkComparison, type ChunkComparisonOptions } from "./chunk-comparison.js";
import { ChunkDebts, type ChunkDebtsOptions } from "./chunk-debts.js";
import { FileDuties } from "./file-duties.js";
import { scheduleOwnerChecks } from "./owner-checks.js";
import { PlacementSweep, type PlacementSweepOptions } from "./placement-sweep.js";

export type ReconcilerOptions = ChunkDebtsOptions &
  PlacementSweepOptions &
  Pick<ChunkComparisonOptions, "context" | "isLocal"> &
  Parts<"store" | "run" | "summarizedSince" | "uploadLeaseMs">;

export interface ReconcilerStatus {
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

export class Reconciler {
  readonly routes: readonly Route[];
  readonly comparison: ChunkComparison;
  readonly #options: ReconcilerOptions;
  readonly #debts: ChunkDebts;
  readonly #sweep: PlacementSweep;
  readonly #duties: FileDuties;
  readonly #checkAllOwners: () => void;
  readonly #digestRebuilds: Worker;
  #areDigestsReady = false;

  constructor(options: ReconcilerOptions) {
    const { store, context, jobs } = options;
    const { owedFiles, ownerWalks: walks } = options.large;
    this.#options = options;
    this.comparison = new ChunkComparison({ ...options, owedFiles, isReady: () => this.#areDigestsReady });
    this.#debts = new ChunkDebts(options);
    this.#sweep = new PlacementSweep(options);
    this.#duties = new FileDuties({ ...options, owedFiles, walks });
    this.#checkAllOwners = scheduleOwnerChecks({ ...options, walks });
    this.#digestRebuilds = jobs
      .get("digests")
      .worker({ name: "chunk-digests", work: (signal) => this.#rebuild(signal) });
    store.onInstalled((view, before) => {
      this.#sweep.onView(view);
      if (!isWorthRetrying(view, before)) return;
      this.#debts.retryNow();
      this.#duties.retryNow();
    });
    const confirmRoute = unaryRoute(SyncServiceService.confirmNotices, async ({ notices }, call) => {
      votingCaller(call, context);
      for (const notice of notices) owedFiles.confirm({ ...notice, owner: ownerFromWire(notice.owner) });
      return {};
    });
    this.routes = [...this.comparison.routes, confirmRoute];
  }

  get status(): ReconcilerStatus {
    const { self, store, chunks } = this.#options;
    const { owed } = chunks;
    const { obstacles, fetch } = this.#debts;
    const hasLeft = self.member !== undefined && !holdersOf(store.view.layout).has(self.id);
    const lost = owed.count("lost");
    return {
      // The missing files are owed too, but a node that has lost them for good is not in sync either.
      owedChunks: Math.max(owed.count("owed"), chunks.lostChunks),
      isChecking: this.#duties.isPending,
      isHandingOver: owed.count("foreign") > 0 || (hasLeft && (this.#isScanning || owed.count("leavingBytes") > 0)),
      joinedBytes: fetch.joinedBytes,
      obstacle:
        obstacles.owed ||
        (obstacles.foreign && `cannot hand over its chunks: ${obstacles.foreign}`) ||
        (lost > 0 ? `no running DataNode has ${lost} of the chunks that belong here` : this.#duties.obstacle),
    };
  }

  /** Undefined while no bucket uses erasure coding. */
  get codingStatus(): CodingStatus | undefined {
    const isUsed = [...this.#options.store.view.buckets.values()].some(({ store }) => store);
    return isUsed ? { ...this.#debts.codingStatus, scanning: this.#isScanning } : undefined;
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

  /** Earlier releases do not update the digests. So they count only if a run has confirmed them since. */
  async #rebuild(signal: AbortSignal): Promise<boolean> {
    const { chunks, disk, run, summarizedSince, log } = this.#options;
    const lastRun = new IntegrityRow({ disk, log, name: "chunk-digests" });
    const isContinued = !this.#areDigestsReady && Number(lastRun.read()?.toString()) >= summarizedSince;
    if (!isContinued) {
      this.#sweep.restart();
      await chunks.rebuildDigests(signal);
      // Earlier releases record no debts either, and leave the KEEPs that all holders have missed to the next start.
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
