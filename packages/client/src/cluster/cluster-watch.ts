import {
  CancelScope,
  type Clock,
  continues,
  isDataNodeTooOld,
  type Log,
  Notifier,
  pause,
  positionOf,
  QuorumError,
  type Random,
  tooOldError,
} from "@quorumfs/core";
import {
  type Cluster,
  ClusterServiceService,
  LoadDetail,
  type Loads,
  type Node,
  NodeRole,
  type WatchLayoutResponse,
} from "@quorumfs/proto";
import { backoffMs } from "../retry/backoff.js";
import type { Relay } from "../routing/node-route.js";
import type { ClusterCache } from "./cluster-cache.js";
import { ClusterView } from "./cluster-view.js";
import { type ControlPlane, noSuperNodeError } from "./control-plane.js";

// Load reports arrive about once a second. After this much silence, the SuperNode or its connection is hung.
const silenceMaxMs = 10_000;
// A live SuperNode answers within this time; after it, the cached view is used if there is one.
const cacheFallbackMs = 1_000;

export interface ClusterWatchOptions {
  readonly control: ControlPlane;
  readonly endpoints: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Stores the newest view; by default it is not stored. */
  readonly cache?: ClusterCache | undefined;
  readonly onView: (view: ClusterView) => void;
  readonly onLoads: (loads: Loads) => void;
}

/**
 * Keeps the client's view of the cluster up to date, from the SuperNode's stream of updates. While no SuperNode
 * answers, the last view stays in use, so reads and writes continue.
 */
export class ClusterWatch {
  readonly #options: ClusterWatchOptions;
  readonly #abort = new AbortController();
  #view: ClusterView | undefined;
  #relay: Relay | undefined;
  /** The view from the cache file, used if no SuperNode answers. */
  #cachedCluster: Cluster | undefined;
  /** Whether the view comes from the cache file and no SuperNode has confirmed it yet. */
  #isViewFromCache = false;
  #isDisconnected = false;
  #lastError: QuorumError | undefined;
  readonly #changed = new Notifier();
  #running: Promise<void> | undefined;

  constructor(options: ClusterWatchOptions) {
    this.#options = options;
  }

  /** The last view; undefined only before {@link start} has resolved. */
  get view(): ClusterView | undefined {
    return this.#view;
  }

  /** Whether a SuperNode keeps the view up to date. */
  get isLive(): boolean {
    return !this.#isDisconnected && !this.#isViewFromCache;
  }

  /** Undefined unless the SuperNode passes connections on to the DataNodes. */
  get relay(): Relay | undefined {
    return this.#relay;
  }

