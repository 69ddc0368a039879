import { type Clock, isInternalBucket, noop, QuorumError, siteWriteRefusal } from "@quorumfs/core";
import type { Buckets } from "../../cluster/buckets.js";
import type { BucketView } from "../../cluster/cluster-view.js";
import type { Timekeeper } from "../../cluster/time/timekeeper.js";
import type { HotFiles } from "../../observe/hot-files.js";
import { type MeteredKind, type OperationMeter, outcomeOf } from "../../observe/operation-meter.js";
import { type OperationLog, slowOperationMs } from "../../observe/tracing/operation-log.js";
import type { CancelOperation, Done } from "../../vote/coordinator/operations.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { Admission } from "../admission/admission.js";
import type { Call, FileResult } from "./call.js";

export interface AdmittedCallsOptions {
  readonly buckets: Buckets;
  readonly time: Pick<Timekeeper, "beforeWrite">;
  readonly replica: Pick<LocalReplica, "prefetch">;
  readonly admission: Admission;
  /** Undefined if metrics are off. */
  readonly meter: OperationMeter | undefined;
  readonly hotFiles: HotFiles;
  readonly operations: OperationLog;
  readonly clock: Clock;
}

/** What an operation acts on, for metrics. */
export interface OperationSubject {
  readonly kind: MeteredKind;
  readonly bucket: string;
  /** Undefined if the operation is not about a single file. */
  readonly path?: string;
  /** For a mutation: the outcome of an earlier attempt is unknown. */
  readonly mayHaveRun?: boolean | undefined;
  readonly isDryRun?: boolean | undefined;
  /** For a mutation by the replicator of a second site. */
  readonly siteTurn?: number | undefined;
}

/** Starts an operation in its bucket. */
type Begin = (bucket: BucketView) => CancelOperation;

/** Wraps each operation with admission, bucket lookup, timing, metrics and logging. */
export class AdmittedCalls {
  readonly #options: AdmittedCallsOptions;
  #lastWriteAtMs: number | undefined;

  constructor(options: AdmittedCallsOptions) {
    this.#options = options;
  }

  /** When a write last succeeded or failed its precondition. Both outcomes require a quorum. */
  get lastWriteAtMs(): number | undefined {
    return this.#lastWriteAtMs;
  }

  /** Admits the operation, looks up its bucket, runs it, and releases its slot. */
  run(
    subject: OperationSubject,
    call: Call,
    done: Done<FileResult>,
    begin: (bucket: BucketView, settle: Done<FileResult>) => CancelOperation,
  ): CancelOperation {
    const { admission, buckets, replica, time, clock } = this.#options;
    // The operations of a session are all one call to the guard.
    clock.pace?.use();
    const refusal = admission.enter(call);
    if (refusal) {
      this.#count(subject, 0, { error: refusal, contentBytes: 0 });
      done(refusal, undefined);
      return noop;
    }
    const finish: Done<FileResult> = (error, result) => {
      // The other site may have read its last change already.
      if (result && call.kind === "write" && this.#siteRefusal(subject))
        return finish(demotedMeanwhile(subject), undefined);
      const tookMs = admission.leave(call);
      // A dry run is no write, and does not show that writes succeed.
      if (subject.isDryRun) return done(error, result);
      const isDecided = result !== undefined || error?.code === "precondition_failed";
      if (isDecided && call.kind === "write") this.#lastWriteAtMs = call.atMs + tookMs;
      this.#count(subject, tookMs, { error, result, contentBytes: call.contentBytes });
      if (error || tookMs > slowOperationMs) this.#logOutcome(subject, call, error, tookMs);
      done(error, result);
    };
    call.tracer?.admitted();
    const beginInBucket: Begin = (bucket) => {
      const readOnly = call.kind === "write" && siteWriteRefusal(bucket, subject.siteTurn);
      if (readOnly) throw readOnly;
      const clocksRead = call.kind === "write" ? time.beforeWrite(bucket, subject.path ?? "") : undefined;
      return clocksRead ? beginAfter(clocksRead) : begin(bucket, finish);
    };
    const beginAfter = (wait: Promise<unknown>): CancelOperation => {
      // The bucket's settings may change meanwhile.
      const found = wait.then(() => buckets.named(subject.bucket) ?? buckets.lookUp(subject.bucket));
      return this.#beginWhenFound(found, beginInBucket, finish);
    };
    const bucket = buckets.named(subject.bucket);
    if (!bucket) return this.#beginWhenFound(buckets.lookUp(subject.bucket), beginInBucket, finish);
    // A write is planned from the local record, before the coordinator would fetch that.
    const fetching = call.kind === "write" && subject.path ? replica.prefetch(bucket.id, subject.path) : undefined;
    return fetching ? beginAfter(fetching) : beginOrFail(beginInBucket, bucket, finish);
  }

  #siteRefusal({ bucket: name, siteTurn }: OperationSubject): QuorumError | undefined {
    const bucket = this.#options.buckets.named(name);
    return bucket && siteWriteRefusal(bucket, siteTurn);
  }

