import {
  type Clock,
  type Log,
  type NodeId,
  noop,
  type QuorumError,
  type ReplicaReply,
  type ReplicaRequest,
  type ReplicaState,
  type Span,
} from "@quorumfs/core";
import type { ReplicaRequest as RequestMessage } from "@quorumfs/proto";
import type { LocalNode } from "../../cluster/local-node.js";
import { endVote } from "../../observe/tracing/vote-span.js";
import { contentBytesOf } from "../../store/records/content-match.js";
import type { LocalReplica } from "../replica/local-replica.js";
import type { ReplicaTarget } from "../../store/records/messages.js";
import { replyFromWire, requestToWire } from "../replica/wire.js";
import { FullNodes } from "./full-nodes.js";
import type { Pauses } from "./pauses.js";
import type { Peer, Peers } from "../../cluster/peers.js";

/** One request that is sent to several replicas. */
export interface Vote {
  readonly target: ReplicaTarget;
  readonly request: ReplicaRequest;
  /** The request id, for the replicas' logs; may be empty. */
  readonly requestId: Uint8Array;
  /** For a read, the local replica's state. A reply with the same state omits its value. */
  have?: ReplicaState | undefined;
  /** The parent span, if the operation is traced. */
  readonly span?: Span | undefined;
}

/** The replica's reply, or undefined and the reason why there is none. */
export type OnAnswer = (reply: ReplicaReply | undefined, reason: string) => void;

// A live peer answers within milliseconds, and a paused one must not block work that can proceed without it.
export const voteTimeoutMsDefault = 1000;
// Limits the memory that a stalled peer can pin. Further votes fail, and their quorum forms without it.
const contentBytesPerPeerMax = 32 * 1024 * 1024;

/** Sends votes to replicas: directly to the local one, and over lanes to the others. */
export class VoteLinks {
  /** Replicas that recently reported having no room for new values. */
  readonly full: FullNodes;
  readonly #options: VoteLinksOptions;

  constructor(options: VoteLinksOptions) {
    this.#options = options;
    this.full = new FullNodes(options.clock);
  }

  isLocal(node: NodeId): boolean {
    return this.#options.self.member?.nodeId === node;
  }

  isConnected(node: NodeId): boolean {
    return this.#options.peers.find(node)?.votes.up ?? this.isLocal(node);
  }

  areConnected(nodes: readonly NodeId[]): boolean {
    return nodes.every((node) => this.isConnected(node));
  }

