/**
 * The buckets that a YAML or JSON file for `quorumfs apply` declares: how to parse and generate such a declaration, and
 * which steps make the cluster match it. An `Entry` is a value in that file, and knows its line for error messages.
 */
import { isDeepStrictEqual } from "node:util";
import type {
  AuditSetting,
  BucketInfo,
  BucketSettings,
  BucketSettingsChange,
  CreateBucketOptions,
} from "@quorumfs/client";
import {
  changeSettings,
  checkBucketName,
  checkFeedKeepMs,
  checkSettingsChange,
  formatBytes,
  minioSettings,
  parseBytes,
  parseKeepDuration,
  publicAccessBlock,
  refuseBareMinutes,
  type SettingKindIn,
  settingKindsIn,
  storedSettings,
  writtenSettings,
} from "@quorumfs/core";
import { roomAfterText } from "@quorumfs/diagnostics";
import { protectionOf, type publicActions, versioningText } from "../options/bucket-options.js";
import { withDefaultScheme } from "../options/store-options.js";
import { declaredStore, type DeclaredStore, exactDuration, readStore, storeChange } from "./bucket-store.js";
import { parseJsonText } from "./documents.js";
import { type Planning, reportLeftovers } from "./endings.js";
import type { Entry } from "./entry.js";
import { sharesOf } from "./file-record.js";
import { mergedAccess } from "./given.js";
import type { Step } from "./step.js";

/** Settings that are declared in the same form that the SDK takes. */
const documentSettings = settingKindsIn("requests", "rules");
/** The others are declared like the flags of `bucket set`. */
const protectionFields = {
  versioning: "versioning",
  objectLock: "lock",
  quotaBytes: "quota",
} as const satisfies Record<SettingKindIn<"protection">, string>;
/** Settings that cannot change once the bucket exists. */
const fixedSettings = ["readQuorum", "writeQuorum", "durability"] as const;
const fieldNames = [
  "name",
  ...fixedSettings,
  "store",
  "audit",
  "feed",
  ...Object.values(protectionFields),
  "public",
  ...documentSettings,
] as const;
const fieldOfSetting: Readonly<Record<string, string>> = protectionFields;

export interface DeclaredBucket {
  readonly entry: Entry;
  readonly fields: Partial<Record<(typeof fieldNames)[number], Entry>>;
  readonly name: string;
  readonly creation: Pick<CreateBucketOptions, (typeof fixedSettings)[number]>;
  readonly store: DeclaredStore | undefined;
  readonly audit: AuditSetting | undefined;
  readonly feedKeepMs: number | undefined;
  /** The `public` field: what everybody may do. */
  readonly access: keyof typeof publicActions | undefined;
  readonly settings: BucketSettingsChange;
}

/** Stands for a bucket that has left the file. */
export function untouchedBucket(entry: Entry, name: string): DeclaredBucket {
  const unset = { store: undefined, audit: undefined, feedKeepMs: undefined, access: undefined };
  return { entry, name, fields: {}, creation: {}, settings: {}, ...unset };
}

/** @throws QuorumError `invalid_argument` */
export function readBucket(entry: Entry): DeclaredBucket {
  const fields = entry.fields(fieldNames);
  const { name: nameEntry, readQuorum, writeQuorum, durability, store, audit, feed } = fields;
  if (!nameEntry) throw entry.error("a bucket needs a name");
  const name = nameEntry.check(() => checkBucketName(nameEntry.text()));
  const settings: BucketSettingsChange = {};
  for (const kind of documentSettings)
    if (fields[kind]) Object.assign(settings, readDocument(fields[kind], { kind, name }));
  const versioning = fields.versioning?.oneOf(["on", "suspended"]);
  for (const flag of Object.values(protectionFields)) {
    const fieldEntry = fields[flag];
    // Pass `versioning` with each field: alone, a lock would turn versioning on, even if the file suspends it.
    const read = () =>
      checkSettingsChange(protectionOf({ [flag]: fieldEntry?.word(), ...(versioning && { versioning }) }), name);
    Object.assign(settings, fieldEntry?.check(read));
  }
  return {
    entry,
    fields,
    name,
    creation: {
      ...(readQuorum && { readQuorum: readQuorum.count() }),
      ...(writeQuorum && { writeQuorum: writeQuorum.count() }),
      ...(durability && { durability: durability.oneOf(["fsync", "memory"]) }),
    },
    store: store && readStore(store),
    audit: audit?.oneOf(["off", "writes", "all"]),
    feedKeepMs: feed?.check(() => (feed.word() === "off" ? 0 : checkFeedKeepMs(parseKeepDuration(feed.word())))),
    access: fields.public?.oneOf(["none", "read", "list"]),
    settings,
  };
}

