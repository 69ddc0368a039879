import type { FileInfo, FileLock } from "@quorumfs/client";
import type { ByteSource } from "@quorumfs/core";
import type { ClusterBucket } from "./cluster-bucket.js";
import type { FileLoss, FileLosses } from "./losses.js";

/** An unfinished upload, which a later attempt or process can continue. */
export interface OpenUpload {
  readonly id: string;
  /** The version of the source file. */
  readonly version: number;
}

/**
 * Why a copy may be destroyed, weakest first. A difference alone is no reason: the source may have lost the file.
 *
 * - `written`: the feed has reported a write, so the copy may be replaced.
 * - `missed`: the same, because changes are missing from the feed.
 * - `deleted`: the feed has reported a delete, or the operator has ordered a resync. The copy may also be deleted.
 * - `forked`: the two sides have histories of their own. What only the copy has must be set aside first.
 */
const proofs = [undefined, "written", "missed", "deleted", "forked"] as const;
export type Proof = (typeof proofs)[number];

export function strongerProof(a: Proof, b: Proof): Proof {
  return proofs.indexOf(a) > proofs.indexOf(b) ? a : b;
}

/** One path that is being brought up to date. A target keeps its open upload here, and the state file stores it. */
export interface Task {
  /** Relative to the prefixes of source and target. */
  readonly path: string;
  proof?: Proof;
  upload?: OpenUpload | undefined;
  /** Whether a full pass has just found the path in the target's listing. Not saved in the state file. */
  readonly isListed?: boolean;
}

export interface SourceFile {
  readonly file: FileInfo;
  /** A cluster must compare its SHA-256 with the file's. For an S3 store, it fails at its end if they differ. */
  readonly content: ByteSource;
  /** It has SSE-S3 at the source, and arrives as plain text. The target must encrypt it. */
  readonly needsEncryption?: boolean;
  /** The policy of its bucket has a Deny. */
  readonly isUnderDeny?: boolean;
  /** Asked before a copy is written without something that protects it. */
  readonly losses: FileLosses;
}

export type TargetFile = Pick<FileInfo, "size" | "etag" | "version" | "attributes"> &
  Partial<Pick<FileInfo, "modifiedAt" | "versionId" | "lock">>;

/** Where a bucket is replicated to. All paths are relative to its prefix, and all errors are QuorumErrors. */
export interface Target {
  /** Identifies the bucket. It changes if the bucket is replaced by another, as far as that can be detected. */
  readonly identity: string;
  /** Absent for an S3 store. */
  readonly bucket?: ClusterBucket;
  /**
   * In byte order, if the store guarantees that. A listed entry may lack the metadata that {@link isCopyOf} needs to
   * recognize a copy.
   */
  list(after: string): AsyncIterable<TargetFile & { readonly path: string }>;
  stat(path: string): Promise<TargetFile | undefined>;
  /**
   * Whether listings include the file. Some stores return a file by name but do not list it, so a restore would miss
   * it.
   */
  isListed(path: string): Promise<boolean>;
  isCopyOf(copy: TargetFile, source: TargetFile): boolean;
  /** Reads the content in the form that `source` has it in. @returns its SHA-256 */
  digest(path: string, source: TargetFile): Promise<string>;
  /**
   * The attributes whose values in the copy differ from what {@link put} would send. {@link isCopyOf} may miss these.
   */
  alteredAttributes(path: string, source: TargetFile): Promise<readonly string[]>;
  /** Stores the whole file, verified, or nothing. */
  put(task: Task, source: SourceFile, replacing: TargetFile | undefined): Promise<void>;
  /**
   * Gives a copy what {@link isCopyOf} cannot see that it lacks, if possible. Absent if that sees everything.
   *
   * @returns what it still lacks
   */
  mend?(path: string, source: TargetFile): Promise<readonly FileLoss[]>;
  /** Sets a retention or a legal hold, or both. */
  addLock(path: string, copy: TargetFile, lock: Partial<FileLock>): Promise<void>;
  /** Why the target may be unable to decrypt this file's copy. Absent if no ciphertext is copied. */
  keyProblemOf?(path: string, source: TargetFile): Promise<string | undefined>;
  /** Removes the scratch objects of a process that was killed. It never fails. */
  removeLeftovers?(): Promise<void>;
  delete(path: string, file: TargetFile): Promise<void>;
  /** Frees what an open upload has stored. */
  abandon(path: string, upload: OpenUpload): Promise<void>;
  close(): Promise<void>;
}

export async function hasFiles(side: Pick<Target, "list">): Promise<boolean> {
  for await (const _ of side.list("")) return true;
  return false;
}
