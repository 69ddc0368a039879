/**
 * Reads and changes the settings of buckets. The documents are not part of the cluster view, which every client
 * receives. The view has only their revision, from which gateways learn that they must fetch them.
 */
import { isDeepStrictEqual } from "node:util";
import {
  type BucketSettings,
  type BucketSettingsChange,
  changeSettings,
  checkSettingsChange,
  type Clock,
  formatAccessRule,
  invalidArgument,
  isInternalBucket,
  isPolicyPublic,
  type Log,
  mayAccess,
  mayReadSettings,
  type Network,
  notAllowed,
  type Principal,
  publicAccessBlock,
  QuorumError,
  rightsToChange,
  type Route,
  type Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import {
  AdminServiceService,
  type Bucket,
  type SetBucketSettingsRequest,
  type StoredBucketSettings,
} from "@quorumfs/proto";
import type { GatewayKeys } from "../access/gateway-keys.js";
import { checkCallersCluster, describeCaller } from "../caller.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { settingsFormat } from "../cluster/identity.js";
import type { RequestLog } from "../cluster/request-log.js";
import type { Notice } from "../events/event-log.js";
import { probe } from "../group/joining.js";
import type { Roster } from "../group/roster.js";
import { requireChangeable } from "./buckets.js";

/** From this value of `JoinRequest.file_rules` on, DataNodes keep the revision of a bucket's settings. */
const fileRulesMin = 2;

export interface SettingsOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly requests: RequestLog;
  readonly roster: Roster;
  readonly gateways: GatewayKeys;
  readonly network: Network;
  readonly hasTls: boolean;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

export function settingsRoutes(options: SettingsOptions): readonly Route[] {
  const { state, changes } = options;
  return [
    unaryRoute(AdminServiceService.getBucketSettings, async ({ name }, call) => {
      const { principal } = call;
      checkCallersCluster(call, state.clusterId);
      if (principal?.kind === "anonymous" || (principal?.kind === "key" && !mayReadSettings(principal.rules, name))) {
        throw notAllowed(principal, `to read the settings of bucket ${name}`);
      }
      // Under the lock, because the store may already show a commit that is not durable yet.
      return changes.run(async () => ({ settings: settingsOf(state.requireBucket(name), options) }));
    }),
    unaryRoute(AdminServiceService.setBucketSettings, async (request, call) => {
      checkCallersCluster(call, state.clusterId);
      return { settings: await set(request, call.principal, options) };
    }),
  ];
}

/** A rebuilt, restored or damaged store may lack the bucket's latest settings. It then blocks public access until they are set again. */
function settingsOf({ id, name, settingsRevision = 0 }: Bucket, { state, log }: SettingsOptions): StoredBucketSettings {
  const empty = { bucketId: id, revision: settingsRevision, documents: "{}" };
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

async function set(
  { name, documents, ifRevision, actsFor, requestId }: SetBucketSettingsRequest,
  principal: Principal | undefined,
  options: SettingsOptions,
): Promise<StoredBucketSettings> {
  const { state, changes, requests, clock } = options;
  if (isInternalBucket(name)) throw invalidArgument(`bucket ${name} is internal, and cannot have settings`);
  const change = checkSettingsChange(parseJson(documents), name);
  const rights = rightsToChange(change);
  if (!rights.every((right) => mayAccess(principal, { right, bucket: name }))) {
    const rule = formatAccessRule({ rights, bucket: name, prefix: "" });
    throw notAllowed(principal, `to change these settings of bucket ${name}; that needs the rule ${rule}`);
  }
  const obstacles = await upgradesMissing(options);
  return changes.run(async () => {
    const bucket = requireChangeable(state, name);
    const stored = settingsOf(bucket, options);
    if (requests.isDone(requestId)) return stored;
    if (ifRevision !== undefined && ifRevision !== stored.revision) {
      throw refused(`the settings of bucket ${name} were changed meanwhile; try again`);
    }
    const before = JSON.parse(stored.documents) as BucketSettings;
    const after = changeSettings(before, change, name);
    if (isDeepStrictEqual(before, after)) return stored;
    if (obstacles.length > 0) throw refused(`buckets cannot have settings yet: ${obstacles.join("; ")}`);
    // Based on the time, so that a rebuilt or restored store never reuses a revision for different settings.
    const revision = Math.max(stored.revision + 1, clock.wallMs());
    const settings = { bucketId: bucket.id, revision, documents: JSON.stringify(after) };
    await requests.apply({ buckets: [{ ...bucket, settingsRevision: revision }], settings }, requestId);
    report({ bucket: name, change, by: describeCaller(principal, actsFor) }, options);
    return settings;
  });
}

/** Why the cluster cannot store its first settings yet. Once it has, SuperNodes of earlier releases are refused. */
async function upgradesMissing(options: SettingsOptions): Promise<string[]> {
  const { state, roster, gateways } = options;
  if (state.storeFormat >= settingsFormat) return [];
  const upgrade = (who: string) => `upgrade ${who}, which runs an earlier release`;
  const followers = roster.list().filter(({ leader }) => !leader);
  const superNodes = await Promise.all(
    followers.map(async ({ address }) => {
      const answer = await probe(address, options);
      if (!answer) return [`start or remove the SuperNode at ${address}, whose release is unknown`];
      return (answer.storeFormat ?? 0) < settingsFormat ? [upgrade(`the SuperNode at ${address}`)] : [];
    }),
  );
  const dataNodes = state.members.filter(({ fileRules, role }) => fileRules < fileRulesMin && role !== "lost");
  return [
    ...superNodes.flat(),
    ...dataNodes.map(({ id }) => upgrade(`DataNode ${id}`)),
    ...gateways.earlier.map((peer) => upgrade(`the S3 gateway that connects from ${peer}`)),
  ];
}

function report(
  { bucket, change, by }: { readonly bucket: string; readonly change: BucketSettingsChange; readonly by: string },
  { notice, log }: SettingsOptions,
): void {
  const { policy, acl, publicAccessBlock: block } = change;
  const details: Readonly<Record<string, string | null | undefined>> = {
    policy: policy && (isPolicyPublic(policy, bucket) ? "public" : "for named keys"),
    acl,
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

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw invalidArgument("the settings of a bucket must be a JSON object");
  }
}

function refused(message: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message });
}