function readDocument(entry: Entry, { kind, name }: Record<"kind" | "name", string>): BucketSettingsChange {
  const check = (part: Entry, value: unknown) =>
    part.check(() => checkSettingsChange(storedSettings(checkSettingsChange({ [kind]: value }, name)), name));
  const { value } = entry;
  const emptyValue = kind === "tags" ? {} : ["cors", "lifecycle", "notifications"].includes(kind) ? [] : "none";
  if (value === "none" || isDeepStrictEqual(value, emptyValue)) return { [kind]: null };
  if (kind === "policy" && entry.isMap) return check(entry, JSON.stringify(value));
  // Check each rule alone first, to name the line of the one that is wrong.
  if (Array.isArray(value)) for (const rule of entry.items()) check(rule, [rule.value]);
  return check(entry, value);
}

/** @throws QuorumError `precondition_failed` or `permission_denied` if the bucket cannot become what is declared */
export async function planBucket(
  declared: DeclaredBucket,
  bucket: BucketInfo | undefined,
  { fs, options, prune, claims, note }: Planning,
): Promise<Step[]> {
  const { entry, fields, name, creation, audit, feedKeepMs } = declared;
  for (const field of fixedSettings) {
    const fieldEntry = fields[field];
    if (!bucket || !fieldEntry || creation[field] === bucket[field]) continue;
    throw fieldEntry.error(
      `bucket ${name} has ${field} ${bucket[field]}, which cannot be changed`,
      "precondition_failed",
    );
  }
  const { settings: before, revision } = bucket
    ? await fs.buckets.settings(name, options)
    : { settings: {}, revision: undefined };
  const shares = sharesOf(claims, "bucket", name);
  const { settings: opening, ...leftovers } = mergedAccess(declared, before, shares, prune);
  reportLeftovers(declared, { ...leftovers, ...shares, note });
  const change = settingsChange({ ...declared, settings: { ...declared.settings, ...opening } }, before, prune);
  // Fails now if the SuperNode is going to refuse the change.
  changeSettings(before, change, name);
  if (change.snapshotSchedule) refuseBareMinutes(change.snapshotSchedule);
  if (bucket && change.leadingSlash) {
    const { requireNoLeadingSlash } = await import("@quorumfs/connectors");
    await requireNoLeadingSlash({ cluster: fs, call: options }, name);
  }
  const store = declared.store && storeChange(await withDefaultScheme(fs, declared.store, options), bucket?.store);
  // It throws the errors that `setStore` would.
  const storePlan = store && (await fs.buckets.planStore(name, store, { ...options, ...creation }));
  if (bucket && storePlan) note(`bucket ${name}: ${roomAfterText(storePlan)}`);
  const changedSettings = Object.keys(change).map((kind) => fieldOfSetting[kind] ?? kind);
  const changesAudit = audit !== undefined && audit !== (bucket?.audit ?? "off");
  const changesFeed = feedKeepMs !== undefined && feedKeepMs !== bucket?.feedKeepMs;
  const changedFields = [
    ...changedSettings,
    ...(store ? ["store"] : []),
    ...(changesAudit ? ["audit"] : []),
    ...(changesFeed ? ["feed"] : []),
  ];
  if (bucket && changedFields.length === 0) return [];
  const run = async (): Promise<void> => {
    if (!bucket)
      await fs.buckets.create(name, { ...options, ...creation, ...protectionIn(change), ...(audit && { audit }) });
    else if (changesAudit) await fs.buckets.setAudit(name, audit, options);
    if (store) await fs.buckets.setStore(name, store, options);
    // Notifications need the feed: it is turned on before they are set, and off after they are removed.
    if (changesFeed && feedKeepMs > 0) await fs.buckets.setFeed(name, feedKeepMs, options);
    const condition = revision === undefined ? {} : { ifRevision: revision };
    if (changedSettings.length > 0) await fs.buckets.setSettings(name, change, { ...options, ...condition });
    if (changesFeed && feedKeepMs === 0) await fs.buckets.setFeed(name, 0, options);
  };
  return [{ action: bucket ? "change" : "create", kind: "bucket", name, fields: changedFields, entry, run }];
}

