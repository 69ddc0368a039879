/**
 * Tells whether one view of the cluster continues another (PROTOCOL.md, "Lineage"). Revisions cannot: a SuperNode that
 * was restored from a snapshot counts on from there, and soon reuses the revisions that it has forgotten.
 */

/** The ids from `first` to `last`, both included. */
interface IdRange {
  readonly first: number;
  readonly last: number;
}

interface Lineage {
  readonly epoch: number;
  readonly ended: readonly { readonly epoch: number; readonly endRevision: number }[];
  readonly baseRevision: number;
}

interface View {
  readonly clusterId: string;
  readonly revision: number;
  /** Undefined if its history is unknown, as in the view of a DataNode that has not joined yet. */
  readonly lineage?: Lineage | undefined;
}

interface BucketIdentity {
  readonly id: number;
  readonly createdAtMs: number;
}

interface BucketList<Bucket> {
  readonly buckets: readonly Bucket[];
  readonly tombstones?: { readonly buckets: readonly IdRange[] } | undefined;
}

/** Undefined for a view without a lineage. */
export function positionOf({ clusterId, revision, lineage }: View) {
  return lineage && { clusterId, revision, epoch: lineage.epoch };
}

/** Whether `view` is the earlier view, or descends from it. If either has no epoch, only the revisions can tell. */
export function continues(
  { revision, lineage }: View,
  earlier: { readonly revision: number; readonly epoch?: number | undefined },
): boolean {
  if (!lineage || earlier.epoch === undefined || earlier.epoch === lineage.epoch) return earlier.revision <= revision;
  if (earlier.revision < lineage.baseRevision) return true;
  return lineage.ended.some(({ epoch, endRevision }) => epoch === earlier.epoch && earlier.revision < endRevision);
}

/** Two histories can give one id to different buckets. Every release stores and passes on the time of creation. */
export function isSameBucket(a: BucketIdentity, b: BucketIdentity): boolean {
  return a.id === b.id && a.createdAtMs === b.createdAtMs;
}

export function hasTombstone(tombstones: BucketList<unknown>["tombstones"], bucket: number): boolean {
  return tombstones?.buckets.some(({ first, last }) => first <= bucket && bucket <= last) ?? false;
}

/**
 * The buckets of an earlier view that `view` has neither kept nor deleted. One that was `deleting` needs no tombstone.
 * A node that has not seen it in that state can count on one: none is dropped by a deletion that a node misses.
 */
export function forgottenBuckets<Bucket extends BucketIdentity & { readonly deleting: boolean }>(
  view: BucketList<Bucket>,
  earlier: BucketList<Bucket>,
): readonly Bucket[] {
  const byId = new Map(view.buckets.map((bucket) => [bucket.id, bucket]));
  return earlier.buckets.filter((bucket) => {
    const kept = byId.get(bucket.id);
    return kept ? !isSameBucket(kept, bucket) : !bucket.deleting && !hasTombstone(view.tombstones, bucket.id);
  });
}

type BucketWithSettings = BucketIdentity & {
  readonly settingsRevision?: number | undefined;
  readonly snapshots?: { readonly revision: number } | undefined;
  readonly site?: { readonly turn: number } | undefined;
};

/** The lineage cannot show this after a reseed, whose base also lies above the views of DataNodes that were not asked. */
export function hasOlderSettings(
  view: { readonly buckets: readonly BucketWithSettings[] },
  known: { readonly buckets: readonly BucketWithSettings[] },
): boolean {
  const byId = new Map(view.buckets.map((bucket) => [bucket.id, bucket]));
  return known.buckets.some((bucket) => {
    const same = byId.get(bucket.id);
    if (!same || !isSameBucket(same, bucket)) return false;
    if ((same.site?.turn ?? 0) < (bucket.site?.turn ?? 0)) return true;
    const hasOlderSnapshots = (same.snapshots?.revision ?? 0) < (bucket.snapshots?.revision ?? 0);
    return hasOlderSnapshots || (same.settingsRevision ?? 0) < (bucket.settingsRevision ?? 0);
  });
}
