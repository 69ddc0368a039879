/**
 * - `attempt`: the client asks a coordinator.
 * - `hedged`: another coordinator or replica is asked as well, because the first is slow.
 * - `waited`: the operation was idle; `detail` says why.
 * - `admitted`: the coordinator has admitted the operation.
 * - `queued`: it has waited for earlier mutations of the file.
 * - `round`: a round of votes begins; `detail` is read, prepare, accept or erase.
 * - `asked`, `answered`: a request to one replica, and its reply.
 * - `nacked`: the replica has promised a higher ballot to another coordinator.
 * - `failed`: the replica gave no usable reply.
 * - `transfer`: chunks were sent to or received from DataNodes.
 * - `decided`: the coordinator or the client has reached an outcome.
 */
export type TraceStepKind =
  | "admitted"
  | "queued"
  | "round"
  | "asked"
  | "answered"
  | "nacked"
  | "failed"
  | "hedged"
  | "waited"
  | "decided"
  | "attempt"
  | "transfer";

export interface TraceStep {
  /**
   * Time since the operation began. A coordinator has its own clock, so its steps are counted from when it was asked.
   */
  readonly atMs: number;
  readonly kind: TraceStepKind;
  /** The DataNode that took the step; undefined for the client's steps. */
  readonly coordinator: number | undefined;
  /** The DataNode that the step is about. */
  readonly node: number | undefined;
  /** The duration of whatever this step completes; 0 if it completes nothing. */
  readonly tookMs: number;
  readonly ballot: { readonly counter: number; readonly node: number; readonly incarnation: number } | undefined;
  /** A human-readable description. */
  readonly detail: string;
}

/** The steps of one operation. */
export interface OperationTrace {
  /** The id, in hexadecimal, under which client, coordinator and replicas log the operation. */
  readonly operationId: string;
  readonly steps: readonly TraceStep[];
  /** The number of steps that were dropped because there were too many. */
  readonly leftOut: number;
}