  /**
   * Resolves with the first view: the SuperNode's, or that of the cache if no SuperNode answers.
   *
   * @throws QuorumError `unavailable` if there is none within `timeoutMs`
   */
  async start(timeoutMs: number, signal?: AbortSignal): Promise<ClusterView> {
    const cached = await this.#options.cache?.load();
    this.#cachedCluster = cached && tooOldNodeOf(cached) ? undefined : cached;
    // The channel gets the cached SuperNode addresses, but not the cached cluster id: a SuperNode that answers
    // overrides the cache, even if it belongs to another cluster.
    this.#options.control.channel.learn({ superNodes: cached?.superNodes });
    this.#running ??= this.#run();
    const waitMs = this.#cachedCluster ? Math.min(timeoutMs, cacheFallbackMs) : timeoutMs;
    using wait = new CancelScope(signal).abortAfter(this.#options.clock, waitMs);
    await this.#changed.next(wait);
    if (signal?.aborted) throw new QuorumError({ code: "cancelled", message: "connecting was cancelled" });
    this.#useCached();
    if (this.#view) return this.#view;
    // The SuperNode is reachable, and a retry would be refused too.
    if (this.#lastError?.code === "permission_denied") throw this.#lastError;
    throw noSuperNodeError(this.#options.endpoints, this.#lastError);
  }

  /** Resolves with the view's revision once that is not this one, or the signal is aborted. */
  async nextRevision(known: number, signal: AbortSignal): Promise<number> {
    while ((this.#view?.revision ?? known) === known && !signal.aborted) await this.#changed.next(signal);
    return this.#view?.revision ?? known;
  }

  /** Takes a later view from a DataNode, while no SuperNode is in reach. */
  adopt(cluster: Cluster): void {
    const { control, cache, log } = this.#options;
    const own = this.#view?.position;
    const isLater = cluster.clusterId === own?.clusterId && cluster.revision > own.revision && continues(cluster, own);
    if (!isLater || this.#abort.signal.aborted) return;
    log.info("cluster.followed-neighbour", { revision: cluster.revision });
    control.channel.learn({ superNodes: cluster.superNodes });
    this.#install(new ClusterView(cluster));
    cache?.save(cluster);
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#options;
    for (let round = 1; !this.#abort.signal.aborted; round += 1) {
      const startedAtMs = clock.nowMs();
      try {
        await this.#follow();
      } catch (thrown) {
        this.#onDisconnected(QuorumError.from(thrown));
      }
      // A stream that lasted this long was working, so the back-off starts over.
      if (clock.nowMs() - startedAtMs > silenceMaxMs) round = 1;
      await pause(clock, backoffMs(round, random), this.#abort.signal);
    }
  }

  /** Applies updates until the stream breaks; it never ends normally. */
  async #follow(): Promise<never> {
    const { control, clock } = this.#options;
    using attempt = new CancelScope(this.#abort.signal).abortAfter(clock, silenceMaxMs);
    const position = this.#cachedCluster ? positionOf(this.#cachedCluster) : this.#view?.position;
    // Revision 0 means that we have none. A cached view counts as none until a SuperNode has confirmed it.
    const updates = control.channel.serverStream(
      ClusterServiceService.watchLayout,
      {
        revision: this.#isViewFromCache ? 0 : (this.#view?.revision ?? 0),
        position,
        loads: LoadDetail.LOAD_DETAIL_ROUTING,
      },
      { signal: attempt },
    );
    for await (const { update, relayPort } of updates) {
      attempt.abortAfter(clock, silenceMaxMs);
      if (update?.$case === "cluster")
        this.#relay = relayPort === undefined ? undefined : { address: control.channel.address, ownPort: relayPort };
      this.#applyUpdate(update);
    }
    throw new QuorumError({ code: "unavailable", message: "the SuperNode closed the connection" });
  }

  #applyUpdate(update: WatchLayoutResponse["update"]): void {
    const { log, onLoads } = this.#options;
    if (this.#isDisconnected) {
      this.#isDisconnected = false;
      log.info("cluster.found", {});
    }
    switch (update?.$case) {
      case "loads":
        onLoads(update.value);
        return;
      case "cluster":
        this.#applyCluster(update.value);
        return;
      case undefined:
        return;
    }
  }

  #applyCluster(cluster: Cluster): void {
    const { control, log, cache } = this.#options;
    const tooOld = tooOldNodeOf(cluster);
    if (tooOld) throw tooOldError(`the DataNode at ${tooOld.address}`, "permission_denied");
    const view = new ClusterView(cluster);
    const previous = this.#view;
    const isOtherCluster = previous !== undefined && view.clusterId !== previous.clusterId;
    if (isOtherCluster && !this.#isViewFromCache) {
      const message = `the SuperNode now belongs to a different cluster: ${view.clusterId} instead of ${previous.clusterId}`;
      throw new QuorumError({ code: "permission_denied", message });
    }
    if (isOtherCluster)
      log.warn("cluster.cache-ignored", { reason: `the SuperNode belongs to cluster ${view.clusterId}` });
    // Ignore a SuperNode that was restored from an old state.
    else if (previous && view.layout < previous.layout) return;
    // Ignore a deposed leader too. `superNodes` is absent if the cluster has only ever had one SuperNode.
    else if (previous && !this.#isViewFromCache && cluster.superNodes && view.revision < previous.revision) return;
    control.channel.learn(cluster);
    this.#isViewFromCache = false;
    this.#install(view);
    if (view.layout > 0) cache?.save(cluster);
  }

  #install(view: ClusterView): void {
    this.#view = view;
    this.#cachedCluster = undefined;
    this.#options.onView(view);
    this.#changed.announce();
  }

  #useCached(): void {
    if (!this.#cachedCluster || this.#view || this.#abort.signal.aborted) return;
    this.#isViewFromCache = true;
    const { clusterId, revision } = this.#cachedCluster;
    const error = this.#lastError?.message ?? "no SuperNode has answered yet";
    this.#options.log.warn("cluster.cached", { clusterId, revision, error });
    this.#install(new ClusterView(this.#cachedCluster));
  }

  #onDisconnected(error: QuorumError): void {
    if (this.#abort.signal.aborted) return;
    this.#lastError = error;
    this.#useCached();
    if (error.code === "permission_denied" && !this.#view) this.#changed.announce();
    if (this.#isDisconnected) return;
    this.#isDisconnected = true;
    if (this.#view && !this.#isViewFromCache) this.#options.log.warn("cluster.lost", { error: error.message });
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#abort.abort();
    await this.#running;
    await this.#options.cache?.settled();
  }
}

/** Such a node would ignore parts of our requests, such as that a file has to stay encrypted. */
function tooOldNodeOf({ nodes }: Cluster): Node | undefined {
  return nodes.find((node) => node.role !== NodeRole.NODE_ROLE_LOST && isDataNodeTooOld(node));
}
