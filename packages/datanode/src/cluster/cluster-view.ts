import {
  assignmentAt,
  type BucketId,
  bucketId,
  type BucketStore,
  type BucketVersioning,
  checkQuorum,
  distinctQuorums,
  type Electorate,
  filePartition,
  firstQuorumsOf,
  hasTombstone,
  hasTwin,
  isLoopback,
  type Layout,
  nameNodes,
  type NodeId,
  nodeId,
  type ObjectLockSettings,
  type PartitionAssignment,
  type PartitionId,
  partitionsAtRisk,
  positionOf,
  QuorumError,
  type QuorumSettings,
  quorumsFor,
  type ShardTable,
  twinBucketId,
  votersOf,
} from "@quorumfs/core";
import {
  AuditMode,
  type Bucket,
  type BucketSnapshots,
  type Cluster,
  Durability,
  type Layout as LayoutMessage,
  type Node,
  NodeRole,
  NodeState,
  type Partition,
  TlsMode,
  type ViewPosition,
} from "@quorumfs/proto";
import { versioningFromWire } from "@quorumfs/rpc";

/** The bucket settings that voting needs. */
export interface BucketView {
  readonly id: BucketId;
  readonly name: string;
  /**
   * The quorums that the bucket was created with. While N changes they differ by partition, so use the voters of a
   * `FilePlacement`.
   */
  readonly quorums: QuorumSettings;
  readonly durability: "fsync" | "memory";
  /** The bucket is being deleted: its files can be read but not changed. */
  readonly deleting: boolean;
  readonly quotaBytes?: number | undefined;
  /** The bucket has reached its quota. */
  readonly full?: boolean | undefined;
  /** Gateways take the key `/a` for `a`. */
  readonly dropsLeadingSlash?: boolean | undefined;
  readonly site?: Bucket["site"];
  /** This cluster's id, if the bucket has had a second site. */
  readonly siteId?: string | undefined;
  /** Its default encryption. */
  readonly encryption?: string | undefined;
  /** Which operations the audit log records. Refusals are always recorded. */
  readonly audit: "off" | "writes" | "all";
  /** Undefined if the bucket has never been versioned. */
  readonly versioning?: BucketVersioning | undefined;
  readonly objectLock?: ObjectLockSettings | undefined;
  /** Undefined if the bucket has never had a snapshot. */
  readonly snapshots?: BucketSnapshots | undefined;
  /** Its erasure coding settings; undefined if its chunks have only ever been N copies. */
  readonly store?: BucketStore | undefined;
  /** The revision of its policy; undefined if it has none that DataNodes enforce. */
  readonly policyRevision?: number | undefined;
  /** Undefined while its change feed is off. */
  readonly feed?: { readonly bucket: number; readonly epoch: number; readonly keepMs: number } | undefined;
}

export interface NodeView {
  readonly id: NodeId;
  /** host:port. */
  readonly address: string;
  readonly zone: string;
  /**
   * The node's health, as reported by the SuperNode. Use it to choose which nodes to ask, never to decide which votes
   * count.
   */
  readonly state: "up" | "suspect" | "down";
  /** Changes with every change of `state`, also one that only a skipped view has shown. */
  readonly stateSinceMs: number;
  /** Changes when the node restarts. */
  readonly incarnation: number;
  /** The id in its certificate; empty if it does not use TLS. */
  readonly certificateId: string;
  /** See `hostOf`. */
  readonly machine: string | undefined;
  readonly host: string | undefined;
  readonly isLost: boolean;
  /** It leaves the cluster once it has handed everything over. */
  readonly isLeaving: boolean;
}

const tlsModes: Readonly<Record<TlsMode, ClusterView["tlsMode"]>> = {
  [TlsMode.TLS_MODE_UNSPECIFIED]: "off",
  [TlsMode.TLS_MODE_OPTIONAL]: "optional",
  [TlsMode.TLS_MODE_REQUIRED]: "required",
  [TlsMode.UNRECOGNIZED]: "required",
};

/** The placements of a bucket take up to 60 KB, so they are not cached for all of 10,000 buckets. */
const placedBucketsMax = 1000;

/** The partition of a file and its voters. */
export interface FilePlacement {
  readonly partition: PartitionId;
  /** Number of the layout that changed this partition last; every vote carries it. */
  readonly layout: number;
  readonly voters: Electorate;
}

