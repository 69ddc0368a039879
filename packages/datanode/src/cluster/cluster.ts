import {
  type CancelSignal,
  type ClusterClock,
  type Disk,
  type Log,
  type Network,
  type NodeId,
  type NodeWait,
  QuorumError,
  type Random,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import { MaintenanceServiceService, type RecordAuditHeadRequest } from "@quorumfs/proto";
import type { LaneMeter } from "../observe/lane-meter.js";
import type { ScraperCheck } from "@quorumfs/service/http";
import { NodeAccess, type NodeAccessOptions } from "./access/node-access.js";
import { Buckets } from "./buckets.js";
import type { ClusterStore } from "./cluster-store.js";
import { givenUpError, refuseGivenUp } from "./given-up.js";
import { type Identity, rememberFault } from "./identity.js";
import { JoinGate } from "./join-gate.js";
import type { LocalNode } from "./local-node.js";
import type { LocalState } from "./local-state.js";
import { Membership, type MembershipOptions } from "./membership.js";
import type { ClusterSources, PeerSources } from "./metrics.js";
import { PeerViews } from "./peer-views.js";
import { Peers } from "./peers.js";
import { SuperNode } from "./super-node.js";
import { Contacts } from "./witness/contacts.js";
import { ForkWatch, type ForkWatchOptions } from "./witness/fork-watch.js";
import { StoreCheck, type WitnessWait } from "./witness/store-check.js";

interface MemoryRoutesOptions {
  readonly storeId: Identity["storeId"];
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly access: NodeAccess;
}

export interface ClusterOptions extends Pick<ForkWatchOptions, "conflicts" | "events"> {
  readonly local: LocalState;
  /** host:port of the SuperNode. */
  readonly supernode: string;
  readonly insecure: boolean;
  readonly witnessWait: WitnessWait;
  readonly forgiveStore: boolean;
  readonly storeOrigin: string;
  readonly disk: Disk;
  readonly lanes: LaneMeter;
  readonly onRefusedCall: NodeAccessOptions["onRefused"];
  readonly onPeerUp: () => void;
  /** Called if this node must stop. */
  readonly onFatal: (error: QuorumError) => void;
  readonly network: Network;
  readonly clock: ClusterClock;
  readonly random: Random;
  readonly log: Log;
}

/** The options for joining that {@link Cluster} cannot supply itself. */
export interface JoinOptions extends Omit<
  MembershipOptions,
  | "superNode"
  | "store"
  | "self"
  | "storeId"
  | "runId"
  | "starts"
  | "check"
  | "contacts"
  | "fault"
  | "isForgiven"
  | "mayForgive"
  | "peersGoneBack"
  | "witnessWaitMs"
  | "onJoined"
  | "peers"
  | "access"
  | "clock"
  | "random"
  | "log"
> {
  /** Ends the wait for the SuperNode. */
  readonly signal: CancelSignal | undefined;
}

/** This node's link to the cluster: the SuperNode, the other DataNodes, and its own membership. */
export class Cluster {
  /** Served even before this node has joined. */
  readonly routes: readonly Route[];
  readonly metrics: PeerSources & Omit<ClusterSources, "time">;
  readonly peers: Peers;
  readonly buckets: Buckets;
  readonly #options: ClusterOptions;
  readonly #superNode: SuperNode;
  readonly #peerViews: PeerViews;
  readonly #check: StoreCheck;
  readonly #contacts: Contacts;
  readonly #access: NodeAccess;
  #membership: Membership | undefined;

  constructor(options: ClusterOptions) {
    const { local, supernode, insecure, disk, lanes, onRefusedCall, network, clock, random, log } = options;
    const { identity, self, store } = local;
    const { refresh } = this;
    this.#options = options;
    this.#superNode = new SuperNode({ network, address: supernode, self, store, clock });
    const stopNode = () => options.onFatal(givenUpError());
    // Record this on disk. Otherwise the node would briefly serve again after each restart.
    const onGivenUp = () => void rememberFault(disk, "given_up").then(stopNode, stopNode);
    const onLaneChange = (peer: NodeId, isUp: boolean) => {
      this.#check.witnesses.recheck(peer);
      if (isUp) options.onPeerUp();
    };
    const peers = (this.peers = new Peers({
      self,
      store,
      network,
      clock,
      random,
      log,
      lanes,
      onGivenUp,
      onLaneChange,
    }));
    this.#contacts = new Contacts({ origin: options.storeOrigin, disk, clock });
    this.#check = new StoreCheck({
      local,
      peers,
      contacts: this.#contacts,
      forks: new ForkWatch(options),
      ...options.witnessWait,
      isForgiven: options.forgiveStore || identity.isForgiven,
      onWentBack: (error) => {
        const stop = () => options.onFatal(error);
        log.error("witness.store-went-back", { reason: error.message });
        rememberFault(disk, "rolled_back").then(stop, stop);
      },
      disk,
      clock,
      log,
    });
    const superNode = this.#superNode;
    this.#access = new NodeAccess({
      self,
      store,
      peers,
      superNode,
      insecure,
      disk,
      onRefused: onRefusedCall,
      clock,
      random,
      log,
    });
    this.#peerViews = new PeerViews({ store, peers, refresh, clock, log });
    this.buckets = new Buckets({ store, refresh });
    this.routes = [
      ...memoryRoutes({ storeId: identity.storeId, self, store, access: this.#access }),
      this.buckets.route,
      this.#check.witnesses.route,
      this.#check.trustRoute,
    ];
    this.metrics = { lanes, peers, self, store };
  }

  /** host:port of all known SuperNodes. */
  get superNodes(): readonly string[] {
    return this.#superNode.addresses;
  }

  /** Set while this node waits for the word of peers on its store. */
  get wait(): NodeWait | undefined {
    return this.#check.wait;
  }

  /** Asks the SuperNode for the newest view. @throws QuorumError `unavailable` if it does not answer */
  readonly refresh = async (): Promise<void> => {
    if (!this.#membership)
      throw new QuorumError({ code: "unavailable", message: "this DataNode has not joined its cluster yet" });
    await this.#membership.refresh();
  };

  readonly claimQuota: SuperNode["claimQuota"] = (request) => this.#superNode.claimQuota(request);

  /** Fetches a newer layout from the SuperNode or a peer. @throws QuorumError `unavailable` if none has one */
  readonly follow = async (): Promise<void> => {
    await this.#peerViews.follow();
  };

  /** Wraps routes so that they reject calls while this node does not vote. */
  guard(routes: readonly Route[]): readonly Route[] {
    return new JoinGate(this.#check).guard(routes);
  }

  /** Wraps routes so that they reject unauthorized calls. */
  protect(routes: readonly Route[]): readonly Route[] {
    return refuseGivenUp(this.#access.protect(routes), this.#options.local.store);
  }

  /** The user of a service account; undefined for other keys, and in a cluster without TLS. */
  userOf(key: string): string | undefined {
    return this.#access.userOf(key);
  }

  readonly checkScraper: ScraperCheck = (scraper) => this.#access.checkScraper(scraper);

  /** Joins the cluster. @throws QuorumError as {@link Membership.enter}; `cancelled` by `signal` */
  async join({ signal, ...options }: JoinOptions): Promise<void> {
    const { local, forgiveStore, witnessWait, clock, random, log } = this.#options;
    const { identity, self, store } = local;
    const { storeId, runId, starts, fault, isForgiven } = identity;
    const check = this.#check;
    const ownOptions = {
      superNode: this.#superNode,
      store,
      self,
      storeId,
      runId,
      starts,
      fault,
      isForgiven,
      mayForgive: forgiveStore,
      peersGoneBack: check.witnesses.goneBack,
      witnessWaitMs: witnessWait.waitMs,
      check,
      contacts: this.#contacts,
      peers: this.peers,
      access: this.#access,
      clock,
      random,
      log,
    };
    const onJoined = () => this.#access.refreshKeys();
    const membership = (this.#membership = new Membership({ ...options, ...ownOptions, onJoined }));
    const onAbort = () => void membership.close();
    if (signal?.aborted) onAbort();
    signal?.addEventListener("abort", onAbort, { once: true });
    try {
      check.start(options.address);
      await membership.enter();
      await this.#access.start();
    } finally {
      signal?.removeEventListener("abort", onAbort);
    }
  }

  /**
   * Reports the head of the audit log to the SuperNode.
   *
   * @param isLast the report at shutdown, which works even after {@link stop}
   * @throws QuorumError `unavailable`
   */
  readonly recordAuditHead = (request: RecordAuditHeadRequest, isLast: boolean): Promise<void> =>
    isLast ? this.#superNode.recordLastAuditHead(request) : this.#superNode.recordAuditHead(request);

  sendHeartbeatNow(): void {
    this.#membership?.sendHeartbeatNow();
  }

  /** Lets this node's witnesses know soon that its store has new votes. */
  announceVotes(): void {
    this.#check.witnesses.announce();
  }

  /** Watches the layout. Once the node may vote, accepts calls, sends heartbeats and calls `onVoting`. */
  start(onVoting: () => void): void {
    const { promise: mayBeat, resolve: startHeartbeats } = Promise.withResolvers<void>();
    this.#membership?.start(mayBeat);
    this.#check.whenCleared(() => {
      startHeartbeats();
      onVoting();
    });
  }

  /** Flushes pending events to the SuperNode and stops heartbeats. Peers remain reachable. Idempotent. */
  async stop(): Promise<void> {
    this.#check.stop();
    await this.#access.close();
    await this.#membership?.close();
  }

  /** Resolves when each peer of the last run has answered or failed once. */
  whenWitnessesAsked(): Promise<void> {
    return this.#check.whenAsked();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    await this.#check.close();
    this.peers.close();
  }
}

/**
 * Serves GetMemory, which returns this node's identity and its last cluster description. Peers use it to fetch a
 * newer view, and a SuperNode that has lost its store is rebuilt from these answers.
 */
function memoryRoutes({ storeId, self, store, access }: MemoryRoutesOptions): readonly Route[] {
  return [
    unaryRoute(MaintenanceServiceService.getMemory, async ({ withKeys }) => {
      const { cluster } = store;
      if (!cluster || !self.member) {
        throw new QuorumError({ code: "unavailable", message: "this DataNode has never joined a cluster" });
      }
      const { clusterId, nodeId } = self.member;
      const keys = withKeys ? access.rememberedKeys : undefined;
      return { clusterId, nodeId, storeId, incarnation: self.incarnation, cluster, keys };
    }),
  ];
}
