import { type ListingGap, snapshotBucketName } from "@quorumfs/core";
import type { Snapshot } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import type { OperationOptions } from "../options.js";
import type { FileInfo } from "./file.js";

/**
 * A snapshot shows a bucket at one moment, and never changes. Read it as the bucket {@link SnapshotInfo.readAs}, with
 * the rights that older versions of the real bucket need. Writes there fail with `permission_denied`. Once the snapshot
 * is deleted, reads fail with `precondition_failed`, so that they cannot be mistaken for missing files.
 *
 * To create, lock, delete or restore a snapshot, the caller needs the bucket's `admin` right; at a copy, `operate`.
 */
export interface Snapshots {
  /**
   * Takes a snapshot, which has every write that was acknowledged before the call. It copies nothing. `timeoutMs`
   * defaults to 90 s here.
   *
   * @throws QuorumError `invalid_argument`, `not_found`, `quorum_unavailable`, `unknown_outcome`;
   *   `precondition_failed` if the name is taken
   */
  create(bucket: string, options?: CreateSnapshotOptions): Promise<SnapshotInfo>;
  /** Oldest first. @throws QuorumError `not_found` */
  list(bucket: string, options?: ListSnapshotsOptions): Promise<readonly SnapshotInfo[]>;
  /** Prevents everybody from deleting it before `until`. A lock can only be extended. */
  lock(bucket: string, name: string, until: WallDate, options?: OperationOptions): Promise<SnapshotInfo>;
  /**
   * Its space is freed in the background.
   * @throws QuorumError `not_found`; `permission_denied` with `details.locked`
   */
  delete(bucket: string, name: string, options?: OperationOptions): Promise<void>;
  /**
   * The files whose content or attributes have changed since the snapshot, by path. It lists both sides in full.
   *
   * @param where `bucket`, `bucket/directory` or `bucket/file`
   * @throws QuorumError from the loop: `not_found` (no such bucket or snapshot), and the errors of `list`
   */
  diff(where: string, name: string, options?: DiffSnapshotOptions): AsyncIterable<SnapshotDifference>;
  /**
   * Makes the files equal to the snapshot's, one by one, and deletes those that it lacks. It copies no content. Unless
   * nothing differs, it first takes a snapshot, whose restore undoes this one. Writes after that moment are kept. If
   * it fails halfway, call it again. `timeoutMs` is per request.
   *
   * @param where `bucket`, `bucket/directory` or `bucket/file`
   * @throws QuorumError the errors of {@link create}, {@link diff} and `put`
   */
  restore(where: string, name: string, options?: RestoreSnapshotOptions): Promise<SnapshotRestore>;
}

export interface SnapshotInfo {
  readonly bucket: string;
  readonly name: string;
  /** The read-only bucket that shows it: `BUCKET--NAME`. */
  readonly readAs: string;
  readonly createdAt: WallDate;
  /** Absent if it was never locked. */
  readonly lockedUntil?: WallDate;
  /** Whether the bucket's schedule took it, and will delete it. */
  readonly scheduled: boolean;
  /** Set if it was taken of the copy at a second site. Its files need not be one moment of the source. */
  readonly own?: boolean;
  /** With `withSpace`: the size of its files that have since been changed or deleted. */
  readonly heldBytes?: number;
  /** With `withSpace`: the part of `heldBytes` that no other snapshot shows. */
  readonly exclusiveBytes?: number;
}

export interface CreateSnapshotOptions extends OperationOptions {
  /** Lower-case letters and digits, with single hyphens between them. Default: the time in UTC, `20270131-235959`. */
  readonly name?: string | undefined;
  readonly lockedUntil?: WallDate | undefined;
  /**
   * For reading the bucket at one moment, as a backup does. The rights to read and list all of its versions suffice to
   * take it, and to delete it again. It has no lock, and the cluster deletes it after a week.
   */
  readonly temporary?: boolean | undefined;
}

export interface ListSnapshotsOptions extends OperationOptions {
  /** Also counts their space, which takes longer the more files have changed. `timeoutMs` applies to each part. */
  readonly withSpace?: boolean | undefined;
}

export interface DiffSnapshotOptions extends OperationOptions {
  /** Leaves out the changed and added files. */
  readonly onlyDeleted?: boolean | undefined;
  /** The name of another snapshot to compare with, instead of the current files. */
  readonly to?: string | undefined;
  /**
   * Called for each place where damage has destroyed records. A file that the snapshot lacks there does not count
   * as added. Without it, the loop throws `corrupt` after the last difference.
   */
  readonly onGap?: ((gap: ListingGap) => void) | undefined;
}

export type SnapshotDifference = { readonly path: string } & (
  | { readonly kind: "added"; readonly after: FileInfo }
  | { readonly kind: "changed"; readonly before: FileInfo; readonly after: FileInfo }
  | { readonly kind: "deleted"; readonly before: FileInfo }
);

export interface RestoreSnapshotOptions extends OperationOptions {
  /** The name of the snapshot that is taken first. Default: `undo1-NAME`, then `undo2-NAME`, and so on. */
  readonly undoName?: string | undefined;
  /** Brings back only the files that were deleted since, and leaves the changed and added ones. */
  readonly onlyDeleted?: boolean | undefined;
  /** Called before the first change, which waits for it. The arguments are those of {@link SnapshotRestore}. */
  readonly onUndo?: (undo: SnapshotInfo, earlierUndos: readonly SnapshotInfo[]) => void | Promise<void>;
  readonly onFile?: (path: string, outcome: "restored" | "deleted" | "skipped") => void;
  /**
   * Called for each place where damage has destroyed files of the snapshot or the bucket. Nothing is deleted there.
   * Without it, the call throws `corrupt` once it has restored the other files.
   */
  readonly onGap?: ((gap: ListingGap) => void) | undefined;
}

export interface SnapshotRestore {
  /** The bucket just before this call changed it. Absent if nothing differed. */
  readonly undo?: SnapshotInfo;
  /** The same for earlier attempts to restore this snapshot, oldest first, unless they had an `undoName`. */
  readonly earlierUndos: readonly SnapshotInfo[];
  readonly restored: number;
  readonly deleted: number;
  /** Files that were left alone, because somebody changed them during the restore. `onFile` names them. */
  readonly skipped: number;
}

export function toSnapshotInfo(
  bucket: string,
  { name, createdAtMs, lockedUntilMs, scheduled, own }: Snapshot,
): SnapshotInfo {
  return {
    bucket,
    name,
    readAs: snapshotBucketName({ bucket, snapshot: name }),
    createdAt: wallDate(createdAtMs),
    ...(lockedUntilMs > 0 && { lockedUntil: wallDate(lockedUntilMs) }),
    scheduled,
    ...(own && { own }),
  };
}
