import { QuorumError } from "@quorumfs/core";
import { ErrorCode, type FileResponse } from "@quorumfs/proto";
import type { CancelCall } from "@quorumfs/rpc";
import type { Target, WaitingRequest } from "../routing/target.js";
import type { Answer, OperationSpec } from "./operation-spec.js";

// The coordinator gives up a little before the client does. Its report of what is missing is more useful than a
// timeout, and an attempt that it has given up cannot take effect unnoticed during a retry.
const coordinatorTimeoutShare = 0.9;
// A hung node is detected sooner, by its silence. This longer timeout is for a single request stuck in a live node.
const timeoutFactor = 3;

/** The operation that an attempt belongs to. */
export interface AttemptOwner {
  readonly kind: WaitingRequest["kind"];
  readonly spec: OperationSpec;
  readonly operationId: Uint8Array;
  readonly actsFor: string | undefined;
  readonly clientAddress: string | undefined;
  /** Called once, unless the attempt is cancelled first. */
  onEnd(attempt: Attempt, error: QuorumError | undefined, response: FileResponse | undefined): void;
  /** See {@link WaitingRequest}. Like `onSilence` and `onDown`, only called while the attempt runs. */
  onLate(attempt: Attempt): void;
  onSilence(attempt: Attempt, silentMs: number, usualMs: number): void;
  onDown(attempt: Attempt): void;
}

/** The usual timeout of an attempt at this node. */
export function attemptTimeoutMs(target: Target, kind: WaitingRequest["kind"]): number {
  return timeoutFactor * target.latency[kind].timeoutMs;
}

/** One request to one DataNode: a first attempt, a retry or a hedged read. */
export class Attempt implements WaitingRequest {
  readonly kind: WaitingRequest["kind"];
  readonly target: Target;
  readonly sentAtMs: number;
  readonly timeoutMs: number;
  /** The node may decline it; see `FileRequest.pinned`. */
  readonly isPinned: boolean;
  readonly #owner: AttemptOwner;
  #cancelCall: CancelCall | undefined;

  /** Sends the request. The arguments are positional because an options object would cost an allocation per call. */
  constructor(owner: AttemptOwner, target: Target, nowMs: number, timeoutMs: number, isPinned = false) {
    const { request, tracer } = owner.spec;
    this.kind = owner.kind;
    this.target = target;
    this.sentAtMs = nowMs;
    this.timeoutMs = timeoutMs;
    this.isPinned = isPinned;
    this.#owner = owner;
    target.recordSent(this, nowMs);
    // The lane fills in `id`.
    this.#cancelCall = target.lane.call(
      {
        id: 0,
        timeoutMs: Math.ceil(timeoutMs * coordinatorTimeoutShare),
        operation: request,
        operationId: owner.operationId,
        trace: tracer?.recordsSteps ?? false,
        traceparent: tracer?.traceparent ?? "",
        actsFor: owner.actsFor,
        clientAddress: owner.clientAddress,
        pinned: isPinned ? true : undefined,
      },
      this,
      this.#onEnd,
    );
  }

  get isRunning(): boolean {
    return this.#cancelCall !== undefined;
  }

  readonly #onEnd = (error: QuorumError | undefined, response: FileResponse | undefined): void => {
    this.#cancelCall = undefined;
    this.#owner.onEnd(this, error, response);
  };

  onLate(): void {
    if (this.isRunning) this.#owner.onLate(this);
  }

  onSilence(silentMs: number, usualMs: number): void {
    if (this.isRunning) this.#owner.onSilence(this, silentMs, usualMs);
  }

  onDown(): void {
    if (this.isRunning) this.#owner.onDown(this);
  }

  /**
   * Updates the node's statistics. A refusal does not count towards its latency, since the node did no work for it.
   *
   * @returns whether the node refused because it, or the file, is overloaded
   */
  recordAnswer(answer: Answer | undefined, nowMs: number): boolean {
    const error = answer?.$case === "error" ? answer.value : undefined;
    const isRefusal = error?.code === ErrorCode.ERROR_CODE_RESOURCE_EXHAUSTED && error.retryAfterMs > 0;
    if (isRefusal) this.target.recordRefusal(this, nowMs);
    else this.target.recordAnswer(this, nowMs);
    return isRefusal;
  }

  /** Records that there was no answer. Only `unavailable` counts against the node. */
  recordFailure(error: QuorumError): void {
    this.#owner.spec.tracer?.recordNoAnswer(this.target.id, this.sentAtMs, error);
    if (error.code === "unavailable") this.target.recordFailure(this);
    else this.target.stopWaitingFor(this);
  }

  /** Cancels it, and returns the error to go on with. @param reason completes a sentence that begins with the node */
  abandon(reason: string): QuorumError {
    const { id, address, lane } = this.target;
    // A request that is still waiting for a connection was not sent.
    const details = { mayHaveRun: lane.up };
    this.cancel();
    return new QuorumError({ code: "unavailable", message: `DataNode ${id} at ${address} ${reason}`, details });
  }

  /** Stops waiting for the answer. Does nothing once the attempt has ended. */
  cancel(): void {
    if (!this.#cancelCall) return;
    this.#cancelCall();
    this.#cancelCall = undefined;
    this.target.stopWaitingFor(this);
  }
}
