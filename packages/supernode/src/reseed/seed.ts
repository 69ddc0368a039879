/**
 * Computes the contents of a lost store from the newest state that the DataNodes remember. Pure.
 *
 * Changes that none of the queried nodes has seen are lost with the store. To make that harmless, all counters continue
 * far above the values that were seen, and every partition gets a new layout number: anything published but not
 * recovered is older than all that is published from now on. A majority of each partition's nodes must have answered.
 * Any layout that was ever voted under was known to a majority of its nodes, so it cannot be missed. The exception is a
 * partition whose nodes have all either answered or been declared lost by the operator: it can continue only through a
 * recovery.
 */
import { assignmentsOf, type NodeId, nodeId, refused } from "@quorumfs/core";
import type { Bucket, BucketStore, Cluster, IdRange, Layout, Node, ShardTables } from "@quorumfs/proto";
import { plainStore } from "../buckets/store.js";
import { isAnyAudited } from "../buckets/audit-mode.js";
import type { StoredCluster } from "../cluster/control-store.js";
import { type Identity, revisionsPerChange } from "../cluster/identity.js";
import { type FormerNode, type Member, roleFromWire } from "../cluster/member.js";
import { migratedView, todaysFormat } from "../cluster/migrations.js";
import type { NodeMemory } from "./memory.js";
import { descendsFrom, knowsAll, mergedView } from "./merge.js";

/** Larger than any counter can have grown in the changes that were lost. */
const counterGap = 1000;

export interface Seed {
  readonly identity: Identity;
  readonly members: readonly Member[];
  readonly formers: readonly FormerNode[];
  readonly layout: Layout | undefined;
  readonly shardTables: ShardTables | undefined;
  /** Undefined keeps the one in the store. */
  readonly defaultStore?: BucketStore | undefined;
  readonly buckets: readonly Bucket[];
  /** Undefined keeps the tombstones in the store. */
  readonly deletedBuckets?: readonly IdRange[];
  /** Undefined keeps the rate in the store. */
  readonly jobBytesPerSecond?: number;
  readonly encryptsByDefault?: true;
}

/** What the existing store contains, if anything. */
export interface ExistingStore {
  readonly identity: Identity | undefined;
  readonly members: readonly Member[];
  readonly formers: readonly FormerNode[];
  readonly view?: Cluster | undefined;
  /** The time to record for a former node whose departure the store does not know. */
  readonly leftAtMs: number;
  /** The DataNodes that the operator declares lost. */
  readonly lost?: readonly number[];
}

/**
 * @returns undefined if the store knows all that the DataNodes know
 * @throws QuorumError `precondition_failed` if they contradict each other or the store, or are too few
 */
export function seedFrom(memories: readonly NodeMemory[], existing: ExistingStore): Seed | undefined {
  const { identity, view, lost = [] } = existing;
  checkOneCluster(memories, identity);
  if (view && knowsAll(view, memories)) return undefined;
  const migrated = memories.map((one) => ({ ...one, cluster: migratedView(one.cluster, existing.members) }));
  const newest = mergedView(migrated, view);
  // The high part of a revision is the SuperNode's count of stored changes.
  const changes = Math.floor(newestOf(memories).revision / revisionsPerChange);
  checkMajoritiesAnswered(newest, memories, lost);
  const deletedBuckets = newest.tombstones?.buckets ?? [];
  const ids = memories.flatMap(({ cluster }) => cluster.buckets.map(({ id }) => id));
  const bucketsMade = Math.max(0, ...new Set(ids), ...deletedBuckets.map(({ last }) => last));
  const isResized = newest.layout?.resizedAt !== undefined;
  return {
    identity: {
      ...todaysFormat,
      ...(isResized && { isResized }),
      ...(newest.hasEnvelopes && { hasEnvelopes: true }),
      clusterId: newest.clusterId,
      replicas: newest.replicas,
      starts: identity?.starts ?? 0,
      changes: Math.max(changes, identity?.changes ?? 0) + counterGap,
      bucketsMade: Math.max(bucketsMade, identity?.bucketsMade ?? 0) + counterGap,
    },
    members: withLost(
      newest.nodes.map((node) => memberOf(node, newest, memories, existing)),
      lost,
    ),
    formers: newest.formerNodes.map((id) => formerOf(nodeId(id), existing, newest)),
    layout: newest.layout && renumbered(newest.layout),
    shardTables: newest.shardTables,
    defaultStore: newest.defaultStore ?? plainStore,
    buckets: newest.buckets.map(withFilesOnly),
    deletedBuckets,
    jobBytesPerSecond: newest.jobBytesPerSecond ?? 0,
    ...(newest.namedKeys?.encryptsByDefault && { encryptsByDefault: true }),
  };
}

