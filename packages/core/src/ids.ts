declare const brand: unique symbol;
type Branded<T, Name> = T & { readonly [brand]: Name };

/** A DataNode: 1 to 2^32 - 1, assigned by the SuperNode at the first Join, and never reused. */
export type NodeId = Branded<number, "NodeId">;
/** A bucket: 1 to 2^32 - 1. Never reused, so that a re-created bucket starts empty. */
export type BucketId = Branded<number, "BucketId">;
/** A partition: 0 to the layout's number of partitions - 1. */
export type PartitionId = Branded<number, "PartitionId">;

function isPositiveUint32(value: number): boolean {
  return Number.isInteger(value) && value >= 1 && value <= 0xffff_ffff;
}

/** Brands a number as a node id; for decoders and configuration. */
export function nodeId(value: number): NodeId {
  if (!isPositiveUint32(value))
    throw new RangeError(`a node id must be a whole number from 1 to 4294967295, got ${value}`);
  return value as NodeId;
}

export function bucketId(value: number): BucketId {
  if (!isPositiveUint32(value))
    throw new RangeError(`a bucket id must be a whole number from 1 to 4294967295, got ${value}`);
  return value as BucketId;
}

export function partitionId(value: number): PartitionId {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new RangeError(`a partition must be a whole number, got ${value}`);
  return value as PartitionId;
}
