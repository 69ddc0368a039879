import type { ErrorCode } from "@quorumfs/core";
import type { WallDate } from "../adapters/wall-date.js";

/**
 * Disk space in bytes, with all copies and shards. Content that several share counts once, under the first of `current`,
 * `versions` and `snapshots`. A copied file counts at its full size.
 */
export interface BucketParts {
  readonly current: number;
  readonly versions: number;
  readonly snapshots: number;
  /** Content that no file has named yet, and whose lease is running. */
  readonly uploads: number;
  /** Content that nothing needs any more. */
  readonly waiting: number;
}

export interface VolumeParts extends BucketParts {
  /** The stores and their journals, without the content of small files. */
  readonly records: number;
  readonly logs: number;
  readonly audit: number;
  /** Quarantined chunks and old stores. */
  readonly setAside: number;
  /** A file that holds room for a start on a full volume. */
  readonly ballast: number;
}

export interface UsedSpace<Parts> {
  /** The sum of the parts. */
  readonly usedBytes: number;
  readonly parts: Parts;
  /** When the last lease of `uploads` ends, unless it is renewed. */
  readonly uploadsExpireAt: WallDate | undefined;
  /** When the last of `waiting` is due, unless it is being read. Undefined if none of it has a time yet. */
  readonly freedAt: WallDate | undefined;
}

export interface BucketSpace extends UsedSpace<BucketParts> {
  readonly id: number;
  /** Empty if the bucket was deleted. */
  readonly name: string;
}

/** One file system. Unless it compresses or is overbooked, the used, reserved, other and free bytes add up to its total. */
export interface VolumeSpace extends UsedSpace<VolumeParts> {
  readonly host: string;
  /** The cluster's directories on it. */
  readonly paths: readonly string[];
  /** The DataNodes that use it. */
  readonly nodes: readonly number[];
  readonly totalBytes: number;
  /** The part of `usedBytes` that is still empty: it is reserved for copied files, which share their bytes for now. */
  readonly copiesBytes: number;
  /** If the copied files would not fit at their full size: how much must be freed before new content is taken. Else 0. */
  readonly overbookedBytes: number;
  /** Empty, but not for new content. */
  readonly reserveBytes: number;
  /** Used by other programs, by the file system itself, and by nodes that have not answered. */
  readonly otherBytes: number;
  readonly freeBytes: number;
  /** Those that take space here, the largest first. */
  readonly buckets: readonly BucketSpace[];
}

export interface SpaceReport {
  readonly volumes: readonly VolumeSpace[];
  /** Summed over the volumes. */
  readonly buckets: readonly BucketSpace[];
  /** A DataNode is counting its records, so `current`, `versions`, `snapshots` and `records` are right only as a sum. */
  readonly isCounting: boolean;
  /** The nodes that have not answered, such as `DataNode 2`. */
  readonly missing: readonly { readonly member: string; readonly code: ErrorCode; readonly message: string }[];
}
