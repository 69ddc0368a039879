/**
 * Gives a cluster's buckets the settings of the source's. While objects are copied, a bucket lacks those that would
 * refuse, lock, expire or announce them, and a bucket whose policy has a Deny is closed to all but the import.
 */
import type { BucketInfo, OperationOptions } from "@quorumfs/client";
import {
  anonymousName,
  type BucketSettings,
  type BucketSettingsChange,
  bucketsMax,
  changeSettings,
  compileStoredPolicy,
  type CopyPart,
  notificationTargetsMax,
  parseAccessRule,
  partOfSetting,
  QuorumError,
  settingKindsIn,
  type SettingKind,
  settingTable,
} from "@quorumfs/core";
import { denialsOf } from "../backup/restore-policy.js";
import { unlessMissing } from "../unless-missing.js";
import type { Destination } from "../stored-json.js";
import { isSame, type Item, type Ledger } from "./ledger.js";
import { policyAdmittingOnly } from "./policies.js";
import { reasonOf, type Say } from "./finding.js";
import type { SourceSettings } from "./source-settings.js";

export interface SourceBucket {
  readonly name: string;
  /** What it has in the end, and while objects are copied. */
  readonly final: SourceSettings;
  readonly interim: SourceSettings;
}

export type Stage = "final" | "interim";

/** A bucket as the cluster has it. */
export interface PresentBucket {
  readonly info: BucketInfo;
  readonly revision: number;
  readonly settings: BucketSettings;
}

export interface SettingItem extends Item {
  readonly kind: SettingKind;
  readonly verdict: ReturnType<Ledger["verdict"]>;
}

/** @param ownKey undefined in a cluster without TLS, where no policy applies to the import */
export function interimSettings(
  final: SourceSettings,
  { bucket, ownKey, isMinio }: { bucket: string; ownKey: string | undefined; isMinio: boolean },
): SourceSettings {
  // In a policy from MinIO, a Deny is only for callers without a key.
  const mayRefuseImport = !isMinio && ownKey !== undefined && denialsOf(final.policy, bucket).length > 0;
  const postponed = (["quotaBytes", ...settingKindsIn("rules")] as const).filter((kind) => kind in final);
  return {
    ...final,
    ...Object.fromEntries(postponed.map((kind) => [kind, undefined])),
    versioning: final.versioning && "enabled",
    objectLock: final.objectLock && {},
    ...(mayRefuseImport && { policy: policyAdmittingOnly(ownKey) }),
  };
}

export async function presentBucket({ cluster, call }: Destination, name: string): Promise<PresentBucket | undefined> {
  const info = await unlessMissing(cluster.buckets.info(name, call));
  return info && { info, ...(await cluster.buckets.settings(name, call)) };
}

export async function createBucket(
  { cluster, call }: Destination,
  { name, interim }: SourceBucket,
): Promise<PresentBucket> {
  const { versioning, objectLock, leadingSlash } = interim;
  const info = await cluster.buckets.create(name, {
    ...call,
    // Only buckets from MinIO have this setting. Those from other stores follow AWS, whatever the server's default.
    ignoresMinioRules: leadingSlash === undefined,
    ...(versioning && { versioning }),
    ...(objectLock && { objectLock }),
  });
  return { info, ...(await cluster.buckets.settings(name, call)) };
}

export function itemsOf(ledger: Ledger, { info, settings }: PresentBucket, source: SourceSettings): SettingItem[] {
  return (Object.keys(source) as SettingKind[]).map((kind) => {
    const [present, wanted] = [settings[kind], source[kind]];
    const via = kind === "publicAccessBlock" ? [unblocked(source)] : [];
    const item = { id: `bucket/${info.id}/${kind}`, present, wanted, via };
    // Versioning and Object Lock cannot be removed, and a bucket with Object Lock stays versioned.
    const isFinal =
      (kind === "versioning" && (wanted === undefined || settings.objectLock !== undefined)) ||
      (kind === "objectLock" && wanted === undefined);
    const verdict = ledger.verdict(item);
    return { ...item, kind, verdict: verdict === "write" && isFinal ? "keep" : verdict };
  });
}

