/**
 * The SuperNode's durable state: the cluster's identity, members, current and target layout, shard tables, and buckets
 * with their settings. Each change is one commit, which is durable before the change is published.
 *
 * `identity.changes` is a counter that grows with each such change and each start; the revisions of the cluster view
 * are based on it. The lists named `changes`, and the type `Change`, are something else: the history of layout changes.
 */
import {
  type Disk,
  invalidArgument,
  QuorumError,
  type Random,
  replicasToSurvive,
  type TableWrite,
  type Targets,
} from "@quorumfs/core";
import {
  Bucket,
  BucketStore,
  type IdRange,
  Layout,
  Lineage,
  SetJobRateRequest,
  ShardTables,
  StoredBucketSettings,
  Tombstones,
} from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { replicasDefault } from "../config.js";
import { type Change, decodeChange, decodeTargets, encodeChange, encodeTargets } from "../layout/change.js";
import {
  type Identity,
  decodeIdentity,
  encodeIdentity,
  identityKey,
  outdatedMessage,
  revisionsPerChange,
} from "./identity.js";
import { joinedRanges, withNewEpoch } from "./lineage.js";
import { decodeFormer, decodeMember, encodeFormer, encodeMember, type FormerNode, type Member } from "./member.js";
import { migrate, todaysFormat } from "./migrations.js";

/** What was in the store when it was opened. */
export interface StoredCluster {
  readonly members: readonly Member[];
  readonly formers: readonly FormerNode[];
  readonly layout: Layout | undefined;
  /** The target layout of the most recent change. */
  readonly targets: Targets | undefined;
  readonly shardTables: ShardTables | undefined;
  readonly defaultStore: BucketStore | undefined;
  /** The layout changes, sorted by id. */
  readonly changes: readonly Change[];
  readonly buckets: readonly Bucket[];
}

/** One atomic change. */
export interface ControlChange {
  readonly members?: readonly Member[];
  /** Members that have left the cluster. */
  readonly retired?: readonly FormerNode[];
  readonly layout?: Layout;
  readonly targets?: Targets;
  /** Set with every change of a bucket's store, even if the tables are unchanged. */
  readonly shardTables?: ShardTables;
  /** One without a scheme removes it. */
  readonly defaultStore?: BucketStore;
  /** The layout changes to add to the history, or to update in it. */
  readonly changes?: readonly Change[];
  /** The id of a layout change to remove from the history. */
  readonly droppedChange?: number;
  readonly buckets?: readonly Bucket[];
  /** The buckets to remove, together with their settings. */
  readonly removedBuckets?: readonly Bucket[];
  /** Replaces all tombstones of buckets. By default, each of `removedBuckets` gets one. */
  readonly deletedBuckets?: readonly IdRange[];
  readonly lineage?: Lineage;
  /** 0 lets the jobs take what clients leave. */
  readonly jobBytesPerSecond?: number;
  readonly encryptsByDefault?: boolean;
  readonly settings?: StoredBucketSettings;
  readonly hasEnvelopes?: true;
}

const layoutKey = Buffer.from("layout");
const targetsKey = Buffer.from("targets");
const shardTablesKey = Buffer.from("shard-tables");
const defaultStoreKey = Buffer.from("default-store");
const lineageKey = Buffer.from("lineage");
const jobRateKey = Buffer.from("job-rate");
const autoEncryptionKey = Buffer.from("auto-encryption");
const tombstonesKey = Buffer.from("tombstones");

export class ControlStore {
  readonly #disk: Disk;
  readonly #meta: SealedTable;
  readonly #members: SealedTable;
  readonly #formers: SealedTable;
  readonly #layoutChanges: SealedTable;
  readonly #buckets: SealedTable;
  readonly #settings: SealedTable;
  #identity: Identity;
  #durableChanges: number;
  #lineage: Lineage | undefined;
  #deletedBuckets: readonly IdRange[];
  #jobBytesPerSecond: number;
  #encryptsByDefault: boolean | undefined;

