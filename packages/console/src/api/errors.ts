/** How requests fail. */

/** The error codes, the same closed set as in the SDK. */
export type ApiErrorCode =
  | "invalid_argument"
  | "not_found"
  | "precondition_failed"
  | "unavailable"
  | "resource_exhausted"
  | "quorum_unavailable"
  | "corrupt"
  | "permission_denied"
  | "unknown_outcome"
  | "cancelled"
  | "internal"
  | "unimplemented";

/**
 * How a request failed. Statuses: 400 `invalid_argument`, 401 not logged in (`permission_denied`), 403
 * `permission_denied`, 404 `not_found`, 405, 412 `precondition_failed`, 413 and 415 `invalid_argument`, 409 a workload
 * is already running (`precondition_failed`), 429 `resource_exhausted`, 499 `cancelled`, 500 `internal`,
 * `unimplemented` and `corrupt`, 503 `unavailable` and `quorum_unavailable`, 504 `unknown_outcome`.
 */
export interface ApiError {
  readonly code: ApiErrorCode;
  /** A sentence that says what to do. */
  readonly message: string;
  readonly details: {
    /** With `quorum_unavailable`: how many answers were needed, and how many there were. */
    readonly needed?: number;
    readonly got?: number;
    /** The DataNodes that failed, and why. */
    readonly nodes?: readonly { readonly node: number; readonly reason: string }[];
    readonly retryAfterMs?: number;
    /** With `precondition_failed` of a file: the version found; 0 if there is none. */
    readonly currentVersion?: number;
    /** The operation's id in the logs. */
    readonly requestId?: string;
  };
}
