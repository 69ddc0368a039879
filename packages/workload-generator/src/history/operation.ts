/**
 * The operations that make up a history, as a client observed them. The workload generator, the simulator and the fault
 * tests all record these.
 *
 * A file is a register. It is absent at first; a write gives it a value and a version, a delete makes it absent again.
 * Versions grow strictly from mutation to mutation, deletes included. A mutation may carry a condition, which is
 * evaluated when the mutation takes effect. An operation takes effect at one instant between its start and its end, or,
 * if its outcome is unknown, at any instant after its start, or never.
 */

interface Timed {
  /** Operations on different files are independent. */
  readonly file: string;
  /** The client's name, for timelines; it does not affect the verdict. */
  readonly client: string;
  /** Any unit and any origin, as long as all operations of a history share them. */
  readonly startedAt: number;
  /**
   * Not before `startedAt`. Irrelevant if the outcome is unknown. An operation that ends at the instant when another
   * starts counts as overlapping it.
   */
  readonly endedAt: number;
}

/** What must hold for a mutation to take effect. A delete without a condition requires that the file exists. */
export type OperationCondition =
  | { readonly kind: "absent" }
  /** The file exists and has this version. */
  | { readonly kind: "version"; readonly version: number }
  /** The file exists and has this content (the etag of an `ifMatch`). */
  | { readonly kind: "value"; readonly value: string };

/** The operation had no effect, and reveals nothing about the file. */
interface Failed {
  readonly kind: "failed";
}

/** The operation may take effect at any time after its start, or never. */
interface Unknown {
  readonly kind: "unknown";
}

export type ReadOutcome =
  | { readonly kind: "found"; readonly value: string; readonly version?: number }
  | { readonly kind: "absent" }
  | Failed
  | Unknown;

export type MutationOutcome =
  | { readonly kind: "done"; readonly version?: number }
  /** This is an observation too: the condition did not hold. `currentVersion` is the version found, 0 if absent. */
  | { readonly kind: "condition_failed"; readonly currentVersion?: number }
  | Failed
  | Unknown;

export interface ReadOperation extends Timed {
  readonly kind: "read";
  readonly outcome: ReadOutcome;
}

export interface WriteOperation extends Timed {
  readonly kind: "write";
  /** The content or its digest. The check is fastest if all writes have different values. */
  readonly value: string;
  readonly condition?: OperationCondition;
  readonly outcome: MutationOutcome;
}

export interface DeleteOperation extends Timed {
  readonly kind: "delete";
  readonly condition?: Exclude<OperationCondition, { kind: "absent" }>;
  /**
   * If set, a delete without a condition also succeeds if there is no file, and then changes nothing. S3 deletes work
   * this way.
   */
  readonly missingOk?: boolean;
  readonly outcome: MutationOutcome;
}

export type MutationOperation = WriteOperation | DeleteOperation;
export type Operation = ReadOperation | MutationOperation;
