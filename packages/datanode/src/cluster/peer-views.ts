import { type Clock, type Log, type NodeId, QuorumError, within } from "@quorumfs/core";
import { type Cluster, MaintenanceServiceService } from "@quorumfs/proto";
import type { Peers } from "./peers.js";
import type { ClusterStore } from "./cluster-store.js";

// How long to wait for the SuperNode before asking peers. A healthy one answers within milliseconds, and a hung one
// must not delay votes.
const superNodeWaitMs = 100;

// Peers must answer within this time, because a vote that waits for a layout gives up after half a second.
const peerTimeoutMs = 300;

export interface PeerViewsOptions {
  readonly store: Pick<ClusterStore, "view" | "install">;
  readonly peers: Pick<Peers, "find">;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Fetches the newest available view: from the SuperNode, or else from any DataNode that is ahead. A SuperNode that dies
 * while publishing a layout leaves some nodes on the new layout and some on the old, and each group rejects the other's
 * votes. A peer's view is safe to adopt because the SuperNode stored it before publishing it.
 */
export class PeerViews {
  readonly #options: PeerViewsOptions;
  #peerQuery: Promise<boolean> | undefined;

  constructor(options: PeerViewsOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `unavailable`: no SuperNode answers, and no reachable DataNode has a newer view */
  async follow(): Promise<void> {
    const { refresh, clock } = this.#options;
    const refreshing = refresh();
    const isAnswered = refreshing.then(() => true).catch(() => false);
    if (await within(clock, superNodeWaitMs, isAnswered, false)) return;
    // Concurrent callers share one request.
    this.#peerQuery ??= this.#askPeers().finally(() => (this.#peerQuery = undefined));
    if (!(await this.#peerQuery)) await refreshing;
  }

  /** @returns whether a newer view was found and installed */
  async #askPeers(): Promise<boolean> {
    const { store, log } = this.#options;
    const previousRevision = store.view.revision;
    const views = await Promise.all([...store.view.nodes.keys()].map((node) => this.#viewOf(node)));
    for (const cluster of views) {
      if (!cluster || cluster.clusterId !== store.view.clusterId || cluster.revision <= store.view.revision) continue;
      try {
        await store.install(cluster);
        log.info("cluster.followed-neighbour", { revision: cluster.revision });
      } catch (thrown) {
        log.warn("cluster.neighbour-refused", { reason: QuorumError.from(thrown).message });
      }
    }
    return store.view.revision > previousRevision;
  }

  async #viewOf(node: NodeId): Promise<Cluster | undefined> {
    try {
      const call = { timeoutMs: peerTimeoutMs };
      const memory = await this.#options.peers.find(node)?.bulk.unary(MaintenanceServiceService.getMemory, {}, call);
      return memory?.cluster;
    } catch {
      return undefined;
    }
  }
}
