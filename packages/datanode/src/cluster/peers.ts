import {
  attributesMessageBytesMax,
  type Channel,
  type Clock,
  type Log,
  type Network,
  type NodeId,
  type Random,
} from "@quorumfs/core";
import {
  type ExchangeRequest,
  type ExchangeResponse,
  ReplicaServiceService,
  type ReplicaRequest,
  type ReplicaResponse,
} from "@quorumfs/proto";
import { Lane } from "@quorumfs/rpc";
import { ChunkLane } from "./chunk-lane.js";
import type { ClusterStore } from "./cluster-store.js";
import type { ClusterView, NodeView } from "./cluster-view.js";
import type { LocalNode } from "./local-node.js";
import type { LaneMeter } from "../observe/lane-meter.js";
import { PeerLatency } from "./peer-latency.js";

export type VoteLane = Lane<ReplicaRequest, ReplicaResponse, ExchangeRequest, ExchangeResponse>;

/** Another DataNode. */
export class Peer {
  readonly id: NodeId;
  readonly address: string;
  readonly certificateId: string;
  /** Always connected; only for small calls. */
  readonly votesChannel: Channel;
  readonly votes: VoteLane;
  readonly chunks: ChunkLane;
  readonly latency = new PeerLatency();
  /** Bytes of content in calls to this peer that are not answered yet. */
  contentBytes = 0;
  /** Whether a value was not sent to this peer, which the next frame tells it. */
  hasDroppedVotes = false;
  readonly #connect: (purpose: "votes" | "bulk") => Channel;
  #bulkChannel: Channel | undefined;

  constructor(options: {
    readonly id: NodeId;
    readonly address: string;
    /** The id that its certificate must have; empty if it uses plaintext. */
    readonly certificateId: string;
    readonly network: Network;
    readonly clock: Clock;
    readonly random: Random;
    readonly log: Log;
    readonly identity: ReadonlyMap<string, string>;
    readonly lanes: LaneMeter;
    readonly onGivenUp?: PeersOptions["onGivenUp"];
    readonly onLaneChange?: PeersOptions["onLaneChange"];
  }) {
    const { id, address, certificateId, network, clock, random, log, identity, lanes, onGivenUp } = options;
    this.id = id;
    this.address = address;
    this.certificateId = certificateId;
    const server = certificateId === "" ? undefined : ({ role: "datanode", id: certificateId } as const);
    this.#connect = (purpose) => network.connect({ address, purpose, identity, server });
    const channel = this.#connect("votes");
    this.votesChannel = channel;
    const peer = `DataNode ${id} at ${address}`;
    this.chunks = new ChunkLane({ peer, channel, bulk: () => this.bulk, clock, random });
    this.votes = new Lane({
      peer,
      open: () => channel.duplex(ReplicaServiceService.exchange, {}),
      pack: (requests) => {
        if (!this.hasDroppedVotes) return { requests };
        this.hasDroppedVotes = false;
        return { requests, droppedVotes: true };
      },
      unpack: (frame) => frame.responses,
      bytesOf: sizeOf,
      excusesStalls: true,
      clock,
      random,
      queuedMax,
      onFrame: lanes.onFrame("votes"),
      onChange: (up) => {
        log.info(up ? "peer.up" : "peer.lost", { peer: id, address });
        options.onLaneChange?.(id, up);
      },
      onDenied: ({ details }) => {
        // `refuseGivenUp` answers with this fault.
        if (details.storeFault === "retired") onGivenUp?.();
      },
    });
  }

  /**
   * Relative cost of asking this peer: latency times votes in flight, or infinity while it is unreachable. Unsent votes
   * do not count, so the reads of one turn go to the same peer and share a frame.
   */
  cost(nowMs: number): number {
    return this.votes.up ? this.latency.expectedMs(nowMs) * (1 + this.votes.inFlight) : Infinity;
  }

  /** A separate channel for large, non-urgent data, so that listing pages do not delay votes. */
  get bulk(): Channel {
    return (this.#bulkChannel ??= this.#connect("bulk"));
  }

  close(): void {
    this.votes.close();
    this.chunks.close();
    this.votesChannel.close();
    this.#bulkChannel?.close();
  }
}

// A peer is slow if it takes several times as long as the fastest, plus a margin for timer and event loop noise.
const slowFactor = 4;
const slackMs = 5;
// Room for the votes of the concurrent operations, and for their COMMIT hints.
const queuedMax = 4096;
// Approximate size of a request without content: ids, ballots, the value's `ring`, and field tags.
const envelopeBytes = 400;

function sizeOf(request: ReplicaRequest): number {
  if (request.vote?.$case !== "accept" && request.vote?.$case !== "create") return envelopeBytes;
  const { value, record } = request.vote.value;
  if (!value) return envelopeBytes + (record?.length ?? 0);
  return envelopeBytes + (value.content?.value.byteLength ?? 0) + attributesMessageBytesMax(value.attributes);
}

/** The other DataNodes in the cluster view. Connects to each as soon as it is known. */
export class Peers {
  readonly #options: PeersOptions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #unsubscribe: () => void;
  #closed = false;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#unsubscribe = options.store.onInstalled((view) => this.#updatePeers(view));
    this.#updatePeers(options.store.view);
  }

  /** Undefined if no address is known, or if it is this node itself. */
  find(id: NodeId): Peer | undefined {
    return this.#peers.get(id);
  }

  all(): Iterable<Peer> {
    return this.#peers.values();
  }

  /** The peers to which no vote can be sent at the moment. */
  unreached(): readonly NodeId[] {
    return [...this.#peers.values()].flatMap(({ id, votes }) => (votes.up ? [] : id));
  }

  /** Whether a peer is about as fast as the fastest one. */
  isQuick(peer: Peer, nowMs: number): boolean {
    let fastestMs = Infinity;
    for (const { latency } of this.#peers.values()) fastestMs = Math.min(fastestMs, latency.expectedMs(nowMs));
    return peer.latency.expectedMs(nowMs) <= fastestMs * slowFactor + slackMs;
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true;
    this.#unsubscribe();
    for (const peer of this.#peers.values()) peer.close();
    this.#peers.clear();
  }

  #updatePeers(view: ClusterView): void {
    const { self, log, ...ports } = this.#options;
    // Before the first Join this node has no id, and peers would reject it.
    if (this.#closed || !self.member) return;
    // A node without a certificate has no CA certificate to verify its peers with.
    const certificateOf = (node: NodeView) => (self.certificateId === "" ? "" : node.certificateId);
    for (const peer of this.#peers.values()) {
      const node = view.nodes.get(peer.id);
      if (node?.address === peer.address && certificateOf(node) === peer.certificateId) continue;
      this.#peers.delete(peer.id);
      peer.close();
    }
    for (const node of view.nodes.values()) {
      const { id, address } = node;
      if (id === self.member.nodeId || this.#peers.has(id)) continue;
      const certificateId = certificateOf(node);
      const peer = new Peer({ id, address, certificateId, log, identity: self.identity, ...ports });
      this.#peers.set(id, peer);
      peer.votes.open();
    }
  }
}

export interface PeersOptions {
  /** Called when the vote lane to a peer comes up or is lost. */
  readonly onLaneChange?: ((peer: NodeId, isUp: boolean) => void) | undefined;
  /** Called when a peer says that the cluster has recovered without this node. */
  readonly onGivenUp?: (() => void) | undefined;
  readonly lanes: LaneMeter;
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}
