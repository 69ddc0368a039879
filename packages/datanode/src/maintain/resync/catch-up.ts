/**
 * Keeps this node up to date with the other replicas of its partitions: compares digests with each of them, lists the
 * records that differ, and fetches those that it lacks. It handles one peer at a time, and retries a failed one later.
 *
 * At the start, and after this node was considered down, differences are pulled at once. All other comparisons pull a
 * sub-range only if it differs twice, some seconds apart, because writes in flight also show as differences. They run:
 *
 * - when a peer has returned (it is still catching up itself),
 * - when a peer connects (it could not send its votes here until then),
 * - after a comparison that fetched something, until nothing is missing,
 * - and once a minute.
 */
import { setMaxListeners } from "node:events";
import { assignmentsOf, backOffMs, type CancelTimer, type NodeId, QuorumError } from "@quorumfs/core";
import { SyncState } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ClusterView } from "../../cluster/cluster-view.js";
import { SeenDifferences } from "./seen-differences.js";
import { type ComparedReplica, ReplicaComparison, type ReplicaComparisonOptions } from "./replica-comparison.js";

/** Default interval between comparisons when nothing else triggers one. */
export const compareEveryMsDefault = 60_000;

/** Delay before comparing with a peer that has returned. It starts by comparing with all its peers itself. */
const returnedMs = 10_000;

/**
 * Delay before comparing with a peer that has connected. It resumes sending votes once its stream is answered, so only
 * writes until then can be missing.
 */
const connectedMs = 1000;

/** A comparison can make the peer read all its records, so a flapping link triggers one at most this often. */
const connectedEveryMs = 10_000;

const retryBounds = { firstMs: 1000, longestMs: 60_000 };

/** The state of the catch-up, as reported in heartbeats. */
export interface CatchUpStatus {
  readonly state: SyncState;
  readonly behindRecords: number;
  readonly behindBytes: number;
  readonly remainingMs: number;
  /** When this node was last in sync; 0 if not since it started. */
  readonly inSyncAtMs: number;
  readonly obstacle: string;
}

export interface CatchUpOptions extends ReplicaComparisonOptions {
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  /** Asks the SuperNode for the newest view. Never throws. */
  readonly refresh: () => Promise<void>;
  /** Calls `listener` when another DataNode opens a vote stream to this one. Returns an unsubscribe function. */
  readonly onPeerConnected: (listener: (node: NodeId) => void) => () => void;
}

interface Replica extends ComparedReplica {
  dueMs: number;
  /**
   * When an extra comparison is due because the peer has connected; Infinity if none is planned or it has already
   * started.
   */
  extraMs: number;
  /** The earliest time of the next extra comparison. */
  extraFromMs: number;
  failures: number;
}

export class CatchUp {
  readonly #options: CatchUpOptions;
  readonly #stop = new AbortController();
  readonly #replicas = new Map<NodeId, Replica>();
  readonly #comparison: ReplicaComparison;
  readonly #unsubscribe: readonly (() => void)[];
  /** The comparison in progress. */
  #comparing: Promise<void> | undefined;
  #timer: CancelTimer | undefined;
  #isStarted = false;
  #inSyncAtMs = 0;
  #hasCaughtUp = false;

