import {
  assignmentsOf,
  type CallOptions,
  CancelScope,
  type CancelSignal,
  type Channel,
  type Clock,
  ignore,
  type Method,
  type Network,
  type NodeId,
  QuorumError,
} from "@quorumfs/core";
import {
  AuditServiceService,
  Consistency,
  type FileInfo,
  FileServiceService,
  type RecordRefusalsRequest,
  ReplicaServiceService,
  type ScanWindowRequest,
  type ScanWindowResponse,
} from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { NodeChannels } from "./node-channels.js";

/** A node that does not answer within this time counts as unreachable, so that it cannot hold up the query. */
const answerTimeoutMs = 3000;

export interface DataNodesOptions {
  readonly network: Network;
  readonly state: ClusterState;
  readonly clock: Clock;
  readonly version: string;
  readonly hasTls: boolean;
  /** The address of the follower that forwards a node's heartbeats. The leader calls the node the same way. */
  readonly forwarderOf: (node: NodeId) => string | undefined;
}

/** The leader's calls to the DataNodes, mostly for state queries. */
export class DataNodes {
  readonly #state: ClusterState;
  readonly #clock: Clock;
  readonly #forwarderOf: DataNodesOptions["forwarderOf"];
  readonly #channels: NodeChannels;
  #turn = 0;

  constructor({ state, clock, forwarderOf, ...options }: DataNodesOptions) {
    this.#state = state;
    this.#clock = clock;
    this.#forwarderOf = forwarderOf;
    this.#channels = new NodeChannels({ ...options, clusterId: () => state.clusterId });
  }

  /** Scans a window of a bucket on one node; undefined if the node does not answer. Never rejects. */
  window(node: NodeId, request: ScanWindowRequest, signal: CancelSignal): Promise<ScanWindowResponse | undefined> {
    return this.ask(node, ReplicaServiceService.scanWindow, request, signal);
  }

  /** Undefined if the node does not answer in time, or with an error. Never rejects. */
  async ask<Request, Response>(
    node: NodeId,
    method: Method<Request, Response>,
    request: Request,
    signal: CancelSignal,
  ): Promise<Response | undefined> {
    using deadline = new CancelScope(signal).abortAfter(this.#clock, answerTimeoutMs);
    return await this.call(node, method, request, { signal: deadline }).catch(() => undefined);
  }

  call<Request, Response>(
    node: NodeId,
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    if (options.signal?.aborted) return Promise.reject(new QuorumError({ code: "cancelled", message: "cancelled" }));
    return this.#channelTo(node).unary(method, request, options);
  }

  /** The nodes that vote on files, and are neither down nor lost. */
  get voters(): readonly NodeId[] {
    const state = this.#state;
    const voters = new Set(assignmentsOf(state.layout).flatMap(({ nodes }) => nodes));
    return state.members
      .filter(({ id, role }) => voters.has(id) && role !== "lost" && state.healthOf(id) !== "down")
      .map(({ id }) => id);
  }

  async recordRefusals(refusals: RecordRefusalsRequest, options: CallOptions): Promise<void> {
    await this.#nextChannel().unary(AuditServiceService.recordRefusals, refusals, options);
  }

  /** @returns undefined if the version does not exist */
  async find(
    file: { readonly bucket: string; readonly path: string; readonly snapshot?: string },
    versionId = "",
  ): Promise<FileInfo | undefined> {
    const [channel, options] = [this.#nextChannel(), { timeoutMs: answerTimeoutMs }];
    const request =
      versionId || file.snapshot
        ? channel.unary(FileServiceService.readVersion, { ...file, versionId, withContent: false }, options)
        : channel.unary(
            FileServiceService.stat,
            { ...file, consistency: Consistency.CONSISTENCY_UNSPECIFIED },
            options,
          );
    return (await request.catch(ignore("not_found")))?.file;
  }

  /** Idempotent. */
  close(): void {
    this.#channels.close();
  }

  /** To a node that is up. Each call tries the next one. */
  #nextChannel(): Pick<Channel, "unary"> {
    const members = this.#state.members.filter(({ id }) => this.#state.healthOf(id) === "up");
    const member = members[this.#turn++ % members.length];
    if (!member) throw new QuorumError({ code: "unavailable", message: "no DataNode is up" });
    return this.#channelTo(member.id);
  }

  #channelTo(node: NodeId): Pick<Channel, "unary"> {
    const follower = this.#forwarderOf(node);
    if (follower !== undefined) return this.#channels.through(follower, node);
    return this.#channels.to(this.#state.member(node) ?? { id: node, address: "", certificateId: "" });
  }
}
