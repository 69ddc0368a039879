/**
 * The snapshots of a bucket. Their files are read like those of the bucket `readAs`.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/snapshots?bucket` | | {@link SnapshotList} |
 * | `GET /api/snapshots/space?bucket` | | a list of {@link SnapshotSpace} |
 * | `GET /api/snapshots/diff?bucket&name&prefix&to` | | {@link SnapshotDiff} |
 * | `POST /api/snapshots?bucket` | `{ name }`, which is optional | {@link SnapshotView} |
 * | `POST /api/snapshots/lock?bucket&name` | `{ untilMs }` | {@link SnapshotView} |
 * | `POST /api/snapshots/restore?bucket&name` | `{ prefix, onlyDeleted }`; the latter is optional | {@link SnapshotRestoreView} |
 * | `DELETE /api/snapshots?bucket&name` | | 204 |
 */
export interface SnapshotList {
  /** Newest first. */
  readonly snapshots: readonly SnapshotView[];
  /** Why the schedule's last attempt has failed. */
  readonly scheduleProblem: string | null;
}

export interface SnapshotView {
  readonly name: string;
  readonly readAs: string;
  readonly createdAtMs: number;
  /** Null unless it is locked now. */
  readonly lockedUntilMs: number | null;
  readonly scheduled: boolean;
}

export interface SnapshotSpace {
  readonly name: string;
  /** The size of its files that have since been changed or deleted. */
  readonly heldBytes: number;
  /** The part of that which no other snapshot shows. */
  readonly exclusiveBytes: number;
}

export interface SnapshotDiff {
  readonly added: number;
  readonly changed: number;
  readonly deleted: number;
  /** The first 100, by path. */
  readonly files: readonly { readonly kind: "added" | "changed" | "deleted"; readonly path: string }[];
  /** Names the lost files that were stepped over, if any. */
  readonly loss?: string;
}

export interface SnapshotRestoreView {
  /** The snapshot that undoes the restore. Null if nothing differed. */
  readonly undo: string | null;
  readonly restored: number;
  readonly deleted: number;
  /** Files that somebody changed during the restore. */
  readonly skipped: number;
  /** Names the lost files that were stepped over, if any. */
  readonly loss?: string;
}
