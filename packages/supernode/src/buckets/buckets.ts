/**
 * Creates and changes buckets. Their quorums are chosen once, and afterwards only follow a change of N, because a read
 * with different quorums could miss a write.
 */
import { isDeepStrictEqual } from "node:util";
import {
  type BucketSettings,
  type BucketSettingsChange,
  changeSettings,
  checkBucketName,
  checkFeedKeepMs,
  checkSettingsChange,
  type Clock,
  completeQuorum,
  feedKeepMsDefault,
  firstQuorumsOf,
  invalidArgument,
  isInternalBucket,
  minioSettings,
  type Log,
  type Principal,
  type QuorumSettings,
  quorumsFor,
  actionsToChange,
  refused,
  requireAction,
  rightsToChange,
  type CancelSignal,
  type Semaphore,
} from "@quorumfs/core";
import { revisionOf } from "@quorumfs/platform";
import {
  type Bucket,
  BucketStore,
  BucketStoreChange,
  type CreateBucketRequest,
  Durability,
  type PlanBucketStoreRequest,
  type PlanBucketStoreResponse,
  type SetBucketAuditRequest,
  type SetBucketStoreRequest,
} from "@quorumfs/proto";
import type { FormerAuditModes } from "../audit/former-modes.js";
import { describeCaller } from "../caller.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireLayout } from "../cluster/forming.js";
import type { RequestLog } from "../cluster/request-log.js";
import type { Notice } from "../events/event-log.js";
import { bytesIn } from "../layout/room.js";
import { requireRevision } from "../revisions.js";
import type { StateQueries } from "../state/state-queries.js";
import { auditModeText, checkAuditMode } from "./audit-mode.js";
import { requireRoomForBucket } from "./limits.js";
import { withSettings } from "./published-settings.js";
import { plainStore, planStore, previewStore, schemeText, storeText } from "./store.js";

const noStoreChange = BucketStoreChange.fromPartial({});

export interface BucketsOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly queries: StateQueries;
  readonly requests: RequestLog;
  readonly auditModes: FormerAuditModes;
  readonly initialNodes: number;
  readonly hasMinioRules?: boolean | undefined;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

export class Buckets {
  readonly #options: BucketsOptions;

  constructor(options: BucketsOptions) {
    this.#options = options;
  }

  /**
   * @throws QuorumError `invalid_argument`, `precondition_failed` if it exists, `unavailable` while the cluster forms
   */
  async create(request: CreateBucketRequest, principal: Principal | undefined, site?: Bucket["site"]): Promise<Bucket> {
    return this.#options.changes.run(() => this.#create(request, principal, site));
  }