/**
 * The seed for a store that is as new as the state of the DataNodes that were asked, although there may have been later
 * changes: it has survived the loss of a majority, or is marked as outdated. It is kept, but its counters are raised.
 *
 * @throws QuorumError `precondition_failed` if too few DataNodes were asked
 */
export function seedFromStore(
  memories: readonly NodeMemory[],
  { isOutdated: _, ...identity }: Identity,
  stored: StoredCluster,
  lost: readonly number[],
): Seed {
  checkMajoritiesAnswered(newestOf(memories), memories, lost);
  return {
    ...stored,
    members: withLost(stored.members, lost),
    identity: { ...identity, changes: identity.changes + counterGap, bucketsMade: identity.bucketsMade + counterGap },
    layout: stored.layout && renumbered(stored.layout),
  };
}

/** The store may have lost users and settings, and a second site must not follow that: it has the last copies. */
function withFilesOnly(bucket: Bucket): Bucket {
  const { site } = bucket;
  return site ? { ...bucket, site: { ...site, withSettings: false, withUsers: false } } : bucket;
}

function newestOf(memories: readonly NodeMemory[]): Cluster {
  return memories.map(({ cluster }) => cluster).reduce((best, one) => (one.revision > best.revision ? one : best));
}

function checkOneCluster(memories: readonly NodeMemory[], identity: Identity | undefined): void {
  const [first] = memories;
  if (!first) throw refused("no DataNodes to ask; name them with --reseed-from HOST:PORT,HOST:PORT");
  const other = memories.find(({ cluster }) => cluster.clusterId !== first.cluster.clusterId);
  if (other) {
    throw refused(
      `the DataNode at ${first.address} belongs to cluster ${first.cluster.clusterId}, but the one at ${other.address} to ` +
        `${other.cluster.clusterId}; name DataNodes of one cluster`,
    );
  }
  if (identity && identity.clusterId !== first.cluster.clusterId) {
    throw refused(
      `the store belongs to cluster ${identity.clusterId}, but the DataNodes belong to ${first.cluster.clusterId}; use an empty ` +
        "data directory",
    );
  }
}

/** Lost nodes are refused from the start: they may know a newer layout, under which they would go on voting. */
function withLost(members: readonly Member[], lost: readonly number[]): readonly Member[] {
  return members.map((member) => (lost.includes(member.id) ? { ...member, role: "lost" } : member));
}

function checkMajoritiesAnswered(
  { layout, nodes, formerNodes }: Cluster,
  memories: readonly NodeMemory[],
  lost: readonly number[],
): void {
  const answered = new Set(memories.map(({ node }) => node));
  for (const node of lost) {
    if (answered.has(node))
      throw refused(`DataNode ${node} has answered, so it is not lost; remove it from --reseed-lost`);
    if (!nodes.some(({ id }) => id === node) && !formerNodes.includes(node))
      throw refused(`there is no DataNode ${node}`);
  }
  const isSilent = ({ id, role }: Node): boolean =>
    !answered.has(id) && !lost.includes(id) && roleFromWire(role) !== "lost";
  const groups = assignmentsOf(layout).flatMap(({ nodes: old, joining }) =>
    joining.length > 0 ? [old, joining] : [old],
  );
  const groupsWithoutMajority = groups.filter(
    (group) => group.filter((id) => answered.has(id)).length * 2 <= group.length,
  );
  const missing = nodes.filter(
    (node) => isSilent(node) && groupsWithoutMajority.some((group) => group.includes(node.id)),
  );
  if (missing.length === 0) return;
  const others = missing.map(({ id, address }) => `node ${id} at ${address}`).join(", ");
  throw refused(
    `there may be a newer layout: for some partitions, no majority of the DataNodes was asked; add more of these: ${others}. ` +
      "If they are gone for good, give their numbers with --reseed-lost",
  );
}

