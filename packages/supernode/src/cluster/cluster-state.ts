/**
 * The cluster as this process knows it: the stored state, and the health of the nodes. Every change is stored before it
 * is applied here.
 *
 * Changes of health are published too, but are not worth an fsync, so revisions are not stored. Instead, a revision has
 * two parts. The high part is a durable counter, which grows with each stored change and each start of a SuperNode. The
 * low part counts the views that were published since the high part last grew. So a revision never decreases.
 */
import {
  assignmentsOf,
  diagnose,
  type Diagnosis,
  distinctQuorums,
  firstQuorumsOf,
  holdersOf,
  isMoving,
  type Layout,
  nameNodes,
  type NodeId,
  type NodeWait,
  Notifier,
  parseSnapshotBucket,
  QuorumError,
  type QuorumSettings,
  quorumsFor,
  type SeenNode,
  type TableWrite,
  type Targets,
} from "@quorumfs/core";
import {
  type Bucket,
  type BucketStore,
  type Cluster,
  type HeartbeatRequest,
  type Load,
  type Node,
  type NodeRanges,
  NodeState,
  type ShardTables,
  type StoredBucketSettings,
  type SuperNodeAddresses,
  SyncState,
  TlsMode,
} from "@quorumfs/proto";
import type { TlsSetting } from "../authority/tls-setting.js";
import { type Change, isUnderWay } from "../layout/change.js";
import type { Health } from "../membership/membership.js";
import type { ControlChange, ControlStore } from "./control-store.js";
import { outdatedMessage, revisionsPerChange } from "./identity.js";
import { layoutFromWire } from "./layout-wire.js";
import { distantBucketId, mostMachines, rangesMax } from "./lineage.js";
import { type FormerNode, type Member, roleToWire } from "./member.js";
import { withOwnPart } from "./shared-volumes.js";
import { ForeignNodes } from "./foreign-nodes.js";

/** What a member's heartbeats have reported since it joined. */
interface Observation {
  readonly health: Health;
  readonly sinceMs: number;
  /** Why it is down although it has not stopped. */
  readonly fault?: string | undefined;
  readonly wait?: NodeWait | undefined;
  readonly load: Load | undefined;
  /** The revision that the node has confirmed. */
  readonly revision: number;
  readonly keysRevision?: number | undefined;
  /** For each partition that the node has finished taking over: the number of the layout in which it joined. */
  readonly synced: ReadonlyMap<number, number>;
}

const tlsModeToWire: Readonly<Record<TlsSetting, TlsMode>> = {
  off: TlsMode.TLS_MODE_UNSPECIFIED,
  optional: TlsMode.TLS_MODE_OPTIONAL,
  required: TlsMode.TLS_MODE_REQUIRED,
};

const noHeartbeatYet = { load: undefined, revision: 0, synced: new Map<number, number>() };

export class ClusterState {
  readonly clusterId: string;
  readonly tlsMode: TlsSetting;
  readonly #insecure: Cluster["insecure"];
  /** Announces each new revision. */
  readonly changed = new Notifier();
  /** Announces each heartbeat. */
  readonly heartbeatReceived = new Notifier();
  readonly foreignNodes = new ForeignNodes();
  /** Where members were when an outdated store refused them, since it cannot record that they have moved. */
  readonly refusedAddresses = new Map<NodeId, string>();
  readonly #store: ControlStore;
  /** What this process was started with. */
  readonly #namedKeys: Cluster["namedKeys"];
  readonly #members = new Map<NodeId, Member>();
  readonly #observations = new Map<NodeId, Observation>();
  /** For each node that is up and cannot send votes to some others: those others. */
  readonly #unreached = new Map<NodeId, NodeRanges>();
  readonly #formers = new Map<NodeId, FormerNode>();
  readonly #layoutChanges = new Map<number, Change>();
  readonly #buckets = new Map<string, Bucket>();
  /** The revision that published each layout. Covers only layouts published by this leader that are still in use. */
  readonly #layoutRevisions = new Map<number, number>();
  /** Members whose commit count has grown since it was last stored. The count reveals a rolled-back DataNode store. */
  readonly #membersWithNewCommits = new Set<NodeId>();
  readonly #firstRevision: number;
  /** The next bucket id when this epoch began. */
  readonly #firstBucketId: number;
  #wasConfirmed: boolean;
  /** The members that know changes which this store lacks. */
  readonly #dissenters = new Set<NodeId>();
  #isOverruled = false;
  #targets: Targets | undefined;
  #shardTables: ShardTables | undefined;
  #defaultStore: BucketStore | undefined;
  /** The revision that last published the shard tables, or a bucket's `store` (its erasure-coding scheme). */
  #shardsRevision: number;
  #layout: Layout | undefined;
  #layoutMessage: Cluster["layout"];
  #superNodes: SuperNodeAddresses | undefined;
  #replicas: number;
  #revision: number;
  /** The last revision that published a node as up. */
  #returnRevision = 0;
  #cluster: Cluster | undefined;
  #sortedBuckets: readonly Bucket[] | undefined;

