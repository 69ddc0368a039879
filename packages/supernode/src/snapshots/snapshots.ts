/**
 * Takes, locks and deletes snapshots (PROTOCOL.md, "Snapshots"). Taking one is three changes of the bucket:
 *
 *   close the epoch ─a quorum has paused─▶ open the next ─those nodes have settled their votes─▶ ready
 *
 * On any doubt the snapshot is dropped, and taken anew.
 */
import {
  checkRetentionEnd,
  checkSnapshotName,
  expiryTimeMs,
  invalidArgument,
  isInternalBucket,
  KeyedQueue,
  type Log,
  type NodeId,
  notFound,
  parseDuration,
  pause,
  QuorumError,
  refused,
  snapshotBucketName,
  siteWriteRefusal,
  unavailable,
} from "@quorumfs/core";
import {
  type Bucket,
  type CreateSnapshotRequest,
  type DeleteSnapshotRequest,
  Durability,
  type LockSnapshotRequest,
  type Snapshot,
  type BucketSnapshots,
} from "@quorumfs/proto";
import type { Notice } from "../events/event-log.js";
import { notLeader } from "../group/term.js";
import {
  SnapshotList,
  type SnapshotListOptions,
  withChanged,
  without,
  isUnfinished,
  snapshotIdOf,
} from "./snapshot-list.js";

export interface SnapshotsOptions extends SnapshotListOptions {
  readonly notice: Notice;
  readonly log: Log;
}

type CreateRequest = CreateSnapshotRequest & {
  readonly scheduled?: boolean;
  /** For the operator of a copy, and for its schedule. */
  readonly own?: boolean;
  /** For a temporary one: who takes it, and how many of them the bucket may have. */
  readonly taker?: { readonly name: string; readonly countMax: number };
  /** For the replicator of a copy: the snapshot stays hidden. */
  readonly arrival?: { readonly turn: number; readonly id: number; readonly arrivesAs: string };
};

/** A file that changes all the time lists one preserved state for each in its head. */
export const snapshotsPerBucketMax = 256;
/** Every process gets them all with each view: about 400 KB. */
const snapshotsMax = 10_000;
/** Of both limits. A stolen key could otherwise lock all the room, which a restore needs for its undo. */
const lockedShareMax = 0.9;
/** Leaves room in the cluster for snapshots that do not come from another site. */
const arrivedMax = 5000;
/** Leaves room for `--copy-20270131-235959-2` in the 63 characters of a bucket's name. */
const prefixedBucketCharsMax = 39;
const waitingPerBucketMax = 64;
/** The pause before each attempt. A node that was absent has usually settled its votes by the last one. */
const attemptPausesMs = [0, 200, 1000];
const behindRecordsMax = 1000;
const readmissionMs = 200;
const settleTimeoutMs = 50_000;

