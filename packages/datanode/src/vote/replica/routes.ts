import {
  assignmentsOf,
  attributesMessageBytesMax,
  type CallContext,
  type Clock,
  type Duplex,
  duplexRoute,
  invalidArgument,
  type Log,
  type NodeId,
  nodeId,
  QuorumError,
  type Route,
  type Tracer,
  unaryRoute,
} from "@quorumfs/core";
import {
  type ExchangeRequest,
  type ExchangeResponse,
  type RangeReadRequest,
  type RangeReadResponse,
  type ReplicaResponse as ResponseMessage,
  ReplicaServiceService,
  type ScanWindowRequest,
  type ScanWindowResponse,
  type Value,
} from "@quorumfs/proto";
import { serveLane, type ServedLane } from "@quorumfs/rpc";
import type { OperationLog } from "../../observe/tracing/operation-log.js";
import type { LaneMeter } from "../../observe/lane-meter.js";
import type { OwedChunks } from "../../store/chunks/tasks/owed-chunks.js";
import { callerOf, votingCaller } from "./caller.js";
import { dispatchVote, refuseVote } from "./exchange.js";
import type { LocalReplica } from "./local-replica.js";
import { checkRangeEpoch, checkRangeLayout } from "./range-layout.js";
import type { ReplicaContext } from "./replica-context.js";
import { laneRangeLimitMax, rangePageToWire, rangeRequestFromWire, sharedPageToWire } from "./range-wire.js";
import { countedBucketsFromWire, windowRequestFromWire, windowToWire } from "./window-wire.js";

// Approximate size of a reply in a frame: its id and tags, and a value's numbers, etag and full ring.
const voteBytes = 32;
const stateBytes = 320;

export interface ReplicaRoutesOptions {
  readonly lanes: LaneMeter;
  readonly replica: LocalReplica;
  readonly context: ReplicaContext;
  readonly owed: Pick<OwedChunks, "lackingFiles">;
  readonly operations: OperationLog;
  readonly tracer: Tracer;
  readonly clock: Clock;
  readonly log: Log;
}

export interface ReplicaRoutes {
  readonly routes: readonly Route[];
  /**
   * Calls `listener` when this node may have missed votes of another: that one has only now connected or has dropped
   * some, or this one has refused a value. Returns an unsubscribe function.
   */
  onVotesMissed(listener: (node: NodeId) => void): () => void;
  /** Answers pending requests and ends the vote streams, which would otherwise stay open. Idempotent. */
  drain(): Promise<void>;
}

/** ReplicaService: Exchange, RangeRead, ScanWindow, ListChangedBuckets, CountBuckets. */
export function replicaRoutes(options: ReplicaRoutesOptions): ReplicaRoutes {
  const service = new ReplicaService(options);
  const { replica, context } = options;
  return {
    routes: [
      duplexRoute(ReplicaServiceService.exchange, (stream, call) => service.exchange(stream, call)),
      unaryRoute(ReplicaServiceService.rangeRead, (request, call) => service.rangeRead(request, call)),
      unaryRoute(ReplicaServiceService.scanWindow, (request, call) => service.scanWindow(request, call)),
      unaryRoute(ReplicaServiceService.listChangedBuckets, async ({ cursor }, call) => {
        callerOf(call, context);
        return await replica.scans.changedBuckets(cursor);
      }),
      unaryRoute(ReplicaServiceService.countBuckets, async (request, call) => {
        callerOf(call, context);
        return { counts: await replica.scans.counts(countedBucketsFromWire(request), request.weights) };
      }),
    ],
    onVotesMissed: (listener) => service.onVotesMissed(listener),
    drain: () => service.drain(),
  };
}

class ReplicaService {
  readonly #options: ReplicaRoutesOptions;
  readonly #lanes = new Set<ServedLane>();
  readonly #listeners = new Set<(node: NodeId) => void>();

  constructor(options: ReplicaRoutesOptions) {
    this.#options = options;
  }

  exchange(stream: Duplex<ExchangeResponse, ExchangeRequest>, call: CallContext): void {
    const { replica, context, operations, tracer, clock } = this.#options;
    const from = votingCaller(call, context);
    const log = this.#options.log.child({ from });
    const onMissed = (): void => {
      for (const listener of this.#listeners) listener(nodeId(from));
    };
    const lane = serveLane(stream, {
      unpack: (frame: ExchangeRequest) => {
        if (frame.droppedVotes) onMissed();
        return frame.requests;
      },
      pack: (responses): ExchangeResponse => ({ responses }),
      bytesOf: responseBytes,
      dispatch: (message, reply) => {
        if (message.vote?.$case !== "range") {
          return dispatchVote({ replica, from, operations, tracer, clock, log, message, reply, onMissed });
        }
        const { id, vote } = message;
        if (id === 0 || vote.value.limit > laneRangeLimitMax) {
          throw invalidArgument(`a range in a frame needs an id and a limit of at most ${laneRangeLimitMax}`);
        }
        this.rangeRead(vote.value, call).then(
          (value) => reply({ id, reply: { $case: "range", value } }),
          (thrown: unknown) => reply(refuseVote(message, QuorumError.from(thrown))),
        );
      },
      refuse: refuseVote,
      onFrame: this.#options.lanes.onFrame("answers"),
      clock,
      log,
    });
    this.#lanes.add(lane);
    call.signal.addEventListener("abort", () => this.#lanes.delete(lane), { once: true });
    onMissed();
  }

  onVotesMissed(listener: (node: NodeId) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async rangeRead(message: RangeReadRequest, call: CallContext): Promise<RangeReadResponse> {
    const { replica, context } = this.#options;
    const from = votingCaller(call, context);
    const request = rangeRequestFromWire(message);
    await checkRangeLayout(context, message.layout);
    const page = await replica.scans.rangeRead(request);
    // Check again, because partitions may have been dropped while the page was read.
    await checkRangeLayout(context, message.layout);
    checkRangeEpoch(context, message);
    if (!message.takesSharedVotes) return rangePageToWire(page);
    const assignments = assignmentsOf(context.layout());
    const holds = (partition: number): boolean => assignments[partition]?.nodes.some((node) => node === from) ?? false;
    return sharedPageToWire(page, { partitions: assignments.length, holds });
  }

  async scanWindow(message: ScanWindowRequest, call: CallContext): Promise<ScanWindowResponse> {
    const { replica, context, owed } = this.#options;
    // Throws unless the caller is a DataNode or the SuperNode of this cluster.
    callerOf(call, context);
    const request = windowRequestFromWire(message);
    // The window ends where either search stops.
    const { paths, lastPath } = owed.lackingFiles(request);
    const window = await replica.scans.window({ ...request, until: lastPath ?? request.until });
    return windowToWire({ ...window, lastPath: window.lastPath ?? lastPath }, paths);
  }

  async drain(): Promise<void> {
    await Promise.all([...this.#lanes].map((lane) => lane.drain()));
  }
}

function responseBytes(response: ResponseMessage): number {
  const { reply } = response;
  if (reply?.$case === "range") {
    return reply.value.entries.reduce((sum, { path, value }) => sum + path.length + valueBytes(value), voteBytes);
  }
  return reply?.$case === "state" ? voteBytes + valueBytes(reply.value.value) : voteBytes;
}

function valueBytes(value: Value | undefined): number {
  if (!value) return stateBytes;
  return stateBytes + (value.content?.value.length ?? 0) + attributesMessageBytesMax(value.attributes);
}
