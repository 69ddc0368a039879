import { type CancelSignal, type Clock, type Duplex, type Network, QuorumError } from "@quorumfs/core";
import {
  AccessServiceService,
  AdminServiceService,
  AuditServiceService,
  type Cluster,
  ClusterServiceService,
  type HeartbeatRequest,
  type HeartbeatResponse,
  type JoinRequest,
  type RecordAuditHeadRequest,
  type RevokeAccessKeyRequest,
  type WatchAccessKeysResponse,
  type WatchLayoutResponse,
} from "@quorumfs/proto";
import { LeaderChannel } from "@quorumfs/rpc";
import type { ClusterStore } from "./cluster-store.js";
import type { LocalNode } from "./local-node.js";

// Longer than a SuperNode needs under load, and short enough that a caller with the default deadline hears of it.
const callTimeoutMs = 5000;

// A SuperNode that is there answers within milliseconds. One that is not must not keep this node from closing.
const lastWordsMs = 500;

/** Between tries. A SuperNode that restarts is back within a second or two; one try a second costs nothing if it never comes back. */
export const superNodeRetry = { firstMs: 100, longestMs: 1000 } as const;

/** What a Join brings. */
export interface Joined {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly cluster: Cluster;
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

/** The SuperNode that leads, as a DataNode uses it. */
export class SuperNode {
  readonly #options: SuperNodeOptions;
  #channel: LeaderChannel | undefined;

  constructor(options: SuperNodeOptions) {
    this.#options = options;
    options.store.onInstalled((view) => this.#channel?.learn(view));
  }

  /** Of all known SuperNodes. */
  get addresses(): readonly string[] {
    return this.#open().addresses;
  }

  async join(
    request: JoinRequest,
    { signal, timeoutMs = callTimeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs?: number },
  ): Promise<Joined> {
    const options = { timeoutMs, signal };
    const { clusterId, nodeId, cluster } = await this.#open().unary(ClusterServiceService.join, request, options);
    if (!cluster)
      throw new QuorumError({ code: "internal", message: "the SuperNode's answer to Join does not name the cluster" });
    return { clusterId, nodeId, cluster };
  }

  /** From now on this node has a number, and says so on a new connection. */
  reintroduce(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }

  heartbeat(signal: AbortSignal): Duplex<HeartbeatRequest, HeartbeatResponse> {
    return this.#open().duplex(ClusterServiceService.heartbeat, { signal });
  }

  /** The cluster as it is if it is newer than `revision`, then every newer one; the loads of its nodes in between. */
  async *watch(revision: number, signal: AbortSignal): AsyncGenerator<WatchUpdate> {
    for await (const { update } of this.#open().serverStream(
      ClusterServiceService.watchLayout,
      { revision },
      { signal },
    )) {
      if (update) yield update;
    }
  }

  /** The cluster as it is now. */
  async cluster(signal: AbortSignal): Promise<Cluster> {
    const options = { timeoutMs: callTimeoutMs, signal };
    const { cluster } = await this.#open().unary(AdminServiceService.getStatus, {}, options);
    if (!cluster)
      throw new QuorumError({ code: "internal", message: "the SuperNode's status does not name the cluster" });
    return cluster;
  }

  /** All access keys, at once and after each change. */
  accessKeys(signal: CancelSignal): AsyncIterable<WatchAccessKeysResponse> {
    return this.#open().serverStream(AccessServiceService.watchAccessKeys, {}, { signal });
  }

  async revokeAccessKey(request: RevokeAccessKeyRequest): Promise<void> {
    await this.#open().unary(AccessServiceService.revokeAccessKey, request, { timeoutMs: callTimeoutMs });
  }

  async recordAuditHead(request: RecordAuditHeadRequest): Promise<void> {
    await this.#open().unary(AuditServiceService.recordAuditHead, request, { timeoutMs: callTimeoutMs });
  }

  /** The same after {@link close}: a node's log ends last, with what its last clients have done. */
  async recordLastAuditHead(request: RecordAuditHeadRequest): Promise<void> {
    const channel = this.#channelOf();
    try {
      await channel.unary(AuditServiceService.recordAuditHead, request, { timeoutMs: lastWordsMs });
    } finally {
      channel.close();
    }
  }

  close(): void {
    this.#channel?.close();
  }

  #channelOf(): LeaderChannel {
    const { address, self, store, network, clock } = this.#options;
    const server = self.certificateId === "" ? undefined : ({ role: "supernode" } as const);
    const connection = { purpose: "control", identity: self.identity, server } as const;
    const channel = new LeaderChannel({ addresses: address.split(","), connection, network, clock });
    channel.learn(store.view);
    return channel;
  }

  #open(): LeaderChannel {
    return (this.#channel ??= this.#channelOf());
  }
}
