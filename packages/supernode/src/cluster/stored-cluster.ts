/** What the store holds of the cluster, kept in memory. Every change is stored before it is applied here. */
import {
  assignmentsOf,
  distinctQuorums,
  firstQuorumsOf,
  type Layout,
  nameNodes,
  type NodeId,
  parseSnapshotBucket,
  QuorumError,
  type QuorumSettings,
  quorumsFor,
  type TableWrite,
  type Targets,
} from "@quorumfs/core";
import type { Bucket, BucketStore, Cluster, ShardTables, StoredBucketSettings } from "@quorumfs/proto";
import { type Change, isUnderWay } from "../layout/change.js";
import type { ControlChange, ControlStore } from "./control-store.js";
import { outdatedMessage } from "./identity.js";
import { layoutFromWire } from "./layout-wire.js";
import { rangesMax } from "./lineage.js";
import type { FormerNode, Member } from "./member.js";

export abstract class StoredCluster {
  protected readonly store: ControlStore;
  readonly #members = new Map<NodeId, Member>();
  readonly #formers = new Map<NodeId, FormerNode>();
  readonly #layoutChanges = new Map<number, Change>();
  readonly #buckets = new Map<string, Bucket>();
  /** Members whose commit count has grown since it was last stored. The count reveals a rolled-back DataNode store. */
  readonly #membersWithNewCommits = new Set<NodeId>();
  #targets: Targets | undefined;
  #shardTables: ShardTables | undefined;
  #defaultStore: BucketStore | undefined;
  #layout: Layout | undefined;
  protected layoutMessage: Cluster["layout"];
  #replicas: number;
  #sortedBuckets: readonly Bucket[] | undefined;

  constructor(store: ControlStore) {
    const { members, formers, layout, targets, shardTables, defaultStore, changes, buckets } = store.read();
    this.store = store;
    for (const member of members) this.#members.set(member.id, member);
    for (const former of formers) this.#formers.set(former.id, former);
    for (const change of changes) this.#layoutChanges.set(change.id, change);
    this.#targets = targets;
    this.#shardTables = shardTables;
    this.#defaultStore = defaultStore;
    for (const bucket of buckets) this.#buckets.set(bucket.name, bucket);
    this.layoutMessage = layout;
    this.#layout = layout && layoutFromWire(layout);
    this.#replicas = layout ? smallestGroupOf(layout) : store.identity.replicas;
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

  /** Whether the store is known to be an old copy, which accepts no changes. */
  get isOutdated(): boolean {
    return this.store.identity.isOutdated === true;
  }

  /** Whether the tombstone of one more bucket might push another out of the view. */
  get areTombstonesFull(): boolean {
    return this.store.deletedBuckets.length >= rangesMax;
  }

  markOutdated(): Promise<void> {
    return this.store.markOutdated();
  }

  /** Reads from the store. @throws QuorumError `corrupt` */
  settingsOf(bucketId: number): StoredBucketSettings | undefined {
    return this.store.settingsOf(bucketId);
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

  /** Stores a change, then publishes it. @param extraWrites further writes of the same commit */
  async apply(requestedChange: ControlChange, extraWrites?: readonly TableWrite[]): Promise<void> {
    const replicas = requestedChange.layout ? smallestGroupOf(requestedChange.layout) : this.#replicas;
    const change = this.#withQuorums(requestedChange, replicas);
    await this.store.commit(change, extraWrites);
    this.#replicas = replicas;
    for (const member of change.members ?? []) this.#members.set(member.id, member);
    for (const former of change.retired ?? []) {
      this.#members.delete(former.id);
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
      this.layoutMessage = change.layout;
      this.#layout = layoutFromWire(change.layout);
    }
    this.onApplied(change);
  }

  /** Called in the same step as the change is applied, so that nobody sees it under an earlier revision. */
  protected abstract onApplied(change: ControlChange): void;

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

  /** Becomes durable with the next {@link recordCommits}. */
  noteCommits(id: NodeId, commits: number): void {
    const member = this.#members.get(id);
    if (!member || commits <= member.commits) return;
    this.#members.set(id, { ...member, commits });
    this.#membersWithNewCommits.add(id);
  }

  /** Stores the commit counts that heartbeats have reported. Publishes nothing. */
  async recordCommits(): Promise<void> {
    const members = [...this.#membersWithNewCommits].flatMap((id) => this.#members.get(id) ?? []);
    this.#membersWithNewCommits.clear();
    if (members.length > 0 && !this.isOutdated) await this.store.record(members);
  }
}

function smallestGroupOf(layout: NonNullable<Cluster["layout"]>): number {
  const sizes = assignmentsOf(layout).map(({ nodes, joining }) => Math.min(nodes.length, joining.length || Infinity));
  return layout.resizedAt === undefined ? layout.replicas : Math.min(...sizes);
}