/** The settings that a bucket is created with, so that no file is written to it without them. */
function protectionIn({ versioning, objectLock, quotaBytes }: BucketSettingsChange): CreateBucketOptions {
  return { ...(versioning && { versioning }), ...(objectLock && { objectLock }), ...(quotaBytes && { quotaBytes }) };
}

/**
 * The settings that differ from what the bucket has.
 *
 * @param prune also remove the quota and the {@link documentSettings}, unless they are declared
 */
function settingsChange(
  { settings, access }: DeclaredBucket,
  before: BucketSettings,
  prune: boolean,
): BucketSettingsChange {
  // The server's `--minio-rules` gives these to a bucket that this very file creates.
  const prunable = documentSettings.filter((kind) => !(before.policyMeaning && kind in minioSettings));
  const prunedSettings: BucketSettingsChange = Object.fromEntries(
    prune ? [...prunable, "quotaBytes"].map((kind) => [kind, null]) : [],
  );
  const desiredSettings = { ...before, ...prunedSettings, ...settings };
  // Single files may have public ACLs, so `none` also makes the bucket ignore those.
  if (access === "none" && settings.publicAccessBlock === undefined) {
    desiredSettings.publicAccessBlock = {
      ...(desiredSettings.publicAccessBlock ?? publicAccessBlock(false)),
      ignorePublicAcls: true,
    };
  }
  const current = new Map<string, unknown>(Object.entries(before));
  const normalized = (kind: string, value: unknown): unknown =>
    kind === "policy" && typeof value === "string" ? parseJsonText(value) : (value ?? null);
  return Object.fromEntries(
    Object.entries(desiredSettings).filter(
      ([kind, value]) => !isDeepStrictEqual(normalized(kind, value), normalized(kind, current.get(kind))),
    ),
  );
}

/** The inverse of {@link readBucket}. Defaults are left out, so that the result fits a cluster of another size too. */
export function declaredBucket(bucket: BucketInfo, stored: BucketSettings, defaultScheme: string | undefined): object {
  const settings = writtenSettings(stored);
  const { name, replicas, readQuorum, writeQuorum, durability, audit, feedKeepMs, store } = bucket;
  const { objectLock, quotaBytes, policy, lifecycle } = settings;
  const isDefault = readQuorum === Math.floor(replicas / 2) + 1 && readQuorum + writeQuorum === replicas + 1;
  const { mode, days, years } = objectLock?.defaultRetention ?? {};
  return {
    name,
    ...(!isDefault && { readQuorum, writeQuorum }),
    ...(durability !== "fsync" && { durability }),
    ...(store && { store: declaredStore(store, defaultScheme) }),
    ...(audit !== "off" && { audit }),
    ...(feedKeepMs !== undefined && { feed: feedKeepMs === 0 ? "off" : exactDuration(feedKeepMs) }),
    ...(bucket.versioning && { versioning: versioningText(bucket) }),
    ...(objectLock && { lock: mode ? `${mode}:${years ? `${years}y` : `${days}d`}` : "on" }),
    ...(quotaBytes && {
      quota: parseBytes(formatBytes(quotaBytes)) === quotaBytes ? formatBytes(quotaBytes) : quotaBytes,
    }),
    ...Object.fromEntries(
      documentSettings.flatMap((kind) => (settings[kind] === undefined ? [] : [[kind, settings[kind]]])),
    ),
    ...(policy !== undefined && { policy: parseJsonText(policy) }),
    // A blank prefix would be refused as a mistake.
    ...(lifecycle && { lifecycle: lifecycle.map((rule) => (rule.prefix === "" ? { ...rule, prefix: "*" } : rule)) }),
  };
}
