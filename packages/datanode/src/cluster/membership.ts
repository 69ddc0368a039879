/**
 * This node's membership: joins the cluster, sends heartbeats and watches the layout, retrying indefinitely. While no
 * SuperNode answers, the node serves with its last known view.
 */
import {
  BackOff,
  type Clock,
  type Disk,
  type Log,
  nodeId,
  ownClusterVersion,
  pause,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import type { JoinRequest } from "@quorumfs/proto";
import type { EventOutbox } from "../observe/event-outbox.js";
import type { ClusterStore } from "./cluster-store.js";
import { ClusterWatch, type ClusterWatchOptions } from "./cluster-watch.js";
import { givenUpError } from "./given-up.js";
import { heartbeatMs, Heartbeats, type HeartbeatsOptions } from "./heartbeats.js";
import { endForgiveness, type Identity, isFinalFault, storeMember } from "./identity.js";
import { foreignClusterError, isFinalRefusal, refusedEarlierError, stoppedError } from "./join-errors.js";
import type { LocalNode } from "./local-node.js";
import { Refusals, type RefusalsOptions } from "./refusals.js";
import { superNodeRetry, type SuperNode } from "./super-node.js";
import type { Contacts } from "./witness/contacts.js";
import type { StoreCheck } from "./witness/store-check.js";

// Short, because a live SuperNode answers within milliseconds and a dead one must not delay serving for long.
const firstReplyTimeoutMs = 1000;

// A live SuperNode answers within milliseconds, and a dead one must not block shutdown.
const flushTimeoutMs = 500;

const restoredMessage =
  "this DataNode goes on with an old copy of its store, as after a restore; files that were changed after that copy " +
  "may be old or missing";

export interface MembershipOptions
  extends
    Pick<HeartbeatsOptions, "load" | "activity" | "synced" | "diskFault" | "peers" | "access" | "onNodesOnVolume">,
    Pick<ClusterWatchOptions, "onLoads">,
    Pick<RefusalsOptions, "onRefused" | "onLeft" | "mayForgive" | "peersGoneBack" | "witnessWaitMs"> {
  /** Whether this run began with a forgiven store. */
  readonly isForgiven: boolean;
  readonly superNode: SuperNode;
  readonly store: ClusterStore;
  readonly self: LocalNode;
  readonly storeId: Identity["storeId"];
  readonly runId: Identity["runId"];
  readonly starts: Identity["starts"];
  readonly check: Pick<StoreCheck, "firstVerdict" | "vouch" | "confess">;
  readonly contacts: Pick<Contacts, "confirm" | "doubt">;
  /** Why the cluster permanently refused this store in an earlier run. */
  readonly fault: Identity["fault"];
  /** The id to request at the first Join; undefined accepts any. */
  readonly wantedNodeId: number | undefined;
  /** host:port under which others reach this node. */
  readonly address: string;
  readonly zone: string;
  readonly machine?: string;
  /** Whether `machine` was generated, rather than given by the operator. */
  readonly machineGenerated?: boolean;
  /** How many DataNodes were started together, this one included. The first layout waits for all of them. */
  readonly processes?: number;
  readonly diskPath?: string | undefined;
  readonly capacityBytes: number;
  /** Whether this node encrypts what it stores. */
  readonly encrypts?: boolean | undefined;
  /** `--allow-plaintext` */
  readonly allowsPlaintext?: boolean | undefined;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly events: EventOutbox;
  /** host:port of this node's HTTP metrics; empty if it serves none. */
  readonly metricsAddress: string;
  /** Called after each Join, including those after a SuperNode has returned. */
  readonly onJoined: () => void;
}

export class Membership {
  readonly #options: MembershipOptions;
  readonly #stop = new AbortController();
  readonly #backOff: BackOff;
  readonly #heartbeats: Heartbeats;
  readonly #watch: ClusterWatch;
  readonly #refusals: Refusals;
  readonly #unsubscribe: () => void;
  #loops: readonly Promise<void>[] = [];
  /** False until a Join succeeds, and again after the heartbeat stream is lost. */
  #isJoined = false;
  /** The id to request at the first Join; 0 accepts any. */
  #wantedNodeId: number;
  /** True until a SuperNode has accepted the forgiven store. */
  #asksForgiveness: boolean;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#unsubscribe = options.store.onInstalled((view, before) => {
      // The SuperNode waits until enough nodes report that they use a new layout, or refuse the votes of a bucket that
      // is being deleted. A second site waits for several changes in a row before it copies a file.
      const isAwaited = view.buckets.values().some(({ site, deleting }) => site || deleting);
      if (isAwaited || view.layoutNumber !== before.layoutNumber) this.sendHeartbeatNow();
    });
    this.#backOff = new BackOff(superNodeRetry, options.random);
    const onAnswered = (): void => {
      this.#backOff.reset();
      options.contacts.confirm("supernode");
    };
    this.#heartbeats = new Heartbeats({ ...options, onAnswered });
    this.#watch = new ClusterWatch(options);
    this.#refusals = new Refusals({ ...options, backOff: this.#backOff, reportRollback: () => this.#reportRollback() });
    this.#wantedNodeId = options.wantedNodeId ?? 0;
    this.#asksForgiveness = options.isForgiven;
  }

  /**
   * Asks the cluster whether it accepts this store; the node must not vote before that. A new node retries until the
   * SuperNode answers. An existing member proceeds even without a timely answer and joins in the background, so that a
   * SuperNode outage does not make files unavailable. One that may be a copy of a running node's store does not.
   *
   * @throws QuorumError if the cluster refuses this node. `details.storeFault` is `rolled_back` or `retired` only once
   * the cluster can do without the store: set it aside, and a new node may join in its place. `cancelled` if `close`
   * was called meanwhile
   */
  async enter(): Promise<void> {
    await this.#askSuperNode();
    const refusal = await this.#options.check.firstVerdict();
    if (refusal) throw await this.#refusals.recordAndAwaitDispensable(refusal, "rolled_back", this.#stop.signal);
  }

  async #askSuperNode(): Promise<void> {
    const { self, store, address, log, fault } = this.#options;
    const { signal } = this.#stop;
    // Nobody would call a node at a new address before the SuperNode has published it, so that wait costs nothing.
    let mayBeCopy = self.member !== undefined && (store.view.nodes.get(self.id)?.address ?? address) !== address;
    if (fault === "given_up") throw givenUpError();
    if (fault !== undefined) throw await this.#refusals.awaitDispensable(refusedEarlierError(fault), signal);
    while (!signal.aborted) {
      try {
        await this.#join(self.member && !mayBeCopy ? firstReplyTimeoutMs : undefined);
        return;
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        const { storeFault } = error.details;
        if (signal.aborted) break;
        if (isFinalFault(storeFault)) throw await this.#refusals.recordAndAwaitDispensable(error, storeFault, signal);
        const isNumberTaken = storeFault === "number_taken";
        if (isNumberTaken && !self.member && this.#wantedNodeId !== 0) {
          log.warn("membership.number-taken", { wanted: this.#wantedNodeId, reason: error.message });
          this.#wantedNodeId = 0;
          continue;
        }
        if (storeFault === "foreign") throw foreignClusterError(error, this.#options.address);
        // If a member's id is taken, the SuperNode has lost track of its owner, so the member goes on.
        if (isFinalRefusal(error) && !(isNumberTaken && self.member)) throw error;
        log.warn("membership.join-failed", { reason: error.message });
        mayBeCopy ||= storeFault === "in_use";
        // A copy of a running node's store must not vote alongside the original.
        if (self.member && !mayBeCopy) return;
        await pause(this.#options.clock, this.#backOff.nextMs(), signal);
      }
    }
    throw stoppedError();
  }

  /**
   * Sends heartbeats and watches the layout until `close`.
   *
   * @param voting heartbeats wait for it, so that nobody counts on a node that does not vote
   */
  start(voting: Promise<void>): void {
    const { signal } = this.#stop;
    const stopped = new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve(), { once: true }));
    this.#loops = [this.#heartbeatLoop(Promise.race([voting, stopped])), this.#watch.run(signal)];
  }

  /**
   * Fetches the latest view, which includes every change that the caller saw before the call.
   *
   * @throws QuorumError `unavailable` when no SuperNode answers
   */
  refresh(): Promise<void> {
    return this.#watch.refresh(this.#stop.signal);
  }

  /** Sends the next heartbeat now, because partition moves wait for it. */
  sendHeartbeatNow(): void {
    this.#heartbeats.sendNow();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await this.#flushEvents();
    this.#stop.abort();
    await Promise.all(this.#loops);
    this.#options.superNode.close();
  }

  /** Flushes pending events, which may explain why this node is stopping. */
  async #flushEvents(): Promise<void> {
    const { events } = this.#options;
    if (!this.#heartbeats.isOpen || this.#stop.signal.aborted || events.undelivered === 0) return;
    this.sendHeartbeatNow();
    await events.allDelivered(flushTimeoutMs);
  }

  #joinRequest(): JoinRequest {
    const { store, self, disk, storeId, runId, starts, ...settings } = this.#options;
    const { member } = self;
    return {
      clusterId: member?.clusterId ?? "",
      nodeId: member?.nodeId ?? this.#wantedNodeId,
      storeId,
      address: settings.address,
      zone: settings.zone,
      machine: settings.machine,
      machineGenerated: settings.machineGenerated,
      processes: settings.processes,
      disk: settings.diskPath,
      capacityBytes: settings.capacityBytes,
      incarnation: self.incarnation,
      layout: store.view.layoutNumber,
      version: self.version,
      runId,
      history: { starts: [...starts] },
      commits: disk.commits,
      forgiven: this.#asksForgiveness || undefined,
      revision: store.view.revision,
      epoch: store.view.position?.epoch,
      refusedEpoch: store.refusedEpoch,
      metricsAddress: settings.metricsAddress,
      clusterVersion: ownClusterVersion,
      encrypts: settings.encrypts,
      ...(settings.allowsPlaintext && { allowsPlaintext: true }),
    };
  }

  async #reportRollback(): Promise<void> {
    const { superNode, self, check } = this.#options;
    await check.confess();
    if (self.certificateId === "") return;
    // The SuperNode lets a new store have this certificate only if it has refused the old one.
    const request = { ...this.#joinRequest(), wentBack: true };
    await superNode.join(request, { signal: this.#stop.signal }).catch((thrown: unknown) => {
      if (!isFinalRefusal(QuorumError.from(thrown))) throw thrown;
    });
  }

  async #join(timeoutMs?: number): Promise<void> {
    const { superNode, store, self, disk, log, check, ...settings } = this.#options;
    const { member } = self;
    const joinResult = await superNode.join(this.#joinRequest(), {
      signal: this.#stop.signal,
      ...(timeoutMs !== undefined && { timeoutMs }),
    });
    const assigned = { clusterId: joinResult.clusterId, nodeId: nodeId(joinResult.nodeId) };
    if (!member) {
      await storeMember(disk, assigned);
      self.setMember(assigned);
      superNode.reconnect();
    } else if (member.clusterId !== assigned.clusterId || member.nodeId !== assigned.nodeId) {
      throw new QuorumError({
        code: "permission_denied",
        message: `this is node ${member.nodeId} of cluster ${member.clusterId}, but the SuperNode took it for node ${assigned.nodeId} of cluster ${assigned.clusterId}`,
      });
    }
    await store.install(joinResult.cluster);
    if (this.#asksForgiveness) {
      settings.events.notice("node.restored", restoredMessage);
      await endForgiveness(disk);
      this.#asksForgiveness = false;
    }
    this.#isJoined = true;
    this.#refusals.markAccepted();
    if (joinResult.vouches) check.vouch();
    settings.onJoined();
    log.info("membership.joined", {
      node: assigned.nodeId,
      cluster: assigned.clusterId,
      incarnation: self.incarnation,
    });
  }

  async #heartbeatLoop(waitEnded: Promise<void>): Promise<void> {
    const { log } = this.#options;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      // A Join would make the node count as up.
      if (this.#options.diskFault() !== undefined) {
        await pause(this.#options.clock, heartbeatMs, signal);
        continue;
      }
      try {
        // After a disconnect, the SuperNode may have forgotten this node's state or address.
        if (!this.#isJoined) await this.#join();
        await waitEnded;
        if (!signal.aborted) await this.#heartbeats.run(signal);
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        if (signal.aborted) return;
        log.warn("membership.lost", { reason: error.message });
        const isCopy = error.details.storeFault === "in_use";
        if ((isFinalRefusal(error) || isCopy) && (await this.#refusals.stopIfLegitimate(error, signal))) return;
      }
      this.#options.contacts.doubt("supernode");
      this.#isJoined = false;
      await pause(this.#options.clock, this.#backOff.nextMs(), signal);
    }
  }
}
