import type { OperationTrace } from "./explain/trace.js";

/**
 * All the ways in which an operation can fail. The same codes are used in the core, on the wire, in the SDK and,
 * through {@link exitCodeOf}, as exit codes.
 */
export const errorCodes = [
  "invalid_argument",
  "not_found",
  "precondition_failed",
  "unavailable",
  "resource_exhausted",
  "quorum_unavailable",
  "corrupt",
  "permission_denied",
  "unknown_outcome",
  "cancelled",
  "internal",
  "unimplemented",
] as const;

export type ErrorCode = (typeof errorCodes)[number];

/** Why one node failed. `reason` is human-readable, e.g. `connection refused`. */
export interface NodeFailure {
  readonly node: number;
  readonly reason: string;
}

/**
 * Why a SuperNode rejects a DataNode's store. These come with `permission_denied`, and are permanent:
 *
 * - `rolled_back`: the store is older than what the cluster has seen of it, or another copy of it has run since.
 * - `retired`: its node has left the cluster.
 * - `number_taken`: the node number that it claims belongs to another store.
 * - `foreign`: it belongs to another cluster.
 *
 * `in_use` comes with `unavailable`: another process is running with the store, or with a copy of it.
 */
export type StoreFault = "rolled_back" | "retired" | "number_taken" | "foreign" | "in_use";

export interface ErrorDetails {
  /** Acknowledgements needed and received, for `quorum_unavailable`. */
  readonly needed?: number;
  readonly got?: number;
  readonly nodes?: readonly NodeFailure[];
  /** The request has not waited for its deadline, because `nodes` are known to be down. Never sent over the wire. */
  readonly nodesAreDown?: true;
  /** How long to wait before a retry, for `resource_exhausted` and `unavailable`. */
  readonly retryAfterMs?: number;
  /** The version that a failed condition found; 0 if the file does not exist. */
  readonly currentVersion?: number;
  /** The id under which client, coordinator and replicas logged the operation. */
  readonly requestId?: string;
  /** With `precondition_failed`: a watch cannot resume from its cursor. */
  readonly cursorExpired?: boolean;
  /**
   * With `cursorExpired`. True: the bucket was restored, recovered or replaced, and may lack writes that the watch has
   * seen. False: the cursor is only too old. Absent: the cluster cannot tell.
   */
  readonly wentBack?: boolean;
  /** With `permission_denied`: the bucket has reached its quota. */
  readonly quotaExceeded?: true;
  /** With `resource_exhausted` or `unknown_outcome`: the disks are full, and no space is about to be freed. */
  readonly storageFull?: true;
  /** With `permission_denied`: the object needs a version of a named key that a rewrap has called unneeded. */
  readonly keyUnneeded?: true;
  /** The content was refused, since its bucket or the file that it replaces needs this, as in `aws:kms:main`. */
  readonly neededEncryption?: string;
  /** With `not_found`: the version that was asked for is a delete marker, and has this id. */
  readonly deleteMarker?: string;
  /** With `permission_denied`: a retention or a legal hold protects the version. */
  readonly locked?: true;
  /** With `unavailable`: the server refused the caller by a time that it is not sure of. */
  readonly clockDiffers?: true;
  /** Why a DataNode may not join with its store. */
  readonly storeFault?: StoreFault;
  /** With `unavailable`: a DataNode has accepted its old store, and must be started again. Never sent over the wire. */
  readonly storeForgiven?: true;
  /** With `unavailable`: the SuperNode that was asked is not the leader, and has not acted on the request. */
  readonly notLeader?: true;
  /**
   * Set if a request was abandoned without an answer. `false`: it never left this process, so it had no effect; `true`:
   * it did, and the peer may have acted on it. Never sent over the wire: it is the sender's own knowledge.
   */
  readonly mayHaveRun?: boolean;
  /** The operation's trace, if the caller asked for one. Never sent over the wire. */
  readonly trace?: OperationTrace;
}

export interface QuorumErrorOptions {
  readonly code: ErrorCode;
  /** What went wrong and what to do next, in one sentence. */
  readonly message: string;
  readonly details?: ErrorDetails;
  readonly cause?: unknown;
}

/** The only error type that our code throws to callers. Branch on `code`, never on the message. */
export class QuorumError extends Error {
  override readonly name = "QuorumError";
  readonly code: ErrorCode;
  readonly details: ErrorDetails;

  constructor(options: QuorumErrorOptions) {
    super(options.message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = options.code;
    this.details = options.details ?? {};
  }

  /** Whether the same request may succeed later. Before you repeat a mutation, check `details.mayHaveRun`. */
  get retryable(): boolean {
    return this.code === "unavailable" || this.code === "quorum_unavailable" || this.code === "resource_exhausted";
  }

  /** Returns a QuorumError as it is, and wraps anything else as `internal`, with the original as its cause. */
  static from(thrown: unknown): QuorumError {
    if (thrown instanceof QuorumError) return thrown;
    // A disposal has failed after an earlier error. The earlier one is the reason.
    if (thrown instanceof SuppressedError) return QuorumError.from(thrown.suppressed);
    const message = thrown instanceof Error ? thrown.message : String(thrown);
    return new QuorumError({ code: "internal", message, cause: thrown });
  }
}

/** The exit code of a command that failed with this error. `cancelled` gives 130, as SIGINT does. */
export function exitCodeOf(code: ErrorCode): number {
  switch (code) {
    case "invalid_argument":
      return 2;
    case "not_found":
      return 3;
    case "precondition_failed":
      return 4;
    case "unavailable":
    case "resource_exhausted":
      return 5;
    case "quorum_unavailable":
      return 6;
    case "corrupt":
      return 7;
    case "permission_denied":
      return 8;
    case "unknown_outcome":
      return 9;
    case "cancelled":
      return 130;
    case "internal":
    case "unimplemented":
      return 1;
  }
}
