import {
  type CancelSignal,
  type Clock,
  type Duplex,
  isDataNodeTooOld,
  isReleaseTooOld,
  type Network,
  ownClusterVersion,
  QuorumError,
  tooOldError,
} from "@quorumfs/core";
import {
  AccessServiceService,
  AdminServiceService,
  AuditServiceService,
  type ClaimQuotaRequest,
  type ClaimQuotaResponse,
  type Cluster,
  ClusterServiceService,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type JoinRequest,
  LoadDetail,
  NodeRole,
  type RecordAuditHeadRequest,
  type RevokeAccessKeyRequest,
  type WatchAccessKeysResponse,
  type WatchLayoutResponse,
} from "@quorumfs/proto";
import { LeaderChannel } from "@quorumfs/rpc";
import type { ClusterStore } from "./cluster-store.js";
import type { LocalNode } from "./local-node.js";

// Longer than a loaded SuperNode needs, but short enough to fail within a caller's default deadline.
const callTimeoutMs = 5000;

// All DataNodes join a new leader at once. If they gave up and asked again, a slow leader would never catch up. A leader
// that is dead or replaced ends the call sooner.
const joinTimeoutMs = 30_000;

// A write waits for this call, and has to get its vote done afterwards.
const claimTimeoutMs = 3000;

// A live SuperNode answers within milliseconds, and a dead one must not block shutdown.
const flushTimeoutMs = 500;

/** Retry delays. A SuperNode restarts within a second or two, and one try a second is cheap if it never returns. */
export const superNodeRetry = { firstMs: 100, longestMs: 1000 } as const;

/** The result of a Join. */
export interface Joined {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly cluster: Cluster;
  /** Whether the SuperNode would know if this node's store were an old copy. */
  readonly vouches: boolean;
}

export type WatchUpdate = NonNullable<WatchLayoutResponse["update"]>;

export interface SuperNodeOptions {
  /** host:port of one SuperNode, or of several separated by commas. The cluster's view names the others. */
  readonly address: string;
  readonly self: LocalNode;
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly network: Network;
  readonly clock: Clock;
}

/** A DataNode's client for the leading SuperNode. */
export class SuperNode {
  readonly #options: SuperNodeOptions;
  #channel: LeaderChannel | undefined;
  #hasJoined = false;

  constructor(options: SuperNodeOptions) {
    this.#options = options;
    options.store.onInstalled((view) => this.#channel?.learn(view));
  }

  /** Addresses of all known SuperNodes. */
  get addresses(): readonly string[] {
    return this.#leaderChannel().addresses;
  }

  async join(
    request: JoinRequest,
    { signal, timeoutMs = joinTimeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs?: number },
  ): Promise<Joined> {
    const options = { timeoutMs, signal };
    const { clusterId, nodeId, cluster, cannotVouch, leaderVersion } = await this.#leaderChannel().unary(
      ClusterServiceService.join,
      request,
      options,
    );
    if (!cluster)
      throw new QuorumError({ code: "internal", message: "the SuperNode's answer to Join does not name the cluster" });
    if ((leaderVersion ?? 0) < ownClusterVersion) {
      const { version } = await this.#leaderChannel().unary(AdminServiceService.getStatus, {}, options);
      // A node that serves already must not stop because the wrong SuperNode has won an election.
      const code = this.#hasJoined ? "unavailable" : "precondition_failed";
      if (isReleaseTooOld(version)) throw tooOldError("the leading SuperNode", code);
    }
    // A leader of 0.9.0 admits them. The operator has to hear of it while most machines still run.
    const tooOld = cluster.nodes.find((node) => node.role !== NodeRole.NODE_ROLE_LOST && isDataNodeTooOld(node));
    if (tooOld && !this.#hasJoined) throw tooOldError(`the DataNode at ${tooOld.address}`, "precondition_failed");
    this.#hasJoined = true;
    return { clusterId, nodeId, cluster, vouches: !cannotVouch };
  }

  /** Reconnects, so that the connection carries this node's newly assigned id. */
  reconnect(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }

  heartbeat(signal: AbortSignal): Duplex<HeartbeatRequest, HeartbeatResponse> {
    return this.#leaderChannel().duplex(ClusterServiceService.heartbeat, { signal });
  }

  /** Yields every cluster description newer than `revision`, interleaved with who is full and who is in sync. */
  async *watch(revision: number, signal: AbortSignal): AsyncGenerator<WatchUpdate> {
    for await (const { update } of this.#leaderChannel().serverStream(
      ClusterServiceService.watchLayout,
      { revision, position: this.#options.store.view.position, loads: LoadDetail.LOAD_DETAIL_CONDITION },
      { signal },
    )) {
      if (update) yield update;
    }
  }

  /** Fetches the current cluster description. */
  async cluster(signal: AbortSignal): Promise<Cluster> {
    const options = { timeoutMs: callTimeoutMs, signal };
    const { cluster } = await this.#leaderChannel().unary(AdminServiceService.getStatus, {}, options);
    if (!cluster)
      throw new QuorumError({ code: "internal", message: "the SuperNode's status does not name the cluster" });
    return cluster;
  }

  /** Yields all access keys, immediately and after each change. */
  accessKeys(signal: CancelSignal): AsyncIterable<WatchAccessKeysResponse> {
    const { position } = this.#options.store.view;
    return this.#leaderChannel().serverStream(
      AccessServiceService.watchAccessKeys,
      { knowsPolicies: true, position },
      { signal },
    );
  }

  isInReach(): Promise<boolean> {
    return this.#leaderChannel().reachesLeader();
  }

  async claimQuota(request: Omit<ClaimQuotaRequest, "nodeId">): Promise<ClaimQuotaResponse> {
    const claim = { ...request, nodeId: this.#options.self.id };
    return await this.#leaderChannel().unary(ClusterServiceService.claimQuota, claim, { timeoutMs: claimTimeoutMs });
  }

  async revokeAccessKey(request: RevokeAccessKeyRequest): Promise<void> {
    await this.#leaderChannel().unary(AccessServiceService.revokeAccessKey, request, { timeoutMs: callTimeoutMs });
  }

  async recordAuditHead(request: RecordAuditHeadRequest): Promise<void> {
    await this.#leaderChannel().unary(AuditServiceService.recordAuditHead, request, { timeoutMs: callTimeoutMs });
  }

  /** Works after {@link close}: the audit log closes last, so that it records the final client operations. */
  async recordLastAuditHead(request: RecordAuditHeadRequest): Promise<void> {
    const channel = this.#newChannel();
    try {
      await channel.unary(AuditServiceService.recordAuditHead, request, { timeoutMs: flushTimeoutMs });
    } finally {
      channel.close();
    }
  }

  close(): void {
    this.#channel?.close();
  }

  #newChannel(): LeaderChannel {
    const { address, self, store, network, clock } = this.#options;
    const server = self.certificateId === "" ? undefined : ({ role: "supernode" } as const);
    const connection = { purpose: "control", identity: self.identity, server } as const;
    const channel = new LeaderChannel({ addresses: address.split(","), connection, network, clock });
    channel.learn(store.view);
    return channel;
  }

  #leaderChannel(): LeaderChannel {
    return (this.#channel ??= this.#newChannel());
  }
}
