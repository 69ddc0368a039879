/** The routes of one bucket's page. */
import type { BucketStoreChange, LifecyclePass, Protection } from "@quorumfs/client";
import {
  anonymousName,
  type BucketSettings,
  type BucketSettingsChange,
  checkSettingsChange,
  invalidArgument,
  type PolicyAction,
  publicFolders,
  publicFoldersChange,
  storedBucketRules,
  storedSettings,
  withPublicAccess,
  writtenSettings,
} from "@quorumfs/core";
import { gatewaysOf, websiteAddressText } from "@quorumfs/diagnostics";
import { revisionOf } from "@quorumfs/platform";
import type {
  BucketDetails,
  FolderSizes,
  LifecycleCounts,
  LifecyclePreview,
  ProtectionView,
  PublicAccess,
  StorePlanView,
  UsageView,
} from "../api/index.js";
import { folderSizes } from "../files/folder-sizes.js";
import { unlessDenied } from "../unless-denied.js";
import { bucketView, grantViews, keysOfBucket, usageView } from "../views/bucket-view.js";
import { ifUnchanged, readFields, required, textMap } from "./fields.js";
import { listKeys } from "./keys.js";
import type { RequestContext, Routes } from "./route.js";

const previewPathsMax = 8;

const publicActions: Readonly<Record<PublicAccess, readonly PolicyAction[]>> = {
  none: [],
  read: ["GetObject"],
  list: ["GetObject", "ListBucket"],
};

export const bucketPageRoutes: Routes = {
  "GET /api/bucket": bucketDetails,
  "GET /api/bucket/usage": async ({ client, query, signal }): Promise<readonly UsageView[]> =>
    (await (await client()).buckets.usage(query.required("bucket"), { signal })).map(usageView),
  "GET /api/bucket/folders": async ({ client, query, signal }): Promise<FolderSizes> =>
    folderSizes(await client(), { bucket: query.required("bucket"), prefix: query.text("prefix") ?? "", signal }),
  "POST /api/bucket/settings": changeSettings,
  "POST /api/bucket/audit": async (context) => {
    const { client, query, response } = context;
    const audit = (await readFields(context, ["audit"])).oneOf("audit", ["off", "writes", "all"]);
    await (await client()).buckets.setAudit(query.required("bucket"), required(audit, "audit"), ifUnchanged(context));
    response.statusCode = 204;
  },
  "POST /api/bucket/lifecycle-preview": previewLifecycle,
  "POST /api/bucket/store-plan": async (context): Promise<StorePlanView> => {
    const { client, query, signal } = context;
    const change = await readStoreRequest(context);
    const plan = await (await client()).buckets.planStore(query.required("bucket"), change, { signal });
    return { before: protectionView(plan.before), after: protectionView(plan.after), warnings: plan.warnings };
  },
  "POST /api/bucket/store": async (context) => {
    const { client, query, response } = context;
    const change = await readStoreRequest(context);
    await (await client()).buckets.setStore(query.required("bucket"), change, ifUnchanged(context));
    response.statusCode = 204;
  },
};

async function bucketDetails(context: RequestContext): Promise<BucketDetails> {
  const { query, clock, signal } = context;
  const name = query.required("bucket");
  const cluster = await context.client();
  const [info, stored, keys, lifecycle, targets, replications, status] = await Promise.all([
    cluster.buckets.info(name, { signal }),
    unlessDenied(cluster.buckets.settings(name, { signal })),
    unlessDenied(listKeys(cluster, context)),
    unlessDenied(cluster.lifecycle.status(name, { signal })),
    cluster.notificationTargets.list({ signal }),
    unlessDenied(cluster.buckets.replications(name, { signal })),
    cluster.status({ signal }),
  ]);
  const { revision = 0, settings = {} } = stored ?? {};
  const lastPass = lifecycle?.lastPass;
  return {
    bucket: bucketView(info),
    revision,
    auditRevision: revisionOf.audit(info.audit),
    storeRevision: revisionOf.store(info.store),
    hasDefaultScheme: status.defaultScheme !== undefined,
    hidden: [...(stored ? [] : ["settings" as const]), ...(replications ? [] : ["reports" as const])],
    settings: writtenSettings(settings),
    publicFolders: publicFolders(settings, name),
    websiteAddress: (settings.website && websiteAddressText(name, await gatewaysOf(cluster, { signal }))) ?? null,
    grants: grantViews(name, settings, keys ?? []),
    keys: keys && keysOfBucket(keys, name).filter((key) => key.name !== anonymousName),
    lastLifecyclePass: lastPass
      ? { ...countsOf(lastPass), atMs: lastPass.endedAt.getTime(), error: lastPass.error ?? null }
      : null,
    targets,
    replications: (replications ?? []).map(({ reportedAt, ...report }) => ({
      ...report,
      silentMs: Math.max(0, clock.wallMs() - reportedAt.getTime()),
    })),
  };
}

