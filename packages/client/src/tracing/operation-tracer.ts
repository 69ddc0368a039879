/** Records what one SDK operation does: as a list of steps for the caller, and as a span for a trace collector. */
import {
  type Clock,
  type OperationTrace,
  QuorumError,
  type Span,
  type TraceStep,
  type TraceStepKind,
} from "@quorumfs/core";
import { type OperationTrace as WireTrace, TraceKind, type TraceStep as WireStep } from "@quorumfs/proto";

// Enough for several attempts at a coordinator that reports every step.
const stepsMax = 1024;

export interface OperationTracerOptions {
  readonly clock: Clock;
  readonly operationId: Uint8Array;
  /** Whether the caller asked for the steps. */
  readonly recordsSteps: boolean;
  /** The operation's span, which the tracer ends. */
  readonly span: Span | undefined;
}

type StepFields = Partial<Omit<TraceStep, "kind">>;

export class OperationTracer {
  readonly operationId: Uint8Array;
  readonly recordsSteps: boolean;
  readonly #clock: Clock;
  readonly #span: Span | undefined;
  readonly #startedAtMs: number;
  readonly #steps: TraceStep[] = [];
  #omittedSteps = 0;
  #attempts = 0;
  #hasEnded = false;

  constructor({ clock, operationId, recordsSteps, span }: OperationTracerOptions) {
    this.operationId = operationId;
    this.recordsSteps = recordsSteps;
    this.#clock = clock;
    this.#span = span;
    this.#startedAtMs = clock.nowMs();
  }

  /** Trace context for the nodes that work on this operation. */
  get traceparent(): string {
    return this.#span?.traceparent ?? "";
  }

  /** The steps so far; undefined if the caller did not ask for them. */
  get trace(): OperationTrace | undefined {
    if (!this.recordsSteps) return undefined;
    return { operationId: this.operationId.toHex(), steps: [...this.#steps], leftOut: this.#omittedSteps };
  }

  recordAttempt(node: number, sentAtMs: number, verb: string): void {
    this.#attempts += 1;
    const detail = this.#attempts === 1 ? verb : `${verb}, attempt ${this.#attempts}`;
    this.#add("attempt", { atMs: sentAtMs - this.#startedAtMs, node, detail });
    this.#span?.event("attempt", { "quorumfs.node": node, "quorumfs.attempt": this.#attempts });
  }

  /** A coordinator has answered, with a result or an error. */
  recordAnswer(node: number, sentAtMs: number, trace: WireTrace | undefined): void {
    const tookMs = this.#clock.nowMs() - sentAtMs;
    const offsetMs = sentAtMs - this.#startedAtMs;
    for (const step of trace?.steps ?? []) this.#push(toTraceStep(step, node, offsetMs));
    this.#omittedSteps += trace?.leftOut ?? 0;
    this.#add("answered", { node, tookMs });
  }

  recordNoAnswer(node: number, sentAtMs: number, error: QuorumError): void {
    this.#add("failed", { node, tookMs: this.#clock.nowMs() - sentAtMs, detail: error.message });
    this.#span?.event("failure", { "quorumfs.node": node, "quorumfs.reason": error.message });
  }

  recordHedge(node: number): void {
    this.#add("hedged", { node, detail: "the first node is slow, so another one is asked too" });
    this.#span?.event("hedged", { "quorumfs.node": node });
  }

  /** Records a pause that is about to begin, or a wait in a queue that has just ended. */
  recordWait(tookMs: number, detail: string): void {
    this.#add("waited", { tookMs, detail });
    this.#span?.event("waited", { "quorumfs.waited_ms": tookMs, "quorumfs.reason": detail });
  }

  /** Chunks that were sent or fetched since `sinceMs`. */
  recordTransfer(sinceMs: number, detail: string): void {
    const tookMs = this.#clock.nowMs() - sinceMs;
    this.#add("transfer", { tookMs, detail });
    this.#span?.event("transfer", { "quorumfs.took_ms": tookMs, "quorumfs.detail": detail });
  }

  /**
   * Awaits `work`, ends the operation and attaches the trace.
   * @throws QuorumError with the trace in its details
   */
  async record<Result extends object>(work: Promise<Result>): Promise<Result & { readonly trace?: OperationTrace }> {
    try {
      const result = await work;
      this.end(undefined);
      const { trace } = this;
      return trace ? { ...result, trace } : result;
    } catch (thrown) {
      throw this.endWithError(QuorumError.from(thrown));
    }
  }

  /** Ends the operation. @returns the error, with the trace in its details */
  endWithError(error: QuorumError): QuorumError {
    this.end(error);
    const { trace } = this;
    if (!trace) return error;
    const { code, message, details, cause } = error;
    return new QuorumError({ code, message, details: { ...details, trace }, cause });
  }

  /** Only the first call counts. */
  end(error: QuorumError | undefined): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    const tookMs = this.#clock.nowMs() - this.#startedAtMs;
    this.#add("decided", { tookMs, detail: error ? `${error.code}: ${error.message}` : "done" });
    this.#span?.end(error);
  }

  #add(kind: TraceStepKind, fields: StepFields): void {
    const {
      atMs = this.#clock.nowMs() - this.#startedAtMs,
      coordinator,
      node,
      tookMs = 0,
      ballot,
      detail = "",
    } = fields;
    this.#push({ atMs, kind, coordinator, node, tookMs, ballot, detail });
  }

  #push(step: TraceStep): void {
    if (!this.recordsSteps) return;
    if (this.#steps.length < stepsMax)
      this.#steps.push({ ...step, atMs: roundToMicroseconds(step.atMs), tookMs: roundToMicroseconds(step.tookMs) });
    else this.#omittedSteps += 1;
  }
}

/** Finer precision would be noise. */
function roundToMicroseconds(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

function toTraceStep(step: WireStep, coordinator: number, offsetMs: number): TraceStep {
  const { atUs, kind, node, tookUs, ballot, detail } = step;
  return {
    atMs: offsetMs + atUs / 1000,
    kind: kinds[kind],
    coordinator,
    node: node === 0 ? undefined : node,
    tookMs: tookUs / 1000,
    ballot: ballot && { counter: ballot.counter, node: ballot.node, incarnation: ballot.incarnation },
    detail,
  };
}

const kinds: Readonly<Record<TraceKind, TraceStepKind>> = {
  [TraceKind.TRACE_KIND_ADMITTED]: "admitted",
  [TraceKind.TRACE_KIND_QUEUED]: "queued",
  [TraceKind.TRACE_KIND_ROUND]: "round",
  [TraceKind.TRACE_KIND_ASKED]: "asked",
  [TraceKind.TRACE_KIND_ANSWERED]: "answered",
  [TraceKind.TRACE_KIND_NACKED]: "nacked",
  [TraceKind.TRACE_KIND_FAILED]: "failed",
  [TraceKind.TRACE_KIND_HEDGED]: "hedged",
  [TraceKind.TRACE_KIND_WAITED]: "waited",
  [TraceKind.TRACE_KIND_DECIDED]: "decided",
  [TraceKind.TRACE_KIND_ATTEMPT]: "attempt",
  [TraceKind.TRACE_KIND_TRANSFER]: "transfer",
  // Kinds from a newer DataNode that this client does not know.
  [TraceKind.TRACE_KIND_UNSPECIFIED]: "waited",
  [TraceKind.UNRECOGNIZED]: "waited",
};
