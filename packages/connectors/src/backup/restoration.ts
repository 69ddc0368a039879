/** What the steps of a restore share: what was asked for, where a bucket goes, and the count of what has arrived. */
import type { BucketInfo, BucketSettings, QuorumFs } from "@quorumfs/client";
import type { CopyJudgement, CopyPart, KeyVersion } from "@quorumfs/core";
import type { Entry, SavedBucket } from "./format.js";
import type { BackupRun } from "./run.js";

export interface RestoreOptions {
  /** The id of the snapshot. Default: the newest, unless that is in doubt. */
  readonly snapshot: string | undefined;
  /** Default: everything. `path` is a file or a directory, or empty. `to` is the bucket to write to. */
  readonly part: { readonly bucket: string; readonly path: string; readonly to: string } | undefined;
  /** Whether to restore files, and not only buckets and keys. */
  readonly files: boolean;
  /**
   * Whether to restore access keys. By default only in a full restore into another cluster: keys that the original
   * cluster lacks were deleted on purpose.
   */
  readonly keys: boolean | undefined;
  readonly secretsKey: Uint8Array | undefined;
  readonly overwrite: boolean;
  readonly dryRun: boolean;
  readonly judgement: CopyJudgement;
}

export interface RestoreResult {
  readonly snapshot: string;
  /** The names of the buckets, keys, policies and groups that were created. */
  readonly buckets: string[];
  readonly keys: string[];
  readonly policies: string[];
  readonly groups: string[];
  restored: number;
  bytes: number;
  unchanged: number;
  /** Files that differ in the cluster, and were left as they are. */
  conflicts: number;
  /** Files that are damaged or missing in the backup. A gap counts as one. */
  damaged: number;
  /** Files that would lack their protection, and files for which a key is missing. */
  refused: number;
  /** The named keys that the files need, and that the gateways lack or are not known to hold. Absent if none. */
  missingKeys?: readonly KeyVersion[];
}

/** The restore of one bucket. */
export interface Restoration {
  readonly run: BackupRun;
  readonly cluster: QuorumFs;
  readonly options: RestoreOptions;
  readonly result: RestoreResult;
  readonly saved: SavedBucket;
  /** The target's name. */
  readonly bucket: string;
  /** The target before the restore, if it exists. */
  readonly before: BucketInfo | undefined;
  /** Its settings. Undefined also if the key may not read them. */
  readonly settingsBefore: BucketSettings | undefined;
  /** The target is the very bucket that was saved. */
  readonly isOriginal: boolean;
  /** True also for the bucket of an interrupted restore. */
  readonly isNewerThanSnapshot: boolean;
  /** A full restore into another cluster. That has a bucket `files` already, so existing buckets get what they lack. */
  readonly isRebuild: boolean;
}

/** Why a version is not restored. */
export interface Failure {
  readonly count: "conflicts" | "damaged" | "refused";
  readonly message: string;
  /** The protection that it would lack. Default: none. */
  readonly part?: CopyPart;
}

/** @returns false if the user has accepted the loss, so that the version is to be written all the same */
export function leaveOut({ options, result, bucket }: Restoration, { path }: Entry, failure: Failure): boolean {
  const { count, message, part = "content" } = failure;
  const subject = part === "content" ? `${bucket}/${path} was not restored` : `${bucket}/${path}`;
  if (options.judgement.lose({ part, subject, message }) === "allowed") return false;
  result[count] += 1;
  return true;
}

export function countRestored({ run, options, result, bucket }: Restoration, { path, size }: Entry): void {
  run.reporter.detail(`${options.dryRun ? "would restore" : "restored"} ${bucket}/${path}`);
  result.restored += 1;
  result.bytes += size;
}

export const writtenMeanwhile: Failure = { count: "conflicts", message: "it was written during the restore" };