/**
 * One revision of the cluster, decoded once into the lookup tables that every operation uses. Immutable, so an
 * operation sees the same view from start to finish.
 */
export class ClusterView {
  readonly clusterId: string;
  /** Grows with every change; 0 until this node has received its first view. */
  readonly revision: number;
  /** Undefined if the view has no lineage. */
  readonly position: ViewPosition | undefined;
  /** Most machines know changes that this view lacks. */
  readonly isOverruled: boolean;
  readonly superNodes: Cluster["superNodes"];
  /** Undefined while the cluster is forming. */
  readonly layout: Layout | undefined;
  readonly shardTables: readonly ShardTable<NodeId>[];
  /** The number of replicas, N; while it is being changed, the smallest that any partition has. */
  readonly replicas: number;
  readonly nodes: ReadonlyMap<NodeId, NodeView>;
  /** Whether all DataNodes encrypt what they store. */
  readonly areStoresEncrypted: boolean;
  /** Auto-encryption. */
  readonly encryptsByDefault: boolean;
  /** Includes twins (the hidden buckets of older versions), which cannot be found by name. */
  readonly buckets: ReadonlyMap<BucketId, BucketView>;
  readonly tlsMode: "off" | "optional" | "required";
  /** The rate that the operator has fixed for background jobs; 0 if none. */
  readonly jobBytesPerSecond: number;
  readonly #insecure: Cluster["insecure"];
  readonly #nodeIds: ReadonlySet<number>;
  readonly #nodeIdsByCertificate: ReadonlyMap<string, number>;
  readonly #formerNodeIds: ReadonlySet<number>;
  readonly #tombstones: Cluster["tombstones"];
  readonly #bucketsByName: ReadonlyMap<string, BucketView>;
  readonly #bucketMessages: ReadonlyMap<string, Bucket>;
  readonly #firstQuorums: readonly QuorumSettings[];
  /** A cache of placements, by bucket and then by partition. It is filled on demand. */
  readonly #placements = new Map<BucketId, (FilePlacement | undefined)[]>();
  /** Shared by placements with the same voters, like the assignments in {@link layoutFrom}. */
  readonly #electorates = new Map<string, Electorate>();
  readonly #partitionsAtRisk = new Map<BucketId, ReadonlySet<number>>();

  private constructor(cluster: Cluster) {
    this.clusterId = cluster.clusterId;
    this.revision = cluster.revision;
    this.position = positionOf(cluster);
    this.isOverruled = cluster.overruled === true;
    this.superNodes = cluster.superNodes;
    this.layout = cluster.layout && layoutFrom(cluster.layout);
    this.shardTables = cluster.shardTables?.tables.map((table) => ({ ...table, nodes: table.nodes.map(nodeId) })) ?? [];
    this.replicas = cluster.replicas;
    this.nodes = new Map(cluster.nodes.map(nodeView).map((node) => [node.id, node]));
    const members = cluster.nodes.filter(({ role }) => role !== NodeRole.NODE_ROLE_LOST);
    this.#nodeIds = new Set(this.nodes.keys());
    this.areStoresEncrypted = members.every(({ encrypts }) => encrypts);
    this.encryptsByDefault = cluster.namedKeys?.encryptsByDefault ?? false;
    this.jobBytesPerSecond = cluster.jobBytesPerSecond ?? 0;
    this.tlsMode = tlsModes[cluster.tls];
    this.#insecure = cluster.insecure;
    this.#nodeIdsByCertificate = new Map(
      // The certificate of a lost node no longer identifies a member.
      cluster.nodes
        .filter(({ role }) => role !== NodeRole.NODE_ROLE_LOST)
        .map(({ certificateId, id }) => [certificateId, id]),
    );
    this.#formerNodeIds = new Set(cluster.formerNodes);
    this.#tombstones = cluster.tombstones;
    const namedBuckets = cluster.buckets.map((bucket) => bucketView(bucket, cluster.replicas, cluster.clusterId));
    const twins = namedBuckets.filter(hasTwin).map(twinOf);
    this.buckets = new Map([...namedBuckets, ...twins].map((bucket) => [bucket.id, bucket]));
    this.#bucketsByName = new Map(namedBuckets.map((bucket) => [bucket.name, bucket]));
    this.#bucketMessages = new Map(cluster.buckets.map((bucket) => [bucket.name, bucket]));
    this.#firstQuorums = distinctQuorums(namedBuckets.map(({ quorums }) => quorums));
    if (this.replicas > 0) for (const quorums of this.#firstQuorums) checkQuorum(quorums);
  }