function memberOf(node: Node, newest: Cluster, memories: readonly NodeMemory[], { members }: ExistingStore): Member {
  const { address, zone, capacityBytes, version } = node;
  const id = nodeId(node.id);
  // Two histories may have given one number to different stores. It stays with that of the history that prevails.
  const claims = memories.filter((one) => one.node === node.id);
  const memory = claims.find(({ cluster }) => descendsFrom(newest, cluster)) ?? claims[0];
  const isOtherStore = ({ storeId }: Member) =>
    memory && storeId.length > 0 && Buffer.compare(storeId, memory.storeId) !== 0;
  const stored = members.find((member) => member.id === id && !isOtherStore(member));
  const starts = Math.max(node.incarnation, memory?.incarnation ?? 0, stored?.incarnation ?? 0);
  // With more starts on record than its store has counted, the node is refused as rolled back, and rebuilt.
  const incarnation = memory && hasForgottenPartitions(memory, newest) ? starts + counterGap : starts;
  const unknown = new Uint8Array(0);
  return {
    id,
    address,
    zone,
    ...(node.host !== undefined && { host: node.host }),
    ...(node.machine !== undefined && { machine: node.machine }),
    ...(node.disk !== undefined && { disk: node.disk }),
    capacityBytes,
    version,
    incarnation,
    storeId: stored && stored.storeId.length > 0 ? stored.storeId : (memory?.storeId ?? unknown),
    runId: stored?.incarnation === incarnation ? stored.runId : unknown,
    commits: stored?.commits ?? 0,
    role: roleFromWire(node.role) ?? "active",
    displacedBy: stored?.displacedBy ?? 0,
    ...(stored?.isExcused && { isExcused: true }),
    metricsAddress: node.metricsAddress,
    clusterVersion: node.clusterVersion,
    ...(node.encrypts === true && { encrypts: true }),
    certificateId: node.certificateId,
  };
}

/** A node gets a partition by joining it, so only a store that went back can hold one without having heard of that. */
function hasForgottenPartitions({ node, cluster }: NodeMemory, { layout }: Cluster): boolean {
  const known = assignmentsOf(cluster.layout);
  return assignmentsOf(layout).some(({ nodes, survivors }, partition) => {
    const before = known[partition];
    return before && !survivors && nodes.includes(node) && ![...before.nodes, ...before.joining].includes(node);
  });
}

function formerOf(
  id: NodeId,
  { members, formers, leftAtMs }: ExistingStore,
  { buckets, tombstones }: Cluster,
): FormerNode {
  const stored = members.find((member) => member.id === id);
  const storeId = stored?.storeId ?? new Uint8Array(0);
  const lostCertificateId = tombstones?.certificates.find(({ node }) => node === id)?.certificateId;
  // Whether the node had an audit log is no longer known, so assume that it did if any bucket is audited.
  return (
    formers.find((former) => former.id === id) ?? {
      id,
      storeId,
      leftAtMs,
      ...(isAnyAudited(buckets) && { wasAudited: true }),
      ...(lostCertificateId && { lostCertificateId }),
    }
  );
}

function renumbered(layout: Layout): Layout {
  const number = layout.number + counterGap;
  return {
    ...layout,
    number,
    partitions: assignmentsOf(layout).map((partition) => ({ ...partition, layout: number })),
  };
}