  private constructor(disk: Disk, identity: Identity) {
    this.#disk = disk;
    this.#meta = new SealedTable(disk.table("meta"));
    this.#members = new SealedTable(disk.table("members"));
    this.#formers = new SealedTable(disk.table("former-members"));
    this.#layoutChanges = new SealedTable(disk.table("layout-changes"));
    this.#buckets = new SealedTable(disk.table("buckets"));
    this.#settings = new SealedTable(disk.table("bucket-settings"));
    this.#identity = identity;
    this.#durableChanges = identity.changes;
    const [lineage, tombstones] = [this.#meta.get(lineageKey), this.#meta.get(tombstonesKey)];
    this.#lineage = lineage && Lineage.decode(lineage);
    const jobRate = this.#meta.get(jobRateKey);
    this.#jobBytesPerSecond = jobRate ? SetJobRateRequest.decode(jobRate).bytesPerSecond : 0;
    this.#encryptsByDefault = ControlStore.encryptsByDefaultOn(disk);
    this.#deletedBuckets = tombstones ? Tombstones.decode(tombstones).buckets : [];
  }

  /**
   * Opens and migrates the store, creates a cluster if there is none, and begins an epoch unless the store is outdated.
   *
   * @param options.replicas the replica count; 0 means the stored value, or the default for a new cluster
   * @param options.survives raises that default to the N that survives this many failures
   * @param options.encryptsByDefault turns auto-encryption on; false leaves it as it is
   * @throws QuorumError `invalid_argument` when the cluster in the store has another N; `corrupt`
   */
  static async open(options: {
    disk: Disk;
    random: Random;
    replicas: number;
    survives?: number | undefined;
    encryptsByDefault?: boolean | undefined;
  }): Promise<ControlStore> {
    const { disk, random, replicas, survives = 0 } = options;
    await migrate(disk);
    const stored = ControlStore.identityOn(disk) ?? {
      clusterId: random.bytes(16).toHex(),
      replicas: replicas === 0 ? Math.max(replicasDefault, replicasToSurvive(survives)) : replicas,
      starts: 0,
      changes: 0,
      bucketsMade: 0,
    };
    // A later release may have counted further migrations. It has to repeat them for what this one writes.
    const identity: Identity = { ...stored, ...todaysFormat };
    checkReplicas(identity, replicas);
    if (identity.isOutdated) return new ControlStore(disk, identity);
    const store = new ControlStore(disk, { ...identity, starts: identity.starts + 1, changes: identity.changes + 1 });
    const lineage = (store.#lineage = withNewEpoch(store.#lineage, store.durableChanges * revisionsPerChange, random));
    if (options.encryptsByDefault) store.#encryptsByDefault = true;
    await disk.commit([
      store.#identityWrite(),
      ...(options.encryptsByDefault ? [store.#autoEncryptionWrite(true)] : []),
      store.#lineageWrite(lineage),
      store.#tombstonesWrite(store.#deletedBuckets),
    ]);
    return store;
  }

  /** Opens a migrated store without counting a start, for reseeding. */
  static peek(disk: Disk, identity: Identity): ControlStore {
    return new ControlStore(disk, identity);
  }

  /**
   * The identity of a store's cluster; undefined if the store is empty.
   *
   * @throws QuorumError `corrupt`
   */
  static identityOn(disk: Pick<Disk, "table">): Identity | undefined {
    const bytes = new SealedTable(disk.table("meta")).get(identityKey);
    return bytes && decodeIdentity(bytes);
  }

  /** For a follower, which keeps no members in memory. @throws QuorumError `corrupt` */
  static memberOn(disk: Disk, id: number): Member | undefined {
    const row = new SealedTable(disk.table("members")).get(idKey(id));
    return row && decodeMember(row);
  }

  /** Undefined if the cluster has never had auto-encryption. @throws QuorumError `corrupt` */
  static encryptsByDefaultOn(disk: Disk): boolean | undefined {
    const row = new SealedTable(disk.table("meta")).get(autoEncryptionKey);
    return row && row[0] === 1;
  }

  /** Whether no DataNode has joined the cluster in this store. */
  static isUnused(disk: Disk): boolean {
    return disk.table("members").count() === 0;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /**
   * {@link Identity.changes} without the commits that are still in progress. Revisions are based on this, because such
   * a commit may be lost, and the next leader would then start below a revision that DataNodes already know.
   */
  get durableChanges(): number {
    return this.#durableChanges;
  }

  /** Undefined until an epoch has begun, which an outdated store prevents. */
  get lineage(): Lineage | undefined {
    return this.#lineage;
  }

  get deletedBuckets(): readonly IdRange[] {
    return this.#deletedBuckets;
  }

  /** 0 if the operator has fixed none. */
  get jobBytesPerSecond(): number {
    return this.#jobBytesPerSecond;
  }

  get encryptsByDefault(): boolean | undefined {
    return this.#encryptsByDefault;
  }

  read(): StoredCluster {
    const layout = this.#meta.get(layoutKey);
    const targets = this.#meta.get(targetsKey);
    const shardTables = this.#meta.get(shardTablesKey);
    const defaultStore = this.#meta.get(defaultStoreKey);
    return {
      members: this.#members.entries().map(({ value }) => decodeMember(value)),
      formers: this.#formers.entries().map(({ value }) => decodeFormer(value)),
      layout: layout && Layout.decode(layout),
      targets: targets && decodeTargets(targets),
      shardTables: shardTables && ShardTables.decode(shardTables),
      defaultStore: defaultStore && BucketStore.decode(defaultStore),
      changes: this.#layoutChanges.entries().map(({ value }) => decodeChange(value)),
      buckets: this.#buckets.entries().map(({ value }) => Bucket.decode(value)),
    };
  }

  /** @throws QuorumError `corrupt` */
  settingsOf(bucketId: number): StoredBucketSettings | undefined {
    const row = this.#settings.get(idKey(bucketId));
    return row && StoredBucketSettings.decode(row);
  }

  /** The id for the next bucket. It is used up once a bucket has been stored with it. */
  get nextBucketId(): number {
    return this.#identity.bucketsMade + 1;
  }

  /** Stores members' rows without counting a change, since nothing is published. */
  async record(members: readonly Member[]): Promise<void> {
    await this.#disk.commit(members.map((member) => this.#members.write(idKey(member.id), encodeMember(member))));
  }

  /** Sets {@link Identity.isOutdated}. */
  async markOutdated(): Promise<void> {
    this.#identity = { ...this.#identity, isOutdated: true };
    await this.#disk.commit([this.#identityWrite()]);
  }

  /**
   * Resolves when the change is durable.
   *
   * @param extraWrites further writes of the same commit
   * @throws QuorumError `precondition_failed` if the store is outdated
   */
  async commit(change: ControlChange, extraWrites: readonly TableWrite[] = []): Promise<void> {
    if (this.#identity.isOutdated) throw new QuorumError({ code: "precondition_failed", message: outdatedMessage });
    const { settings, shardTables, defaultStore, hasEnvelopes } = change;
    // "Resized" means that N, the number of replicas, has been changed.
    const isResized = change.layout?.resizedAt !== undefined;
    // The counter grows by 2 here but only by 1 at a start. A SuperNode that starts from an old copy of the store,
    // without this change, therefore has a lower count, by which the DataNodes notice that its store is out of date.
    this.#identity = {
      ...this.#identity,
      changes: this.#identity.changes + 2,
      ...(isResized && { isResized }),
      ...(hasEnvelopes && { hasEnvelopes }),
    };
    const writes = [...extraWrites];
    for (const member of change.members ?? []) {
      writes.push(this.#members.write(idKey(member.id), encodeMember(member)));
    }
    for (const former of change.retired ?? []) {
      writes.push(this.#members.write(idKey(former.id), undefined));
      writes.push(this.#formers.write(idKey(former.id), encodeFormer(former)));
    }
    if (change.layout) writes.push(this.#meta.write(layoutKey, Layout.encode(change.layout).finish()));
    if (change.targets) writes.push(this.#meta.write(targetsKey, encodeTargets(change.targets)));
    if (shardTables) writes.push(this.#meta.write(shardTablesKey, ShardTables.encode(shardTables).finish()));
    if (defaultStore) {
      writes.push(this.#meta.write(defaultStoreKey, defaultStore.scheme && BucketStore.encode(defaultStore).finish()));
    }
    for (const layoutChange of change.changes ?? []) {
      writes.push(this.#layoutChanges.write(idKey(layoutChange.id), encodeChange(layoutChange)));
    }
    if (change.droppedChange !== undefined) {
      writes.push(this.#layoutChanges.write(idKey(change.droppedChange), undefined));
    }
    for (const bucket of change.buckets ?? []) {
      writes.push(this.#buckets.write(idKey(bucket.id), Bucket.encode(bucket).finish()));
      const bucketsMade = Math.max(this.#identity.bucketsMade, bucket.id);
      this.#identity = { ...this.#identity, bucketsMade };
    }
    for (const { id } of change.removedBuckets ?? []) {
      writes.push(this.#buckets.write(idKey(id), undefined), this.#settings.write(idKey(id), undefined));
    }
    if (settings) {
      writes.push(this.#settings.write(idKey(settings.bucketId), StoredBucketSettings.encode(settings).finish()));
    }
    const removedIds = change.removedBuckets?.map(({ id }) => ({ first: id, last: id }));
    const { lineage, deletedBuckets = removedIds && joinedRanges([...this.#deletedBuckets, ...removedIds]) } = change;
    if (deletedBuckets) writes.push(this.#tombstonesWrite(deletedBuckets));
    if (lineage) writes.push(this.#lineageWrite(lineage));
    const { jobBytesPerSecond: bytesPerSecond } = change;
    if (bytesPerSecond !== undefined) {
      const row = bytesPerSecond === 0 ? undefined : SetJobRateRequest.encode({ bytesPerSecond }).finish();
      writes.push(this.#meta.write(jobRateKey, row));
    }
    if (change.encryptsByDefault !== undefined) writes.push(this.#autoEncryptionWrite(change.encryptsByDefault));
    writes.push(this.#identityWrite());
    const { changes } = this.#identity;
    await this.#disk.commit(writes);
    this.#durableChanges = changes;
    if (deletedBuckets) this.#deletedBuckets = deletedBuckets;
    if (lineage) this.#lineage = lineage;
    this.#jobBytesPerSecond = bytesPerSecond ?? this.#jobBytesPerSecond;
    this.#encryptsByDefault = change.encryptsByDefault ?? this.#encryptsByDefault;
  }

  #autoEncryptionWrite(isOn: boolean): TableWrite {
    return this.#meta.write(autoEncryptionKey, Uint8Array.of(Number(isOn)));
  }

  #lineageWrite(lineage: Lineage): TableWrite {
    return this.#meta.write(lineageKey, Lineage.encode(lineage).finish());
  }

  #tombstonesWrite(buckets: readonly IdRange[]): TableWrite {
    return this.#meta.write(tombstonesKey, Tombstones.encode({ buckets: [...buckets], certificates: [] }).finish());
  }

  #identityWrite(): TableWrite {
    return this.#meta.write(identityKey, encodeIdentity(this.#identity));
  }
}

/**
 * @param replicas 0 skips the check. It is also skipped once N has been changed, so that a service that still has its
 *   original `--replicas` can start.
 * @throws QuorumError `invalid_argument`
 */
export function checkReplicas(identity: Identity, replicas: number): void {
  if (replicas !== 0 && replicas !== identity.replicas && !identity.isResized) {
    throw invalidArgument(
      `this cluster keeps ${identity.replicas} replicas of each file; start without --replicas, and change that with: quorumfs layout apply --replicas ${replicas}`,
    );
  }
}

/** Big-endian, so that scans are in order of id. */
function idKey(id: number): Uint8Array {
  const key = Buffer.alloc(4);
  key.writeUInt32BE(id);
  return key;
}
