import type { LifecycleRule, QuorumError } from "@quorumfs/core";
import type { LifecyclePass as WirePass } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/** What one pass over a bucket did, or in a dry run would do. */
export interface LifecyclePass {
  readonly startedAt: WallDate;
  readonly endedAt: WallDate;
  /** Files, versions, delete markers and uploads that it looked at. */
  readonly examined: number;
  /** Files that it deleted. */
  readonly files: number;
  /** Older versions that it removed. */
  readonly versions: number;
  /** Delete markers without versions that it removed. */
  readonly markers: number;
  /** Unfinished uploads that it aborted. */
  readonly uploads: number;
  /**
   * The total size of everything counted above. A file that became an older version is included, although it still uses
   * its space.
   */
  readonly bytes: number;
  /** Due, but protected by a lock. */
  readonly locked: number;
  /** Due, but modified after the pass had examined them. */
  readonly changed: number;
  /** Due, but the removal failed, or its outcome is unknown. */
  readonly failed: number;
  /** Why the pass ended early, or else the last failure. */
  readonly error?: string;
}

export interface LifecycleStatus {
  readonly rules: readonly LifecycleRule[];
  /** The length of a day for these rules: 24 hours, unless the SuperNode has `--lifecycle-day`. */
  readonly dayMs: number;
  /** Absent until a pass has ended. Dry runs do not count. */
  readonly lastPass?: LifecyclePass;
}

/** Something that was due, and what became of it. */
export interface LifecycleAction {
  readonly kind: "file" | "version" | "marker" | "upload";
  /** `bucket/path`. */
  readonly name: string;
  /** The id of the version, the delete marker or the upload. */
  readonly id?: string;
  readonly size: number;
  /** The id of the rule. */
  readonly rule: string;
  /** `due` in a dry run. For the others, see {@link LifecyclePass}. */
  readonly outcome: "due" | "removed" | "locked" | "changed" | "failed";
  readonly error?: QuorumError;
}

export function toLifecyclePass({ startedAtMs, endedAtMs, error, ...counts }: WirePass): LifecyclePass {
  return { startedAt: wallDate(startedAtMs), endedAt: wallDate(endedAtMs), ...counts, ...(error && { error }) };
}
