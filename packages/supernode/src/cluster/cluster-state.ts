/**
 * The cluster as this process publishes it: the stored state and the health of the nodes, under a revision.
 *
 * Changes of health are published too, but are not worth an fsync, so revisions are not stored. Instead, a revision has
 * two parts. The high part is a durable counter, which grows with each stored change and each start of a SuperNode. The
 * low part counts the views that were published since the high part last grew. So a revision never decreases.
 */
import {
  assignmentsOf,
  diagnose,
  type Diagnosis,
  holdersOf,
  isMoving,
  type NodeId,
  Notifier,
  type SeenNode,
} from "@quorumfs/core";
import { type Cluster, type Load, type Node, NodeState, type SuperNodeAddresses, TlsMode } from "@quorumfs/proto";
import type { TlsSetting } from "../authority/tls-setting.js";
import type { Health } from "../membership/membership.js";
import type { ControlChange, ControlStore } from "./control-store.js";
import { revisionsPerChange } from "./identity.js";
import { distantBucketId, mostMachines } from "./lineage.js";
import { type Member, roleToWire } from "./member.js";
import { Observations } from "./observations.js";
import { StoredCluster } from "./stored-cluster.js";
import { ForeignNodes } from "./foreign-nodes.js";

const tlsModeToWire: Readonly<Record<TlsSetting, TlsMode>> = {
  off: TlsMode.TLS_MODE_UNSPECIFIED,
  optional: TlsMode.TLS_MODE_OPTIONAL,
  required: TlsMode.TLS_MODE_REQUIRED,
};

export class ClusterState extends StoredCluster {
  readonly clusterId: string;
  readonly tlsMode: TlsSetting;
  readonly #insecure: Cluster["insecure"];
  /** Announces each new revision. */
  readonly changed = new Notifier();
  /** Announces each heartbeat. */
  readonly heartbeatReceived = new Notifier();
  readonly observations: Observations;
  readonly foreignNodes = new ForeignNodes();
  /** Where members were when an outdated store refused them, since it cannot record that they have moved. */
  readonly refusedAddresses = new Map<NodeId, string>();
  /** What this process was started with. */
  readonly #namedKeys: Cluster["namedKeys"];
  /** The revision that published each layout. Covers only layouts published by this leader that are still in use. */
  readonly #layoutRevisions = new Map<number, number>();
  readonly #firstRevision: number;
  /** The next bucket id when this epoch began. */
  readonly #firstBucketId: number;
  #wasConfirmed: boolean;
  /** The members that know changes which this store lacks. */
  readonly #dissenters = new Set<NodeId>();
  #isOverruled = false;
  /** The revision that last published the shard tables, or a bucket's `store` (its erasure-coding scheme). */
  #shardsRevision: number;
  #superNodes: SuperNodeAddresses | undefined;
  #revision: number;
  #cluster: Cluster | undefined;

  constructor(options: {
    readonly store: ControlStore;
    readonly wallMs: number;
    readonly tlsMode?: TlsSetting;
    readonly insecure?: boolean | undefined;
    readonly namedKeys?: Cluster["namedKeys"];
  }) {
    const { store, wallMs, tlsMode = "off" } = options;
    super(store);
    this.tlsMode = tlsMode;
    this.#insecure = tlsMode === "required" ? undefined : (options.insecure ?? false);
    this.#namedKeys = options.namedKeys;
    this.clusterId = store.identity.clusterId;
    this.#firstRevision = store.identity.changes * revisionsPerChange;
    this.#revision = this.#firstRevision;
    this.#firstBucketId = store.nextBucketId;
    this.#wasConfirmed = !this.layout;
    this.#shardsRevision = this.#firstRevision;
    this.observations = new Observations(this, wallMs);
  }

  get revision(): number {
    return this.#revision;
  }

