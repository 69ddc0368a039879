/**
 * One operation of the SDK: it tries one coordinator after another until it has a final answer or its time is up.
 *
 * This file holds the control flow and the deadline. `QueueTicket` takes it through the queues, `pick-coordinator.ts`
 * chooses the node, `Attempt` is one request, `hedge.ts` adds a second one to a late read, `RetryPolicy` says what a
 * failed attempt means, and `RetrySchedule` says when to try again.
 *
 * An operation that need not wait creates one promise, and no timer or AbortController: at tens of thousands of
 * operations per second, each of them counts.
 */
import { assert, type CancelTimer, noop, ongoingGraceMs, QuorumError } from "@quorumfs/core";
import type { FileResponse } from "@quorumfs/proto";
import { errorFromDetail } from "@quorumfs/rpc";
import { type NextStep, RetryPolicy } from "../retry/retry-policy.js";
import type { WaitingRequest } from "../routing/target.js";
import { Attempt, type AttemptOwner, attemptTimeoutMs } from "./attempt.js";
import { isConclusive, startHedge } from "./hedge.js";
import type { OperationDeps } from "./operation-deps.js";
import { type Answer, intentOf, kindOf, mutationIn, type OperationSpec, titleOf } from "./operation-spec.js";
import { pickCoordinator, pickPinnedCoordinator } from "./pick-coordinator.js";
import { QueueTicket, type TicketOwner } from "./queue-ticket.js";
import { isRefusal, RetrySchedule } from "./retry-schedule.js";

// An attempt that used this share of its timeout shows that the timeout was too short.
const nearTimeoutShare = 0.8;
// After queueing, an operation starts only if it has this many times the expected latency left, since an attempt that
// is cut off costs the cluster as much as one that completes. A larger margin would waste good chances where latencies
// vary widely.
const marginFactor = 1.5;

const noId = new Uint8Array(0);
const noNodes: readonly number[] = [];

export class Operation<Result> implements TicketOwner, AttemptOwner {
  readonly kind: WaitingRequest["kind"];
  readonly spec: OperationSpec<Result>;
  /** Identifies a read in the DataNodes' logs. Empty for a mutation, which has a request id. */
  readonly operationId: Uint8Array;
  readonly actsFor: string | undefined;
  readonly clientAddress: string | undefined;
  readonly #deps: OperationDeps;
  readonly #policy: RetryPolicy;
  readonly #ticket: QueueTicket;
  #startedAtMs: number;
  #resolve: (result: Result) => void = noop;
  #reject: (error: QuorumError) => void = noop;
  #isDone = false;
  /** The latest attempt, not counting hedges. */
  #attempt: Attempt | undefined;
  #hedge: Attempt | undefined;
  /** Attempts that took too long; each doubles the timeout of the next. */
  #slowAttempts = 0;
  /** Created on the first failure. */
  #schedule: RetrySchedule | undefined;
  #cancelPause: CancelTimer | undefined;