  /** Orders nodes by expected response time, given their latency and load, with this node first. */
  fastestFirst(nodes: readonly NodeId[]): readonly NodeId[] {
    const [first, second] = nodes;
    if (first === undefined || second === undefined) return nodes;
    const nowMs = this.#options.clock.nowMs();
    if (nodes.length === 2) return this.#cost(first, nowMs) <= this.#cost(second, nowMs) ? nodes : [second, first];
    const costs = new Map(nodes.map((node) => [node, this.#cost(node, nowMs)]));
    return [...nodes].sort((a, b) => difference(costs.get(a), costs.get(b)));
  }

  #cost(node: NodeId, nowMs: number): number {
    return this.isLocal(node) ? -1 : (this.#options.peers.find(node)?.cost(nowMs) ?? Infinity);
  }

  /** How long to wait for these nodes before asking others. */
  hedgeMs(nodes: readonly NodeId[]): number {
    let p95Ms = Infinity;
    for (const node of nodes) p95Ms = Math.min(p95Ms, this.#options.peers.find(node)?.latency.p95Ms ?? Infinity);
    return this.#options.pauses.hedgeMs(p95Ms);
  }

  /**
   * Calls `onAnswer` exactly once; for a remote node never before `ask` has returned.
   *
   * @returns the local replica's answer, if that only waits for the disk
   */
  ask(node: NodeId, vote: Vote, onAnswer: OnAnswer): ReplicaReply | void {
    if (this.isLocal(node)) return this.#askLocal(vote, onAnswer);
    const peer = this.#options.peers.find(node);
    const contentBytes = vote.request.kind === "accept" ? contentBytesOf(vote.request.value) : 0;
    const refusal = refusalOf(peer, node, contentBytes);
    if (!peer || refusal !== undefined) {
      if (peer) peer.hasDroppedVotes = true;
      this.#options.clock.endOfTurn(() => onAnswer(undefined, refusal ?? ""));
      return;
    }
    this.#call(peer, vote, contentBytes, onAnswer);
  }

  /** Asks the local replica, tracing the vote like a remote one. */
  #askLocal({ target, request, span: parent }: Vote, onAnswer: OnAnswer): ReplicaReply | void {
    const span = parent?.child(`vote ${request.kind}`, { role: "server" });
    const finish = (reply: ReplicaReply): void => {
      if (span) endVote(span, reply);
      onAnswer(reply, "");
    };
    return this.#options.replica.handle(target, request, finish, span);
  }

  #call(peer: Peer, vote: Vote, contentBytes: number, onAnswer: OnAnswer): void {
    const { clock, voteTimeoutMs } = this.#options;
    const message = messageOf(vote);
    // Undefined if this vote is not one of those whose latency is measured.
    const sampleStartMs = peer.latency.begin(clock);
    peer.contentBytes += contentBytes;
    peer.votes.call(message, { timeoutMs: voteTimeoutMs }, (error, response) => {
      peer.contentBytes -= contentBytes;
      if (error?.details.mayHaveRun === false && vote.request.kind === "accept") peer.hasDroppedVotes = true;
      // The lane may retain an unsent message, so release its content.
      if (error && contentBytes > 0) message.vote = undefined;
      if (sampleStartMs !== undefined) this.#recordLatency(peer, sampleStartMs, error);
      const reply = response && replyFromWire(response, vote.have);
      if (reply && isNoRoomRefusal(reply, vote.request)) this.full.markFull(peer.id);
      if (reply) onAnswer(reply, "");
      else onAnswer(undefined, error?.message ?? "no answer");
    });
  }

  #recordLatency(peer: Peer, sinceMs: number, error: QuorumError | undefined): void {
    const { clock, pauses, peers } = this.#options;
    // Unsent votes and broken connections say nothing about latency.
    if (error && (!peer.votes.up || error.code === "resource_exhausted")) {
      peer.latency.drop(sinceMs);
      return;
    }
    const nowMs = clock.nowMs();
    peer.latency.end(sinceMs, nowMs);
    if (peers.isQuick(peer, nowMs)) pauses.observe(nowMs - sinceMs);
  }

  /** Sends a one-way message, such as a COMMIT hint. */
  post(node: NodeId, vote: Vote): void {
    if (this.isLocal(node)) return void this.#options.replica.handle(vote.target, vote.request, noop);
    this.#options.peers.find(node)?.votes.post(messageOf(vote));
  }

  /** Logs that a node sent content that does not match its checksum. */
  reportDamage(node: NodeId, target: ReplicaTarget): void {
    this.#options.log.warn("content.damaged", { node, bucket: target.bucket, path: target.path });
  }
}

export interface VoteLinksOptions {
  readonly self: LocalNode;
  readonly replica: LocalReplica;
  readonly peers: Peers;
  readonly clock: Clock;
  readonly pauses: Pauses;
  readonly log: Log;
  readonly voteTimeoutMs: number;
}

// Subtracting two infinite costs would give NaN; they count as equal.
function difference(a = Infinity, b = Infinity): number {
  return a === b ? 0 : a - b;
}

function isNoRoomRefusal(reply: ReplicaReply, request: ReplicaRequest): boolean {
  return request.kind === "accept" && reply.kind === "refused" && reply.code === "resource_exhausted";
}

function refusalOf(peer: Peer | undefined, node: NodeId, contentBytes: number): string | undefined {
  if (!peer) return `the address of DataNode ${node} is unknown`;
  if (peer.contentBytes + contentBytes > contentBytesPerPeerMax)
    return `too many bytes are already waiting to be sent to DataNode ${node}`;
  return undefined;
}

/** Each peer gets a message of its own, into which its lane writes an id. */
function messageOf({ target, request, requestId, span, have }: Vote): RequestMessage {
  const traceparent = span?.traceparent ?? "";
  return requestToWire({ id: 0, target, request, requestId, traceparent }, have?.accepted);
}
