/** The requests and results of a coordinator. */
import type {
  Ballot,
  CollectionOutcome,
  Condition,
  Intent,
  KeyGuard,
  MutationOutcome,
  NodeId,
  VersionOrigin,
  QuorumError,
  Update,
  Value,
  VersionLock,
} from "@quorumfs/core";
import type { BucketView, FilePlacement } from "../../cluster/cluster-view.js";
import type { OperationTracer } from "../../observe/tracing/operation-tracer.js";

/** Called once with the result of an operation. */
export type Done<Result> = (error: QuorumError | undefined, result: Result | undefined) => void;

/** Fails the operation with `cancelled` if it cannot have had an effect yet. Otherwise it runs to completion. */
export type CancelOperation = () => void;

export interface FileRequest {
  readonly bucket: BucketView;
  readonly path: string;
  /** The deadline, on the monotonic clock. */
  readonly deadlineMs: number;
  /** Traces the operation. Default: none. */
  readonly tracer?: OperationTracer | undefined;
}

export interface MutateRequest extends FileRequest {
  readonly intent: Extract<Intent, { kind: "put" | "delete" }>;
  readonly condition: Condition;
  readonly keyGuard?: KeyGuard | undefined;
  readonly requestId: Uint8Array;
  /** An earlier attempt with this request id may have taken effect. */
  readonly mayHaveRun: boolean;
  /** The client may resend the request while this attempt is still running. */
  readonly mayBeRepeated: boolean;
  /** Every attempt creates a version above this counter, so older history is irrelevant; 0 if there is no bound. */
  readonly seenVersion: number;
  /** The new version's wall-clock time. Default: when the mutation begins. */
  readonly modifiedAtMs?: number;
  /** The time and the id that users see in their place. `seenVersion` must be at least its `reservedIds`. */
  readonly origin?: VersionOrigin | undefined;
  /** For a put into a bucket with Object Lock. */
  readonly lock?: VersionLock | undefined;
  /** Takes a value that the file's only replica has lost for none. {@link mayReplaceLost} implies it. */
  readonly replacesLost?: boolean;
}

/** Whether a change would be made whatever the file held, so that it does not matter if that is lost. */
export function mayReplaceLost(kind: string, condition: Condition): boolean {
  if (kind === "delete") return condition.kind === "none" || condition.kind === "exists";
  return kind === "put" && condition.kind === "none";
}

/**
 * A change to a versioned file. The caller plans it from what it knows of the file, and it applies only if that is
 * still true.
 */
export interface UpdateRequest extends Omit<MutateRequest, "intent"> {
  readonly intent: Update;
}

/** The outcomes of an update that its caller handles; the others are errors. `outdated`: it must be planned again. */
export type UpdateResult = Extract<MutationOutcome, { kind: "applied" | "condition_failed" | "outdated" }> & {
  readonly placement: FilePlacement;
};

export interface MutateResult {
  /** The value that is chosen now. */
  readonly value: Value;
  /** Counter of the version that the mutation made. */
  readonly version: number;
  /** The value that the mutation replaced, without content; undefined if there was nothing, or if it is not known. */
  readonly replaced: Value | undefined;
  readonly acknowledged: readonly NodeId[];
  readonly placement: FilePlacement;
}

export interface ReadRequest extends FileRequest {
  readonly withContent: boolean;
  /** Returns the tombstone of a deleted file, while there is one, instead of failing with `not_found`. */
  readonly withTombstone?: boolean;
  readonly consistency: "linearizable" | "relaxed";
  /** The client's request id, for the logs. Default: none. */
  readonly requestId?: Uint8Array;
}

export interface ReadResult {
  readonly value: Value;
  /** The replicas that are known to have this version. */
  readonly holders: readonly NodeId[];
  readonly placement: FilePlacement;
}

/**
 * Asks for an identity round: a new vote on the file's current value, after which no earlier, unfinished proposal can
 * be chosen.
 */
export interface SettleRequest extends FileRequest {
  /** If the file never existed, creates a tombstone so that there is a value to vote for. */
  readonly orTombstone?: boolean;
  /**
   * `transfer`: the round by which a node takes a file over, for which W votes of the new group suffice. If the
   * partition is not moving, it is an ordinary round; `placement` shows which it was.
   *
   * `repair`: the round by which this node gets a damaged record back; see core's `repairVoters`.
   */
  readonly via?: "transfer" | "repair";
  /** See {@link MutateRequest.replacesLost}. */
  readonly replacesLost?: boolean;
}

/** The value that an identity round found and made chosen; undefined if the file never existed. */
export interface SettleResult {
  readonly value: Value | undefined;
  /** The ballot at which it is chosen now. */
  readonly ballot: Ballot | undefined;
  /** The replicas whose votes for that ballot have arrived. */
  readonly acknowledged: readonly NodeId[];
  readonly placement: FilePlacement;
}

/** The outcome of collecting a tombstone. `erasing`: all N replicas have voted for it, and are asked to erase it. */
export type CollectResult = Exclude<CollectionOutcome, { kind: "stale_layout" }>;

/** For operations that have no request id from a client, such as identity rounds and tombstone collection. */
export const noRequestId = new Uint8Array(0);