  constructor(spec: OperationSpec<Result>, deps: OperationDeps) {
    this.spec = spec;
    this.#deps = deps;
    this.#startedAtMs = deps.clock.nowMs();
    const client = deps.actsFor?.();
    this.actsFor = typeof client === "object" ? client.key : client;
    this.clientAddress = typeof client === "object" ? client.address : undefined;
    this.kind = kindOf(spec.request);
    this.operationId = this.kind === "write" ? noId : (spec.tracer?.operationId ?? deps.ids.next());
    this.#ticket = new QueueTicket(this, deps);
    this.#policy = new RetryPolicy({
      title: titleOf(spec),
      kind: intentOf(spec.request),
      requestId: spec.requestId,
      operationId: this.operationId,
      mayHaveRun: mutationIn(spec.request)?.mayHaveRun ?? false,
    });
  }

  run(): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      const { signal } = this.spec;
      if (signal?.aborted) return this.#onAbort();
      if (signal) this.#deps.abortListeners.add(signal, this.#onAbort);
      this.#ticket.enter();
    });
  }

  /** Called if the client closes during a pause. A running attempt is ended by its lane instead. */
  close(): void {
    this.#cancel(new QuorumError({ code: "cancelled", message: "the client was closed" }));
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  onQueued(): void {
    // While the operation is queued, a pause of the whole timeout enforces its deadline. `onAdmitted` ends it.
    if (!this.#isDone && !this.#cancelPause) this.#pause(this.spec.timeoutMs, () => this.#failAtDeadline());
  }

  onQueueTooLong(waitMs: number, excessMs: number): void {
    this.onRefused(this.#policy.queueTooLongError(waitMs, excessMs));
  }

  /**
   * Rejects at the end of the event loop turn, so that a program that retries in a tight loop does not starve its event
   * loop.
   */
  onRefused(error: QuorumError): void {
    if (this.#finish()) this.#deps.clock.endOfTurn(() => this.#reject(error));
  }

  onAdmitted(): void {
    const { clock, budget, hedgeBudget } = this.#deps;
    const hasQueued = this.#cancelPause !== undefined;
    if (hasQueued) {
      const waitMs = clock.nowMs() - this.#startedAtMs;
      this.#policy.onQueued(waitMs);
      this.spec.tracer?.recordWait(waitMs, "because this client has many operations in progress");
    }
    this.#endPause();
    budget.deposit();
    if (this.kind === "read") hedgeBudget.deposit();
    this.spec.prepare?.();
    this.#send(hasQueued);
  }

  #send(hasQueued = false): void {
    const { kind, spec } = this;
    const deps = this.#deps;
    const nowMs = deps.clock.nowMs();
    const remainingMs = this.#remainingMs(nowMs);
    if (remainingMs <= 0) return this.#failAtDeadline();
    const pinnedTarget = kind === "write" && !this.#attempt ? pickPinnedCoordinator(deps, spec, nowMs) : undefined;
    const target = pinnedTarget ?? pickCoordinator(deps, this, this.#tried, nowMs);
    if (!target) return this.#nextRound();
    if (hasQueued && remainingMs < marginFactor * target.latency[kind].expectedMs(nowMs)) {
      return this.#fail(this.#policy.queueTooLongError(spec.timeoutMs - remainingMs, remainingMs));
    }
    const timeoutMs = Math.min(
      remainingMs,
      attemptTimeoutMs(target, kind) * 2 ** this.#slowAttempts + ongoingGraceMs(deps.clock),
    );
    const mutation = mutationIn(spec.request);
    if (mutation) mutation.mayHaveRun = this.#policy.mayHaveRun;
    spec.tracer?.recordAttempt(target.id, nowMs, spec.verb);
    this.#attempt = new Attempt(this, target, nowMs, timeoutMs, pinnedTarget !== undefined);
    if (target.isDown) this.#ticket.stall();
  }

  /** A coordinator whose disk hangs is not silent, and would keep a write until its timeout. Late reads are hedged. */
  onDown(attempt: Attempt): void {
    const { dataNodes, clock } = this.#deps;
    const mayMoveOn = this.kind === "write" && dataNodes.hasRoom(this.spec.replicas, this.#tried, clock.nowMs());
    this.#ticket.stall();
    if (mayMoveOn) this.#onUnanswered(attempt, attempt.abandon("is down"), false);
  }

  onEnd(attempt: Attempt, error: QuorumError | undefined, response: FileResponse | undefined): void {
    assert(!this.#isDone, "an attempt ended after its operation");
    if (attempt === this.#hedge) return this.#onHedgeEnd(attempt, error, response);
    const { clock, dataNodes, window } = this.#deps;
    const nowMs = clock.nowMs();
    const elapsedMs = nowMs - attempt.sentAtMs;
    if (elapsedMs >= attempt.timeoutMs * nearTimeoutShare) this.#slowAttempts += 1;
    if (error) return this.#onUnanswered(attempt, error, elapsedMs >= attempt.timeoutMs);
    this.spec.tracer?.recordAnswer(attempt.target.id, attempt.sentAtMs, response?.trace);
    if (attempt.isPinned && response?.declined) {
      // Another client writes this file too, so both have to use its first replica. The attempt had no effect.
      attempt.target.stopWaitingFor(attempt);
      dataNodes.pin.reject(nowMs);
      return this.#send();
    }
    if (this.kind === "write") dataNodes.pin.recordAnswer(attempt, nowMs);
    const isOverloaded = attempt.recordAnswer(response?.result, nowMs);
    if (isOverloaded) window.shrink(nowMs);
    this.#onAnswer(attempt, response?.result);
  }

  onLate(lateAttempt: Attempt): void {
    if (this.#hedge) return;
    const remainingMs = this.#remainingMs(this.#deps.clock.nowMs());
    this.#hedge = startHedge(this.#deps, { owner: this, lateAttempt, tried: this.#tried, remainingMs });
  }

  #onHedgeEnd(hedge: Attempt, error: QuorumError | undefined, response: FileResponse | undefined): void {
    const nowMs = this.#deps.clock.nowMs();
    const lateAttempt = this.#attempt?.isRunning ? this.#attempt : undefined;
    this.#hedge = undefined;
    if (error) {
      hedge.recordFailure(error);
      if (!lateAttempt)
        this.#retry(hedge, this.#policy.onNoAnswer(error, nowMs >= hedge.sentAtMs + hedge.timeoutMs), error);
      return;
    }
    this.spec.tracer?.recordAnswer(hedge.target.id, hedge.sentAtMs, response?.trace);
    const isOverloaded = hedge.recordAnswer(response?.result, nowMs);
    if (isOverloaded) this.#deps.window.shrink(nowMs);
    if (lateAttempt && !isConclusive(response?.result)) return;
    lateAttempt?.cancel();
    lateAttempt?.target.recordLostRace(lateAttempt, nowMs);
    this.#onAnswer(hedge, response?.result);
  }

  /**
   * Abandons an attempt whose node has gone silent. Each attempt waits longer than the one before; otherwise no attempt
   * would ever complete on a cluster that is slow as a whole. A hedge keeps waiting, since the first node is silent
   * too.
   */
  onSilence(attempt: Attempt, silentMs: number, usualMs: number): void {
    if (attempt === this.#hedge || silentMs < usualMs * 2 ** this.#slowAttempts) return;
    this.#slowAttempts += 1;
    this.#onUnanswered(attempt, attempt.abandon(`has not answered for ${Math.round(silentMs)} ms`), true);
  }

  #onUnanswered(attempt: Attempt, reason: QuorumError, timedOut: boolean): void {
    const { clock, dataNodes } = this.#deps;
    // A lane fails calls with `cancelled` when this client is closed, and also when its node has left the cluster.
    const nodeHasLeft = reason.code === "cancelled" && !dataNodes.closed;
    const advice = dataNodes.closedPortAdvice(attempt.target.id, reason);
    const { message, details } = reason;
    const error =
      nodeHasLeft || advice
        ? new QuorumError({ code: "unavailable", message: message + advice, details, cause: reason })
        : reason;
    attempt.recordFailure(error);
    if (timedOut) attempt.target.latency[this.kind].missed(clock.nowMs() - attempt.sentAtMs);
    const step = this.#policy.onNoAnswer(error, timedOut);
    if (error.code === "cancelled") return this.#fail(this.#policy.cancellationError(error));
    // If all nodes are gone, no coordinator is left to report the missing quorum.
    const outage = attempt.target.isDown && !this.#policy.mayHaveRun ? this.#outageError(attempt, 1) : undefined;
    if (outage) this.#retry(attempt, this.#policy.onErrorAnswer(outage), outage);
    else this.#retry(attempt, step, error);
  }

  #onAnswer(attempt: Attempt, answer: Answer | undefined): void {
    if (answer?.$case === "error") return this.#onError(attempt, errorFromDetail(answer.value));
    let result: Result;
    try {
      if (!answer) throw new QuorumError({ code: "internal", message: "the DataNode sent an unknown kind of answer" });
      result = this.spec.read(answer);
    } catch (thrown) {
      return this.#onError(attempt, QuorumError.from(thrown));
    }
    this.#deps.window.grow();
    if (this.#finish()) this.#resolve(result);
  }

  #onError(attempt: Attempt, error: QuorumError): void {
    if (this.#adoptNewerVersion(error)) return this.#send();
    const { needed } = error.details;
    const outage = error.code === "quorum_unavailable" && needed ? this.#outageError(attempt, needed) : undefined;
    const step = this.#policy.onErrorAnswer(outage ?? error);
    const { repair } = this.spec;
    // A node that suggests a retry delay is overloaded, not missing data.
    if (!repair || error.code !== "unavailable" || error.details.retryAfterMs !== undefined) {
      return this.#retry(attempt, step, error);
    }
    this.#repair(repair, attempt, step, error);
  }

  /** The error to end with, if nodes that are gone keep the operation from getting `needed` answers. */
  #outageError({ target }: Attempt, needed: number): QuorumError | undefined {
    const { spec } = this;
    const hasFailed = (node: number) => node === target.id || this.#schedule?.hasEverTried(node) === true;
    const waiter = { timeoutMs: spec.timeoutMs, hasFailed };
    return this.#deps.dataNodes.outages.operationError(titleOf(spec), { ...spec.request.value, needed }, waiter);
  }

  /**
   * Updates `seenVersion` if the file has changed so often since then that the coordinator could not tell a retry from
   * a first attempt. This is safe as long as no attempt may have taken effect.
   *
   * @returns whether it was updated, so that the mutation should be sent again
   */
  #adoptNewerVersion({ code, details }: QuorumError): boolean {
    const mutation = mutationIn(this.spec.request);
    if (!mutation || code !== "unavailable" || details.currentVersion === undefined) return false;
    if (this.#policy.mayHaveRun || details.currentVersion <= mutation.seenVersion) return false;
    mutation.seenVersion = details.currentVersion;
    return true;
  }

  #repair(repair: () => Promise<boolean>, attempt: Attempt, step: NextStep, error: QuorumError): void {
    const { clock, pausedOperations } = this.#deps;
    pausedOperations.add(this);
    const onRepaired = (restoredChunks: boolean): void => {
      if (this.#isDone) return;
      pausedOperations.delete(this);
      if (restoredChunks) this.#startedAtMs = clock.nowMs();
      this.#retry(attempt, step, error);
    };
    repair().then(onRepaired, (thrown: unknown) =>
      this.#fail(this.#policy.cancellationError(QuorumError.from(thrown))),
    );
  }

  /** Follows the policy's decision about a failed attempt. */
  #retry(failedAttempt: Attempt, step: NextStep, error: QuorumError): void {
    const { log, clock, dataNodes } = this.#deps;
    if (step.next === "finish") return this.#fail(this.#policy.finalError());
    if (this.#policy.mayHaveRun) this.#ticket.blockFile();
    const lacksVotes = step.next === "later" && error.code !== "resource_exhausted";
    if (lacksVotes && dataNodes.isAnyDown(this.spec.replicas)) this.#ticket.stall();
    const schedule = (this.#schedule ??= new RetrySchedule(this.spec.replicas, this.#deps));
    if (step.next !== "again") schedule.tried.push(failedAttempt.target.id);
    // The running hedge takes the place of a retry.
    if (this.#hedge) return;
    log.debug("operation.retried", {
      operation: titleOf(this.spec),
      requestId: this.spec.requestId,
      node: failedAttempt.target.id,
      code: error.code,
      error: error.message,
      elapsedMs: clock.nowMs() - failedAttempt.sentAtMs,
      retryAfterMs: error.details.retryAfterMs,
    });
    const pauseMs = schedule.pauseAfter(step, error);
    // Fail now if the retry would start after the deadline.
    if (isRefusal(step) && pauseMs >= this.#remainingMs(clock.nowMs())) this.#failAtDeadline();
    else this.#sendAfter(pauseMs);
  }

  /** Called when every node has been tried. */
  #nextRound(): void {
    if (this.#schedule && this.#tried.length > 0) return this.#sendAfter(this.#schedule.nextRound());
    this.#fail(new QuorumError({ code: "unavailable", message: "the cluster has no DataNodes; start at least one" }));
  }

  get #tried(): readonly number[] {
    return this.#schedule?.tried ?? noNodes;
  }

  #sendAfter(pauseMs: number): void {
    if (pauseMs === 0) return this.#send();
    this.spec.tracer?.recordWait(pauseMs, "before the next attempt");
    this.#pause(pauseMs, () => this.#send());
  }

  /** Calls `onElapsed` after the pause, or fails at the deadline if that comes first. */
  #pause(pauseMs: number, onElapsed: () => void): void {
    const { clock, pausedOperations } = this.#deps;
    const remainingMs = this.#remainingMs(clock.nowMs());
    pausedOperations.add(this);
    this.#cancelPause = clock.after(Math.min(pauseMs, Math.max(0, remainingMs)), () => {
      this.#endPause();
      if (pauseMs >= remainingMs) this.#failAtDeadline();
      else onElapsed();
    });
  }

  #endPause(): void {
    if (!this.#cancelPause) return;
    this.#cancelPause();
    this.#cancelPause = undefined;
    this.#deps.pausedOperations.delete(this);
  }

  #remainingMs(nowMs: number): number {
    return this.#startedAtMs + this.spec.timeoutMs - nowMs;
  }

  #failAtDeadline(): void {
    this.#fail(this.#policy.deadlineError(this.#deps.clock.nowMs() - this.#startedAtMs));
  }

  readonly #onAbort = (): void => {
    const cause = this.spec.signal?.reason;
    this.#cancel(new QuorumError({ code: "cancelled", message: `${titleOf(this.spec)} was cancelled`, cause }));
  };

  #cancel(error: QuorumError): void {
    if (this.#attempt?.isRunning) {
      this.#attempt.cancel();
      this.#policy.onAbandoned();
    }
    this.#fail(this.#policy.cancellationError(error));
  }

  #fail(error: QuorumError): void {
    if (this.#finish()) this.#reject(this.#deps.dataNodes.outages.withMachines(error));
  }

  /** Releases everything that the operation holds. @returns false if it had finished already */
  #finish(): boolean {
    if (this.#isDone) return false;
    this.#isDone = true;
    this.#hedge?.cancel();
    if (this.spec.repair) this.#deps.pausedOperations.delete(this);
    if (this.spec.signal) this.#deps.abortListeners.remove(this.spec.signal, this.#onAbort);
    this.#endPause();
    this.#ticket.leave();
    return true;
  }
}
