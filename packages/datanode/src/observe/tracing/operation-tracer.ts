/**
 * Records one operation: as steps for a client that asked for a trace, and as spans for the collector. It is created
 * only for traced operations, so the others pay nothing.
 */
import {
  type Ballot,
  type Clock,
  formatBallot,
  isZeroBallot,
  type NodeId,
  type QuorumError,
  reasonOf,
  type ReplicaReply,
  type ReplicaRequest,
  type Span,
} from "@quorumfs/core";
import { type OperationTrace, TraceKind } from "@quorumfs/proto";
import { TraceSteps } from "./trace-steps.js";

export interface OperationTracerOptions {
  readonly clock: Clock;
  /** Whether the client asked for a trace. */
  readonly recordsSteps: boolean;
  /** The operation's span on this node. The tracer ends it. */
  readonly span?: Span | undefined;
}

export class OperationTracer {
  readonly #clock: Clock;
  readonly #steps: TraceSteps | undefined;
  readonly #span: Span | undefined;
  readonly #arrivedAtMs: number;
  #queuedAtMs: number | undefined;
  /** The current round of the vote; 0 before the first. */
  #round = 0;
  #roundSpan: Span | undefined;
  /** When each node was asked, by round and node. */
  readonly #askedAtMs = new Map<string, number>();

  constructor({ clock, recordsSteps, span }: OperationTracerOptions) {
    this.#clock = clock;
    this.#steps = recordsSteps ? new TraceSteps(clock) : undefined;
    this.#span = span;
    this.#arrivedAtMs = clock.nowMs();
  }

  /** The span of the current round, which is the parent of its votes. */
  get span(): Span | undefined {
    return this.#roundSpan ?? this.#span;
  }

  admitted(): void {
    this.#steps?.add(TraceKind.TRACE_KIND_ADMITTED, { tookMs: this.#clock.nowMs() - this.#arrivedAtMs });
  }

  /** Records that the operation is queued behind earlier changes to the file. */
  queued(): void {
    this.#queuedAtMs = this.#clock.nowMs();
  }

  /** Records that the operation has left the queue, or never had to wait. */
  dequeued(): void {
    if (this.#queuedAtMs === undefined) return;
    const tookMs = this.#clock.nowMs() - this.#queuedAtMs;
    const detail = "behind earlier changes to the file";
    this.#steps?.add(TraceKind.TRACE_KIND_QUEUED, { tookMs, detail });
    this.#span?.event("queued", { "quorumfs.waited_ms": tookMs });
  }

  /** Called for each request sent. Requests of the same round are recorded once. */
  round(round: number, request: ReplicaRequest): void {
    if (round === this.#round) return;
    this.#round = round;
    const ballot = ballotOf(request);
    this.#steps?.add(TraceKind.TRACE_KIND_ROUND, { ballot, detail: request.kind });
    if (!this.#span) return;
    this.#roundSpan?.end();
    const attributes = ballot ? { "quorumfs.ballot": formatBallot(ballot) } : {};
    this.#roundSpan = this.#span.child(`round ${request.kind}`, {
      attributes: { "quorumfs.round": round, ...attributes },
    });
  }

  asked(round: number, node: NodeId, { kind }: ReplicaRequest): void {
    this.#askedAtMs.set(`${round}/${node}`, this.#clock.nowMs());
    this.#steps?.add(TraceKind.TRACE_KIND_ASKED, { node, detail: kind });
  }

  /**
   * @param sent identifies the request; an answer to an earlier round is recorded as too late
   * @param reason why there is no reply, if `reply` is undefined
   */
  answered(
    sent: { readonly round: number; readonly node: NodeId; readonly request: ReplicaRequest },
    reply: ReplicaReply | undefined,
    reason: string,
  ): void {
    const { round, node, request } = sent;
    const tookMs = this.#clock.nowMs() - (this.#askedAtMs.get(`${round}/${node}`) ?? this.#arrivedAtMs);
    if (round !== this.#round) {
      const detail = `too late for the ${request.kind} round`;
      this.#steps?.add(TraceKind.TRACE_KIND_ANSWERED, { node, tookMs, detail });
      return;
    }
    if (reply?.kind === "state" || reply?.kind === "ok") {
      const detail = answerText(request, reply);
      this.#steps?.add(TraceKind.TRACE_KIND_ANSWERED, { node, tookMs, ...detail });
      return;
    }
    const detail = reply ? reasonOf(reply) : reason;
    const isNack = reply?.kind === "nack";
    const kind = isNack ? TraceKind.TRACE_KIND_NACKED : TraceKind.TRACE_KIND_FAILED;
    this.#steps?.add(kind, { node, tookMs, ballot: isNack ? reply.promised : undefined, detail });
    this.span?.event(isNack ? "nack" : "failure", { "quorumfs.node": node, "quorumfs.reason": detail });
  }

  /** Records that more replicas are being asked because the first ones are slow. */
  hedged(): void {
    const detail = "the first replicas are slow; asking the others too";
    this.#steps?.add(TraceKind.TRACE_KIND_HEDGED, { detail });
    this.span?.event("hedged");
  }

  waited(tookMs: number, detail: string): void {
    this.#steps?.add(TraceKind.TRACE_KIND_WAITED, { tookMs, detail });
    this.span?.event("waited", { "quorumfs.waited_ms": tookMs, "quorumfs.reason": detail });
  }

  /** Records that the vote restarts under the newer layout that the replicas follow. */
  restarted(tookMs: number, layout: number): void {
    this.waited(tookMs, `for layout ${layout}, which the replicas follow; starting over`);
    this.#round = 0;
  }

  ended(error: QuorumError | undefined): void {
    const detail = error ? `${error.code}: ${error.message}` : "answered";
    this.#steps?.add(TraceKind.TRACE_KIND_DECIDED, { tookMs: this.#clock.nowMs() - this.#arrivedAtMs, detail });
    this.#roundSpan?.end();
    this.#roundSpan = undefined;
    this.#span?.end(error);
  }

  /** The trace for the client, if it asked for one. */
  get trace(): OperationTrace | undefined {
    return this.#steps?.toMessage();
  }
}

function ballotOf(request: ReplicaRequest): Ballot | undefined {
  return request.kind === "read" ? undefined : request.ballot;
}

function answerText(
  request: ReplicaRequest,
  reply: Extract<ReplicaReply, { kind: "state" | "ok" }>,
): { readonly ballot?: Ballot; readonly detail: string } {
  if (reply.kind === "ok") return { detail: request.kind === "accept" ? "voted for it" : "done" };
  const { accepted, value } = reply;
  const prefix = request.kind === "prepare" ? "promised; " : "";
  if (isZeroBallot(accepted) || !value) return { detail: `${prefix}has nothing` };
  const stateText =
    value.kind === "live" ? `has version ${value.version.counter}` : `has a delete, version ${value.version.counter}`;
  return { ballot: accepted, detail: `${prefix}${stateText}` };
}
