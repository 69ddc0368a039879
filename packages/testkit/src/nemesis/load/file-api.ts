/** The file operations that the load needs. Implemented for the SDK and for S3. */
import { createHash } from "node:crypto";
import type { MutationOutcome, OperationCondition } from "@quorumfs/workload-generator";

export type OperationKind =
  | "get"
  | "get big"
  | "list"
  | "put"
  | "put big"
  | "put in parts"
  | "put if absent"
  | "put if version"
  | "put if match"
  | "delete"
  | "delete if match";

/** One version of a file, as a client saw it. */
export interface SeenFile {
  /** See {@link valueOf}. An S3 listing has only the ETag, which the history then translates. */
  readonly value: string;
  /** The S3 ETag of this content. */
  readonly etag: string;
  /** Undefined for S3, which does not show versions. */
  readonly version?: number | undefined;
}

export type WriteCondition =
  | Exclude<OperationCondition, { kind: "value" }>
  | { readonly kind: "value"; readonly value: string; readonly etag: string };

interface Mutation {
  readonly file: string;
  readonly timeoutMs: number;
  /** Must be awaited before each request that may take effect by itself. */
  readonly onAttempt: () => Promise<void>;
}

export interface Write extends Mutation {
  readonly content: Uint8Array;
  readonly condition: WriteCondition | undefined;
  /** Whether to use a multipart upload. */
  readonly inParts: boolean;
}

export interface Delete extends Mutation {
  /** The content that the file must have. */
  readonly ifMatch: SeenFile | undefined;
}

/** Why an operation failed. An unmet condition is a valid answer, not a failure. */
export interface Failure {
  readonly code: string;
  readonly message: string;
}

/** How a mutation ended. */
export interface MutationResult {
  /** The outcome of the last attempt. */
  readonly outcome: MutationOutcome;
  readonly failure?: Failure;
}

export interface FileApi {
  /** The operations to run, each with its percentage. */
  readonly mix: readonly (readonly [OperationKind, number])[];
  /** Whether deleting a file that does not exist is a success. */
  readonly deletesMissingFiles: boolean;
  /**
   * Resolves with undefined if the file does not exist.
   * @throws an error that {@link failureOf} can describe
   */
  get(file: string, timeoutMs: number): Promise<SeenFile | undefined>;
  /**
   * Lists a directory's files, keyed by `bucket/path`.
   * @param directory `bucket/prefix`
   * @throws an error that {@link failureOf} can describe
   */
  list(directory: string, timeoutMs: number): Promise<ReadonlyMap<string, SeenFile>>;
  /** Never rejects. */
  put(write: Write): Promise<MutationResult>;
  /** Never rejects. */
  delete(removal: Delete): Promise<MutationResult>;
  /** The ETag that S3 must return for content that was written through this API. */
  s3EtagOf(write: Pick<Write, "content" | "inParts"> & { readonly value: string }): string;
  failureOf(thrown: unknown): Failure;
  close(): Promise<void>;
}

/** Small, so that a listing has several pages. */
export const pageSize = 17;

/** Identifies content in the history by its SHA-256. Clients compute it themselves, so that the check is end to end. */
export function valueOf(content: Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}

/** The ETag that S3 returns for content that was not written through S3. */
export function nativeEtagOf(value: string): string {
  return `${value.slice(-32)}-1`;
}

/** Splits `bucket/path`. */
export function splitName(name: string): { readonly bucket: string; readonly path: string } {
  const slash = name.indexOf("/");
  return { bucket: name.slice(0, slash), path: name.slice(slash + 1) };
}