  /** A DataNode that does not follow this epoch yet may know buckets under the next ids, so those are skipped. */
  get nextBucketId(): number {
    const { nextBucketId, lineage } = this.store;
    if (!lineage || !this.layout || nextBucketId > this.#firstBucketId) return nextBucketId;
    const isUnanimous = this.#holders.every((member) => this.#follows(member));
    return isUnanimous ? nextBucketId : distantBucketId(nextBucketId, lineage.epoch);
  }

  /** Whether most machines have followed this epoch. Until then, the store may be an old copy without knowing it. */
  get isConfirmed(): boolean {
    if (!this.#wasConfirmed) {
      const holders = this.#holders;
      const mostFollow = (members: readonly Member[]) => mostMachines(members, (member) => this.#follows(member));
      // New machines that fail in mid-move must not keep the leader from calling their moves off.
      const established = new Set(assignmentsOf(this.layout).flatMap(({ nodes }) => nodes));
      this.#wasConfirmed =
        holders.length === 0 || mostFollow(holders) || mostFollow(holders.filter(({ id }) => established.has(id)));
    }
    return this.#wasConfirmed && !this.isOutdated;
  }

  /** Whether the DataNodes of most machines have confirmed this revision of the view. */
  isKnownToMost(revision: number): boolean {
    return mostMachines(this.#holders, ({ id }) => this.observations.confirmedRevisionOf(id) >= revision);
  }

  /** The current view, with the highest revision that a leader can have published without storing another change. */
  get storedView(): Cluster {
    return { ...this.cluster, revision: (this.store.durableChanges + 1) * revisionsPerChange - 1 };
  }

  /** Notes that a member knows changes which this store lacks. Once most machines do, the view says so. */
  noteDissent(node: NodeId): void {
    this.#dissenters.add(node);
    if (this.#isOverruled || !mostMachines(this.#holders, ({ id }) => this.#dissenters.has(id))) return;
    this.#isOverruled = true;
    this.publish();
  }

  healthOf(id: NodeId): Health {
    return this.observations.healthOf(id);
  }

  loadOf(id: NodeId): Load | undefined {
    return this.observations.loadOf(id);
  }

  /** What cannot be read or written, and what to do about it. */
  get diagnosis(): Diagnosis<Member> {
    return diagnose(this.cluster, this.seenMembers);
  }

  get seenMembers(): readonly (Member & SeenNode)[] {
    return this.members.map((member) => ({
      ...member,
      state: this.healthOf(member.id),
      wait: this.observations.waitOf(member.id),
    }));
  }

  /** Whether the node follows this layout, or a later one. */
  hasLearned(id: NodeId, layout: number): boolean {
    // A layout from before this term is part of this leader's first revision.
    return this.observations.confirmedRevisionOf(id) >= (this.#layoutRevisions.get(layout) ?? this.#firstRevision);
  }

  /** Whether the node follows the newest shard tables, and the buckets' schemes that were published with them. */
  hasLearnedShards(id: NodeId): boolean {
    return !this.shardTables || this.observations.confirmedRevisionOf(id) >= this.#shardsRevision;
  }

  protected onApplied({ retired = [], layout, shardTables }: ControlChange): void {
    for (const { id } of retired) this.observations.forget(id);
    this.publish();
    if (layout) this.#noteLayout(layout.number);
    if (shardTables) this.#shardsRevision = this.#revision;
  }

  setSuperNodes(superNodes: SuperNodeAddresses): void {
    this.#superNodes = superNodes;
    this.publish();
  }

  /** The cluster as watchers get it. Returns the same object until something changes. */
  get cluster(): Cluster {
    return (this.#cluster ??= {
      clusterId: this.clusterId,
      revision: this.#revision,
      layout: this.layoutMessage,
      // Loads are sent separately, so that the cluster is encoded once per change and not once per second.
      nodes: this.members.map((member) => ({ ...this.#node(member), load: undefined })),
      buckets: [...this.buckets],
      replicas: this.replicas,
      formerNodes: this.formers.map(({ id }) => id),
      tls: tlsModeToWire[this.tlsMode],
      insecure: this.#insecure,
      superNodes: this.#superNodes,
      shardTables: this.shardTables,
      defaultStore: this.defaultStore,
      lineage: this.store.lineage,
      jobBytesPerSecond: this.store.jobBytesPerSecond || undefined,
      hasEnvelopes: this.store.identity.hasEnvelopes,
      namedKeys: this.#namedKeyOffer,
      overruled: this.#isOverruled || undefined,
      tombstones: {
        buckets: [...this.store.deletedBuckets],
        certificates: this.formers.flatMap(({ id, lostCertificateId }) =>
          lostCertificateId === undefined ? [] : { node: id, certificateId: lostCertificateId },
        ),
      },
    });
  }

  /** All members with their current loads. */
  get nodes(): Node[] {
    return this.members.map((member) => {
      const wait = this.observations.waitOf(member.id);
      // Its silence has looked like a fault.
      return wait ? { ...this.#node(member), wait, fault: undefined } : this.#node(member);
    });
  }

  get #namedKeyOffer(): Cluster["namedKeys"] {
    const [own, { encryptsByDefault }] = [this.#namedKeys, this.store];
    if (own?.encryptsByDefault || encryptsByDefault === undefined) return own;
    return { encryptsByDefault, leaderLacksKeys: !own, leaderLacksFlag: true };
  }

  /** The members that hold files, without those whose store is gone. */
  get #holders(): readonly Member[] {
    const holders = holdersOf(this.layout);
    return this.members.filter(({ id, role, displacedBy }) => holders.has(id) && role !== "lost" && displacedBy === 0);
  }

  #follows({ id }: Member): boolean {
    return this.observations.confirmedRevisionOf(id) >= this.#firstRevision;
  }

  #node(member: Member): Node {
    const { id, address, zone, machine, host, disk, encrypts, capacityBytes, incarnation, version } = member;
    const fault = this.observations.faultOf(id);
    return {
      id,
      address,
      zone,
      machine,
      host,
      disk,
      encrypts,
      capacityBytes,
      incarnation,
      version,
      state: stateToWire[this.healthOf(id)],
      stateSinceMs: this.observations.sinceMsOf(id),
      fault: fault && holdersOf(this.layout).has(id) ? fault : undefined,
      load: this.loadOf(id),
      role: roleToWire[member.role],
      metricsAddress: member.metricsAddress,
      clusterVersion: member.clusterVersion,
      certificateId: member.certificateId,
    };
  }

  #noteLayout(number: number): void {
    const moving = assignmentsOf(this.layout).filter(isMoving);
    const layoutsInUse = new Set(moving.map(({ layout }) => layout));
    for (const layoutNumber of this.#layoutRevisions.keys())
      if (!layoutsInUse.has(layoutNumber)) this.#layoutRevisions.delete(layoutNumber);
    this.#layoutRevisions.set(number, this.#revision);
  }

  get nextRevision(): number {
    return Math.max(this.#revision + 1, this.store.durableChanges * revisionsPerChange);
  }

  publish(): void {
    this.#revision = this.nextRevision;
    this.#cluster = undefined;
    this.changed.announce();
  }
}

const stateToWire: Readonly<Record<Health, NodeState>> = {
  up: NodeState.NODE_STATE_UP,
  suspect: NodeState.NODE_STATE_SUSPECT,
  down: NodeState.NODE_STATE_DOWN,
};
