/** Reports the outcomes of operations to their callers. */
import type { MutationOutcome, ReadingOutcome } from "@quorumfs/core";
import type { OperationEnd } from "./file-operation.js";
import type {
  Done,
  FileRequest,
  ReadResult,
  MutateResult,
  MutateRequest,
  ReadRequest,
  SettleResult,
  UpdateResult,
} from "./operations.js";
import { errorOfOutcome, refusedVoteError } from "./outcome-errors.js";

export function reportMutationEnd(
  request: MutateRequest,
  end: OperationEnd<MutationOutcome>,
  done: Done<MutateResult>,
): void {
  if (end.error) return done(end.error, undefined);
  const { outcome, placement } = end;
  const { bucket, path, intent } = request;
  const file = `${bucket.name}/${path}`;
  if (outcome.kind === "applied") {
    const { value, version, replaced, acknowledged } = outcome;
    done(undefined, { value, version, replaced, acknowledged, placement });
  } else if (outcome.kind === "condition_failed") {
    done(refusedVoteError({ ...request, intent: intent.kind, file }, outcome), undefined);
  } else done(errorOfOutcome(outcome, file), undefined);
}

export function reportUpdateEnd(
  { bucket, path }: FileRequest,
  end: OperationEnd<MutationOutcome>,
  done: Done<UpdateResult>,
): void {
  if (end.error) return done(end.error, undefined);
  const { outcome, placement } = end;
  if (outcome.kind === "applied" || outcome.kind === "condition_failed" || outcome.kind === "outdated") {
    done(undefined, { ...outcome, placement });
  } else done(errorOfOutcome(outcome, `${bucket.name}/${path}`), undefined);
}

export function reportIdentityEnd(
  { bucket, path }: FileRequest,
  end: OperationEnd<MutationOutcome>,
  done: Done<SettleResult>,
): void {
  if (end.error) return done(end.error, undefined);
  const { outcome, placement } = end;
  if (outcome.kind === "applied") {
    done(undefined, { value: outcome.value, ballot: outcome.ballot, acknowledged: outcome.acknowledged, placement });
  } else if (outcome.kind === "condition_failed") {
    // An identity round has no condition. This outcome means that it found no value to vote for.
    done(undefined, { value: undefined, ballot: undefined, acknowledged: [], placement });
  } else done(errorOfOutcome(outcome, `${bucket.name}/${path}`), undefined);
}

export function reportReadEnd(request: ReadRequest, end: OperationEnd<ReadingOutcome>, done: Done<ReadResult>): void {
  if (end.error) done(end.error, undefined);
  else if (end.outcome.kind === "found") {
    done(undefined, { value: end.outcome.value, holders: end.outcome.holders, placement: end.placement });
  } else if (request.withTombstone && end.outcome.kind === "not_found" && end.outcome.tombstone) {
    done(undefined, { value: end.outcome.tombstone, holders: [], placement: end.placement });
  } else done(errorOfOutcome(end.outcome, `${request.bucket.name}/${request.path}`), undefined);
}
