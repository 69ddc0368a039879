import type { BucketId, BucketStore, BucketVersioning, Layout, NodeId } from "@quorumfs/core";

/** What a replica needs to know about a bucket. */
export interface ReplicaBucket {
  readonly name: string;
  /** The bucket is being deleted, and accepts no more writes. */
  readonly deleting: boolean;
  /** The bucket has reached its quota. */
  readonly full?: boolean | undefined;
  readonly versioning?: BucketVersioning | undefined;
  readonly snapshots?: { readonly epoch: number } | undefined;
  /** Undefined if its chunks have only ever been N copies. */
  readonly store?: BucketStore | undefined;
  /** With `memory`, votes count before they are on disk. */
  readonly durability: "fsync" | "memory";
}

/** The replica's view of the cluster. It is queried for every message, so changes take effect immediately. */
export interface ReplicaContext {
  /** This cluster and this node; undefined before the first Join. */
  readonly clusterId: string | undefined;
  readonly self: NodeId | undefined;
  /** Undefined while the cluster is forming. */
  layout(): Layout | undefined;
  /** Undefined if the bucket is not known here, which may trigger a refresh of the view. */
  bucket(id: BucketId): ReplicaBucket | undefined;
  /** Whether the view has the tombstone of this bucket, or of the one whose twin it is. */
  isDeleted(id: BucketId): boolean;
  /** Whether this is a DataNode of the cluster. */
  isMember(node: number): boolean;
  /** Whether this is, or once was, a DataNode of the cluster. Records still hold ballots of nodes that have left. */
  wasMember(node: number): boolean;
  /** Whether this node holds the partition and is not dropping it. It may vote only on partitions that it holds. */
  holds(partition: number): boolean;
  /** Whether this node holds every partition on which it must vote. */
  readonly holdsAll: boolean;
  /**
   * Requests a newer layout. Never throws.
   *
   * @returns whether `hasArrived` became true within half a second
   */
  newerLayout(hasArrived: () => boolean): Promise<boolean>;
}
