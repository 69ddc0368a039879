import {
  assignmentsOf,
  type BucketEncryption,
  type BucketId,
  bucketId,
  type BucketStore,
  chunkAssignmentOf,
  chunkPartition,
  type ChunkRef,
  completeQuorum,
  countAble,
  distinctQuorums,
  filePartition,
  firstQuorumsOf,
  groupsFor,
  holdersFor,
  isBucketEncryption,
  isInternalBucket,
  type NodeGroup,
  outagesWithout,
  type PartitionTable,
  locationsAtOnce,
  positionOf,
  type QuorumSettings,
  replicasOf,
  schemeOfChunk,
  shardHolders,
  type ShardLocation,
  type ShardTable,
  tableOf,
  unavailable,
} from "@quorumfs/core";
import { type Bucket, type Cluster, type Node, NodeRole, type Partition, type ViewPosition } from "@quorumfs/proto";
import { type BucketInfo, byName, toBucketInfo } from "../model/bucket.js";
import type { ChunkPlacement } from "./chunk-placement.js";
import { shardRoute, type ShardRoute } from "./shard-route.js";

/** Nodes that may have a chunk, in the order in which to ask them. */
export interface ChunkReaders {
  /** Two groups: the current replicas, then the nodes that are taking over from them, if any. */
  readonly replicas: readonly (readonly number[])[];
  /** These have the chunk only if it arrived late during a partition move. */
  readonly others: readonly number[];
}

/** One revision of the cluster as the SuperNode published it, indexed for lookups. Immutable. */
export class ClusterView {
  readonly clusterId: string;
  readonly revision: number;
  readonly position: ViewPosition | undefined;
  /** 0 while the cluster is forming. */
  readonly layout: number;
  readonly replicas: number;
  /** All version numbers that were assigned since the last recovery are above this. */
  readonly counterBase: number;
  readonly nodes: ReadonlyMap<number, Node>;
  /** Empty unless the cluster has, or has had, several SuperNodes. */
  readonly superNodeAddresses: readonly string[];
  readonly #cluster: Cluster;
  readonly #table: PartitionTable<Partition> | undefined;
  readonly #buckets: ReadonlyMap<string, Bucket>;
  /** By bucket id. */
  readonly #stores: ReadonlyMap<number, BucketStore | undefined>;
  readonly #shardTables: readonly ShardTable[];
  /** Those of the users' buckets, each once; computed at their first use. */
  #quorums: readonly QuorumSettings[] | undefined;
  readonly areDisksEncrypted: boolean;
  readonly isAnyDiskEncrypted: boolean;
  readonly hasEnvelopes: boolean;
  readonly namedKeys: Cluster["namedKeys"];
  /** Sorted by name. */
  readonly buckets: readonly BucketInfo[];

  constructor(cluster: Cluster) {
    this.clusterId = cluster.clusterId;
    this.revision = cluster.revision;
    this.position = positionOf(cluster);
    this.layout = cluster.layout?.number ?? 0;
    this.replicas = cluster.replicas;
    this.counterBase = cluster.layout?.recovery?.counterBase ?? 0;
    this.superNodeAddresses = cluster.superNodes?.addresses ?? [];
    this.nodes = new Map(cluster.nodes.map((node) => [node.id, node]));
    this.#cluster = cluster;
    this.#table = cluster.layout;
    this.#buckets = new Map(cluster.buckets.map((bucket) => [bucket.name, bucket]));
    this.#stores = new Map(cluster.buckets.map(({ id, store }) => [id, store]));
    this.#shardTables = cluster.shardTables?.tables ?? [];
    const members = cluster.nodes.filter(({ role }) => role !== NodeRole.NODE_ROLE_LOST);
    this.areDisksEncrypted = members.length > 0 && members.every(({ encrypts }) => encrypts);
    this.isAnyDiskEncrypted = members.some(({ encrypts }) => encrypts);
    this.hasEnvelopes = cluster.hasEnvelopes === true;
    this.namedKeys = cluster.namedKeys;
    this.buckets = cluster.buckets.map((bucket) => toBucketInfo(bucket, cluster.replicas)).sort(byName);
  }

  /** Undefined if the bucket does not exist, or was created after this revision. */
  bucketId(name: string): BucketId | undefined {
    const bucket = this.#buckets.get(name);
    return bucket && bucketId(bucket.id);
  }

  hasQuota(bucket: string): boolean {
    return this.#buckets.get(bucket)?.quotaBytes !== undefined;
  }

  encryptionOf(bucket: string): BucketEncryption | undefined {
    const encryption = this.#buckets.get(bucket)?.encryption;
    return isBucketEncryption(encryption) ? encryption : undefined;
  }

  /** The replicas of a chunk in this bucket, and how many of them must store it. */
  chunkPlacement(bucket: string, upload: Uint8Array, index: number): ChunkPlacement {
    const bucketConfig = this.#buckets.get(bucket);
    const partition = this.#chunkPartition(upload, index);
    const quorums = bucketConfig ? [firstQuorumsOf(bucketConfig, this.replicas)] : [];
    const groups = groupsFor("store", partition, quorums)
      .filter(({ nodes }) => nodes.length > 0)
      // Without the bucket's quorums, only all of them are certain to be enough.
      .map((group) => (bucketConfig ? group : { ...group, needed: group.nodes.length }));
    return { groups, nodes: [...new Set([...partition.nodes, ...partition.joining])] };
  }