  /**
   * Publishes the bucket's store and the shard tables that it needs in one revision.
   *
   * @param by the caller, for the event
   * @throws QuorumError `invalid_argument`, `not_found`, `precondition_failed`
   */
  async setStore({ name, change = noStoreChange, ifRevision }: SetBucketStoreRequest, by: string): Promise<Bucket> {
    return this.#options.changes.run(async () => {
      const { state, initialNodes, notice, log } = this.#options;
      const bucket = requireChangeable(state, name);
      const shown = bucket.store && { scheme: schemeText(bucket.store.scheme), afterMs: bucket.store.afterMs };
      requireRevision(ifRevision, () => revisionOf.store(shown), `the redundancy of bucket ${name}`);
      const { store, shardTables } = planStore(state, requireLayout(state, initialNodes), { name, change });
      const before = bucket.store ?? plainStore;
      if (isDeepStrictEqual(BucketStore.fromPartial(before), BucketStore.fromPartial(store))) return bucket;
      await state.apply({ buckets: [{ ...bucket, store }], shardTables });
      const fields = { bucket: name, was: storeText(before), is: storeText(store), after_ms: store.afterMs, by };
      log.info("bucket.store-changed", fields);
      notice("bucket.store-changed", `bucket ${name} was set to store ${fields.is} by ${by}`, { fields });
      return state.requireBucket(name);
    });
  }

  /** @throws QuorumError as {@link setStore} does, except for `not_found` */
  async planStore(request: PlanBucketStoreRequest, signal: CancelSignal): Promise<PlanBucketStoreResponse> {
    const { state, queries, initialNodes } = this.#options;
    const { name, change = noStoreChange } = request;
    checkBucketName(name);
    const layout = requireLayout(state, initialNodes);
    const bucket = state.bucket(name);
    const firstQuorums = bucket ? firstQuorumsOf(bucket, state.replicas) : quorumsOf(request, state.replicas);
    const quorums = quorumsFor(firstQuorums, layout.replicas);
    const heldBytes = () => bytesIn(bucket ? [bucket] : [], { queries, signal });
    return await previewStore(state, layout, { name, change, quorums, heldBytes });
  }

  /**
   * @param by the caller, for the event
   * @throws QuorumError `invalid_argument`, `not_found`, `precondition_failed` while it is being deleted
   */
  setAudit({ name, audit: mode, ifRevision }: SetBucketAuditRequest, by: string): Promise<Bucket> {
    const audit = checkAuditMode(mode);
    return this.#options.changes.run(async () => {
      const { state, notice, log } = this.#options;
      const bucket = requireChangeable(state, name);
      const [was, is] = [auditModeText(bucket.audit), auditModeText(audit)];
      requireRevision(ifRevision, () => revisionOf.audit(was), `the audit mode of bucket ${name}`);
      if (checkAuditMode(bucket.audit) === audit) return bucket;
      const changed = { ...bucket, audit };
      await state.apply({ buckets: [changed] });
      log.info("bucket.audit-changed", { bucket: name, was, is, by });
      notice("bucket.audit-changed", `the audit mode of bucket ${name} was changed from ${was} to ${is} by ${by}`, {
        fields: { bucket: name, was, is, by },
      });
      return changed;
    });
  }

  /**
   * @param requestedKeepMs how long changes are kept; 0 turns the feed off; undefined turns it on unless it has been
   * set
   *   before
   * @param by the caller, for the event
   * @throws QuorumError `invalid_argument`, `not_found`, `precondition_failed`
   */
  setFeed(name: string, requestedKeepMs: number | undefined, by: string): Promise<Bucket> {
    return this.#options.changes.run(async () => {
      const { state, notice, log } = this.#options;
      const bucket = requireChangeable(state, name);
      const keepMs = checkFeedKeepMs(requestedKeepMs ?? bucket.feed?.keepMs ?? feedKeepMsDefault);
      if (keepMs === bucket.feed?.keepMs) return bucket;
      if (keepMs === 0 && state.settingsOf(bucket.id)?.notificationCursors.size) {
        throw refused(`the notifications of bucket ${name} need its change feed; remove their rules first`);
      }
      if (keepMs === 0 && bucket.site && bucket.site.role !== "off") {
        throw refused(`the second site of bucket ${name} needs its change feed; stop the replication first`);
      }
      const before = bucket.feed ?? { epoch: 0, keepMs: 0 };
      // A new epoch begins each time the feed is turned on.
      const changed = { ...bucket, feed: { epoch: before.epoch + (before.keepMs === 0 ? 1 : 0), keepMs } };
      await state.apply({ buckets: [changed] });
      const fields = { bucket: name, keepMs, by };
      const what = keepMs === 0 ? "turned off" : before.keepMs === 0 ? "turned on" : "given another retention";
      log.info("bucket.feed-changed", fields);
      notice("bucket.feed-changed", `the change feed of bucket ${name} was ${what} by ${by}`, { fields });
      return changed;
    });
  }

  #getsMinioRules({ name, ignoresMinioRules }: CreateBucketRequest, site: Bucket["site"]): boolean {
    return this.#options.hasMinioRules === true && !ignoresMinioRules && !site && !isInternalBucket(name);
  }

  async #create(request: CreateBucketRequest, principal: Principal | undefined, site: Bucket["site"]): Promise<Bucket> {
    const { name, durability, requestId } = request;
    const by = describeCaller(principal, request.actsFor);
    const { state, requests, initialNodes, notice, clock, log } = this.#options;
    checkBucketName(name);
    if (requests.isDone(requestId)) return state.requireBucket(name);
    const quorum = quorumsOf(request, state.replicas);
    const checkedDurability = checkDurability(durability);
    const auditMode = this.#options.auditModes.modeFor(request, principal);
    const layout = requireLayout(state, initialNodes);
    if (state.bucket(name)) {
      throw refused(`bucket ${name} already exists`);
    }
    const shown = state.snapshotReadAs(name);
    if (shown) {
      throw refused(`bucket ${name} already exists, as a snapshot of ${shown.bucket.name}`);
    }
    requireRoomForBucket(state, name, principal);
    const storePlan = request.store && planStore(state, layout, { name, change: request.store });
    const store = storePlan?.store ?? (isInternalBucket(name) ? undefined : state.defaultStore);
    const bucket: Bucket = {
      id: state.nextBucketId,
      name,
      readQuorum: quorum.read,
      writeQuorum: quorum.write,
      durability: checkedDurability,
      createdAtMs: clock.wallMs(),
      deleting: false,
      audit: auditMode,
      ...(site && { site }),
      ...(store && { store }),
    };
    const settings = request.settings === undefined ? undefined : initialSettings(request.settings, name);
    const furtherActions = [
      ...actionsToChange(settings ?? {}),
      ...(request.store ? (["quorumfs:ConfigureBucket"] as const) : []),
    ];
    for (const action of furtherActions) requireAction(principal, { action, bucket: name });
    const all = this.#getsMinioRules(request, site) ? { ...minioSettings, ...settings } : settings;
    const change = all ? withSettings(bucket, all, clock.wallMs()) : { buckets: [bucket] };
    await requests.apply({ ...change, ...(storePlan && { shardTables: storePlan.shardTables }) }, requestId);
    log.info("bucket.created", { bucket: name, bucketId: bucket.id, read: quorum.read, write: quorum.write });
    if (isInternalBucket(name)) return bucket;
    notice("bucket.created", `bucket ${name} was created by ${by}, with R=${quorum.read} and W=${quorum.write}`, {
      fields: { bucket: name, read: quorum.read, write: quorum.write, by },
    });
    return state.requireBucket(name);
  }
}

