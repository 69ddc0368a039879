/**
 * Keeps this node up to date with the other replicas of its partitions: compares digests with each of them, lists the
 * records that differ, and fetches those that it lacks. Chunks that differ are left to the reconciler as tasks. It
 * handles one peer at a time, and retries a failed one later.
 *
 * At the start, and after this node may have been considered down (which a new leader cannot rule out), differences are
 * pulled at once. All other comparisons pull a sub-range only if it differs twice, some seconds apart, because writes
 * in flight also show as differences. They run:
 *
 * - when votes of a peer may have been missed, as before it returned or connected; until then, this node is not in sync,
 * - after a comparison that fetched something, until nothing is missing,
 * - and once a minute.
 */
import { assignmentsOf, backOffMs, type NodeId, noop, QuorumError, shardGroups } from "@quorumfs/core";
import { SyncState, type SyncStatus } from "@quorumfs/proto";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { Worker } from "../../jobs/worker.js";
import type { Voting } from "../../vote/vote.js";
import { ComparedChunks } from "../reconcile/chunk-comparison.js";
import { type ComparedReplica, ReplicaComparison, type ReplicaComparisonOptions } from "./replica-comparison.js";
import { SeenDifferences } from "./seen-differences.js";

/** Default interval between comparisons when nothing else triggers one. */
export const compareEveryMsDefault = 60_000;

/** Delay before comparing with a peer whose heartbeat was late. It may be overloaded. */
const delayAfterSuspicionMs = 10_000;

/**
 * Delay before comparing with a peer that has connected. It resumes sending votes once its stream is answered, so only
 * writes until then can be missing.
 */
const delayAfterConnectMs = 1000;

/** A comparison can make the peer read all its records, so a flapping link triggers one at most this often. */
const connectIntervalMsMin = 10_000;

const retryBounds = { firstMs: 1000, longestMs: 60_000 };

export interface CatchUpOptions extends ReplicaComparisonOptions {
  readonly refresh: () => Promise<void>;
  readonly onVotesMissed: Voting["onVotesMissed"];
  readonly diskFault: () => string | undefined;
}

interface ScheduledReplica extends ComparedReplica {
  dueMs: number;
  /**
   * When an extra comparison is due because votes may have been missed; Infinity if none is planned or it has already
   * started.
   */
  extraDueMs: number;
  /** The earliest time of the next extra comparison. */
  extraNotBeforeMs: number;
  /** Whether the last comparison proves nothing any more, and the extra one has yet to start. */
  isOutdated: boolean;
  failures: number;
}

export class CatchUp {
  readonly #options: CatchUpOptions;
  readonly #worker: Worker;
  readonly #replicas = new Map<NodeId, ScheduledReplica>();
  readonly #comparison: ReplicaComparison;
  #isStarted = false;
  #inSyncAtMs = 0;
  #hasCaughtUp = false;