  constructor(options: {
    readonly store: ControlStore;
    readonly wallMs: number;
    readonly tlsMode?: TlsSetting;
    readonly insecure?: boolean | undefined;
    readonly namedKeys?: Cluster["namedKeys"];
  }) {
    const { store, wallMs, tlsMode = "off" } = options;
    const { members, formers, layout, targets, shardTables, defaultStore, changes, buckets } = store.read();
    this.#store = store;
    this.tlsMode = tlsMode;
    this.#insecure = tlsMode === "required" ? undefined : (options.insecure ?? false);
    this.#namedKeys = options.namedKeys;
    this.clusterId = store.identity.clusterId;
    this.#firstRevision = store.identity.changes * revisionsPerChange;
    this.#revision = this.#firstRevision;
    this.#firstBucketId = store.nextBucketId;
    this.#wasConfirmed = !layout;
    for (const member of members) {
      this.#members.set(member.id, member);
      this.#observations.set(member.id, { ...noHeartbeatYet, health: "suspect", sinceMs: wallMs });
    }
    for (const former of formers) this.#formers.set(former.id, former);
    for (const change of changes) this.#layoutChanges.set(change.id, change);
    this.#targets = targets;
    this.#shardTables = shardTables;
    this.#defaultStore = defaultStore;
    this.#shardsRevision = this.#firstRevision;
    for (const bucket of buckets) this.#buckets.set(bucket.name, bucket);
    this.#layoutMessage = layout;
    this.#layout = layout && layoutFromWire(layout);
    this.#replicas = layout ? smallestGroupOf(layout) : store.identity.replicas;
  }

  get revision(): number {
    return this.#revision;
  }

  /**
   * The replica count, N. While N is changing, this is the size of the smallest replica group, to which the buckets' R
   * and W refer.
   */
  get replicas(): number {
    return this.#replicas;
  }

