/**
 * Reads and changes the settings of buckets. Callers see them as `documents`: one JSON object with a member for each
 * setting, such as the policy. Versioning, Object Lock and the quota are published in the cluster view, which every
 * client receives. The others are stored separately. The view has only their revision, from which gateways learn that
 * they must fetch them.
 */
import { isDeepStrictEqual } from "node:util";
import {
  type BucketSettings,
  type BucketSettingsChange,
  changeSettings,
  formatAccessRule,
  isPolicyPublic,
  mayAccess,
  mayReadSettings,
  notAllowed,
  type Principal,
  publicAccessBlock,
  QuorumError,
  rightsToChange,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import {
  AdminServiceService,
  type Bucket,
  type SetBucketSettingsRequest,
  type StoredBucketSettings,
} from "@quorumfs/proto";
import { checkCallersCluster, describeCaller } from "../caller.js";
import type { RequestLog } from "../cluster/request-log.js";
import { parseSettings, requireChangeable } from "./buckets.js";
import type { NotificationTargets } from "./notification-targets.js";
import { publishedSettings, withSettings } from "./published-settings.js";
import { applyQuota, type QuotasOptions } from "./quotas.js";
import { prepareUpgradeCheck, type UpgradeGateOptions } from "./upgrade-gate.js";

export interface SettingsOptions extends UpgradeGateOptions, QuotasOptions {
  readonly requests: RequestLog;
  readonly targets: NotificationTargets;
  /** How long to wait for the DataNodes to confirm a change. */
  readonly timeoutMs: number;
}

export function settingsRoutes(options: SettingsOptions): readonly Route[] {
  const { state, changes } = options;
  return [
    unaryRoute(AdminServiceService.getBucketSettings, async ({ name }, call) => {
      checkCallersCluster(call, state.clusterId);
      requireMayReadSettings(call.principal, name);
      // Read under the lock, because the store may already show a commit that is not durable yet.
      return changes.run(async () => ({ settings: settingsOf(state.requireBucket(name), options) }));
    }),
    unaryRoute(AdminServiceService.setBucketSettings, async (request, call) => {
      checkCallersCluster(call, state.clusterId);
      return { settings: await setSettings(request, call.principal, options) };
    }),
  ];
}

export function requireMayReadSettings(principal: Principal | undefined, bucket: string): void {
  if (principal?.kind === "anonymous" || (principal?.kind === "key" && !mayReadSettings(principal.rules, bucket))) {
    throw notAllowed(principal, `to read the settings of bucket ${bucket}`);
  }
}

type SettingsSource = Pick<SettingsOptions, "state" | "log">;

/** Call only while holding the `changes` lock. */
export function parsedSettingsOf(bucket: Bucket, source: SettingsSource): BucketSettings {
  return JSON.parse(settingsOf(bucket, source).documents) as BucketSettings;
}

/** All settings of a bucket: those stored separately, merged with those in the cluster view. */
function settingsOf(bucket: Bucket, options: SettingsSource): StoredBucketSettings {
  const stored = documentsOf(bucket, options);
  const documents = { ...(JSON.parse(stored.documents) as BucketSettings), ...publishedSettings(bucket) };
  return { ...stored, documents: JSON.stringify(documents) };
}

/**
 * A rebuilt, restored or damaged store may lack the bucket's latest settings. Public access is then blocked until they
 * are set again.
 */
function documentsOf({ id, name, settingsRevision = 0 }: Bucket, { state, log }: SettingsSource): StoredBucketSettings {
  const empty = { bucketId: id, revision: settingsRevision, documents: "{}", notificationCursors: new Map() };
  if (settingsRevision === 0) return empty;
  try {
    const stored = state.settingsOf(id);
    if (stored?.revision === settingsRevision) return stored;
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "corrupt") throw thrown;
  }
  log.warn("bucket.settings-lost", { bucket: name, reason: "public access is blocked until they are set again" });
  return { ...empty, documents: JSON.stringify({ publicAccessBlock: publicAccessBlock(true) }) };
}

async function setSettings(
  { name, documents, ifRevision, feedCursor, actsFor, requestId }: SetBucketSettingsRequest,
  principal: Principal | undefined,
  options: SettingsOptions,
): Promise<StoredBucketSettings> {
  const { state, changes, requests, targets, clock } = options;
  const change = parseSettings(documents, name);
  const rights = rightsToChange(change);
  if (!rights.every((right) => mayAccess(principal, { right, bucket: name }))) {
    const rule = formatAccessRule({ rights, bucket: name, prefix: "" });
    throw notAllowed(principal, `to change these settings of bucket ${name}; that needs the rule ${rule}`);
  }
  const requireUpgraded = await prepareUpgradeCheck(options);
  const settings = await changes.run(async () => {
    const bucket = requireChangeable(state, name);
    const stored = settingsOf(bucket, options);
    if (requests.isDone(requestId)) return stored;
    if (ifRevision !== undefined && ifRevision !== stored.revision) {
      throw refused(`the settings of bucket ${name} were changed meanwhile; try again`);
    }
    const before = JSON.parse(stored.documents) as BucketSettings;
    const after = changeSettings(before, change, name);
    if (isDeepStrictEqual(before, after)) return stored;
    requireUpgraded();
    const cursors = { before: stored.notificationCursors, now: feedCursor };
    const notificationCursors = targets.cursorsFor(after.notifications ?? [], cursors);
    const next = withSettings(bucket, after, clock.wallMs());
    await requests.apply({ ...next, settings: { ...next.settings, notificationCursors } }, requestId);
    recordChange({ bucket: name, change, by: describeCaller(principal, actsFor) }, options);
    return settingsOf(state.requireBucket(name), options);
  });
  if (change.quotaBytes) await applyQuota(state.requireBucket(name), options);
  // DataNodes enforce these settings, so the change is in effect only once they know of it.
  if (change.versioning || change.objectLock || change.quotaBytes !== undefined) await awaitDataNodes(name, options);
  return settings;
}

/**
 * Waits until every DataNode that is not down follows the current cluster view. A node that is down gets it when it
 * joins again.
 */
async function awaitDataNodes(bucket: string, { state, clock, timeoutMs }: SettingsOptions): Promise<void> {
  const { revision } = state;
  const laggingMembers = () =>
    state.members.filter(
      ({ id, role }) => role !== "lost" && state.healthOf(id) !== "down" && state.confirmedRevisionOf(id) < revision,
    );
  const deadline = new AbortController();
  const cancel = clock.after(timeoutMs, () => deadline.abort());
  while (laggingMembers().length > 0 && !deadline.signal.aborted) await state.heartbeatReceived.next(deadline.signal);
  cancel();
  const nodes = laggingMembers().map(({ id }) => id);
  if (nodes.length === 0) return;
  const message = `the settings of bucket ${bucket} are stored, but DataNodes ${nodes.join(", ")} have not confirmed them; set them again to wait longer`;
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
  log.info("bucket.settings-changed", { bucket, change: JSON.stringify(change), by });
  notice("bucket.settings-changed", `the settings of bucket ${bucket} were changed by ${by}: ${what}`, {
    fields: { bucket, what, by },
  });
}

function refused(message: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message });
}
