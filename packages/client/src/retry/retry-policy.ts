/**
 * Tracks the attempts of one operation, and decides the next step and the final error. Performs no I/O.
 *
 * An unanswered attempt at a mutation may have taken effect, or may still. All later attempts then carry
 * `may_have_run`, and only two answers to them are definite: the mutation was applied, or a vote refused it (a failed
 * condition, a lock, or nothing to delete). Anything else ends as `unknown_outcome`, never as a failure.
 */
import { QuorumError } from "@quorumfs/core";

export interface RetryPolicyOptions {
  /** For messages: `put files/x`. */
  readonly title: string;
  readonly kind: "read" | "put" | "delete";
  /** For mutations only; hexadecimal. */
  readonly requestId: string | undefined;
  /** Identifies a read in DataNode logs; empty for a mutation. */
  readonly operationId: Uint8Array;
  /** The mutation may have been sent before. */
  readonly mayHaveRun: boolean;
}

export interface NextStep {
  /**
   * - `finish`: further attempts would end the same way.
   * - `elsewhere`: try another node at once.
   * - `later`: pause, because no node can serve it now or all are overloaded; then try another node first.
   * - `again`: pause, then try the same node unless another is less busy. The node is healthy, and a second coordinator
   *   for the same file would only delay it.
   */
  readonly next: "finish" | "elsewhere" | "later" | "again";
  /** The retry adds load to a cluster that may be overloaded, so it is charged to the budget. */
  readonly charged: boolean;
}

const finish: NextStep = { next: "finish", charged: false };
const elsewhere: NextStep = { next: "elsewhere", charged: false };
const elsewhereWithinBudget: NextStep = { next: "elsewhere", charged: true };
const later: NextStep = { next: "later", charged: false };
const again: NextStep = { next: "again", charged: false };
const againWithinBudget: NextStep = { next: "again", charged: true };

// After this many `unknown_outcome` answers to attempts with may_have_run, further retries will not learn more.
const unknownAnswersMax = 3;
// A corrupt or invalid answer is retried twice.
const suspectAnswersMax = 3;

export class RetryPolicy {
  readonly #options: RetryPolicyOptions;
  #mayHaveRun: boolean;
  #attempts = 0;
  #queuedMs = 0;
  #unknownAnswers = 0;
  #suspectAnswers = 0;
  /** The last error returned by a coordinator, which is more informative than a connection failure. */
  #lastErrorAnswer: QuorumError | undefined;
  #lastTransportError: QuorumError | undefined;
  /** Whether the outcome of all attempts so far is known. */
  #isDefinite = false;

  constructor(options: RetryPolicyOptions) {
    this.#options = options;
    this.#mayHaveRun = options.mayHaveRun;
  }

  /** The flag to send with the next attempt. */
  get mayHaveRun(): boolean {
    return this.#mayHaveRun;
  }

  /** The operation has waited in this client's queues before its first attempt. */
  onQueued(waitMs: number): void {
    this.#queuedMs = waitMs;
  }

  /** The coordinator answered the last attempt with an error. */
  onErrorAnswer(error: QuorumError): NextStep {
    this.#attempts += 1;
    this.#lastErrorAnswer = error;
    switch (error.code) {
      case "precondition_failed":
        this.#isDefinite = true;
        return finish;
      case "not_found":
        // For a delete, the file is absent. For a put, the bucket is missing, which says nothing about earlier
        // attempts.
        this.#isDefinite = this.#options.kind === "delete";
        return finish;
      case "permission_denied":
        // A refusal due to Object Lock comes from a vote, so it holds for all attempts.
        this.#isDefinite = error.details.locked === true;
        return finish;
      case "invalid_argument":
        return finish;
      case "unavailable":
        // A node that suggests a retry delay is alive, so retry there.
        return error.details.retryAfterMs === undefined ? elsewhere : again;
      case "quorum_unavailable":
        return error.details.nodesAreDown ? finish : later;
      case "resource_exhausted":
        if (error.details.storageFull) return finish;
        // These nodes lack space. Another one may have some, or know that none will be freed.
        return error.details.nodes?.length ? elsewhere : againWithinBudget;
      case "corrupt":
        return this.#onSuspectAnswer();
      case "cancelled":
      case "internal":
      case "unimplemented":
        // The error does not show how far the attempt got.
        this.#mayHaveRun ||= this.#isMutation;
        return this.#onSuspectAnswer();
      case "unknown_outcome":
        return this.#onUnknownOutcome(error);
    }
  }

  /** The last attempt got no answer; `error` comes from the transport. */
  onNoAnswer(error: QuorumError, timedOut: boolean): NextStep {
    this.#attempts += 1;
    this.#lastTransportError = error;
    this.#updateMayHaveRun(error);
    // A newly created key may not have reached every node yet.
    if (error.code === "permission_denied") return this.#onSuspectAnswer() === finish ? finish : later;
    // The client's own queue is full, so nothing was sent.
    if (error.code === "resource_exhausted") return later;
    return timedOut ? elsewhereWithinBudget : elsewhere;
  }

