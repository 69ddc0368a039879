import { type FileLoss as FileLossMessage, LossKind } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import type { OperationOptions } from "../options.js";
import type { Conflicts } from "./conflicts.js";
import type { LayoutChange } from "./layout.js";

/**
 * Recovery after more DataNodes were lost than the quorums allow, or damage has hit the only copy; see
 * docs/guides/RECOVERY.md. Every call needs the `operate` right.
 */
export interface Recovery {
  /** The versions that lost because a DataNode voted with an old copy of its store. */
  readonly conflicts: Conflicts;

  /**
   * What {@link start} would do. Changes nothing.
   *
   * @param lost ids of DataNodes that are gone for good, in addition to those that are already declared lost
   * @throws QuorumError `precondition_failed` if one of them is up, if another DataNode with files is down, or if no
   * partition has lost its quorum
   */
  plan(lost?: readonly number[], options?: OperationOptions): Promise<RecoveryPlan>;

  /**
   * Permanently abandons the plan's lost nodes, along with all writes that only they have. Resolves when the surviving
   * files are served again. In versioned buckets, that includes making each file's newest surviving version current,
   * a step that `timeoutMs` does not limit.
   *
   * @returns the layout change that makes new copies
   * @throws QuorumError the same errors as {@link plan}, and `precondition_failed` if the layout has changed since
   */
  start(plan: RecoveryPlan, options?: OperationOptions): Promise<LayoutChange>;

  /** The buckets that may have lost acknowledged writes; undefined if there is no unfinished recovery. */
  status(options?: OperationOptions): Promise<RecoveryRisk | undefined>;

  /**
   * The files that are lost or may be outdated, each once. A file drops out of the report when it is written again.
   * The call scans every bucket and looks for every chunk; `timeoutMs` does not limit that. After {@link finish}, only
   * `unreadable` files are reported.
   *
   * @throws QuorumError `unavailable` if a DataNode does not answer, since the report would be wrong
   */
  report(options?: OperationOptions): AsyncIterable<FileLoss>;

  /**
   * Accepts the losses: the cluster forgets which files may be outdated, and garbage-collects the chunks whose file
   * has no record. A file whose only record was destroyed by damage is deleted, or gets its newest surviving version.
   * Idempotent.
   *
   * @param options.dropUnproven gives up the versions that are reported with `isUnproven`. By default they come back,
   * with their attributes and locks
   * @param options.onOlderVersion gets each file that is reported with `hasOlderVersion`, before it comes back
   * @throws QuorumError `precondition_failed`: an unproven file is `unreadable`, and `dropUnproven` is not set
   */
  finish(
    options?: OperationOptions & {
      readonly dropUnproven?: boolean;
      readonly onOlderVersion?: (file: FileLoss) => void | Promise<void>;
    },
  ): Promise<void>;
  /**
   * Lets a DataNode vote that waits for peers to confirm that its store is no old copy (see `ProcessInfo.awaited`). If
   * the store is an old copy, reads may then return old versions. Needs the `operate` right.
   *
   * @returns false if the node did not wait; nothing has changed then
   * @throws QuorumError `invalid_argument`: there is no such node; `unavailable`: it does not run
   */
  trustStore(node: number, options?: OperationOptions): Promise<boolean>;
  /**
   * For `quorumfs kms rewrap`: has every DataNode obey the present record of named keys, and decide the writes that a
   * failure has left undecided. A listing then finds all objects under the versions that the record has fenced.
   *
   * @throws QuorumError if a DataNode is down
   */
  settleEncryptedWrites(options?: OperationOptions): Promise<void>;
}

export interface RecoveryRisk {
  readonly lostNodes: readonly number[];
  /** How many partitions there are. */
  readonly partitions: number;
  /**
   * For each bucket, the number of partitions in which the lost nodes alone may have acknowledged writes. Files that
   * were created by such writes can be gone without a trace.
   */
  readonly buckets: readonly { readonly name: string; readonly partitions: number }[];
}

export interface RecoveryPlan extends RecoveryRisk {
  /** The layout that the plan was made for. */
  readonly baseLayout: number;
  /** N after the recovery: lower than before if too few machines are left. */
  readonly replicas: number;
  /** Partitions that have lost their quorum, and continue with their surviving replicas only. */
  readonly partitionsWithoutQuorum: number;
  /** The subset with no surviving replica; these start empty. */
  readonly partitionsWithoutSurvivor: number;
}

export interface FileLoss {
  /**
   * - `unreadable`: a part of its content is gone.
   * - `missing`: its record is gone. It may also have been deleted, or never been completed.
   * - `old`: a newer version was acknowledged, and is gone.
   * - `possibly_old`: a newer version, or a delete, may have been acknowledged.
   */
  readonly kind: "unreadable" | "missing" | "old" | "possibly_old";
  /** `BUCKET/PATH`. */
  readonly name: string;
  /** Set if this is about an older version of the file; "unknown" if that version is `missing`. */
  readonly versionId?: string;
  /** Of the surviving version; absent if there is none. */
  readonly size?: number;
  readonly modifiedAt?: WallDate;
  /** For `unreadable`, the number of bytes that are gone. */
  readonly lostBytes?: number;
  /**
   * This version has survived damage intact, but is not served. {@link Recovery.finish} brings it back if it is
   * `possibly_old`. On one of several replicas, it is `unreadable`.
   */
  readonly isUnproven?: boolean;
  /** {@link Recovery.finish} makes an older version current, although the file may have been deleted. */
  readonly hasOlderVersion?: boolean;
  /**
   * Set if the names are lost too: any file from `name` to `to`, both inclusive, may be `missing`. Without `to`, the
   * range goes on to the end of the bucket.
   */
  readonly range?: { readonly to?: string };
}

const kinds: Readonly<Record<LossKind, FileLoss["kind"]>> = {
  [LossKind.LOSS_KIND_UNREADABLE]: "unreadable",
  [LossKind.LOSS_KIND_MISSING]: "missing",
  [LossKind.LOSS_KIND_OLD]: "old",
  [LossKind.LOSS_KIND_POSSIBLY_OLD]: "possibly_old",
  [LossKind.LOSS_KIND_UNSPECIFIED]: "possibly_old",
  [LossKind.UNRECOGNIZED]: "possibly_old",
};

export function toFileLoss(message: FileLossMessage): FileLoss {
  const { bucket, path, versionId, size, modifiedAtMs, lostBytes, range, isUnproven, hasOlderVersion } = message;
  const kind = kinds[message.kind];
  return {
    kind,
    name: `${bucket}/${path}`,
    ...(versionId !== undefined && { versionId }),
    ...(kind !== "missing" && { size, modifiedAt: wallDate(modifiedAtMs) }),
    ...(kind === "unreadable" && { lostBytes }),
    ...(isUnproven && { isUnproven }),
    ...(hasOlderVersion && { hasOlderVersion }),
    ...(range && { range: range.to === undefined ? {} : { to: `${bucket}/${range.to}` } }),
  };
}