export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #queues = new KeyedQueue(waitingPerBucketMax);

  constructor(options: SnapshotsOptions) {
    this.#options = options;
  }

  /**
   * @param by the caller, for the event
   * @throws QuorumError `invalid_argument`, `not_found`, `precondition_failed`; `unavailable` without enough DataNodes
   */
  async create(request: CreateRequest, by: string): Promise<Snapshot> {
    const { requests, notice, clock, stopping } = this.#options;
    const { bucket, requestId } = request;
    return this.#inTurn(bucket, async (list) => {
      // Without a name, a later snapshot may stand in for that of the earlier attempt. It keeps the same promises.
      if (requests.isDone(requestId)) {
        const isAsGood = (one: Snapshot) =>
          !one.scheduled && one.lockedUntilMs === request.lockedUntilMs && one.takenBy === request.taker?.name;
        const name = request.name || (list.current.list.findLast(isAsGood)?.name ?? "");
        return this.#publish(list, find(list, { bucket, name }));
      }
      let failure: QuorumError | undefined;
      for (const pauseMs of attemptPausesMs) {
        if (pauseMs > 0) await pause(clock, pauseMs, stopping);
        try {
          const snapshot = await this.#take(list, request, { isRetry: failure !== undefined });
          if (!request.arrival) this.record("created", { bucket, snapshot: snapshot.name, by });
          return await this.#publish(list, snapshot);
        } catch (thrown) {
          failure = QuorumError.from(thrown);
          if (!stopping.aborted) await dropUnfinished(list, this.#options.state.requireBucket(bucket));
          if (failure.code !== "unavailable") throw failure;
          // The next leader drops what is unfinished, so the caller can start over there.
          if (stopping.aborted) throw notLeader();
        }
      }
      const message = `no snapshot of bucket ${bucket} could be taken: ${failure?.message}`;
      notice("snapshot.failed", message, { fields: { bucket, by } });
      throw new QuorumError({ code: "unavailable", message, cause: failure });
    });
  }

  /**
   * A temporary snapshot becomes an ordinary one.
   *
   * @throws QuorumError `invalid_argument`, `not_found`; `permission_denied` if that would shorten its lock
   */
  lock(request: LockSnapshotRequest, by: string): Promise<Snapshot> {
    const { bucket, name, lockedUntilMs } = request;
    return this.#inTurn(bucket, async (list) => {
      const snapshot = find(list, request);
      this.#checkLock(lockedUntilMs, { list: list.current.list, snapshot });
      if (lockedUntilMs < snapshot.lockedUntilMs) throw lockedError(bucket, snapshot);
      if (snapshot.arrivesAs) throw refused(`snapshot ${snapshot.arrivesAs} has not arrived yet`);
      await list.change((before) => withChanged(before, snapshot.epoch, { lockedUntilMs, takenBy: undefined }));
      this.record("locked", { bucket, snapshot: name, by });
      return this.#publish(list, { ...snapshot, lockedUntilMs });
    });
  }

  /**
   * @param isWanted asked at the last moment, while nothing else can change
   * @throws QuorumError `not_found`; `permission_denied` if it is locked
   */
  delete(request: DeleteSnapshotRequest, by: string, isWanted = () => true): Promise<void> {
    const { state, requests, clock } = this.#options;
    const { bucket, name, requestId } = request;
    return this.#inTurn(bucket, async (list) => {
      if (requests.isDone(requestId)) return;
      const snapshot = find(list, request);
      if (snapshot.lockedUntilMs > Math.max(0, expiryTimeMs(clock))) {
        if (snapshot.lockedUntilMs > clock.wallMs()) throw lockedError(bucket, snapshot);
        throw unavailable("no lock ends while the cluster is not sure of the time; run `quorumfs doctor`");
      }
      await list.change((before) => {
        if (!isWanted()) throw refused(`snapshot ${name} of bucket ${bucket} is no longer due to be deleted`);
        const role = state.bucket(bucket)?.site?.role;
        if (!snapshot.own && (role !== "copy" || !snapshot.kept)) this.#requireWriter(bucket);
        const after = without(before, ({ epoch }) => epoch === snapshot.epoch);
        const ids = [...(before.deleted?.ids ?? []), snapshotIdOf(snapshot, state.clusterId)];
        return role === "source" ? { ...after, deleted: { ids: ids.slice(-snapshotsPerBucketMax) } } : after;
      }, requestId);
      this.record("deleted", { bucket, snapshot: name, by });
      await list.followedBy(this.#running(list.voters), { isEnough: list.quorumTest() });
    });
  }

  /** Changes the list for the replicator of a copy. */
  editCopy(bucket: string, turn: number, edit: (before: BucketSnapshots) => BucketSnapshots): Promise<void> {
    return this.#inTurn(bucket, async (list) => {
      await list.change((before) => {
        this.#requireWriter(bucket, turn);
        return edit(before);
      });
      await list.followedBy(this.#running(list.voters), { isEnough: list.quorumTest() });
    });
  }

  #requireWriter(bucket: string, turn?: number): void {
    const refusal = siteWriteRefusal(this.#options.state.requireBucket(bucket), turn);
    if (refusal) throw refusal;
  }

  /** Drops a snapshot that a former leader has begun, or that a promotion has cut short. */
  async tidy(bucket: string): Promise<void> {
    await this.#inTurn(bucket, async () => undefined);
  }

  #inTurn<Result>(bucket: string, work: (list: SnapshotList) => Promise<Result>): Promise<Result> {
    return this.#queues.run(bucket, async () => {
      const list = new SnapshotList(this.#options, this.#options.state.requireBucket(bucket));
      await dropUnfinished(list, this.#options.state.requireBucket(bucket));
      return work(list);
    });
  }

  async #take(
    list: SnapshotList,
    request: CreateRequest,
    { isRetry }: { readonly isRetry: boolean },
  ): Promise<Snapshot> {
    const { state, clock, stopping } = this.#options;
    const wasAbsent = (node: NodeId) => list.current.list.some(({ absent }) => absent.includes(node));
    // Snapshots that follow each other at once would otherwise keep a node absent for ever.
    if (this.#running(list.voters).some(wasAbsent)) await pause(clock, readmissionMs, stopping);
    const layout = state.layout?.number ?? 0;
    const { voters } = list;
    const isEnough = list.quorumTest();
    const requireQuorum = (nodes: readonly NodeId[]): void => {
      if (state.layout?.number !== layout) throw unavailable("files moved between DataNodes meanwhile");
      if (isEnough(nodes)) return;
      const missing = voters.filter((node) => !nodes.includes(node));
      const [be, have] = missing.length === 1 ? ["is", "has"] : ["are", "have"];
      throw unavailable(`${state.nameOf(...missing)} ${be} down, slow, or ${have} not caught up with the last one`);
    };
    const settled = this.#running(voters).filter((node) => !wasAbsent(node));
    // The report of a cut link outlasts the cut, so the first attempt is made with all.
    const connected = isRetry ? this.#connected(settled) : settled;
    const able = isEnough(connected) ? connected : settled;
    // Each record that a present node lacks costs the others a read.
    const upToDate = able.filter((node) => {
      const { joiningPartitions = 0, behindRecords = 0 } = state.loadOf(node)?.sync ?? {};
      return joiningPartitions === 0 && behindRecords <= behindRecordsMax;
    });
    const candidates = isEnough(upToDate) ? upToDate : able;

    const { epoch: pausedEpoch } = await list.change((before) => {
      if (!request.own) this.#requireWriter(request.bucket, request.arrival?.turn);
      const snapshot = this.#newSnapshot(request, state.requireBucket(request.bucket));
      requireQuorum(candidates);
      return { ...before, epoch: before.epoch + 1, closed: true, list: [...before.list, snapshot] };
    });
    const epoch = pausedEpoch - 1;
    const present = await list.followedBy(candidates, { pausedEpoch, isEnough });
    requireQuorum(present);

    const absent = voters.filter((node) => !present.includes(node));
    await list.change((before) => ({
      ...withChanged(before, epoch, { absent }),
      epoch: pausedEpoch + 1,
      closed: false,
    }));
    const patient = await list.followedBy(present, { pausedEpoch });
    if (patient.length < present.length) throw unavailable("a DataNode has ended its pause too early");
    await Promise.all(present.map((node) => list.settleVotesOf(node, { layout, timeoutMs: settleTimeoutMs })));

    const after = await list.change((before) => {
      requireQuorum(present);
      if (!request.own) this.#requireWriter(request.bucket, request.arrival?.turn);
      return withChanged(before, epoch, { ready: true });
    }, request.requestId);
    return find(list, { bucket: request.bucket, name: after.list.at(-1)?.name ?? "" });
  }

  /** A reseed takes snapshots and their locks from the DataNodes, so they count only once a quorum has stored them. */
  async #publish(list: SnapshotList, snapshot: Snapshot): Promise<Snapshot> {
    const isEnough = list.quorumTest();
    if (isEnough(await list.followedBy(this.#running(list.voters), { isEnough }))) return snapshot;
    const message = `snapshot ${snapshot.name} is stored, but too few DataNodes have confirmed that`;
    throw new QuorumError({ code: "unknown_outcome", message });
  }

  /** Present nodes compare their votes, so this leaves out the worst connected one until the rest reach each other. */
  #connected(nodes: readonly NodeId[]): readonly NodeId[] {
    const { state } = this.#options;
    const cuts = nodes.map(
      (from) =>
        nodes.filter((to) => state.observations.isCut({ from, to }) || state.observations.isCut({ from: to, to: from }))
          .length,
    );
    const most = Math.max(0, ...cuts);
    return most === 0 ? nodes : this.#connected(nodes.toSpliced(cuts.lastIndexOf(most), 1));
  }

  #running(nodes: readonly NodeId[]): readonly NodeId[] {
    const { state } = this.#options;
    return nodes.filter((node) => state.healthOf(node) !== "down" && state.member(node)?.role !== "lost");
  }

  #newSnapshot(
    { lockedUntilMs, scheduled = false, own, arrival, taker, ...request }: CreateRequest,
    bucket: Bucket,
  ): Snapshot {
    const { state, clock } = this.#options;
    const { epoch = 0, list = [] } = bucket.snapshots ?? {};
    if (isInternalBucket(bucket.name)) throw invalidArgument(`bucket ${bucket.name} is internal, and has no snapshots`);
    if (bucket.durability === Durability.DURABILITY_MEMORY)
      throw invalidArgument(
        `bucket ${bucket.name} cannot have snapshots: with durability memory, a crash can change them`,
      );
    if (taker && lockedUntilMs !== 0) throw invalidArgument("a temporary snapshot cannot have a lock");
    if (taker && list.filter(({ takenBy }) => takenBy !== undefined).length >= taker.countMax)
      throw refused(`a bucket can have ${taker.countMax} temporary snapshots; delete one of ${bucket.name} first`);
    if (lockedUntilMs !== 0) this.#checkLock(lockedUntilMs, { list });

    const createdAtMs = Math.trunc(clock.wallMs());
    const isTaken = (name: string) => list.some((other) => other.name === name);
    // The source may take one in the same second.
    const prefix = own && bucket.name.length <= prefixedBucketCharsMax ? "copy-" : "";
    const stem = prefix + utcText(createdAtMs).replaceAll(/[-:]/g, "").replace(" ", "-");
    const isBucket = (snapshot: string) => state.bucket(snapshotBucketName({ bucket: bucket.name, snapshot }));
    let name = request.name || stem;
    for (let count = 2; request.name === "" && (isTaken(name) || isBucket(name)); count += 1) name = `${stem}-${count}`;
    checkSnapshotName({ bucket: bucket.name, snapshot: name });
    if (isTaken(name) && !arrival) throw refused(`bucket ${bucket.name} already has a snapshot ${name}`);
    const readAs = snapshotBucketName({ bucket: bucket.name, snapshot: name });
    if (state.bucket(readAs)) throw refused(`the snapshot would be read as bucket ${readAs}, which exists`);

    if (list.length >= snapshotsPerBucketMax)
      throw refused(`a bucket can have ${snapshotsPerBucketMax} snapshots; delete one of ${bucket.name} first`);
    if (state.buckets.reduce((sum, { snapshots }) => sum + (snapshots?.list.length ?? 0), 0) >= snapshotsMax)
      throw refused(`a cluster can have ${snapshotsMax} snapshots; delete one first`);
    if (arrival) this.#checkRoomForArrival(bucket);
    // No bucket's name can stand for this one.
    const hidden = arrival && { name: `.${epoch}`, id: arrival.id, arrivesAs: arrival.arrivesAs };
    return {
      name,
      epoch,
      createdAtMs,
      lockedUntilMs,
      ready: false,
      absent: [],
      scheduled,
      ...hidden,
      ...(taker && { takenBy: taker.name }),
      ...(own && { own, kept: true }),
    };
  }

  /** The source could otherwise fill the list with locked snapshots, and so end those of the copy. */
  #checkRoomForArrival({ site, snapshots }: Bucket): void {
    const all = this.#options.state.buckets.flatMap((bucket) => bucket.snapshots?.list ?? []);
    if (all.filter(({ id }) => id !== undefined).length >= arrivedMax)
      throw refused(`a cluster can have ${arrivedMax} snapshots from other sites`);
    const { every = "1d", keep = 0, lock = every } = site?.schedule ?? {};
    const reserved = Math.max(keep, Math.ceil(parseDuration(lock) / parseDuration(every))) + 1;
    const others = snapshots?.list.filter(({ own, scheduled }) => !own || !scheduled) ?? [];
    if (others.length + reserved >= Math.floor(snapshotsPerBucketMax * lockedShareMax))
      throw refused("the copy keeps the remaining room for snapshots of its own; delete some at either site");
  }

  #checkLock(untilMs: number, { list, snapshot }: { list: readonly Snapshot[]; snapshot?: Snapshot }): void {
    const { state, clock } = this.#options;
    const wallMs = clock.wallMs();
    if (untilMs <= wallMs) throw invalidArgument("a lock must end in the future");
    checkRetentionEnd(untilMs, wallMs);
    const isLocked = ({ lockedUntilMs }: Snapshot) => lockedUntilMs > wallMs;
    if (snapshot && isLocked(snapshot)) return;
    const all = state.buckets.flatMap(({ snapshots }) => snapshots?.list ?? []);
    for (const [what, snapshots, max] of [
      ["bucket", list, snapshotsPerBucketMax],
      ["cluster", all, snapshotsMax],
    ] as const) {
      const lockedMax = Math.floor(max * lockedShareMax);
      if (snapshots.filter(isLocked).length >= lockedMax)
        throw refused(`a ${what} can have ${lockedMax} locked snapshots`);
    }
  }

  record(what: "created" | "locked" | "deleted", fields: Record<"bucket" | "snapshot" | "by", string>): void {
    const { notice, log } = this.#options;
    const { bucket, snapshot, by } = fields;
    log.info(`snapshot.${what}`, fields);
    notice(`snapshot.${what}`, `snapshot ${snapshot} of bucket ${bucket} was ${what} by ${by}`, { fields });
  }
}

async function dropUnfinished(list: SnapshotList, bucket: Bucket): Promise<void> {
  const isGone = (snapshot: Snapshot) => isUnfinished(snapshot, bucket);
  if (list.current.list.some(isGone)) await list.change((before) => without(before, isGone));
}

function find(list: SnapshotList, { bucket, name }: { readonly bucket: string; readonly name: string }): Snapshot {
  const snapshot = list.current.list.find((candidate) => candidate.name === name);
  if (snapshot) return snapshot;
  throw notFound(`bucket ${bucket} has no snapshot ${JSON.stringify(name.slice(0, 63))}`);
}

/** `2027-01-31 23:59:59`. The Swedish locale formats dates as ISO 8601 does. */
function utcText(wallMs: number): string {
  return new Intl.DateTimeFormat("sv", { timeZone: "UTC", dateStyle: "short", timeStyle: "medium" }).format(wallMs);
}

function lockedError(bucket: string, { name, lockedUntilMs }: Snapshot): QuorumError {
  const message = `snapshot ${name} of bucket ${bucket} is locked until ${utcText(lockedUntilMs)} UTC; a lock can only be extended`;
  return new QuorumError({ code: "permission_denied", message, details: { locked: true } });
}
