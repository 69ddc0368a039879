import {
  type BucketSettingsChange,
  checkBucketName,
  checkFeedKeepMs,
  checkSettingsChange,
  type Clock,
  invalidArgument,
  isInternalBucket,
  pause,
  QuorumError,
  type Log,
  type Random,
  refuseBareMinutes,
} from "@quorumfs/core";
import {
  AccessServiceService,
  AdminServiceService,
  type Bucket,
  FeedServiceService,
  NodeRole,
  NodeState,
} from "@quorumfs/proto";
import { wallDate } from "../adapters/wall-date.js";
import type { NodeChannels } from "../cluster/ask-nodes.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { fromAuditSetting } from "../model/audit.js";
import { type BucketInfo, byName, toBucketInfo, toBucketSettingsInfo } from "../model/bucket.js";
import { fromBucketStoreChange, toStorePlan } from "../model/bucket-store.js";
import { fromHex } from "../model/hex.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";
import type { Buckets, QuorumFs } from "../quorumfs.js";
import { fromDurability } from "../model/durability.js";
import { required } from "../model/required.js";
import type { DataKeys } from "../keys/data-keys.js";
import { changeAtLeader } from "./revisions.js";

interface BucketsDeps {
  readonly dataKeys: DataKeys;
  readonly control: ControlPlane;
  /** Returns the latest view, or undefined before the first. */
  readonly view: () => ClusterView | undefined;
  readonly nodes: NodeChannels;
  readonly feed: Pick<QuorumFs, "watchCursor">;
  readonly files: Pick<QuorumFs, "versions">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Several DataNodes are asked, because any one of them may be cut off from the SuperNode, just as this client is. */
const queriedNodesMax = 3;
/** How long to wait for the other answers after the first. */
const otherAnswersWaitMs = 100;

/** Bucket administration, served by the SuperNode. */
export function bucketsOf(deps: BucketsDeps): Buckets {
  const { control, view } = deps;
  const info = async (name: string, options: OperationOptions = {}): Promise<BucketInfo> => {
    checkBucketName(name);
    const response = await control.ask(AdminServiceService.getBucket, { name }, options);
    return toBucketInfo(required(response.bucket, "bucket"), response.replicas);
  };
  return {
    info,
    async create(name, options = {}) {
      const { readQuorum, writeQuorum, durability, audit, versioning, objectLock, quotaBytes, store, requestId } =
        options;
      checkBucketName(name);
      const settings = JSON.stringify({ versioning, objectLock, quotaBytes });
      const request = {
        name,
        readQuorum: quorumToWire("R", readQuorum),
        writeQuorum: quorumToWire("W", writeQuorum),
        durability: fromDurability(durability),
        ...(audit !== undefined && { audit: fromAuditSetting(audit) }),
        ...(settings !== "{}" && { settings }),
        ...(store && { store: fromBucketStoreChange(store) }),
        ignoresMinioRules: options.ignoresMinioRules,
        actsFor: options.actsFor,
        ...(requestId !== undefined && { requestId: fromHex(requestId, { what: "requestId", byteLength: 16 }) }),
      };
      const title = `bucket create ${name}`;
      await control.commandWithId(AdminServiceService.createBucket, request, { ...options, title });
      return info(name, options);
    },
    async list(options = {}) {
      const { internal = false } = options;
      const { buckets, replicas } = await control.ask(AdminServiceService.listBuckets, {}, options);
      const visibleBuckets = buckets.filter(({ name }) => internal || !isInternalBucket(name));
      return visibleBuckets.map((bucket) => toBucketInfo(bucket, replicas)).sort(byName);
    },
    async setAudit(name, setting, options = {}) {
      checkBucketName(name);
      const request = { name, audit: fromAuditSetting(setting) };
      const call = { ...options, title: `bucket audit ${name}`, isIdempotent: true };
      await changeAtLeader(control, AdminServiceService.setBucketAudit, request, call);
      return info(name, options);
    },
    async setFeed(name, keepMs, options = {}) {
      checkBucketName(name);
      await control.ask(FeedServiceService.setFeed, { name, keepMs: checkFeedKeepMs(keepMs) }, options);
      return info(name, options);
    },
    async setStore(name, change, options = {}) {
      const request = { name: checkBucketName(name), change: fromBucketStoreChange(change) };
      const call = { ...options, title: `bucket set ${name}`, isIdempotent: true };
      await changeAtLeader(control, AdminServiceService.setBucketStore, request, call);
      return info(name, options);
    },
    async planStore(name, change, options = {}) {
      const request = {
        name: checkBucketName(name),
        change: fromBucketStoreChange(change),
        readQuorum: quorumToWire("R", options.readQuorum),
        writeQuorum: quorumToWire("W", options.writeQuorum),
      };
      return toStorePlan(await control.ask(AdminServiceService.planBucketStore, request, options));
    },
    async settings(name, options = {}) {
      const { id, settingsRevision } = await info(name, options);
      // Without settings, the caller needs no right to read them.
      if (settingsRevision === undefined) return { id, revision: 0, settings: {} };
      const { settings } = await control.ask(AdminServiceService.getBucketSettings, { name }, options);
      return toBucketSettingsInfo(required(settings, "settings"));
    },
    async setSettings(name, change, options = {}) {
      checkBucketName(name);
      if (change.snapshotSchedule) refuseBareMinutes(change.snapshotSchedule);
      if (change.leadingSlash) await requireNoLeadingSlash(deps.files, name, options);
      const { ifRevision, actsFor, encryptionForm } = options;
      const feedCursor = change.notifications ? await feedCursorFor(deps, { name, change }, options) : undefined;
      const request = { name, documents: JSON.stringify(change), ifRevision, feedCursor, actsFor, encryptionForm };
      const call = { ...options, title: `bucket set ${name}` };
      const { settings, unconfirmedGateways } = await control.commandWithId(
        AdminServiceService.setBucketSettings,
        request,
        call,
      );
      if (unconfirmedGateways.length > 0) {
        const reason = `the settings of bucket ${name} are not confirmed by the gateway at ${unconfirmedGateways.join(", ")}, which is down or cut off`;
        deps.log.warn("bucket.not-confirmed", { reason });
      }
      return toBucketSettingsInfo(required(settings, "settings"));
    },
    ...monitoringOf(control),
    infoFromDataNodes: (name, options = {}) => infoFromDataNodes(deps, checkBucketName(name), options),
    ...encryptionOf(deps),
    known: () => view()?.buckets ?? [],
    async delete(name, options = {}) {
      checkBucketName(name);
      const title = `bucket delete ${name}`;
      const request = { name, actsFor: options.actsFor };
      await control.commandWithId(AdminServiceService.deleteBucket, request, { ...options, title });
    },
  };
}

function encryptionOf({
  dataKeys,
  control,
  view,
}: BucketsDeps): Pick<
  Buckets,
  "areEncrypted" | "canEncrypt" | "encryptionOf" | "autoEncryption" | "endAutoEncryption"
> {
  return {
    areEncrypted: (nodes) => (nodes === "some" ? view()?.isAnyDiskEncrypted : view()?.areDisksEncrypted) ?? false,
    canEncrypt: () => view() !== undefined && dataKeys.obstacle === undefined,
    encryptionOf(name) {
      if (!dataKeys.wantedIn(name)) return undefined;
      const { obstacle } = dataKeys;
      return { isRequired: dataKeys.hasDefaultKey(name) || obstacle !== undefined, obstacle };
    },
    autoEncryption() {
      if (!view() || !dataKeys.encryptsByDefault) return { isOn: false, leaderLacks: undefined };
      const offer = view()?.namedKeys;
      if (!offer || offer.leaderLacksKeys) return { isOn: true, leaderLacks: "keys" };
      return { isOn: true, leaderLacks: offer.leaderLacksFlag ? "flag" : undefined };
    },
    async endAutoEncryption(options = {}) {
      await control.ask(AccessServiceService.endAutoEncryption, {}, options);
    },
  };
}

function monitoringOf(control: ControlPlane): Pick<Buckets, "usage" | "replications" | "reportReplication"> {
  return {
    async usage(name, options = {}) {
      const { samples } = await control.ask(AdminServiceService.getBucketUsage, { name }, options);
      return samples.map(({ atMs, ...sizes }) => ({ at: wallDate(atMs), ...sizes }));
    },
    async replications(name, options = {}) {
      const { reports } = await control.ask(AdminServiceService.listReplications, { name }, options);
      return reports.map(({ reportedAtMs, ...report }) => ({ ...report, reportedAt: wallDate(reportedAtMs) }));
    },
    async reportReplication(name, report, options = {}) {
      // The SuperNode fills in `reportedAtMs`.
      const request = { name, report: { ...report, lagMs: Math.max(0, Math.round(report.lagMs)), reportedAtMs: 0 } };
      await control.ask(AdminServiceService.reportReplication, request, options);
    },
  };
}

/**
 * Takes a feed cursor for new notification rules. That turns the feed on, so it is skipped if the SuperNode is going to
 * reject the rules.
 */
async function feedCursorFor(
  { control, feed }: BucketsDeps,
  { name, change }: { readonly name: string; readonly change: BucketSettingsChange },
  options: OperationOptions,
): Promise<string | undefined> {
  checkSettingsChange(change, name);
  const { names } = await control.ask(AdminServiceService.listNotificationTargets, {}, options);
  const allTargetsExist = change.notifications?.every(({ target }) => names.includes(target));
  return allTargetsExist ? feed.watchCursor(name, options) : undefined;
}

/** A node that was cut off during a deletion may still name the bucket, but finds no quorum for any of its files. */
async function infoFromDataNodes(deps: BucketsDeps, name: string, options: OperationOptions): Promise<BucketInfo> {
  const { view, nodes, clock, random } = deps;
  // A random order, with the nodes that are up first.
  const rankOf = (id: number) => random.fraction() + (view()?.nodes.get(id)?.state === NodeState.NODE_STATE_UP ? 0 : 1);
  const rankedNodes = [...nodes()]
    .filter(([id]) => view()?.nodes.get(id)?.role !== NodeRole.NODE_ROLE_LOST)
    .map(([id, { channel }]) => ({ channel, rank: rankOf(id) }))
    .sort((a, b) => a.rank - b.rank);
  const answers: Bucket[] = [];
  const requests = rankedNodes.slice(0, queriedNodesMax).map(async ({ channel }) => {
    const { bucket } = await channel.unary(AdminServiceService.getBucket, { name }, toCallOptions(options));
    answers.push(required(bucket, "bucket"));
  });
  const allSettled = new AbortController();
  void Promise.allSettled(requests).then(() => allSettled.abort());
  const cause = await Promise.any(requests).then(
    () => pause(clock, otherAnswersWaitMs, allSettled.signal),
    (thrown: unknown) => thrown,
  );
  const [newest] = answers.sort((a, b) => b.id - a.id || (b.settingsRevision ?? 0) - (a.settingsRevision ?? 0));
  if (newest && !newest.deleting) return toBucketInfo(newest, view()?.replicas ?? 0);
  throw new QuorumError({ code: "unavailable", message: `no DataNode confirms that bucket ${name} exists`, cause });
}

/** Converts a quorum option for the wire. There, 0 means the default, so an explicit 0 is rejected. */
function quorumToWire(letter: "R" | "W", value: number | undefined): number {
  if (value === undefined) return 0;
  if (Number.isInteger(value) && value >= 1) return value;
  throw invalidArgument(`${letter} must be a whole number from 1 to N, got ${value}`);
}

/**
 * In a bucket that drops leading slashes, an S3 request for the file `/a` would reach `a`.
 *
 * @throws QuorumError `precondition_failed`
 */
async function requireNoLeadingSlash(
  fs: Pick<QuorumFs, "versions">,
  bucket: string,
  options: OperationOptions,
): Promise<void> {
  for await (const _ of fs.versions(bucket, { ...options, prefix: "/", pageSize: 1 })) {
    const message = `bucket ${bucket} has paths that begin with a slash, which S3 clients could no longer reach; move or delete those first`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
}