  constructor(options: CatchUpOptions) {
    const { store, digests, onVotesMissed } = options;
    this.#options = options;
    this.#worker = options.jobs.get("catch-up").worker({ work: (signal) => this.#compareIfDue(signal) });
    this.#comparison = new ReplicaComparison(options);
    store.onInstalled((view, before) => this.#onViewChange(view, before));
    digests.onRebuilt = () => this.#worker.wake();
    onVotesMissed((node) => this.#onVotesMissed(node));
  }

  get status(): Pick<
    SyncStatus,
    "state" | "behindRecords" | "behindBytes" | "remainingMs" | "inSyncAtMs" | "obstacle"
  > {
    return {
      state: this.#state,
      behindRecords: this.#comparison.left.items,
      behindBytes: this.#comparison.left.bytes,
      remainingMs: this.#options.jobs.get("catch-up").status.remainingMs,
      inSyncAtMs: this.#inSyncAtMs,
      obstacle: this.#options.diskFault() ?? this.#comparison.obstacle,
    };
  }

  /** Whether this node has been in sync since it started, or since it was last considered down. */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  start(): void {
    this.#isStarted = true;
    this.#restartComparisons();
  }

  get #state(): SyncState {
    const liveReplicas = this.#liveReplicas;
    if (this.#comparison.left.items > 0 || liveReplicas.some(({ state }) => state === "lacking")) {
      return SyncState.SYNC_STATE_CATCHING_UP;
    }
    // Before `start`, no replica is known and none has been compared. Without replicas, digests would prove nothing.
    const isAllCompared =
      this.#isStarted &&
      (this.#options.digests.isReady || this.#replicas.size === 0) &&
      this.#options.diskFault() === undefined &&
      liveReplicas.every(({ state, isOutdated }) => state === "in-sync" && !isOutdated);
    // A node whose peers are all down cannot know what it lacks.
    return isAllCompared && (liveReplicas.length > 0 || this.#replicas.size === 0)
      ? SyncState.SYNC_STATE_IN_SYNC
      : SyncState.SYNC_STATE_COMPARING;
  }

  get #liveReplicas(): readonly ScheduledReplica[] {
    const { nodes } = this.#options.store.view;
    return [...this.#replicas.values()].filter(({ node }) => nodes.get(node)?.state === "up");
  }

  #restartComparisons(): void {
    this.#hasCaughtUp = false;
    this.#replicas.clear();
    this.#updatePeers({ skipConfirmation: true });
    this.#worker.wake();
  }

  /** Adds new replicas and removes former ones. */
  #updatePeers(options: { readonly skipConfirmation: boolean }): void {
    const { store, isLocal, clock } = this.#options;
    const peers = peersOf(store.view, isLocal);
    for (const node of this.#replicas.keys()) if (!peers.has(node)) this.#replicas.delete(node);
    for (const node of peers) {
      if (this.#replicas.has(node)) continue;
      const seenDifferences = new SeenDifferences();
      const chunks = new ComparedChunks();
      const initialState = {
        state: "unknown",
        isRecheck: false,
        hasPulledRecent: false,
        extraDueMs: Infinity,
        extraNotBeforeMs: -Infinity,
        isOutdated: false,
        failures: 0,
      } as const;
      this.#replicas.set(node, { node, ...initialState, dueMs: clock.nowMs(), seenDifferences, chunks, ...options });
    }
  }

  #onViewChange(view: ClusterView, before: ClusterView): void {
    if (!this.#isStarted) return;
    const { isLocal } = this.#options;
    const hasReturned = (node: NodeId) => {
      const [current, previous] = [view.nodes.get(node), before.nodes.get(node)];
      if (current?.state !== "up" || previous === undefined) return false;
      // A node that is cut off, or whose disk hangs, may never install a view in which it is down.
      if (isLocal(node) && previous.stateSinceMs !== current.stateSinceMs) return true;
      return previous.state !== "up" || previous.incarnation !== current.incarnation;
    };
    if ([...view.nodes.keys()].some((node) => isLocal(node) && hasReturned(node))) {
      this.#restartComparisons();
      return;
    }
    // A new layout needs no immediate comparison, since moved partitions were copied from all their holders. A
    // comparison under an older layout fails and is repeated. This node's first layout, after number 0, counts as a
    // start. Shard tables and members also change without a new layout.
    this.#updatePeers({ skipConfirmation: before.layoutNumber === 0 });
    for (const replica of this.#replicas.values()) {
      if (!hasReturned(replica.node)) continue;
      const previous = before.nodes.get(replica.node);
      const isSameRun = previous?.incarnation === view.nodes.get(replica.node)?.incarnation;
      this.#onReturned(replica, { wasOnlySuspect: isSameRun && previous?.state === "suspect" });
    }
    this.#worker.wake();
  }

  #onReturned(replica: ScheduledReplica, { wasOnlySuspect }: { readonly wasOnlySuspect: boolean }): void {
    const nowMs = this.#options.clock.nowMs();
    replica.failures = 0;
    // A peer whose heartbeat was late has gone on sending votes. What this node has found or missed still holds.
    if (wasOnlySuspect) {
      const dueMs = replica.state === "unknown" ? nowMs : nowMs + delayAfterSuspicionMs;
      if (!replica.isRecheck) replica.dueMs = Math.min(replica.dueMs, dueMs);
      return;
    }
    replica.seenDifferences.forget();
    replica.chunks.seen.forget();
    replica.isRecheck = false;
    // It may have votes that never got here. If it connects only after this comparison, the next one need not wait.
    replica.isOutdated = true;
    replica.extraDueMs = nowMs + delayAfterConnectMs;
    replica.extraNotBeforeMs = -Infinity;
    replica.dueMs = replica.state === "unknown" ? nowMs : replica.extraDueMs;
  }

  #onVotesMissed(node: NodeId): void {
    const replica = this.#replicas.get(node);
    if (!replica) return;
    replica.isOutdated = true;
    if (replica.extraDueMs !== Infinity) return;
    replica.extraDueMs = Math.max(this.#options.clock.nowMs() + delayAfterConnectMs, replica.extraNotBeforeMs);
    replica.extraNotBeforeMs = replica.extraDueMs + connectIntervalMsMin;
    this.#worker.wake();
  }

  async #compareIfDue(signal: AbortSignal): Promise<boolean> {
    const next = this.#nextDueReplica();
    if (!next || !this.#options.digests.isReady) return true;
    const delayMs = dueMsOf(next) - this.#options.clock.nowMs();
    if (delayMs > 0) this.#worker.wakeWithin(delayMs);
    else await this.#compareWith(next, signal).finally(() => this.#worker.wake());
    return true;
  }

  #nextDueReplica(): ScheduledReplica | undefined {
    const { nodes } = this.#options.store.view;
    let next: ScheduledReplica | undefined;
    for (const replica of this.#replicas.values()) {
      if (nodes.get(replica.node)?.state === "down") continue;
      if (!next || dueMsOf(replica) < dueMsOf(next)) next = replica;
    }
    return next;
  }

  async #compareWith(replica: ScheduledReplica, signal: AbortSignal): Promise<void> {
    const { jobs, clock, random, log, refresh } = this.#options;
    const { node } = replica;
    if (replica.extraDueMs <= clock.nowMs()) {
      replica.extraDueMs = Infinity;
      if (replica.isOutdated && replica.state === "in-sync") replica.state = "unknown";
      replica.isOutdated = false;
      // It may be the first to see a missed vote, and must then be followed by a recheck, even if it is one itself.
      replica.isRecheck = false;
    }
    try {
      const delayMs = await this.#comparison.compare(replica, signal);
      replica.failures = 0;
      replica.dueMs = clock.nowMs() + delayMs;
      this.#recordIfInSync();
    } catch (thrown) {
      if (signal.aborted) return;
      const { code, message: reason } = QuorumError.from(thrown);
      // A peer that is starting or stopping fails once or twice.
      if (replica.state === "lacking" || replica.failures >= 2) {
        jobs.get("catch-up").fail(`${this.#options.store.view.nameOf(node)}: ${this.#comparison.obstacle || reason}`);
        if (replica.state === "in-sync") replica.state = "unknown";
      }
      log.debug("catch-up.peer-failed", { peer: node, code, reason });
      replica.dueMs = clock.nowMs() + backOffMs(replica.failures + 1, retryBounds, random);
      replica.failures += 1;
      // The peer has a newer layout than this node.
      if (code === "precondition_failed") await refresh().catch(noop);
    }
  }

  #recordIfInSync(): void {
    if (this.#liveReplicas.length === 0 || !this.#liveReplicas.every(({ state }) => state === "in-sync")) return;
    this.#comparison.obstacle = "";
    this.#hasCaughtUp = true;
    this.#inSyncAtMs = Math.trunc(this.#options.clock.wallMs());
  }
}

function dueMsOf({ dueMs, extraDueMs }: ScheduledReplica): number {
  return Math.min(dueMs, extraDueMs);
}

/**
 * The other holders of this node's partitions: their replicas, and the holders of their shards. The table of a scheme
 * that is no longer used is never planned again, so it may name nodes that have left.
 */
function peersOf(view: ClusterView, isLocal: (node: NodeId) => boolean): ReadonlySet<NodeId> {
  const groups = [...assignmentsOf(view.layout).map(({ nodes }) => nodes), ...view.shardTables.flatMap(shardGroups)];
  const holders = groups.flatMap((nodes) => (nodes.some(isLocal) ? nodes : []));
  return new Set(holders.filter((node) => !isLocal(node) && view.hasNode(node)));
}