  /** The quorums of each bucket, by name, in a group of this size. */
  quorumsAt(replicas: number): readonly (QuorumSettings & { readonly name: string })[] {
    return this.buckets.map((bucket) => ({
      ...quorumsFor(firstQuorumsOf(bucket, this.#replicas), replicas),
      name: bucket.name,
    }));
  }

  get layout(): Layout | undefined {
    return this.#layout;
  }

  /** The members, sorted by id. */
  get members(): readonly Member[] {
    return [...this.#members.values()].sort((a, b) => a.id - b.id);
  }

  /** The DataNodes that have left the cluster, sorted by id. */
  get formers(): readonly FormerNode[] {
    return [...this.#formers.values()].sort((a, b) => a.id - b.id);
  }

  /** The layout changes, sorted by id. */
  get changes(): readonly Change[] {
    return [...this.#layoutChanges.values()].sort((a, b) => a.id - b.id);
  }

  /** The layout change in progress. */
  get change(): Change | undefined {
    return this.changes.findLast(isUnderWay);
  }

  /** The target layout of the most recent change. */
  get targets(): Targets | undefined {
    return this.#targets;
  }

  /** Undefined until a bucket has an erasure-coding scheme. */
  get shardTables(): ShardTables | undefined {
    return this.#shardTables;
  }

  /** What new buckets get. Undefined means N copies. */
  get defaultStore(): BucketStore | undefined {
    return this.#defaultStore;
  }

  /** The buckets, sorted by name. */
  get buckets(): readonly Bucket[] {
    return (this.#sortedBuckets ??= [...this.#buckets.values()].sort((a, b) => (a.name < b.name ? -1 : 1)));
  }

  /** The quorums that buckets were created with, each once. */
  get firstQuorums(): readonly QuorumSettings[] {
    return distinctQuorums(this.buckets.map((bucket) => firstQuorumsOf(bucket, this.#replicas)));
  }

  /** A DataNode that does not follow this epoch yet may know buckets under the next ids, so those are skipped. */
  get nextBucketId(): number {
    const { nextBucketId, lineage } = this.#store;
    if (!lineage || !this.#layout || nextBucketId > this.#firstBucketId) return nextBucketId;
    const isUnanimous = this.#holders.every((member) => this.#follows(member));
    return isUnanimous ? nextBucketId : distantBucketId(nextBucketId, lineage.epoch);
  }

  /** Whether the store is known to be an old copy, which accepts no changes. */
  get isOutdated(): boolean {
    return this.#store.identity.isOutdated === true;
  }

  /** Whether most machines have followed this epoch. Until then, the store may be an old copy without knowing it. */
  get isConfirmed(): boolean {
    if (!this.#wasConfirmed) {
      const holders = this.#holders;
      const mostFollow = (members: readonly Member[]) => mostMachines(members, (member) => this.#follows(member));
      // New machines that fail in mid-move must not keep the leader from calling their moves off.
      const established = new Set(assignmentsOf(this.#layout).flatMap(({ nodes }) => nodes));
      this.#wasConfirmed =
        holders.length === 0 || mostFollow(holders) || mostFollow(holders.filter(({ id }) => established.has(id)));
    }
    return this.#wasConfirmed && !this.isOutdated;
  }

  /** Whether the tombstone of one more bucket might push another out of the view. */
  get areTombstonesFull(): boolean {
    return this.#store.deletedBuckets.length >= rangesMax;
  }

  /** Whether the DataNodes of most machines have confirmed this revision of the view. */
  isKnownToMost(revision: number): boolean {
    return mostMachines(this.#holders, ({ id }) => this.confirmedRevisionOf(id) >= revision);
  }

  /** The current view, with the highest revision that a leader can have published without storing another change. */
  get storedView(): Cluster {
    return { ...this.cluster, revision: (this.#store.durableChanges + 1) * revisionsPerChange - 1 };
  }

  /** Notes that a member knows changes which this store lacks. Once most machines do, the view says so. */
  noteDissent(node: NodeId): void {
    this.#dissenters.add(node);
    if (this.#isOverruled || !mostMachines(this.#holders, ({ id }) => this.#dissenters.has(id))) return;
    this.#isOverruled = true;
    this.#publish();
  }

  markOutdated(): Promise<void> {
    return this.#store.markOutdated();
  }

  /** Reads from the store. @throws QuorumError `corrupt` */
  settingsOf(bucketId: number): StoredBucketSettings | undefined {
    return this.#store.settingsOf(bucketId);
  }

  member(id: NodeId): Member | undefined {
    return this.#members.get(id);
  }

  /** For messages, such as `DataNode 2 on n3`. */
  nameOf(...ids: readonly number[]): string {
    return nameNodes(this.#members.values(), ...ids);
  }

  /** Lost nodes are left out: their certificates no longer identify a member. */
  memberWithCertificate(certificateId: string): Member | undefined {
    return [...this.#members.values()].find(
      (member) => member.certificateId === certificateId && member.role !== "lost",
    );
  }

  bucket(name: string): Bucket | undefined {
    return this.#buckets.get(name);
  }

  /** @throws QuorumError `not_found`; `unavailable` if an outdated store lacks it, which proves nothing */
  requireBucket(name: string): Bucket {
    const bucket = this.#buckets.get(name);
    if (bucket) return bucket;
    if (this.isOutdated) throw new QuorumError({ code: "unavailable", message: outdatedMessage });
    const original = this.snapshotReadAs(name)?.bucket.name;
    const finding = original ? `is a snapshot, which has only files; use bucket ${original}` : "does not exist";
    throw new QuorumError({ code: "not_found", message: `bucket ${JSON.stringify(name)} ${finding}` });
  }

  /** The snapshot that `BUCKET--NAME` stands for, and its real bucket. */
  snapshotReadAs(name: string): { readonly bucket: Bucket; readonly snapshot: string } | undefined {
    const parsed = this.#buckets.has(name) ? undefined : parseSnapshotBucket(name);
    if (!parsed) return undefined;
    const [bucket, { snapshot }] = [this.#buckets.get(parsed.bucket), parsed];
    return bucket?.snapshots?.list.some((one) => one.name === snapshot) ? { bucket, snapshot } : undefined;
  }

  healthOf(id: NodeId): Health {
    return this.#observations.get(id)?.health ?? "down";
  }

  waitOf(id: NodeId): NodeWait | undefined {
    return this.#observations.get(id)?.wait;
  }

  faultOf(id: NodeId): string | undefined {
    return this.#observations.get(id)?.fault;
  }

  /** What cannot be read or written, and what to do about it. */
  get diagnosis(): Diagnosis<Member> {
    return diagnose(this.cluster, this.seenMembers);
  }

  get seenMembers(): readonly (Member & SeenNode)[] {
    return this.members.map((member) => ({ ...member, state: this.healthOf(member.id), wait: this.waitOf(member.id) }));
  }

  /** The revision that the node has confirmed; 0 if none yet. */
  confirmedRevisionOf(id: NodeId): number {
    return this.#observations.get(id)?.revision ?? 0;
  }

  /** Whether the node follows this layout, or a later one. */
  hasLearned(id: NodeId, layout: number): boolean {
    // A layout from before this term is part of this leader's first revision.
    return this.confirmedRevisionOf(id) >= (this.#layoutRevisions.get(layout) ?? this.#firstRevision);
  }

  /** Whether the node follows the newest shard tables, and the buckets' schemes that were published with them. */
  hasLearnedShards(id: NodeId): boolean {
    return !this.#shardTables || this.confirmedRevisionOf(id) >= this.#shardsRevision;
  }

  /** Whether the node reports that it has taken over a partition that it joined in this layout. */
  hasSynced(id: NodeId, partition: number, layout: number): boolean {
    return this.#observations.get(id)?.synced.get(partition) === layout;
  }

  /** Stores a change, then publishes it. @param extraWrites further writes of the same commit */
  async apply(requestedChange: ControlChange, extraWrites?: readonly TableWrite[]): Promise<void> {
    const replicas = requestedChange.layout ? smallestGroupOf(requestedChange.layout) : this.#replicas;
    const change = this.#withQuorums(requestedChange, replicas);
    await this.#store.commit(change, extraWrites);
    this.#replicas = replicas;
    for (const member of change.members ?? []) this.#members.set(member.id, member);
    for (const former of change.retired ?? []) {
      this.#members.delete(former.id);
      this.#observations.delete(former.id);
      this.#unreached.delete(former.id);
      this.#membersWithNewCommits.delete(former.id);
      this.#formers.set(former.id, former);
    }
    if (change.targets) this.#targets = change.targets;
    if (change.shardTables) this.#shardTables = change.shardTables;
    if (change.defaultStore) this.#defaultStore = change.defaultStore.scheme && change.defaultStore;
    for (const layoutChange of change.changes ?? []) this.#layoutChanges.set(layoutChange.id, layoutChange);
    if (change.droppedChange !== undefined) this.#layoutChanges.delete(change.droppedChange);
    for (const bucket of change.buckets ?? []) this.#buckets.set(bucket.name, bucket);
    for (const { name } of change.removedBuckets ?? []) this.#buckets.delete(name);
    if (change.buckets || change.removedBuckets) this.#sortedBuckets = undefined;
    if (change.layout) {
      this.#layoutMessage = change.layout;
      this.#layout = layoutFromWire(change.layout);
    }
    this.#publish();
    if (change.layout) this.#noteLayout(change.layout.number);
    if (change.shardTables) this.#shardsRevision = this.#revision;
  }

  /**
   * Adjusts each bucket's R and W to `replicas`, even if the caller read the bucket before they last changed. They are
   * derived from `firstQuorums`, the quorums that the bucket was created with.
   */
  #withQuorums(change: ControlChange, replicas: number): ControlChange {
    const buckets = new Map((replicas === this.#replicas ? [] : this.buckets).map((bucket) => [bucket.id, bucket]));
    for (const bucket of change.buckets ?? []) buckets.set(bucket.id, bucket);
    // `resizedAt` is undefined if N has never changed.
    if (buckets.size === 0 || (change.layout ?? this.#layout)?.resizedAt === undefined) return change;
    const adjusted = [...buckets.values()].map((bucket) => {
      const stored = this.#buckets.get(bucket.name);
      const firstQuorums = firstQuorumsOf(stored?.id === bucket.id ? stored : bucket, this.#replicas);
      const { read, write } = quorumsFor(firstQuorums, replicas);
      return { ...bucket, readQuorum: read, writeQuorum: write, firstQuorums };
    });
    return { ...change, buckets: adjusted };
  }

  /** Stores the commit counts that heartbeats have reported. Publishes nothing. */
  async recordCommits(): Promise<void> {
    const members = [...this.#membersWithNewCommits].flatMap((id) => this.#members.get(id) ?? []);
    this.#membersWithNewCommits.clear();
    if (members.length > 0 && !this.isOutdated) await this.#store.record(members);
  }

  setSuperNodes(superNodes: SuperNodeAddresses): void {
    this.#superNodes = superNodes;
    this.#publish();
  }

  setHealth(id: NodeId, health: Health, wallMs: number, fault?: string): void {
    if (!this.#members.has(id)) return;
    const before = this.#observations.get(id) ?? noHeartbeatYet;
    const load = health === "down" ? undefined : before.load;
    const wait = health === "up" ? undefined : this.waitOf(id);
    if (health === "up") this.#returnRevision = this.#nextRevision;
    else this.#unreached.delete(id);
    this.#observations.set(id, { ...before, health, sinceMs: wallMs, fault, load, wait });
    this.#publish();
  }

  clearFault(id: NodeId): void {
    const before = this.#observations.get(id);
    if (before?.fault === undefined) return;
    this.#observations.set(id, { ...before, fault: undefined });
    this.#publish();
  }

  /** Publishes no revision, since only operators need to know. */
  setWait(id: NodeId, wait: NodeWait | undefined): void {
    const before = this.#observations.get(id);
    if (before && before.health !== "up") this.#observations.set(id, { ...before, wait });
  }

  /** Does not publish a revision: watchers get loads on their own schedule. */
  setBeat(
    id: NodeId,
    beat: Pick<HeartbeatRequest, "load" | "revision" | "synced" | "commits" | "unreached" | "keysRevision">,
  ): void {
    const before = this.#observations.get(id);
    if (!before) return;
    const { revision, commits } = beat;
    const others = this.members.flatMap((one) =>
      one.id === id || one.role === "lost" ? [] : this.#observations.get(one.id)?.load,
    );
    const load = beat.load ? withOwnPart(beat.load, [beat.load, ...others]) : before.load;
    const synced = new Map(beat.synced.map(({ partition, layout }) => [partition, layout]));
    this.#observations.set(id, { ...before, load, revision, synced, keysRevision: beat.keysRevision });
    if (beat.unreached) this.#unreached.set(id, beat.unreached);
    else this.#unreached.delete(id);
    this.noteCommits(id, commits);
  }

  /** Becomes durable with the next {@link recordCommits}. */
  noteCommits(id: NodeId, commits: number): void {
    const member = this.#members.get(id);
    if (!member || commits <= member.commits) return;
    this.#members.set(id, { ...member, commits });
    this.#membersWithNewCommits.add(id);
  }

  /** The node's last report, without a claim to be in sync that others have reason to doubt. */
  loadOf(id: NodeId): Load | undefined {
    const observation = this.#observations.get(id);
    if (observation?.load?.sync?.state !== SyncState.SYNC_STATE_IN_SYNC) return observation?.load;
    const { health, revision, load } = observation;
    const comparing = (obstacle: string): Load => ({
      ...load,
      sync: load.sync && { ...load.sync, state: SyncState.SYNC_STATE_COMPARING, obstacle },
    });
    // A node compares again once it learns that it, or a peer, was away.
    if (health !== "up" || revision < this.#returnRevision) return comparing("");
    for (const peer of this.#unreached.keys()) {
      if (this.isCut({ from: peer, to: id })) return comparing(`${this.nameOf(peer)} cannot reach it`);
    }
    return load;
  }

  /** The revision of the keys that the node enforces; undefined if it has not said. */
  keysRevisionOf(id: NodeId): number | undefined {
    return this.#observations.get(id)?.keysRevision;
  }

  /** Whether one DataNode reports that it cannot send votes to another. */
  isCut({ from, to }: Record<"from" | "to", NodeId>): boolean {
    return this.#unreached.get(from)?.ranges.some(({ first, last }) => first <= to && to <= last) ?? false;
  }

  /** The cluster as watchers get it. Returns the same object until something changes. */
  get cluster(): Cluster {
    return (this.#cluster ??= {
      clusterId: this.clusterId,
      revision: this.#revision,
      layout: this.#layoutMessage,
      // Loads are sent separately, so that the cluster is encoded once per change and not once per second.
      nodes: this.members.map((member) => ({ ...this.#node(member), load: undefined })),
      buckets: [...this.buckets],
      replicas: this.replicas,
      formerNodes: this.formers.map(({ id }) => id),
      tls: tlsModeToWire[this.tlsMode],
      insecure: this.#insecure,
      superNodes: this.#superNodes,
      shardTables: this.#shardTables,
      defaultStore: this.#defaultStore,
      lineage: this.#store.lineage,
      jobBytesPerSecond: this.#store.jobBytesPerSecond || undefined,
      hasEnvelopes: this.#store.identity.hasEnvelopes,
      namedKeys: this.#namedKeyOffer,
      overruled: this.#isOverruled || undefined,
      tombstones: {
        buckets: [...this.#store.deletedBuckets],
        certificates: this.formers.flatMap(({ id, lostCertificateId }) =>
          lostCertificateId === undefined ? [] : { node: id, certificateId: lostCertificateId },
        ),
      },
    });
  }

  /** All members with their current loads. */
  get nodes(): Node[] {
    return this.members.map((member) => {
      const wait = this.waitOf(member.id);
      // Its silence has looked like a fault.
      return wait ? { ...this.#node(member), wait, fault: undefined } : this.#node(member);
    });
  }

  get #namedKeyOffer(): Cluster["namedKeys"] {
    const [own, { encryptsByDefault }] = [this.#namedKeys, this.#store];
    if (own?.encryptsByDefault || encryptsByDefault === undefined) return own;
    return { encryptsByDefault, leaderLacksKeys: !own, leaderLacksFlag: true };
  }

  /** The members that hold files, without those whose store is gone. */
  get #holders(): readonly Member[] {
    const holders = holdersOf(this.#layout);
    return this.members.filter(({ id, role, displacedBy }) => holders.has(id) && role !== "lost" && displacedBy === 0);
  }

  #follows({ id }: Member): boolean {
    return this.confirmedRevisionOf(id) >= this.#firstRevision;
  }

  #node(member: Member): Node {
    const {
      id,
      address,
      zone,
      capacityBytes,
      incarnation,
      version,
      role,
      metricsAddress,
      clusterVersion,
      certificateId,
    } = member;
    const observation = this.#observations.get(id);
    return {
      id,
      address,
      zone,
      machine: member.machine,
      host: member.host,
      disk: member.disk,
      encrypts: member.encrypts,
      capacityBytes,
      incarnation,
      version,
      state: stateToWire[this.healthOf(id)],
      stateSinceMs: observation?.sinceMs ?? 0,
      fault: observation?.fault && holdersOf(this.#layout).has(id) ? observation.fault : undefined,
      load: this.loadOf(id),
      role: roleToWire[role],
      metricsAddress,
      clusterVersion,
      certificateId,
    };
  }

  #noteLayout(number: number): void {
    const moving = assignmentsOf(this.#layout).filter(isMoving);
    const layoutsInUse = new Set(moving.map(({ layout }) => layout));
    for (const layoutNumber of this.#layoutRevisions.keys())
      if (!layoutsInUse.has(layoutNumber)) this.#layoutRevisions.delete(layoutNumber);
    this.#layoutRevisions.set(number, this.#revision);
  }

  get #nextRevision(): number {
    return Math.max(this.#revision + 1, this.#store.durableChanges * revisionsPerChange);
  }

  #publish(): void {
    this.#revision = this.#nextRevision;
    this.#cluster = undefined;
    this.changed.announce();
  }
}

function smallestGroupOf(layout: NonNullable<Cluster["layout"]>): number {
  const sizes = assignmentsOf(layout).map(({ nodes, joining }) => Math.min(nodes.length, joining.length || Infinity));
  return layout.resizedAt === undefined ? layout.replicas : Math.min(...sizes);
}

const stateToWire: Readonly<Record<Health, NodeState>> = {
  up: NodeState.NODE_STATE_UP,
  suspect: NodeState.NODE_STATE_SUSPECT,
  down: NodeState.NODE_STATE_DOWN,
};