  #logOutcome(
    { kind, bucket, path = "" }: OperationSubject,
    { requestId }: Call,
    error: QuorumError | undefined,
    tookMs: number,
  ): void {
    const logFields = { operation: kind, bucket, path, requestId };
    if (error) this.#options.operations.failed(logFields, error, tookMs);
    else this.#options.operations.slow(logFields, tookMs);
  }

  #count(
    { kind, bucket, path, mayHaveRun = false }: OperationSubject,
    ms: number,
    end: { readonly error: unknown; readonly result?: FileResult | undefined; readonly contentBytes: number },
  ): void {
    const { meter, hotFiles, buckets } = this.#options;
    if (!meter) return;
    const { error, result } = end;
    if (!result && isInternalRetry(QuorumError.from(error), mayHaveRun)) return;
    const outcome = result ? "answered" : outcomeOf(QuorumError.from(error).code);
    if (outcome === undefined) return;
    // Do not count unknown bucket names: they would crowd out real buckets.
    const isBucket = buckets.named(bucket) !== undefined;
    const bytesRead = result?.$case === "get" ? result.value.content.byteLength : 0;
    const bytesWritten = result ? end.contentBytes : 0;
    meter.ended({ kind, bucket: isBucket ? bucket : "", outcome, ms, bytesRead, bytesWritten });
    if (path === undefined || !isBucket || isInternalBucket(bucket) || outcome !== "answered") return;
    hotFiles.touched(bucket, path, kind === "get" || kind === "stat" ? "read" : "write");
  }

  #beginWhenFound(found: Promise<BucketView>, begin: Begin, finish: Done<FileResult>): CancelOperation {
    let cancelled = false;
    let cancel: CancelOperation | undefined;
    found.then(
      (bucket) => {
        if (cancelled) finish(new QuorumError({ code: "cancelled", message: "cancelled by the caller" }), undefined);
        else cancel = beginOrFail(begin, bucket, finish);
      },
      (error: unknown) => finish(QuorumError.from(error), undefined),
    );
    return () => {
      cancelled = true;
      cancel?.();
    };
  }
}

/** A request that throws while starting is already admitted, so its slot must be released. */
function beginOrFail(begin: Begin, bucket: BucketView, finish: Done<FileResult>): CancelOperation {
  try {
    return begin(bucket);
  } catch (thrown) {
    finish(QuorumError.from(thrown), undefined);
    return noop;
  }
}

/**
 * Whether an error only asks the client to send its request again, which the SDK does without the caller noticing. Such
 * an attempt is not the end of an operation, and is not counted as one.
 *
 * @param mayHaveRun whether the request states that the outcome of an earlier attempt is unknown
 */
function isInternalRetry({ code, details }: QuorumError, mayHaveRun: boolean): boolean {
  // The next attempt normally resolves the outcome. If it cannot either, that counts as a failure.
  if (code === "unknown_outcome") return !mayHaveRun;
  // There was write contention, or the client must resend with the version that it has seen.
  return code === "unavailable" && (details.retryAfterMs !== undefined || details.currentVersion !== undefined);
}

function demotedMeanwhile({ bucket }: OperationSubject): QuorumError {
  return new QuorumError({ code: "unknown_outcome", message: `bucket ${bucket} became read-only during the write` });
}
