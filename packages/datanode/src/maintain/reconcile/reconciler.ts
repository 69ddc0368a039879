/**
 * Keeps this node's copies and shards what the chosen versions need (PROTOCOL.md, "Keeping chunks in place"). Notices
 * and comparisons only record debts; the work is done from those records, so it survives failures and restarts.
 */
import { Buffer } from "node:buffer";
import { type Disk, type Route, unaryRoute } from "@quorumfs/core";
import { SyncServiceService } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { ownerFromWire } from "../../store/chunks/chunk-wire.js";
import { votingCaller } from "../../vote/replica/caller.js";
import type { Worker } from "../../jobs/worker.js";
import { IntegrityRow } from "../scrub/integrity-row.js";
import { ChunkComparison, type ChunkComparisonOptions } from "./chunk-comparison.js";
import { ChunkDebts, type ChunkDebtsOptions } from "./chunk-debts.js";
import { FileDuties } from "./file-duties.js";
import { OwnerChecks } from "./owner-checks.js";

export interface ReconcilerOptions extends ChunkDebtsOptions, Pick<ChunkComparisonOptions, "context" | "isLocal"> {
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly chunks: ChunkStore;
  readonly disk: Disk;
  /** The incarnation of this run. */
  readonly run: number;
  readonly uploadLeaseMs: number;
}

export interface ReconcilerStatus {
  /** Chunks that this node lacks and another one has, or may have. */
  readonly owedChunks: number;
  /** Whether unfinished work may yet show that more is missing. */
  readonly isChecking: boolean;
  /** Explains to the user what blocks progress; empty if nothing does. */
  readonly obstacle: string;
}

export class Reconciler {
  readonly routes: readonly Route[];
  readonly comparison: ChunkComparison;
  readonly #options: ReconcilerOptions;
  readonly #debts: ChunkDebts;
  readonly #duties: FileDuties;
  readonly #ownerChecks: OwnerChecks;
  readonly #digestRebuilds: Worker;
  readonly #unsubscribe: () => void;
  #areDigestsReady = false;

  constructor(options: ReconcilerOptions) {
    const { store, context, jobs } = options;
    const { owedFiles, ownerWalks: walks } = options.large;
    this.#options = options;
    this.comparison = new ChunkComparison({ ...options, owedFiles, isReady: () => this.#areDigestsReady });
    this.#debts = new ChunkDebts(options);
    this.#duties = new FileDuties({ ...options, owedFiles, walks });
    this.#ownerChecks = new OwnerChecks({ ...options, walks });
    this.#digestRebuilds = jobs
      .get("digests")
      .worker({ name: "chunk-digests", work: (signal) => this.#rebuild(signal) });
    this.#unsubscribe = store.onInstalled((view, before) => {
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
    return {
      owedChunks: this.#options.chunks.owed.count("owed"),
      isChecking: this.#duties.isPending,
      obstacle: this.#debts.obstacle || this.#duties.obstacle,
    };
  }

  start(): void {
    for (const part of this.#parts) part.start();
  }

  /** Looks for what damage may have hidden from the digests. */
  onScrubbed(): void {
    this.#digestRebuilds.wake();
    this.#ownerChecks.checkAll();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await Promise.all(this.#parts.map((part) => part.close()));
  }

  get #parts() {
    return [this.#digestRebuilds, this.#debts, this.#duties, this.#ownerChecks];
  }

  /** Earlier releases do not update the digests. So each run records its number, and one that finds a gap rebuilds. */
  async #rebuild(signal: AbortSignal): Promise<boolean> {
    const { chunks, disk, run, log } = this.#options;
    const lastRun = new IntegrityRow({ disk, log, name: "chunk-digests" });
    const isContinued = !this.#areDigestsReady && lastRun.read()?.toString() === String(run - 1);
    if (!isContinued) {
      await chunks.rebuildDigests(signal);
      // Earlier releases record no debts either, and leave the KEEPs that all holders have missed to the next start.
      if (!this.#areDigestsReady && run > 1) this.#ownerChecks.checkAll();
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
  return [...view.nodes.values()].some(({ id, state }) => state === "up" && before.nodes.get(id)?.state !== "up");
}