  constructor(options: CatchUpOptions) {
    const { store, digests, onPeerConnected } = options;
    this.#options = options;
    // Dozens of records may be settled at a time, and each adds a listener.
    setMaxListeners(0, this.#stop.signal);
    this.#comparison = new ReplicaComparison(options);
    this.#unsubscribe = [
      store.onInstalled((view, before) => this.#onViewChange(view, before)),
      digests.onCounted(() => this.#schedule()),
      onPeerConnected((node) => this.#onConnected(node)),
    ];
  }

  get status(): CatchUpStatus {
    return {
      state: this.#state,
      behindRecords: this.#comparison.progress.records,
      behindBytes: this.#comparison.progress.bytes,
      remainingMs: this.#comparison.progress.remainingMs,
      inSyncAtMs: this.#inSyncAtMs,
      obstacle: this.#comparison.obstacle,
    };
  }

  /** Whether this node has been in sync since it started, or since it was last considered down. */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  start(): void {
    this.#isStarted = true;
    this.#compareAllAtOnce();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#timer?.();
    await this.#comparing;
  }

  get #state(): SyncState {
    const live = this.#live;
    if (this.#comparison.progress.records > 0 || live.some(({ state }) => state === "lacking")) {
      return SyncState.SYNC_STATE_CATCHING_UP;
    }
    // Before `start`, no replica is known and none has been compared.
    const isKnown = this.#isStarted && this.#options.digests.isReady && live.every(({ state }) => state === "level");
    // A node whose peers are all down cannot know what it lacks.
    return isKnown && (live.length > 0 || this.#replicas.size === 0)
      ? SyncState.SYNC_STATE_IN_SYNC
      : SyncState.SYNC_STATE_COMPARING;
  }

  get #live(): readonly Replica[] {
    const { nodes } = this.#options.store.view;
    return [...this.#replicas.values()].filter(({ node }) => nodes.get(node)?.state === "up");
  }

  #compareAllAtOnce(): void {
    this.#hasCaughtUp = false;
    this.#replicas.clear();
    this.#updatePeers({ atOnce: true });
    this.#schedule();
  }

  /** Adds new replicas and removes former ones. */
  #updatePeers(options: { readonly atOnce: boolean }): void {
    const { store, isLocal, clock } = this.#options;
    const others = othersOf(store.view, isLocal);
    for (const node of this.#replicas.keys()) if (!others.has(node)) this.#replicas.delete(node);
    for (const node of others) {
      if (this.#replicas.has(node)) continue;
      const seen = new SeenDifferences();
      const unknown = {
        state: "unknown",
        isSecondLook: false,
        hasChunks: false,
        chunksLacked: undefined,
        extraMs: Infinity,
        extraFromMs: -Infinity,
        failures: 0,
      } as const;
      this.#replicas.set(node, { node, ...unknown, dueMs: clock.nowMs(), seen, ...options });
    }
  }

  #onViewChange(view: ClusterView, before: ClusterView): void {
    if (!this.#isStarted) return;
    const { isLocal } = this.#options;
    const isBack = (node: NodeId) => {
      const [now, was] = [view.nodes.get(node), before.nodes.get(node)];
      return now?.state === "up" && was !== undefined && (was.state !== "up" || was.incarnation !== now.incarnation);
    };
    if ([...view.nodes.keys()].some((node) => isLocal(node) && isBack(node))) {
      this.#compareAllAtOnce();
      return;
    }
    // A new layout needs no immediate comparison, since moved partitions were copied from all their holders. A
    // comparison under an older layout fails and is repeated.
    if (view.layoutNumber !== before.layoutNumber) this.#updatePeers({ atOnce: before.layoutNumber === 0 });
    for (const replica of this.#replicas.values()) if (isBack(replica.node)) this.#onReturned(replica);
    this.#schedule();
  }

  #onReturned(replica: Replica): void {
    const nowMs = this.#options.clock.nowMs();
    replica.seen.forget();
    replica.failures = 0;
    replica.dueMs = replica.state === "unknown" ? nowMs : nowMs + returnedMs;
    replica.extraMs = Infinity;
    replica.extraFromMs = replica.dueMs;
  }

  #onConnected(node: NodeId): void {
    const replica = this.#replicas.get(node);
    if (replica?.extraMs !== Infinity) return;
    replica.extraMs = Math.max(this.#options.clock.nowMs() + connectedMs, replica.extraFromMs);
    replica.extraFromMs = replica.extraMs + connectedEveryMs;
    this.#schedule();
  }

  /** Starts the next comparison, or schedules it. */
  #schedule(): void {
    const { clock, digests, log } = this.#options;
    this.#timer?.();
    this.#timer = undefined;
    if (this.#comparing || this.#stop.signal.aborted || !this.#isStarted || !digests.isReady) return;
    const next = this.#next();
    if (!next) return;
    const delayMs = dueMsOf(next) - clock.nowMs();
    if (delayMs > 0) {
      this.#timer = clock.after(delayMs, () => this.#schedule());
      return;
    }
    this.#comparing = this.#compareWith(next, this.#stop.signal)
      .catch((error: unknown) => log.error("catch-up.stopped", { error }))
      .finally(() => {
        this.#comparing = undefined;
        this.#comparison.progress.end();
        this.#schedule();
      });
  }

  #next(): Replica | undefined {
    const { nodes } = this.#options.store.view;
    let next: Replica | undefined;
    for (const replica of this.#replicas.values()) {
      if (nodes.get(replica.node)?.state === "down") continue;
      if (!next || dueMsOf(replica) < dueMsOf(next)) next = replica;
    }
    return next;
  }

  async #compareWith(replica: Replica, signal: AbortSignal): Promise<void> {
    const { clock, log, refresh } = this.#options;
    const { node } = replica;
    if (replica.extraMs <= clock.nowMs()) replica.extraMs = Infinity;
    try {
      const delayMs = await this.#comparison.compare(replica, signal);
      replica.failures = 0;
      replica.dueMs = clock.nowMs() + delayMs;
      this.#noteIfInSync();
    } catch (thrown) {
      if (signal.aborted) return;
      const { code, message: reason } = QuorumError.from(thrown);
      log.debug("catch-up.peer-failed", { peer: node, code, reason });
      replica.dueMs = clock.nowMs() + this.#retryMs(replica);
      replica.failures += 1;
      // The peer has a newer layout than this node.
      if (code === "precondition_failed") await refresh();
    }
  }

  #retryMs({ failures }: Replica): number {
    return backOffMs(failures + 1, retryBounds, this.#options.random);
  }

  #noteIfInSync(): void {
    if (this.#live.length === 0 || !this.#live.every(({ state }) => state === "level")) return;
    this.#comparison.obstacle = "";
    this.#hasCaughtUp = true;
    this.#inSyncAtMs = Math.trunc(this.#options.clock.wallMs());
  }
}

function dueMsOf({ dueMs, extraMs }: Replica): number {
  return Math.min(dueMs, extraMs);
}

/** The other replicas of this node's partitions. */
function othersOf(view: ClusterView, isLocal: (node: NodeId) => boolean): ReadonlySet<NodeId> {
  const own = assignmentsOf(view.layout).filter(({ nodes }) => nodes.some(isLocal));
  return new Set(own.flatMap(({ nodes }) => nodes).filter((node) => !isLocal(node)));
}
