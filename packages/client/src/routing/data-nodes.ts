import type { Clock, Network, QuorumError, Random } from "@quorumfs/core";
import type { Loads } from "@quorumfs/proto";
import type { ClusterView } from "../cluster/cluster-view.js";
import { BulkPeer } from "./bulk-peer.js";
import { NodeRoute, type Relay } from "./node-route.js";
import { Outages, type OutagesOptions } from "./outages.js";
import { PartitionFloors } from "./partition-floors.js";
import { NodeLane } from "./node-lane.js";
import type { TimedKind } from "./outlier-detector.js";
import { type Rank, worstRank, Target } from "./target.js";
import { pinnedOperationsMax, WritePin } from "./write-pin.js";

export interface DataNodesOptions extends Pick<OutagesOptions, "failFast" | "isViewLive"> {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /** See `ConnectOptions`. */
  readonly pinWrites: boolean;
  /** Undefined if this client always connects directly. */
  readonly relay?: (() => Relay | undefined) | undefined;
}

/**
 * Tracks the cluster's DataNodes, and picks one for each request. A lower {@link Rank} is better, and 0 means healthy.
 */
export class DataNodes {
  readonly pin: WritePin;
  readonly outages: Outages;
  readonly #options: DataNodesOptions;
  readonly #targets = new Map<number, Target>();
  readonly #floors = new PartitionFloors();
  #lastReader: Target | undefined;
  #clusterId = "";
  #closed = false;

