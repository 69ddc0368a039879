import { type Clock, QuorumError } from "@quorumfs/core";
import { LatencyLimit } from "./latency-limit.js";
import { RetryHint } from "./retry-hint.js";

export interface AdmissionLimits {
  /** Hard limit on operations that are running or queued, however fast they are. */
  readonly operationsMax: number;
  /** Limit on the total content bytes that these operations hold. */
  readonly contentBytesMax: number;
}

/** Operations of similar cost share a limit. A slow disk delays writes, but is no reason to refuse reads. */
export type OperationKind = "read" | "write" | "list";

/** The unit of fair sharing: one session, or all unary calls together. */
export class Caller {
  /** This caller's admitted operations that have not finished. */
  readonly inFlight: Record<OperationKind, number> = { read: 0, write: 0, list: 0 };
}

/** An operation that is requesting admission or has been admitted. */
export interface AdmittedOperation {
  readonly kind: OperationKind;
  readonly contentBytes: number;
  readonly caller: Caller;
  /** Arrival time on the monotonic clock. */
  readonly atMs: number;
  /** Set on admission: the node was nearly idle when the operation arrived. */
  isUnloaded?: boolean;
}

interface KindState {
  readonly limit: LatencyLimit;
  inFlight: number;
  /** Number of callers with operations in flight. */
  callers: number;
  /** Refusals since startup. */
  refused: number;
}

// The target for file operations is four times their latency on a loaded machine, yet too short to notice. It allows
// the few dozen concurrent operations that are needed to fill frames and commits. Listing pages take longer, and cost a
// thousand times as much.
const fileTargetMs = 25;
const listTargetMs = 250;
// With this few operations in flight, there is no queueing.
const unloadedOperationsMax = 4;

/**
 * Admission control. Excess load is refused at once, so that the client goes elsewhere or backs off, and admitted
 * operations meet their deadlines. Votes from other nodes bypass it, because their operations are already admitted.
 *
 * At the limit, callers below their fair share are still admitted and those above it are refused. The total can briefly
 * reach twice the limit while the shares even out.
 */
export class Admission {
  readonly #limits: AdmissionLimits;
  readonly #clock: Clock;
  readonly #kinds: Readonly<Record<OperationKind, KindState>>;
  readonly #retryHint = new RetryHint();
  #operations = 0;
  #contentBytes = 0;
  #finished = 0;
  /** Refusals with the same retry delay share one error object: there are many, so they must be cheap. */
  #refusal: QuorumError | undefined;

  constructor(limits: AdmissionLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
    const max = limits.operationsMax;
    const newKindState = (targetMs: number, initial: number, min: number): KindState => ({
      limit: new LatencyLimit({ targetMs, initial: Math.min(initial, max), min: Math.min(min, max), max }),
      inFlight: 0,
      callers: 0,
      refused: 0,
    });
    this.#kinds = {
      read: newKindState(fileTargetMs, 512, 16),
      write: newKindState(fileTargetMs, 256, 16),
      // The minimum is high, because listings that wait for an unreachable node cost only time, and must not block all
      // others.
      list: newKindState(listTargetMs, 32, 16),
    };
  }

  /** Admitted operations that have not finished. */
  get inFlight(): number {
    return this.#operations;
  }

  /** Operations finished since startup. */
  get finished(): number {
    return this.#finished;
  }

  /** The current concurrency limit for this kind of operation. */
  limitOf(kind: OperationKind): number {
    return this.#kinds[kind].limit.limit;
  }

  inFlightOf(kind: OperationKind): number {
    return this.#kinds[kind].inFlight;
  }

  /** Refusals of this kind of operation since startup. */
  refusedOf(kind: OperationKind): number {
    return this.#kinds[kind].refused;
  }

  /** Bytes of content held by operations in flight. */
  get contentBytes(): number {
    return this.#contentBytes;
  }

  /**
   * Admits an operation. The caller must then call `leave` exactly once.
   *
   * @returns the error if it is refused
   */
  enter(operation: AdmittedOperation): QuorumError | undefined {
    const { kind, contentBytes, caller, atMs } = operation;
    const { operationsMax, contentBytesMax } = this.#limits;
    const kindState = this.#kinds[kind];
    kindState.limit.recordArrival(kindState.inFlight + 1, atMs);
    if (
      this.#operations >= operationsMax ||
      (kindState.inFlight >= kindState.limit.limit && hasFairShare(kindState, caller, kind))
    ) {
      kindState.refused += 1;
      return this.#refuse(`${kindState.inFlight} ${kind} operations in progress`, atMs);
    }
    // Always admit one operation of any size; otherwise a low limit would block it forever.
    if (this.#operations > 0 && this.#contentBytes + contentBytes > contentBytesMax) {
      kindState.refused += 1;
      return this.#refuse(`operations in progress hold ${this.#contentBytes} bytes of content`, atMs);
    }
    operation.isUnloaded = this.#operations < unloadedOperationsMax;
    if (caller.inFlight[kind] === 0) kindState.callers += 1;
    caller.inFlight[kind] += 1;
    kindState.inFlight += 1;
    this.#operations += 1;
    this.#contentBytes += contentBytes;
    return undefined;
  }

  /** @returns how long the operation took, in ms */
  leave({ kind, contentBytes, caller, atMs, isUnloaded = false }: AdmittedOperation): number {
    const kindState = this.#kinds[kind];
    caller.inFlight[kind] -= 1;
    if (caller.inFlight[kind] === 0) kindState.callers -= 1;
    kindState.inFlight -= 1;
    this.#operations -= 1;
    this.#contentBytes -= contentBytes;
    this.#finished += 1;
    this.#retryHint.recordServed();
    const nowMs = this.#clock.nowMs();
    const tookMs = nowMs - atMs;
    kindState.limit.recordCompletion({
      tookMs,
      isUnloaded: isUnloaded && this.#operations < unloadedOperationsMax,
      nowMs,
    });
    return tookMs;
  }

  #refuse(reason: string, nowMs: number): QuorumError {
    this.#retryHint.recordRefused(nowMs);
    const retryAfterMs = this.#retryHint.ms;
    if (this.#refusal?.details.retryAfterMs !== retryAfterMs) {
      this.#refusal = new QuorumError({
        code: "resource_exhausted",
        message: `this DataNode is overloaded (${reason}); retry after ${retryAfterMs} ms or at another node`,
        details: { retryAfterMs, mayHaveRun: false },
      });
    }
    return this.#refusal;
  }
}

function hasFairShare(kindState: KindState, caller: Caller, kind: OperationKind): boolean {
  const callers = caller.inFlight[kind] === 0 ? kindState.callers + 1 : kindState.callers;
  return caller.inFlight[kind] >= kindState.limit.limit / callers;
}
