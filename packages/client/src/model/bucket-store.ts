import { invalidArgument, requireWholeNumber, type Scheme, schemeName } from "@quorumfs/core";
import type {
  BucketStore,
  BucketStoreChange as WireChange,
  PlanBucketStoreResponse,
  Protection as WireProtection,
} from "@quorumfs/proto";
import { required } from "./required.js";

/** How a bucket stores the content of its large files. Records and small files always have N copies. */
export interface BucketStoreInfo {
  /** Data and parity shards, such as `4+2`; a number of copies, such as `2x`; or `default` for N copies. */
  readonly scheme: string;
  /** How long a new file remains N copies. Default: an hour. */
  readonly afterMs: number;
  /** The scheme of each S3 storage class that the bucket accepts besides `STANDARD`. */
  readonly classes: Readonly<Record<string, string>>;
}

/** Omitted fields are left unchanged. */
export interface BucketStoreChange {
  /** Here and in `classes`, `default` stands for the cluster's default scheme, or for N copies if it has none. */
  readonly scheme?: string;
  readonly afterMs?: number;
  /** `null` removes a class; its files then get the bucket's own scheme. */
  readonly classes?: Readonly<Record<string, string | null>>;
}

/** How many disks, machines or zones may fail at the same time, in the worst case. */
export interface Failures {
  readonly disks: number;
  readonly machines: number;
  readonly zones: number;
}

/** What a scheme costs on this cluster, and what it protects against. */
export interface Protection {
  readonly scheme: string;
  /** Bytes of disk space used per byte of a large file. */
  readonly cost: number;
  /** How many bytes the cluster could hold if all files used this scheme. */
  readonly usableBytes: number;
  /**
   * Only in a plan's `before` and `after`: about how many more bytes of such files fit until the first disk is full.
   * Negative if the change itself does not fit. Absent if no DataNode has reported its space.
   */
  readonly roomBytes?: number | undefined;
  /** After these failures, all files can still be read and written. The smaller of `content` and `records`. */
  readonly survives: Failures;
  readonly content: Failures;
  /** The failures that records survive. They remain N copies, and need the bucket's quorums. */
  readonly records: Failures;
  /** The cluster has become too small for the scheme to survive the loss of a machine, so new files remain N copies. */
  readonly crowded: boolean;
}

/** What a {@link BucketStoreChange} would do. */
export interface StorePlan {
  /** The bucket's settings after the change. */
  readonly store: BucketStoreInfo;
  readonly before: Protection;
  readonly after: Protection;
  /** The protection of each storage class after the change. */
  readonly classes: Readonly<Record<string, Protection>>;
  /** Like `before.roomBytes`, for N copies. Small files stay that, and new ones are until they are converted. */
  readonly copiesRoomBytes?: number | undefined;
  /** Human-readable obstacles. */
  readonly warnings: readonly string[];
}

export function toBucketStoreInfo({ scheme, afterMs, classes }: BucketStore): BucketStoreInfo {
  const text = (value: Scheme | undefined) => (value ? schemeName(value) : "default");
  return {
    scheme: text(scheme),
    afterMs,
    classes: Object.fromEntries(classes.map((storageClass) => [storageClass.name, text(storageClass.scheme)])),
  };
}

/** @throws QuorumError `invalid_argument` */
export function fromBucketStoreChange({ scheme, afterMs, classes = {} }: BucketStoreChange): WireChange {
  if (afterMs !== undefined) requireWholeNumber("afterMs", afterMs, { min: 0 });
  // On the wire, an empty scheme removes the class.
  if (Object.values(classes).includes("")) throw invalidArgument("a storage class needs a scheme, such as 4+2");
  return { scheme, afterMs, classes: new Map(Object.entries(classes).map(([name, text]) => [name, text ?? ""])) };
}

export function toStorePlan(response: PlanBucketStoreResponse): StorePlan {
  const { store, before, after, classes, copiesRoomBytes, warnings } = response;
  return {
    store: toBucketStoreInfo(required(store, "store")),
    before: toProtection(before),
    after: toProtection(after),
    classes: Object.fromEntries([...classes].map(([name, protection]) => [name, toProtection(protection)])),
    copiesRoomBytes,
    warnings,
  };
}

export function toProtection(wire: WireProtection | undefined): Protection {
  const protection = required(wire, "protection");
  const [content, records] = [required(protection.content, "content"), required(protection.records, "records")];
  const minimumOf = (unit: keyof Failures) => Math.min(content[unit], records[unit]);
  const survives = { disks: minimumOf("disks"), machines: minimumOf("machines"), zones: minimumOf("zones") };
  return { ...protection, survives, content, records };
}