  constructor(options: DataNodesOptions) {
    this.#options = options;
    this.outages = new Outages({ ...options, target: (id) => this.#targets.get(id) });
    this.pin = new WritePin({
      pick: (nowMs) => {
        if (!options.pinWrites) return undefined;
        const suitable = [...this.#targets.values()].filter((target) => canBePinned(target, nowMs));
        return this.#betterOfTwo(suitable, nowMs)?.id;
      },
      isHealthy: (node, nowMs) => canBePinned(this.#targets.get(node), nowMs),
      random: options.random,
    });
  }

  install(view: ClusterView): void {
    if (this.#closed) return;
    // Connections are tied to a cluster id.
    if (this.#clusterId !== view.clusterId) this.#closeAll();
    this.#clusterId = view.clusterId;
    this.#floors.follow(view);
    this.outages.install(view);
    for (const node of view.nodes.values()) {
      const existing = this.#targets.get(node.id);
      if (existing?.address === node.address && existing.certificateId === node.certificateId) {
        existing.update(node);
        continue;
      }
      existing?.close();
      const { clock, relay } = this.#options;
      const network = relay ? new NodeRoute(this.#options.network, relay) : this.#options.network;
      const { id, address, certificateId } = node;
      // A node without a certificate is reached in plaintext.
      const server = certificateId === "" ? undefined : ({ role: "datanode", id: certificateId } as const);
      const identity = new Map([["quorumfs-cluster", view.clusterId]]);
      const lane = new NodeLane({
        ...this.#options,
        network,
        peer: `DataNode ${id} at ${address}`,
        address,
        identity,
        server,
        floors: this.#floors,
        onChange: (up) => target.connectionChanged(up),
      });
      const bulk = new BulkPeer({ network, id, address, identity, server });
      const target: Target = new Target(node, {
        lane,
        bulk,
        clock,
        peerLatency: (kind, self, nowMs) => this.#lowestOtherLatency(kind, self, nowMs),
      });
      target.update(node);
      this.#targets.set(node.id, target);
    }
    for (const [id, target] of this.#targets) {
      if (view.nodes.has(id)) continue;
      target.close();
      this.#targets.delete(id);
    }
  }

  updateLoads(loads: Loads): void {
    for (const { node, load } of loads.nodes) if (load) this.#targets.get(node)?.updateLoad(load);
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Whether the SuperNode says that one of these nodes is down. No ids mean all nodes. */
  isAnyDown(ids: readonly number[]): boolean {
    return [...this.#targets.values()].some(({ id, isDown }) => isDown && (ids.length === 0 || ids.includes(id)));
  }

  /**
   * Words to append to the failure of a call to this node, if the way to it may be closed, as when only the SuperNode's
   * port is forwarded. Empty otherwise.
   */
  closedPortAdvice(id: number, { code, details }: QuorumError): string {
    const isUnsent = code === "unavailable" && details.mayHaveRun === false;
    if (!isUnsent || !this.#options.isViewLive() || !this.#targets.get(id)?.isUpButUnreached) return "";
    return "; clients need the DataNodes' ports as well as the SuperNode's, so check that they are open or forwarded";
  }

  /** @returns undefined if the node is no longer a member, or the client was closed */
  target(id: number): Target | undefined {
    return this.#targets.get(id);
  }

  /** All targets, by node id. */
  get targets(): ReadonlyMap<number, Target> {
    return this.#targets;
  }

  /**
   * Picks the coordinator for a mutation: the file's first healthy replica, since it often holds the next ballot.
   * Failing that, the best other node, which is just as correct but no faster.
   *
   * @param replicas in order of preference
   * @param tried ids to exclude
   * @param currentCoordinator the node already coordinating this file; it wins ties
   */
  pickWriter(
    replicas: readonly number[],
    tried: readonly number[],
    nowMs: number,
    currentCoordinator: number | undefined,
  ): Target | undefined {
    let best: Target | undefined;
    let bestRank = Infinity;
    for (const id of currentCoordinator === undefined ? replicas : [currentCoordinator, ...replicas]) {
      const target = this.#targets.get(id);
      if (!target || tried.includes(id)) continue;
      const rank = target.rank(nowMs);
      if (rank === 0) return target;
      if (rank < bestRank) [best, bestRank] = [target, rank];
    }
    return best ?? this.#pickAmong([...this.#targets.keys()], tried, nowMs);
  }

  /** The pinned node, if it holds the file, is healthy, and has room for more from this client. */
  pickPinned(replicas: readonly number[], nowMs: number): Target | undefined {
    const node = this.pin.nodeAt(nowMs);
    if (node === undefined || !replicas.includes(node)) return undefined;
    const target = this.#targets.get(node);
    return canBePinned(target, nowMs) && target.lane.pending < pinnedOperationsMax ? target : undefined;
  }

  /** Whether an untried node is healthy and not overloaded. */
  hasRoom(replicas: readonly number[], tried: readonly number[], nowMs: number): boolean {
    const ids = replicas.length > 0 ? replicas : [...this.#targets.keys()];
    return ids.some((id) => !tried.includes(id) && this.#targets.get(id)?.rank(nowMs) === 0);
  }

  /** Picks a node for a hedged read: healthy or at least no worse than the first, and not overloaded. */
  pickHedge(replicas: readonly number[], tried: readonly number[], nowMs: number, first: Target): Target | undefined {
    const target = this.#pickAmong(replicas, [...tried, first.id], nowMs);
    const rank = target?.rank(nowMs);
    // Rank 0 is healthy, 1 overloaded, and 2 slow or silent; higher ranks are suspected or down.
    return rank === 0 || (rank === 2 && first.rank(nowMs) >= 2) ? target : undefined;
  }

  /**
   * Prefers a healthy node for which a frame is already being filled: the pinned one, or that of the previous read.
   * Otherwise falls back to {@link pickByLoad}.
   */
  pickReader(replicas: readonly number[], tried: readonly number[], nowMs: number): Target | undefined {
    const pinned = this.pickPinned(replicas, nowMs);
    if (pinned && !tried.includes(pinned.id)) return pinned;
    const last = this.#lastReader;
    const mayJoinFrame = last?.lane.isFillingFrame && replicas.includes(last.id) && !tried.includes(last.id);
    if (!mayJoinFrame || last.rank(nowMs) > 0) this.#lastReader = this.pickByLoad(replicas, tried, nowMs);
    return this.#lastReader;
  }

  /**
   * The better of two random replicas ("power of two choices", Mitzenmacher 2001): nearly optimal, and clients do not
   * all rush to one node.
   */
  pickByLoad(replicas: readonly number[], tried: readonly number[], nowMs: number): Target | undefined {
    return this.#pickAmong(replicas, tried, nowMs) ?? this.#pickAmong([...this.#targets.keys()], tried, nowMs);
  }

  #pickAmong(ids: readonly number[], tried: readonly number[], nowMs: number): Target | undefined {
    let bestRank: Rank = worstRank;
    let candidates: Target[] = [];
    for (const id of ids) {
      const target = this.#targets.get(id);
      if (!target || tried.includes(id)) continue;
      const rank = target.rank(nowMs);
      if (rank > bestRank) continue;
      if (rank < bestRank) [candidates, bestRank] = [[], rank];
      candidates.push(target);
    }
    return this.#betterOfTwo(candidates, nowMs);
  }

  #betterOfTwo(candidates: readonly Target[], nowMs: number): Target | undefined {
    if (candidates.length < 2) return candidates[0];
    const { random } = this.#options;
    const first = Math.floor(random.fraction() * candidates.length);
    const second = (first + 1 + Math.floor(random.fraction() * (candidates.length - 1))) % candidates.length;
    const [a, b] = [candidates[first], candidates[second]];
    return a && b && b.readCost(nowMs) < a.readCost(nowMs) ? b : a;
  }

  #lowestOtherLatency(kind: TimedKind, self: Target, nowMs: number): number | undefined {
    let best: number | undefined;
    for (const target of this.#targets.values()) {
      const usualMs = target === self ? undefined : target.usualMs(kind, nowMs);
      if (usualMs !== undefined && (best === undefined || usualMs < best)) best = usualMs;
    }
    return best;
  }

  close(): void {
    this.#closed = true;
    this.#closeAll();
  }

  #closeAll(): void {
    for (const target of this.#targets.values()) target.close();
    this.#targets.clear();
  }
}

function canBePinned(target: Target | undefined, nowMs: number): target is Target {
  return target?.lane.up === true && target.rank(nowMs) === 0;
}