  /** The shards that may stand in for a new chunk's copies; undefined if none may. */
  shardsAtOnce(
    bucket: string,
    chunk: Pick<ChunkRef, "upload" | "index" | "bytes">,
  ): readonly ShardLocation[] | undefined {
    const store = this.#buckets.get(bucket)?.store;
    if (!store) return undefined;
    const copies = this.chunkPlacement(bucket, chunk.upload, chunk.index).groups;
    const cluster = { shardTables: this.#shardTables, nodes: this.nodes };
    return locationsAtOnce(cluster, { ...chunk, store, copies });
  }

  mayHaveShards(bucket: number): boolean {
    return this.#stores.get(bucket) !== undefined;
  }

  /**
   * The nodes to ask for a chunk: its replicas, then the nodes taking over from them, then all others, because a chunk
   * that arrived late during a partition move may still be on a former replica.
   */
  chunkReaders(upload: Uint8Array, index: number): ChunkReaders {
    const { nodes, joining } = this.#chunkPartition(upload, index);
    const newReplicas = joining.filter((node) => !nodes.includes(node));
    const others = [...this.nodes.keys()].filter((node) => !nodes.includes(node) && !newReplicas.includes(node));
    return { replicas: [nodes, newReplicas], others };
  }

  /**
   * The nodes that hold a chunk's bytes at `offset`; undefined if it is probably stored as N copies.
   *
   * @param file.ageMs the time since the file was written
   */
  shardRoute(
    file: { readonly bucket: number; readonly ageMs: number },
    chunkRef: ChunkRef,
    offset: number,
  ): ShardRoute | undefined {
    const store = this.#stores.get(file.bucket);
    const scheme = store && file.ageMs >= store.afterMs ? schemeOfChunk(store, chunkRef) : undefined;
    const table = scheme && tableOf(this.#shardTables, scheme);
    // `crowded`: the cluster is too small for the scheme, so new chunks remain copies.
    if (!table || table.crowded) return undefined;
    return shardRoute(scheme, shardHolders(table, chunkRef), { chunkBytes: chunkRef.bytes, offset });
  }

  partitionOfChunk(upload: Uint8Array, index: number): number {
    return chunkPartition(this.#table, upload, index);
  }

  #chunkPartition(upload: Uint8Array, index: number): Pick<Partition, "nodes" | "joining" | "survivors"> {
    return chunkAssignmentOf(this.#table, upload, index) ?? { nodes: [], joining: [] };
  }

  /** The nodes that hold a file, preferred coordinator first; empty if that is not known here, and any node will do. */
  replicasOf(bucket: BucketId | undefined, path: string): readonly number[] {
    return bucket === undefined ? [] : replicasOf(this.#table, bucket, path);
  }

  /**
   * The groups that hold a file or, without a path, a whole bucket. Nodes that are only taking partitions over are left
   * out: if they fail, the SuperNode calls the move off.
   *
   * @param request.needed the answers that a coordinator has asked for, perhaps of such a joining group
   */
  holdingGroups(request: { readonly bucket: string; readonly path?: string; readonly needed: number }): NodeGroup[] {
    const bucket = this.#buckets.get(request.bucket);
    if (!bucket) return [];
    const only = request.path === undefined ? undefined : this.partitionOf(request.bucket, request.path);
    const all = assignmentsOf(this.#table);
    const quorums = [firstQuorumsOf(bucket, this.replicas)];
    return (only === undefined ? all : all.slice(only, only + 1)).map((partition) => {
      const { nodes, needed } = holdersFor(only === undefined ? "read" : "write", partition, quorums);
      return { nodes, needed: Math.min(request.needed, needed) };
    });
  }

  /** Undefined if this view does not know the bucket, or has no layout yet. */
  partitionOf(bucket: string, path: string): number | undefined {
    const id = this.bucketId(bucket);
    return id === undefined || !this.#table ? undefined : filePartition(this.#table, id, path);
  }

  /** What the diagnosis finds that users could not read or write if only these nodes were there. */
  outagesWith(present: ReadonlySet<number>) {
    const { nodes, buckets } = this.#cluster;
    const absent = nodes.filter(({ id }) => !present.has(id));
    if (absent.length === 0) return [];
    return outagesWithout({ ...this.#cluster, buckets: buckets.filter(({ name }) => !isInternalBucket(name)) }, absent);
  }

  /** Of how many partitions these nodes are a quorum, in the bucket that needs the fewest. */
  countQuorums(kind: "read" | "write", present: ReadonlySet<number>): number {
    const partitions = assignmentsOf(this.#table);
    const counts = this.#bucketQuorums().map((quorums) =>
      countAble(kind, { partitions, buckets: [quorums] }, (node) => present.has(node)),
    );
    return Math.max(...counts);
  }

  #bucketQuorums(): readonly QuorumSettings[] {
    const { replicas } = this;
    this.#quorums ??= distinctQuorums(
      [...this.#buckets.values()].flatMap((bucket) =>
        isInternalBucket(bucket.name) ? [] : firstQuorumsOf(bucket, replicas),
      ),
    );
    return this.#quorums.length > 0 ? this.#quorums : [completeQuorum({ replicas })];
  }

  /** @throws QuorumError `unavailable` while too few DataNodes have joined for a first layout */
  requireFormed(): void {
    if (this.layout > 0) return;
    throw unavailable(`the cluster is still forming: ${this.nodes.size} of ${this.replicas} DataNodes have joined`);
  }
}