/**
 * Checks a bucket that no import has prepared yet, and notes in the ledger that one has.
 *
 * @throws QuorumError `precondition_failed` if the source's files or the bucket's own would be exposed or lost
 */
export async function admit(
  destination: Destination & { readonly ledger: Ledger },
  source: SourceBucket,
  present: PresentBucket,
): Promise<void> {
  const { ledger } = destination;
  const id = `bucket/${present.info.id}`;
  if (ledger.has(id)) return;
  const hasFiles = await holdsFiles(destination, source.name);
  if (hasFiles && source.final.leadingSlash) await requireNoLeadingSlash(destination, source.name);
  const obstacle = (await anonymousRuleFor(destination, source.name)) ?? obstacleIn(present, source, hasFiles);
  if (obstacle) {
    const message = `bucket ${source.name} exists here, and ${obstacle}; change that, or leave the bucket out of the import`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  // An empty one may have been created by an import that was killed before it could note that.
  if (hasFiles) ledger.adopt(id, true);
  else claim(ledger, source, present);
}

/** Notes a bucket as the import's own, with the settings that {@link createBucket} gives it. */
export function claim(ledger: Ledger, source: SourceBucket, present: PresentBucket): void {
  const id = `bucket/${present.info.id}`;
  ledger.adopt(id, true);
  for (const kind of ["versioning", "objectLock", "leadingSlash"] as const) {
    const setting = present.settings[kind];
    if (setting && isSame(setting, source.interim[kind])) ledger.adopt(`${id}/${kind}`, setting);
  }
}

function obstacleIn(
  { info, settings }: PresentBucket,
  { name, final }: SourceBucket,
  hasFiles: boolean,
): string | undefined {
  const hasOwn = (kind: SettingKind) => settings[kind] !== undefined && !isSame(settings[kind], final[kind]);
  const gains = (kind: SettingKind) => settings[kind] === undefined && final[kind] !== undefined;
  const allows = (policy: string | undefined) =>
    policy !== undefined &&
    compileStoredPolicy(policy, { title: name, bucket: name }).some(({ effect }) => effect === "Allow");
  if (final.versioning && info.durability === "memory") return "its durability is memory, so it cannot hold versions";
  if (final.versioning && settings.versioning === "suspended") return "its versioning is suspended";
  if (settings.objectLock?.defaultRetention) return "its default retention would lock versions that have no lock";
  if (settings.lifecycle) return "its lifecycle rules could delete files while they are imported";
  if (hasOwn("policy") && (allows(settings.policy) || denialsOf(final.policy, name).length > 0)) {
    return "its policy may allow more than the source's";
  }
  if (hasOwn("acl")) return "its ACL is public";
  if (hasOwn("publicAccessBlock") && final.publicAccessBlock) return "its public access block is not the source's";
  if (hasFiles && ((gains("policy") && allows(final.policy)) || gains("acl"))) {
    return "the source's policy or ACL would open the files that it has";
  }
  return hasFiles && gains("lifecycle") ? "the source's lifecycle rules could delete the files that it has" : undefined;
}

async function anonymousRuleFor({ cluster, call }: Destination, bucket: string): Promise<string | undefined> {
  const anonymous = (await cluster.keys.list(call)).find(({ name, enabled }) => name === anonymousName && enabled);
  const rule = anonymous?.allow.find((text) => parseAccessRule(text).bucket === bucket);
  return rule && `the key ${anonymousName} has the rule ${rule}`;
}

type ClusterCall = Pick<Destination, "cluster"> & { readonly call: OperationOptions };

export async function holdsFiles({ cluster, call }: ClusterCall, bucket: string, prefix = ""): Promise<boolean> {
  for await (const _ of cluster.versions(bucket, { ...call, prefix, pageSize: 1 })) return true;
  return false;
}

/**
 * Tells early, before anything is changed, that a bucket cannot get the setting `leadingSlash`.
 *
 * @throws QuorumError `precondition_failed`
 */
export async function requireNoLeadingSlash(destination: ClusterCall, bucket: string): Promise<void> {
  if (!(await holdsFiles(destination, bucket, "/"))) return;
  const message = `bucket ${bucket} has paths that begin with a slash, which S3 clients could no longer reach; move or delete those first`;
  throw new QuorumError({ code: "precondition_failed", message });
}

/** @throws QuorumError `precondition_failed` if the cluster would have too many buckets or notification targets */
export async function requireRoom({ cluster, call }: ClusterCall, buckets: readonly SourceBucket[]): Promise<void> {
  const check = (what: string, names: readonly string[], countMax: number): void => {
    const { size } = new Set(names);
    if (size <= countMax) return;
    const message = `the cluster would have ${size} ${what}, and can have ${countMax}; import fewer buckets`;
    throw new QuorumError({ code: "precondition_failed", message });
  };
  const all = [...(await cluster.buckets.list({ ...call, internal: true })), ...buckets].map(({ name }) => name);
  check("buckets", all, bucketsMax);
  const targets = buckets.flatMap(({ final }) => final.notifications ?? []).map(({ target }) => target);
  check(
    "notification targets",
    [...(await cluster.notificationTargets.list(call)), ...targets],
    notificationTargetsMax,
  );
}

/** Reports the settings that the import leaves as the cluster's own people have made them. */
export function sayKept({ name, final }: SourceBucket, items: readonly SettingItem[], say: Say): void {
  const partOf = ({ kind, present }: SettingItem): CopyPart => {
    const isStillProtected =
      kind === "policy"
        ? denialsOf(final.policy, name).length === 0
        : (kind === "objectLock" || kind === "encryption") && present !== undefined;
    return isStillProtected ? "settings" : partOfSetting[kind];
  };
  for (const item of items.filter(({ verdict }) => verdict === "keep")) {
    const message = `what was set in this cluster stays, and differs from the source: ${settingTable[item.kind].title}`;
    say(message, item.wanted === undefined ? undefined : partOf(item));
  }
}

/** Writes nothing. @throws QuorumError `precondition_failed` if the bucket's own settings rule {@link writeSettings} out */
export function checkSettings({ info: { name }, settings }: PresentBucket, items: readonly SettingItem[]): void {
  try {
    changesOf(settings, items).reduce<BucketSettings>(
      (before, change) => changeSettings(before, change, name),
      settings,
    );
  } catch (cause) {
    const message = `bucket ${name} cannot get the source's settings: ${reasonOf(cause)}; change that, or leave the bucket out of the import`;
    throw new QuorumError({ code: "precondition_failed", message, cause });
  }
}

/** Writes the items with the verdict `write`. @throws QuorumError `precondition_failed` if the bucket has changed since */
export async function writeSettings(
  { cluster, call }: Destination,
  { info: { name }, revision, settings }: PresentBucket,
  items: readonly SettingItem[],
): Promise<void> {
  for (const [index, change] of changesOf(settings, items).entries()) {
    for (const { target } of change.notifications ?? []) await cluster.notificationTargets.add(target, call);
    await cluster.buckets.setSettings(name, change, index === 0 ? { ...call, ifRevision: revision } : call);
  }
}

function changesOf(settings: BucketSettings, items: readonly SettingItem[]): BucketSettingsChange[] {
  const writes = items.filter(({ verdict }) => verdict === "write");
  if (writes.length === 0) return [];
  const change: BucketSettingsChange = Object.fromEntries(writes.map(({ kind, wanted }) => [kind, wanted ?? null]));
  const block = change.publicAccessBlock === undefined ? settings.publicAccessBlock : change.publicAccessBlock;
  const isBlockKept = items.some(({ kind, verdict }) => kind === "publicAccessBlock" && verdict === "keep");
  // The source's block may be newer than its public policy or ACL, and would refuse them.
  if (!block || isBlockKept || !(change.policy || change.acl)) return [change];
  return [
    { ...change, publicAccessBlock: unblocked({ publicAccessBlock: block }) ?? null },
    { publicAccessBlock: block },
  ];
}

/** These two flags only refuse new settings, so nothing becomes public without them. */
function unblocked({ publicAccessBlock: block }: SourceSettings): BucketSettings["publicAccessBlock"] {
  return block && { ...block, blockPublicAcls: false, blockPublicPolicy: false };
}
