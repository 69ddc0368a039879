/**
 * Reads and changes the settings of buckets. Callers see them as `documents`: one JSON object with a member for each
 * setting, such as the policy. Versioning, Object Lock and the quota are published in the cluster view, which every
 * client receives. The others are stored separately. The view has only their revision, from which gateways learn that
 * they must fetch them.
 */
import { isDeepStrictEqual } from "node:util";
import {
  type Action,
  actionNeeds,
  actions,
  actionsToChange,
  actionsToRead,
  type BucketSettings,
  type BucketSettingsChange,
  CancelScope,
  changeSettings,
  compilePolicy,
  copiedSettingKinds,
  isPolicyPublic,
  isReadOnlyHere,
  keepingDenialsOfSource,
  lostPolicy,
  may,
  nodesText,
  type Principal,
  publicAccessBlock,
  QuorumError,
  refused,
  requireAction,
  type Route,
  settingKindsIn,
  unaryRoute,
} from "@quorumfs/core";
import {
  AdminServiceService,
  type Bucket,
  type SetBucketSettingsRequest,
  type SetBucketSettingsResponse,
  type StoredBucketSettings,
} from "@quorumfs/proto";
import { type AwaitKeysOptions, awaitServers, requireEnforced } from "../access/await-keys.js";
import { describeCaller } from "../caller.js";
import type { RequestLog } from "../cluster/request-log.js";
import { parseSettings, requireChangeable } from "./buckets.js";
import type { NotificationTargets } from "./notification-targets.js";
import type { BucketPolicies } from "./policies.js";
import { publishedSettings, withSettings } from "./published-settings.js";
import { applyQuota, type QuotasOptions } from "./quotas.js";

/** Room for any policy. Lifecycle rules may take megabytes. */
const loggedLengthMax = 64 * 1024;

export interface SettingsOptions extends QuotasOptions {
  readonly hasTls: boolean;
  readonly requests: RequestLog;
  readonly targets: NotificationTargets;
  readonly policies: BucketPolicies;
  readonly servers: AwaitKeysOptions;
  /** How long to wait for the DataNodes to confirm a change. */
  readonly timeoutMs: number;
}

export function settingsRoutes(options: SettingsOptions): readonly Route[] {
  const { state, changes } = options;
  return [
    unaryRoute(AdminServiceService.getBucketSettings, async ({ name }, call) => {
      const { principal } = call;
      if (!settingReads.some((action) => may(principal, { action, bucket: name }))) {
        requireAction(principal, { action: "s3:GetBucketPolicy", bucket: name });
      }
      // Read under the lock, because the store may already show a commit that is not durable yet.
      const settings = await changes.run(async () => settingsOf(state.requireBucket(name), options));
      // All or nothing, since a caller that took a part for the whole would lose the rest in a change or a backup.
      for (const action of actionsToRead(JSON.parse(settings.documents) as BucketSettings)) {
        if (settingReads.includes(action)) requireAction(principal, { action, bucket: name });
      }
      return { settings };
    }),
    unaryRoute(AdminServiceService.setBucketSettings, async (request, call) =>
      setSettings(request, call.principal, options),
    ),
  ];
}

/** Reports about a whole bucket, such as its size, are for those who may list all of it, or configure it. */
export function requireMayWatch(principal: Principal | undefined, bucket: string): void {
  if (principal?.kind !== "anonymous" && may(principal, { action: "s3:ListBucket", bucket, path: "" })) return;
  requireAction(principal, { action: "quorumfs:ConfigureBucket", bucket });
}

/** The actions that read settings which not every caller with a right in the bucket may see. */
const settingReads: readonly Action[] = actions.filter((action) => actionNeeds[action] === "settings");

type SettingsSource = Pick<SettingsOptions, "state" | "log">;

/** Call only while holding the `changes` lock. */
export function parsedSettingsOf(bucket: Bucket, source: SettingsSource): BucketSettings {
  return JSON.parse(settingsOf(bucket, source).documents) as BucketSettings;
}

/** All settings of a bucket: those stored separately, merged with those in the cluster view. */
function settingsOf(bucket: Bucket, options: SettingsSource): StoredBucketSettings {
  const stored = documentsOf(bucket, options);
  const documents = { ...(JSON.parse(stored.documents) as BucketSettings), ...publishedSettings(bucket) };
  return { ...stored, documents: JSON.stringify(documents), ...(bucket.policy && { policyEnforced: true }) };
}