/** A quorum of 0 means that the request leaves it open. @throws QuorumError `invalid_argument` */
function quorumsOf(
  { readQuorum, writeQuorum }: Pick<CreateBucketRequest, "readQuorum" | "writeQuorum">,
  replicas: number,
): QuorumSettings {
  return completeQuorum({
    replicas,
    ...(readQuorum !== 0 && { read: readQuorum }),
    ...(writeQuorum !== 0 && { write: writeQuorum }),
  });
}

/** @throws QuorumError `invalid_argument` */
export function parseSettings(text: string, bucket: string): BucketSettingsChange {
  if (isInternalBucket(bucket)) throw invalidArgument(`bucket ${bucket} is internal, and cannot have settings`);
  let change: unknown;
  try {
    change = JSON.parse(text);
  } catch {
    throw invalidArgument("the settings of a bucket must be a JSON object");
  }
  return checkSettingsChange(change, bucket);
}

/** As in S3, Object Lock turns versioning on. */
function initialSettings(text: string, bucket: string): BucketSettings {
  const change = parseSettings(text, bucket);
  // Creating a bucket needs only the `admin` right, so refuse the settings that need further rights.
  if (rightsToChange(change).length > 1)
    throw invalidArgument("set public access, lifecycle and notifications after creating the bucket");
  if (change.snapshotSchedule) throw invalidArgument("set the snapshot schedule after creating the bucket");
  if (change.objectLock && change.versioning === "suspended") throw invalidArgument("Object Lock needs versioning on");
  return changeSettings({}, { ...(change.objectLock && { versioning: "enabled" }), ...change }, bucket);
}

/**
 * Refuses a bucket that is being deleted: an abandoned deletion restores the bucket as it was, which would undo the
 * change.
 *
 * @throws QuorumError `not_found`, `precondition_failed`
 */
export function requireChangeable(state: ClusterState, name: string): Bucket {
  const bucket = state.requireBucket(name);
  if (!bucket.deleting) return bucket;
  throw refused(`bucket ${name} is being deleted`);
}

function checkDurability(durability: Durability): Durability {
  if (durability === Durability.DURABILITY_UNSPECIFIED) return Durability.DURABILITY_FSYNC;
  const isKnown = durability === Durability.DURABILITY_FSYNC || durability === Durability.DURABILITY_MEMORY;
  if (isKnown) return durability;
  throw invalidArgument("the durability of a bucket must be fsync or memory");
}