  /** The operation is ending while an attempt may still be running. */
  onAbandoned(): void {
    this.#mayHaveRun ||= this.#isMutation;
  }

  /** Usually caused by concurrent writers, but this coordinator may also be cut off. */
  #onUnknownOutcome({ details }: QuorumError): NextStep {
    const wasInDoubt = this.#mayHaveRun;
    this.#mayHaveRun ||= this.#isMutation;
    if (!wasInDoubt) return again;
    // The coordinator only lost a race, so a retry can still determine the outcome.
    if (details.retryAfterMs !== undefined) return later;
    this.#unknownAnswers += 1;
    return this.#unknownAnswers < unknownAnswersMax ? later : finish;
  }

  #updateMayHaveRun(error: QuorumError): void {
    this.#mayHaveRun ||= this.#isMutation && error.details.mayHaveRun !== false;
  }

  #onSuspectAnswer(): NextStep {
    this.#suspectAnswers += 1;
    return this.#suspectAnswers < suspectAnswersMax ? elsewhere : finish;
  }

  get #isMutation(): boolean {
    return this.#options.kind !== "read";
  }

  /** The error for the caller after `finish`. */
  finalError(): QuorumError {
    const error = this.#lastErrorAnswer ?? this.#lastTransportError ?? this.#notStartedError();
    return this.#isDefinite || !this.#mayHaveRun ? this.#withRequestId(error) : this.#unknownOutcomeError(error);
  }

  /** The error for the caller at the deadline. */
  deadlineError(elapsedMs: number): QuorumError {
    const error = this.#lastErrorAnswer ?? this.#lastTransportError ?? this.#notStartedError();
    // A node that had only the rest of the timeout is not to blame.
    const isCutShort = this.#queuedMs > elapsedMs / 2;
    if (this.#mayHaveRun) return this.#unknownOutcomeError(isCutShort ? this.#cutShortError(error) : error);
    const attemptsText = `gave up after ${this.#attempts} ${this.#attempts === 1 ? "attempt" : "attempts"} in ${Math.round(elapsedMs)} ms`;
    const { code, details } = this.#withRequestId(error);
    return new QuorumError({ code, message: `${error.message}; ${attemptsText}`, details, cause: error });
  }

  /** The error for the caller after a cancellation, for instance by its signal. */
  cancellationError(error: QuorumError): QuorumError {
    return this.#mayHaveRun ? this.#unknownOutcomeError(error) : this.#withRequestId(error);
  }

  /** The error for an operation that would queue too long. Built directly, not copied: overload produces many. */
  queueTooLongError(waitMs: number, retryAfterMs: number): QuorumError {
    const { title, requestId } = this.#options;
    const waitText = `would wait ${Math.round(waitMs)} ms for its turn`;
    const details = { retryAfterMs: Math.ceil(retryAfterMs), mayHaveRun: this.#mayHaveRun };
    return new QuorumError({
      code: "resource_exhausted",
      message: `${title} ${waitText}: the cluster is overloaded; start fewer operations at once, or allow more time`,
      details: requestId === undefined ? details : { ...details, requestId },
    });
  }

  #cutShortError(cause: QuorumError): QuorumError {
    const message = `it waited ${Math.round(this.#queuedMs)} ms for its turn in this client, and then: ${cause.message}`;
    return new QuorumError({ code: "resource_exhausted", message, details: cause.details, cause });
  }

  #notStartedError(): QuorumError {
    return new QuorumError({
      code: "resource_exhausted",
      message: `${this.#options.title} timed out before it could start: this client has too many operations in progress`,
    });
  }

  #unknownOutcomeError(cause: QuorumError): QuorumError {
    const { title, requestId } = this.#options;
    return new QuorumError({
      code: "unknown_outcome",
      message:
        `cannot tell whether ${title} took effect (${cause.message}); read the file to find out, ` +
        `or repeat the operation with request id ${requestId ?? "unknown"}`,
      details: requestId === undefined ? cause.details : { ...cause.details, requestId },
      cause,
    });
  }

  #withRequestId(error: QuorumError): QuorumError {
    const { operationId } = this.#options;
    // `not_found` is a normal, very frequent answer, so it is not copied.
    if (error.code === "not_found" && !this.#isMutation) return error;
    const requestId = this.#options.requestId ?? operationId.toHex();
    if (requestId === "" || error.details.requestId !== undefined) return error;
    const { code, message, details, cause } = error;
    return new QuorumError({ code, message, details: { ...details, requestId }, cause });
  }
}