  /** @throws QuorumError `internal` when the message contradicts itself */
  static of(cluster: Cluster): ClusterView {
    try {
      return new ClusterView(cluster);
    } catch (cause) {
      const message = "the SuperNode sent a cluster description that this DataNode cannot use";
      throw new QuorumError({ code: "internal", message, cause });
    }
  }

  /** The view of a node that has not heard from a SuperNode yet. */
  static readonly empty = new ClusterView({
    clusterId: "",
    revision: 0,
    layout: undefined,
    nodes: [],
    buckets: [],
    replicas: 0,
    formerNodes: [],
    tls: TlsMode.TLS_MODE_UNSPECIFIED,
  });

  /**
   * Whether a node that listens on `host` must serve only its own user. Until a SuperNode has said, a node goes by its
   * address: one that other machines can reach may belong to an insecure cluster, whose members it must not refuse.
   */
  isOwnerOnlyOn(host: string): boolean {
    return this.tlsMode !== "required" && !(this.#insecure ?? !isLoopback(host));
  }

  /** The node id of the member whose certificate has this id. */
  nodeWithCertificate(certificateId: string): number | undefined {
    return certificateId === "" ? undefined : this.#nodeIdsByCertificate.get(certificateId);
  }

  bucketNamed(name: string): BucketView | undefined {
    return this.#bucketsByName.get(name);
  }

  /** The bucket as the SuperNode has described it. */
  bucketMessage(name: string): Bucket | undefined {
    return this.#bucketMessages.get(name);
  }

  /** Whether the view proves that the bucket was deleted. Its absence from `buckets` does not. */
  isDeleted(bucket: BucketId): boolean {
    return hasTombstone(this.#tombstones, bucket);
  }

  /** The change feed of a bucket. Accepts unvalidated ids. */
  feedOf(bucket: number): BucketView["feed"] {
    const buckets: ReadonlyMap<number, BucketView> = this.buckets;
    return buckets.get(bucket)?.feed;
  }

  /** How many DataNodes have left the cluster so far. */
  get formerNodeCount(): number {
    return this.#formerNodeIds.size;
  }

  /** Whether a DataNode of the cluster has this id. Accepts unvalidated ids. */
  hasNode(id: number): boolean {
    return this.#nodeIds.has(id);
  }

  /** Whether a current or former DataNode has this id. Records still hold ballots of nodes that have left. */
  hasHadNode(id: number): boolean {
    return this.#nodeIds.has(id) || this.#formerNodeIds.has(id);
  }

  /** Number of the layout; 0 while the cluster is forming. */
  get layoutNumber(): number {
    return this.layout?.number ?? 0;
  }

  /** Undefined while the cluster is forming. */
  placement(bucket: BucketView, path: string): FilePlacement | undefined {
    if (!this.layout) return undefined;
    return this.placementOf(bucket, filePartition(this.layout, bucket.id, path));
  }

  placementOf(bucket: BucketView, partition: PartitionId): FilePlacement | undefined {
    let placements = this.#placements.get(bucket.id);
    if (!placements) {
      if (this.#placements.size >= placedBucketsMax) this.#placements.clear();
      this.#placements.set(bucket.id, (placements = []));
    }
    const cached = placements[partition];
    if (cached) return cached;
    const assignment = assignmentAt(this.layout, partition);
    if (!assignment) return undefined;
    const placement = { partition, layout: assignment.layout, voters: this.#votersOf(assignment, bucket) };
    placements[partition] = placement;
    return placement;
  }

  #votersOf(assignment: PartitionAssignment, bucket: BucketView): Electorate {
    const { replicas, read, write } = bucket.quorums;
    const key = `${replicas} ${read} ${write} ${keyOf(assignment)}`;
    return this.#electorates.getOrInsertComputed(key, () => votersOf(assignment, bucket.quorums));
  }

  /** Whether an unfinished recovery may have lost acknowledged writes to this file. */
  isAtRisk(bucket: BucketView, path: string): boolean {
    return this.#riskyPartitionsOf(bucket).has(filePartition(this.layout, bucket.id, path));
  }

  /** Whether it may have lost any version of this file. The entries of older ones can be in any partition. */
  isAnyVersionAtRisk(bucket: BucketView, path: string): boolean {
    return hasTwin(bucket) ? this.#riskyPartitionsOf(bucket).size > 0 : this.isAtRisk(bucket, path);
  }

  #riskyPartitionsOf(bucket: BucketView): ReadonlySet<number> {
    return this.#partitionsAtRisk.getOrInsertComputed(bucket.id, () =>
      partitionsAtRisk(this.layout?.recovery, bucket.quorums),
    );
  }

  /** For operators, such as `DataNode 2 on n3`. Not for the errors whose messages gateways pass on to S3 clients. */
  nameOf(...ids: readonly number[]): string {
    return nameNodes(this.nodes.values(), ...ids);
  }

  /** The quorums that occur among the buckets, in a group of this size. */
  quorumsAt(replicas: number): readonly QuorumSettings[] {
    return this.#firstQuorums.map((quorums) => quorumsFor(quorums, replicas));
  }

  /** Explains to the user why files cannot be served yet; undefined once they can. */
  get forming(): string | undefined {
    if (this.layout) return undefined;
    if (this.replicas === 0) return "this DataNode has not heard from a SuperNode yet";
    return `the cluster is still forming: ${this.nodes.size} of ${this.replicas} DataNodes have joined`;
  }
}

/**
 * Deduplicates equal assignments. Every vote reads one, and a small cluster has few enough to stay in the CPU cache.
 */
function layoutFrom({ number, replicas, resizedAt, recovery, partitions }: LayoutMessage): Layout {
  const distinct = new Map<string, PartitionAssignment>();
  const deduplicate = ({ nodes, joining, layout, survivors }: Partition): PartitionAssignment => {
    const assignment = { nodes: nodes.map(nodeId), joining: joining.map(nodeId), layout, survivors };
    const key = keyOf(assignment);
    if (!distinct.has(key)) distinct.set(key, assignment);
    return distinct.get(key) ?? assignment;
  };
  return { number, replicas, resizedAt, recovery, partitions: partitions.map(deduplicate) };
}

function keyOf({ nodes, joining, layout, survivors = false }: PartitionAssignment): string {
  return `${nodes.join()} ${joining.join()} ${layout} ${survivors}`;
}

function nodeView(node: Node): NodeView {
  const { address, zone, stateSinceMs, incarnation, certificateId, machine, host } = node;
  const isLost = node.role === NodeRole.NODE_ROLE_LOST;
  return {
    id: nodeId(node.id),
    address,
    zone,
    state: stateOf(node.state),
    stateSinceMs,
    incarnation,
    certificateId,
    machine,
    host,
    isLost,
    isLeaving: node.role === NodeRole.NODE_ROLE_LEAVING,
  };
}

function stateOf(state: NodeState): NodeView["state"] {
  if (state === NodeState.NODE_STATE_UP) return "up";
  return state === NodeState.NODE_STATE_SUSPECT ? "suspect" : "down";
}

/** @throws RangeError */
export function bucketView(bucket: Bucket, replicas: number, clusterId?: string): BucketView {
  return {
    id: bucketId(bucket.id),
    name: bucket.name,
    quorums: firstQuorumsOf(bucket, replicas),
    durability: bucket.durability === Durability.DURABILITY_MEMORY ? "memory" : "fsync",
    deleting: bucket.deleting,
    quotaBytes: bucket.quotaBytes,
    full: bucket.full,
    dropsLeadingSlash: bucket.dropsLeadingSlash,
    site: bucket.site,
    siteId: bucket.site && clusterId,
    encryption: bucket.encryption,
    store: bucket.store,
    snapshots: bucket.snapshots,
    policyRevision: bucket.policy?.revision,
    audit: auditOf(bucket.audit),
    ...versioningFromWire(bucket),
    feed: bucket.feed && bucket.feed.keepMs > 0 ? { bucket: bucket.id, ...bucket.feed } : undefined,
  };
}

/** The hidden bucket that holds the older versions of a bucket's files. */
export function twinOf({ id, name, quorums, durability, deleting }: BucketView): BucketView {
  return { id: twinBucketId(id), name, quorums, durability, deleting, audit: "off" };
}

function auditOf(mode: AuditMode | undefined): BucketView["audit"] {
  if (mode === undefined || mode === AuditMode.AUDIT_MODE_UNSPECIFIED || mode === AuditMode.AUDIT_MODE_OFF)
    return "off";
  // Treat an unknown mode from a newer release as "all".
  return mode === AuditMode.AUDIT_MODE_WRITES ? "writes" : "all";
}