/**
 * A rebuilt, restored or damaged store may lack the bucket's latest settings. Public access is then blocked until they
 * are set again. If the lost policy had a Deny, all access is.
 */
function documentsOf(bucket: Bucket, { state, log }: SettingsSource): StoredBucketSettings {
  const { id, name, settingsRevision = 0 } = bucket;
  const empty = { bucketId: id, revision: settingsRevision, documents: "{}", notificationCursors: new Map() };
  if (settingsRevision === 0) return empty;
  try {
    const stored = state.settingsOf(id);
    if (stored?.revision === settingsRevision) return stored;
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "corrupt") throw thrown;
  }
  log.warn("bucket.settings-lost", { bucket: name, reason: "public access is blocked until they are set again" });
  const policy = bucket.policy?.denies ? lostPolicy : undefined;
  return { ...empty, documents: JSON.stringify({ publicAccessBlock: publicAccessBlock(true), policy }) };
}

export async function setSettings(
  { name, documents, ifRevision, feedCursor, encryptionForm: givenForm, actsFor, requestId }: SetBucketSettingsRequest,
  principal: Principal | undefined,
  options: SettingsOptions,
): Promise<SetBucketSettingsResponse> {
  const { state, changes, requests, targets, policies, clock } = options;
  const change = parseSettings(documents, name);
  const needed = actionsToChange(change);
  for (const action of needed.length > 0 ? needed : (["quorumfs:ConfigureBucket"] as const)) {
    requireAction(principal, { action, bucket: name });
  }
  let hadPolicy = false;
  const settings = await changes.run(async () => {
    const bucket = requireChangeable(state, name);
    const stored = settingsOf(bucket, options);
    if (requests.isDone(requestId)) return stored;
    if (ifRevision !== undefined && ifRevision !== stored.revision) {
      throw refused(`the settings of bucket ${name} were changed meanwhile; try again`);
    }
    const before = JSON.parse(stored.documents) as BucketSettings;
    const isOwnChangeAtCopy = bucket.site?.role === "copy" && principal?.kind !== "supernode";
    const isMerged = isOwnChangeAtCopy && !bucket.site?.withSettings && change.policy !== undefined;
    const merged = isMerged && {
      policy: keepingDenialsOfSource({ before: before.policy, after: change.policy ?? undefined }) ?? null,
    };
    const after = changeSettings(before, { ...change, ...merged }, name);
    hadPolicy = bucket.policy !== undefined;
    // A policy that was stored for the gateways alone stays so until it is set again.
    const hasPolicy = after.policy !== undefined && (Boolean(change.policy) || hadPolicy);
    const encryptionForm = change.encryption === undefined ? stored.encryptionForm : givenForm;
    const isSame = isDeepStrictEqual(before, after) && isDeepStrictEqual(stored.encryptionForm, encryptionForm);
    if (isSame && hasPolicy === hadPolicy) return stored;
    // Neither can be undone, so the bucket could never be like its source again.
    if ((change.versioning ?? change.objectLock) && isReadOnlyHere(bucket) && principal?.kind !== "supernode")
      throw refused(`bucket ${name} gets its versioning and Object Lock from site ${bucket.site?.peer}`);
    // The replicator would take the change back within a second.
    const isCopied = copiedSettingKinds(bucket).some((kind) => !isDeepStrictEqual(before[kind], after[kind]));
    if (isCopied && isOwnChangeAtCopy)
      throw refused(
        `bucket ${name} gets its settings from site ${bucket.site?.peer}; change them there, or promote it`,
      );
    const cursors = { before: stored.notificationCursors, now: feedCursor };
    const notificationCursors = targets.cursorsFor(after.notifications ?? [], cursors);
    const next = withSettings(bucket, after, clock.wallMs());
    const isPolicySame = hadPolicy && change.policy === undefined && change.publicAccessBlock === undefined;
    const newPolicy = () => ({ revision: next.settings.revision, denies: hasDeny(after.policy ?? "", name) });
    const changed = { ...next.buckets[0], policy: !hasPolicy ? undefined : isPolicySame ? bucket.policy : newPolicy() };
    await policies.store({ bucket: changed, settings: after, by: principal }, () =>
      requests.apply(
        {
          buckets: [changed],
          settings: { ...next.settings, notificationCursors, encryptionForm },
          ...(change.encryption && change.encryption !== "AES256" && { hasEnvelopes: true }),
        },
        requestId,
      ),
    );
    recordChange({ bucket: name, change, by: describeCaller(principal, actsFor) }, options);
    return settingsOf(state.requireBucket(name), options);
  });
  const { keys } = options.servers;
  if (change.publicAccessBlock !== undefined) await changes.run(() => keys.state.commitBlocks());
  const isForGateways = settingKindsIn("requests").some((kind) => change[kind] !== undefined);
  const revisions = { view: state.revision, keys: keys.state.blockedBuckets.includes(name) ? keys.revision : 0 };
  // It runs beside the waits below, so that a machine that has just died is waited for only once.
  const confirming = isForGateways ? awaitServers(options.servers, revisions) : undefined;
  if (change.quotaBytes) await applyQuota(state.requireBucket(name), options);
  // DataNodes enforce these settings, so the change is in effect only once they know of it.
  const touchesPolicy =
    (change.policy !== undefined || change.publicAccessBlock !== undefined) &&
    (hadPolicy || state.bucket(name)?.policy);
  const limitsWrites = [change.quotaBytes, change.leadingSlash, change.encryption].some((one) => one !== undefined);
  if (change.versioning || change.objectLock || limitsWrites || (touchesPolicy && options.hasTls)) {
    await awaitDataNodes(name, options);
  }
  // A reseed asks most machines. If none of them knew of this change, an earlier schedule would delete snapshots again.
  if (change.snapshotSchedule !== undefined) {
    const { revision } = state;
    await awaitDataNodes(name, options);
    if (!state.isKnownToMost(revision)) {
      const message = `the snapshot schedule of bucket ${name} is changed, but too few DataNodes are up to confirm that`;
      throw new QuorumError({ code: "unknown_outcome", message });
    }
  }
  const behind = await confirming;
  if (behind) requireEnforced(behind, "unknown_outcome");
  return { settings, unconfirmedGateways: behind?.gateways ?? [] };
}

