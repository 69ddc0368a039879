/**
 * Runs puts of chunked files: checks that the chunks are durable, then votes.
 *
 * A retry of a put that already took effect may find its chunks gone, because the file has since been overwritten. So a
 * failed check does not prove that the put failed. Only the file's ring of recent requests can show whether it was
 * applied.
 */
import {
  CancelScope,
  type CancelSignal,
  type ChunkRange,
  type Clock,
  findMark,
  isRefusal,
  type Manifest,
  mayBeForgotten,
  QuorumError,
  unavailable,
} from "@quorumfs/core";
import type { TagCheck } from "@quorumfs/security";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type {
  CancelOperation,
  Done,
  MutateResult,
  MutateRequest,
  SettleResult,
} from "../../vote/coordinator/operations.js";
import { conditionError } from "../../vote/coordinator/outcome-errors.js";
import { asPromise, startCancellable } from "../../content/files/current-file.js";
import { type UploadNames, uploadOf } from "./manifest-uploads.js";
import type { UploadCheck, UploadVerdict } from "./upload-check.js";

export interface LargePutRequest extends MutateRequest, UploadNames {
  readonly intent: Extract<MutateRequest["intent"], { kind: "put" }>;
  readonly manifest: Manifest;
  /** See `PutRequest.receipts`. */
  readonly receipts?: Uint8Array | undefined;
  readonly checkBase?: TagCheck | undefined;
}

export interface LargePut extends MutateResult {
  /**
   * All chunks that the request references; undefined if the check was skipped because an earlier attempt had been
   * applied.
   */
  readonly ranges: readonly ChunkRange[] | undefined;
}

export class LargePuts {
  readonly #options: LargePutsOptions;
  readonly #running = new Set<LargePutRequest>();

  constructor(options: LargePutsOptions) {
    this.#options = options;
  }