async function changeSettings(context: RequestContext): Promise<void> {
  const { query, response, signal } = context;
  const bucket = query.required("bucket");
  const fields = await readFields(context, ["revision", "change", "publicAccess", "prefix", "publicFolders"]);
  const ifRevision = required(fields.number("revision"), "revision");
  const access = fields.oneOf("publicAccess", ["none", "read", "list"]);
  let change = storedSettings(checkSettingsChange(fields.unchecked("change") ?? {}, bucket));
  const { buckets, keys } = await context.client();
  if (fields.unchecked("publicFolders") !== undefined) {
    if (access !== undefined) throw invalidArgument("give either publicAccess or publicFolders");
    const folders = Object.entries(textMap(fields, "publicFolders")).map(([prefix, level]) => {
      if (level !== "none" && level !== "read" && level !== "list")
        throw invalidArgument("each of publicFolders must be none, read or list");
      return { prefix, actions: publicActions[level] };
    });
    const { settings } = await buckets.settings(bucket, { signal });
    const unusual = publicFolders(settings, bucket).find(
      ({ path, isPlain }) => !isPlain && folders.some(({ prefix, actions }) => prefix === path && actions.length > 0),
    );
    if (unusual)
      throw invalidArgument(`${bucket}/${unusual.path} has conditions or other rights; change them in the policy`);
    if (folders.length > 0) change = { ...change, ...publicFoldersChange(settings, bucket, folders) };
  } else if (access !== undefined) {
    const { settings } = await buckets.settings(bucket, { signal });
    change = { ...change, ...publicAccessChange(settings, { bucket, access, prefix: fields.text("prefix") ?? "" }) };
  }
  await buckets.setSettings(bucket, change, { ifRevision, signal });
  if (access === "none") await keys.removeAnonymousRules(bucket, { signal });
  response.statusCode = 204;
}

/** Builds the same settings change as `quorumfs bucket set --public`. */
function publicAccessChange(
  { policy, acl, publicAccessBlock: block }: BucketSettings,
  { bucket, access, prefix }: { readonly bucket: string; readonly access: PublicAccess; readonly prefix: string },
): BucketSettingsChange {
  const noBlock = { blockPublicAcls: false, blockPublicPolicy: false, restrictPublicBuckets: false };
  return {
    policy: withPublicAccess(policy, { bucket, actions: publicActions[access], prefixes: [prefix] }) ?? null,
    ...(acl && { acl: null }),
    // Single files may have public ACLs too.
    ...(access === "none" && { publicAccessBlock: { ...noBlock, ...block, ignorePublicAcls: true } }),
  };
}

async function previewLifecycle(context: RequestContext): Promise<LifecyclePreview> {
  const bucket = context.query.required("bucket");
  const fields = await readFields(context, ["rules"]);
  const rules = checkSettingsChange({ lifecycle: fields.unchecked("rules") }, bucket).lifecycle ?? [];
  const paths = new Set<string>();
  const { lifecycle } = await context.client();
  const pass = await lifecycle.run(bucket, {
    dryRun: true,
    rules: storedBucketRules(rules),
    onAction: ({ name, outcome }) => {
      if (outcome === "due" && paths.size < previewPathsMax) paths.add(name.slice(bucket.length + 1));
    },
    signal: context.signal,
  });
  return { ...countsOf(pass), paths: [...paths] };
}

function countsOf({ files, versions, markers, uploads, bytes, locked }: LifecyclePass): LifecycleCounts {
  return { files, versions, markers, uploads, bytes, locked };
}

async function readStoreRequest(context: RequestContext): Promise<BucketStoreChange> {
  const fields = await readFields(context, ["scheme", "afterMs"]);
  const [scheme, afterMs] = [fields.text("scheme"), fields.number("afterMs")];
  return { ...(scheme !== undefined && { scheme }), ...(afterMs !== undefined && { afterMs }) };
}

function protectionView({ cost, usableBytes, roomBytes, survives }: Protection): ProtectionView {
  return { cost, usableBytes, roomBytes: roomBytes ?? null, survives };
}