function hasDeny(policy: string, bucket: string): boolean {
  return compilePolicy(policy, { title: "the policy", bucket }).some(({ effect }) => effect === "Deny");
}

/**
 * Waits until every DataNode that is not down follows the current cluster view. A node that is down gets it when it
 * joins again.
 */
export async function awaitDataNodes(bucket: string, { state, clock, timeoutMs }: SettingsOptions): Promise<void> {
  const { revision } = state;
  const laggingMembers = () =>
    state.members.filter(
      ({ id, role }) =>
        role !== "lost" && state.healthOf(id) !== "down" && state.observations.confirmedRevisionOf(id) < revision,
    );
  using deadline = new CancelScope().abortAfter(clock, timeoutMs);
  while (laggingMembers().length > 0 && !deadline.aborted) await state.heartbeatReceived.next(deadline);
  const nodes = laggingMembers();
  if (nodes.length === 0) return;
  const message = `the settings of bucket ${bucket} are stored, but ${nodesText(nodes)} ${nodes.length === 1 ? "has" : "have"} not confirmed them; set them again to wait longer`;
  throw new QuorumError({ code: "unknown_outcome", message });
}

function recordChange(
  { bucket, change, by }: { readonly bucket: string; readonly change: BucketSettingsChange; readonly by: string },
  { notice, log }: SettingsOptions,
): void {
  const { policy, acl, publicAccessBlock: block, versioning, quotaBytes } = change;
  const retention = change.objectLock?.defaultRetention;
  const details: Readonly<Record<string, string | null | undefined>> = {
    policy: policy && (isPolicyPublic(policy, bucket) ? "public" : "for named keys"),
    acl,
    encryption: change.encryption,
    versioning,
    objectLock: retention
      ? `${retention.mode}, ${retention.years ? `${retention.years}y` : `${retention.days}d`}`
      : "on",
    quotaBytes: quotaBytes?.toString(),
    publicAccessBlock:
      block &&
      (Object.keys(block)
        .filter((flag) => Reflect.get(block, flag))
        .join(", ") ||
        "all off"),
  };
  const what = Object.entries(change)
    .map(([kind, document]) => `${kind} (${document === null ? "removed" : (details[kind] ?? "set")})`)
    .join(", ");
  log.info("bucket.settings-changed", { bucket, change: JSON.stringify(change).slice(0, loggedLengthMax), by });
  notice("bucket.settings-changed", `the settings of bucket ${bucket} were changed by ${by}: ${what}`, {
    fields: { bucket, what, by },
  });
}