  /** The uploads whose chunks this node may have counted, and on which it may still begin a vote. */
  get runningUploads(): Uint8Array[] {
    return Array.from(this.#running, uploadOf);
  }

  put(request: LargePutRequest, onEnd: Done<LargePut>): CancelOperation {
    const { check, mutate, clock } = this.#options;
    const { receipts, mayHaveRun } = request;
    // Take the version's timestamp before the chunks' leases are checked. Replicas then reject the version long before
    // the leases expire, however long this process is paused in between.
    const modifiedAtMs = clock.wallMs();
    // Only the holders know whether a version has referenced the chunk since they gave their receipts.
    const ranges = receipts && !mayHaveRun && check.checkReceipts(request, receipts);
    this.#running.add(request);
    const done: Done<LargePut> = (...outcome) => {
      this.#running.delete(request);
      onEnd(...outcome);
    };
    if (!ranges) return startCancellable((signal) => this.#put(request, modifiedAtMs, signal), done);
    return mutate({ ...request, modifiedAtMs }, (error, result) =>
      result ? done(undefined, { ...result, ranges }) : done(error, undefined),
    );
  }

  /** For a put of any size that must not run now: reports the outcome of an earlier attempt, or else `error`. */
  refuseUnlessApplied(request: MutateRequest, error: QuorumError, done: Done<LargePut>): CancelOperation {
    return startCancellable((signal) => this.#outcomeOfOtherAttempt(request, error, signal), done);
  }

  async #put(request: LargePutRequest, modifiedAtMs: number, signal: CancelSignal): Promise<LargePut> {
    const sinceMs = this.#options.clock.nowMs();
    let verdict: UploadVerdict;
    try {
      verdict = await this.#check(request, signal);
      request.tracer?.waited(this.#options.clock.nowMs() - sinceMs, "to check that its chunks are on W replicas");
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      // The version whose tags refuse this put may be the work of its own earlier attempt. And holders abort an
      // attempt's own upload once another attempt has taken effect.
      const mayBeApplied = request.mayHaveRun || request.upload !== undefined || error.code === "permission_denied";
      if (!mayBeApplied || error.code === "cancelled") throw error;
      return await this.#outcomeOfOtherAttempt(request, error, signal);
    }
    switch (verdict.kind) {
      case "durable":
        return { ...(await this.#mutate({ ...request, modifiedAtMs }, signal)), ranges: verdict.ranges };
      case "superseded":
        // The vote cannot apply this put any more. It finds an earlier attempt, or else reports the failed condition.
        return { ...(await this.#mutate(request, signal)), ranges: undefined };
      case "base_missing":
        return await this.#outcomeOfOtherAttempt(request, missingBaseError(request, verdict.currentVersion), signal);
    }
  }

  /** Runs the check within the request's deadline. */
  async #check(request: LargePutRequest, signal: CancelSignal): Promise<UploadVerdict> {
    const { clock, check } = this.#options;
    const { intent, deadlineMs } = request;
    using checkCancellation = new CancelScope(signal).abortAfter(clock, Math.max(0, deadlineMs - clock.nowMs()));
    try {
      return await check.check({ ...request, size: intent.size }, checkCancellation);
    } catch (thrown) {
      if (signal.aborted || !checkCancellation.aborted) throw thrown;
      const message = "timed out while checking that its chunks are stored; try again";
      throw new QuorumError({ code: "unavailable", message, cause: thrown });
    }
  }

  #mutate(request: MutateRequest, signal: CancelSignal): Promise<MutateResult> {
    return asPromise<MutateResult>((done) => this.#options.mutate(request, done), signal);
  }

  /**
   * Finds the outcome of another attempt at a mutation that cannot run now: either an earlier attempt, or the retry for
   * which the client abandoned this one.
   *
   * @param error why it cannot run; thrown if no attempt has run so far
   */
  async #outcomeOfOtherAttempt(request: MutateRequest, error: QuorumError, signal: CancelSignal): Promise<LargePut> {
    const { requestId, condition, bucket, path, seenVersion } = request;
    const settled = await asPromise<SettleResult>((done) => this.#options.coordinator.settle(request, done), signal);
    const { value } = settled;
    // A mark is a request's entry in the ring: the version that it created, or that its condition failed.
    const mark = findMark(value, requestId);
    if (mark && isRefusal(mark)) {
      const file = `${bucket.name}/${path}`;
      throw conditionError({ intent: "put", condition, file, currentVersion: undefined });
    }
    if (mark && value) return { ...settled, value, version: mark.counter, replaced: undefined, ranges: undefined };
    // The condition can no longer hold. Vote anyway, so that the file records the refusal for all other attempts.
    if (condition.kind === "version" && value && value.version.counter > condition.counter) {
      return { ...(await this.#mutate(request, signal)), ranges: undefined };
    }
    // An erased mark is not considered here. The client then gets `error`, and reports an unknown outcome all the same.
    const mayHaveRunUnrecorded = request.mayHaveRun && mayBeForgotten({ value, erased: 0, lowest: seenVersion + 1 });
    if (mayHaveRunUnrecorded) throw unknownOutcomeError(request, error);
    throw error;
  }
}

export interface LargePutsOptions {
  readonly coordinator: Pick<Coordinator, "settle">;
  readonly mutate: Coordinator["mutate"];
  readonly check: Pick<UploadCheck, "check" | "checkReceipts">;
  readonly clock: Clock;
}

function missingBaseError(
  { condition, bucket, path, mayHaveRun }: LargePutRequest,
  currentVersion: number,
): QuorumError {
  const file = `${bucket.name}/${path}`;
  if (!mayHaveRun) return conditionError({ intent: "put", condition, file, currentVersion });
  return unavailable(`the version of ${file} that this change is based on was not found`);
}

function unknownOutcomeError({ bucket, path }: MutateRequest, cause: QuorumError): QuorumError {
  return new QuorumError({
    code: "unknown_outcome",
    message:
      `an earlier attempt to put ${bucket.name}/${path} may have taken effect, but the file has changed too often since ` +
      `then to tell; retrying it failed: ${cause.message}`,
    cause,
  });
}
