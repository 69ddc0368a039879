/**
 * A bucket's settings: independent documents, which the SuperNode stores. A new kind of document needs a field in
 * {@link BucketSettings} and a row in {@link settingTable}. `apply`, backups and restores work from that table. The
 * command line, the import and the console each have a record by {@link SettingKind}, so they fail to compile without it.
 */
import { checkLifecycleRules, type LifecycleRule } from "../bucket-rules/lifecycle.js";
import { checkNotificationRules, type NotificationRule } from "../bucket-rules/notifications.js";
import { checkSnapshotSchedule, type SnapshotSchedule } from "../bucket-rules/snapshot-schedule.js";
import { checkWebsite, type WebsiteSettings } from "../bucket-rules/website.js";
import { denied } from "../errors/refusals.js";
import { utf8Length } from "../file/utf8.js";
import { type Action, actionNeeds } from "../policy/actions.js";
import { everyPath, type Grant, isPublicGrant, type PolicyAction } from "../policy/grants.js";
import { compilePolicy } from "../policy/policy.js";
import {
  type BucketVersioning,
  checkObjectLock,
  checkVersioningChange,
  type ObjectLockSettings,
} from "../versions/bucket-versioning.js";
import { type AccessRule, isAllowed, type Right, rights } from "./access-rule.js";
import { grantsOfPolicy } from "./bucket-policy.js";
import { checkTags, ensure, hasOnly, isListOf } from "./document-checks.js";
import { type BucketEncryption, isBucketEncryption } from "./named-keys.js";

/** The canned ACLs that grant something. Without one, a bucket or an object is `private`. */
export const publicAcls = ["public-read", "public-read-write", "authenticated-read"] as const;
export type PublicAcl = (typeof publicAcls)[number];

/** Limits the access that ACLs, the policy and the key `anonymous` can grant. */
export interface PublicAccessBlock {
  /** Requests that set a public ACL are refused. */
  readonly blockPublicAcls: boolean;
  /** The ACLs of the bucket and its objects are ignored. */
  readonly ignorePublicAcls: boolean;
  /** A new policy with a statement for everybody is refused. */
  readonly blockPublicPolicy: boolean;
  /** The policy's statements for everybody are ignored, and so are the rules of the key `anonymous`. */
  readonly restrictPublicBuckets: boolean;
}

/** Which web pages may use a bucket. An origin or a header may contain one `*`. */
export interface CorsRule {
  readonly id?: string;
  readonly origins: readonly string[];
  /** GET, HEAD, PUT, POST or DELETE. */
  readonly methods: readonly string[];
  /** Headers that scripts may send. */
  readonly headers?: readonly string[];
  /** Headers that scripts may read. */
  readonly exposeHeaders?: readonly string[];
  /** How long a browser may cache the answer to a preflight request. */
  readonly maxAgeSeconds?: number;
}

/** ACL and CORS apply to requests through S3 gateways. */
export interface BucketSettings {
  /** Absent if the bucket has never been versioned. Once set, it cannot be removed. */
  readonly versioning?: BucketVersioning;
  /** Needs versioning to be enabled. Once set, only its default retention can be changed or removed. */
  readonly objectLock?: ObjectLockSettings;
  /** Writes are refused once all versions of the bucket's files have this total size. Checked every ten seconds. */
  readonly quotaBytes?: number;
  /** An S3 bucket policy as JSON text, at most 20 KiB; docs/guides/ACCESS.md says which statements are supported. */
  readonly policy?: string;
  readonly acl?: PublicAcl;
  /** If absent, the gateway's `--public-acls` decides whether ACLs count, and nothing else is blocked. */
  readonly publicAccessBlock?: PublicAccessBlock;
  /** 1 to 100 rules, of which the first match applies. If absent, the gateway's `--cors-origin` decides. */
  readonly cors?: readonly CorsRule[];
  /**
   * For writes that ask for none. Those of a client that cannot encrypt, such as one without TLS, are
   * refused, except with `AES256` if all DataNodes encrypt.
   */
  readonly encryption?: BucketEncryption;
  /** At most 50; keys have 1 to 128 characters, and values up to 256. */
  readonly tags?: Readonly<Record<string, string>>;
  /** 1 to 1,000 rules, which the cluster applies about once an hour. */
  readonly lifecycle?: readonly LifecycleRule[];
  /** 1 to 100 rules. Setting them turns the bucket's change feed on. */
  readonly notifications?: readonly NotificationRule[];
  /** Gateways take the key `/a/b` for `a/b`, as MinIO does. An import from MinIO sets it. */
  readonly leadingSlash?: "drop";
  /** A policy that is saved through S3 applies only to callers without a key, as in MinIO. */
  readonly policyMeaning?: "minio";
  /** Gateways with `--website-port` or `--website-domain` serve the bucket's public files to browsers. */
  readonly website?: WebsiteSettings;
  /** Removing it deletes no snapshot. It rests while the bucket is a read-only copy from another site. */
  readonly snapshotSchedule?: SnapshotSchedule;
}

/** Each document that is named is replaced as a whole; `null` removes it. */
export type BucketSettingsChange = { readonly [Kind in keyof BucketSettings]?: BucketSettings[Kind] | null };

export function publicAccessBlock(isOn: boolean): PublicAccessBlock {
  return { blockPublicAcls: isOn, ignorePublicAcls: isOn, blockPublicPolicy: isOn, restrictPublicBuckets: isOn };
}

/**
 * Of one setting as JSON. The SuperNodes replicate the settings, gateways keep them in memory, and all those of a bucket
 * must fit into one message. Each has a limit of its own, so that a valid one never fails because of another.
 */
const settingBytesMax = 256 * 1024;
/** Room for 1,000 rules with the longest id and prefix. */
const lifecycleBytesMax = 2 * 1024 * 1024;
const corsMethods = ["GET", "HEAD", "PUT", "POST", "DELETE"];

export type SettingKind = keyof BucketSettings;

/**
 * What a setting governs, which decides when a restore or an import gives it to a bucket.
 *
 * - `protection`: what the DataNodes keep or refuse. It is part of the cluster view.
 * - `requests`: how requests are answered. It is set before the files arrive.
 * - `rules`: work that is done on the files. It is set after they have arrived, and never on a copy of the bucket.
 */
type SettingGroup = "protection" | "requests" | "rules";

interface SettingRow {
  /** What messages call it. */
  readonly title: string;
  readonly group: SettingGroup;
  /** Without `remove`, a removal counts as a change. */
  readonly actions: { readonly read: Action; readonly change: Action; readonly remove?: Action };
  /** @throws QuorumError `invalid_argument` */
  readonly check: (document: unknown, bucket: string) => void;
}

const rows = {
  versioning: {
    title: "versioning",
    group: "protection",
    actions: { read: "s3:GetBucketVersioning", change: "s3:PutBucketVersioning" },
    check: (state) => ensure(state === "enabled" || state === "suspended", "versioning must be enabled or suspended"),
  },
  objectLock: {
    title: "Object Lock",
    group: "protection",
    actions: { read: "s3:GetBucketObjectLockConfiguration", change: "s3:PutBucketObjectLockConfiguration" },
    check: checkObjectLock,
  },
  quotaBytes: {
    title: "quota",
    group: "protection",
    actions: { read: "s3:GetBucketLocation", change: "quorumfs:ConfigureBucket" },
    check: (bytes) =>
      ensure(Number.isSafeInteger(bytes) && Number(bytes) > 0, "a quota must be at least 1 byte, and less than 8 PiB"),
  },
  policy: {
    title: "policy",
    group: "requests",
    actions: { read: "s3:GetBucketPolicy", change: "s3:PutBucketPolicy", remove: "s3:DeleteBucketPolicy" },
    check: (policy, bucket) => {
      ensure(typeof policy === "string", "the policy must be JSON text");
      compilePolicy(policy, { title: "the policy", bucket });
    },
  },
  acl: {
    title: "ACL",
    group: "requests",
    actions: { read: "s3:GetBucketAcl", change: "s3:PutBucketAcl" },
    check: (acl) => ensure(isPublicAcl(acl), `the ACL must be one of ${publicAcls.join(", ")}`),
  },
  publicAccessBlock: {
    title: "public access block",
    group: "requests",
    actions: { read: "s3:GetBucketPublicAccessBlock", change: "s3:PutBucketPublicAccessBlock" },
    check: (block) => {
      const names = Object.keys(publicAccessBlock(true));
      const isComplete = hasOnly(block, names) && names.every((name) => typeof block[name] === "boolean");
      ensure(isComplete, `a public access block needs true or false for each of ${names.join(", ")}`);
    },
  },
  cors: {
    title: "CORS",
    group: "requests",
    actions: { read: "s3:GetBucketCORS", change: "s3:PutBucketCORS" },
    check: (rules) => {
      ensure(Array.isArray(rules) && rules.length > 0 && rules.length <= 100, "CORS needs 1 to 100 rules");
      rules.forEach(checkCorsRule);
    },
  },
  encryption: {
    title: "default encryption",
    group: "requests",
    actions: { read: "s3:GetEncryptionConfiguration", change: "s3:PutEncryptionConfiguration" },
    check: (value) =>
      ensure(isBucketEncryption(value), "the default encryption must be AES256, aws:kms or aws:kms:KEY"),
  },
  tags: {
    title: "tags",
    group: "requests",
    actions: { read: "s3:GetBucketTagging", change: "s3:PutBucketTagging" },
    check: (tags) => checkTags(tags, { countMax: 50, owner: "a bucket" }),
  },
  lifecycle: {
    title: "lifecycle",
    group: "rules",
    actions: { read: "s3:GetLifecycleConfiguration", change: "s3:PutLifecycleConfiguration" },
    check: checkLifecycleRules,
  },
  notifications: {
    title: "notifications",
    group: "rules",
    actions: { read: "s3:GetBucketNotification", change: "s3:PutBucketNotification" },
    check: checkNotificationRules,
  },
  leadingSlash: {
    title: "dropping of leading slashes",
    group: "requests",
    actions: { read: "s3:GetBucketLocation", change: "quorumfs:ConfigureBucket" },
    check: (handling) => ensure(handling === "drop", "leadingSlash must be drop"),
  },
  policyMeaning: {
    title: "meaning of policies",
    group: "requests",
    actions: { read: "s3:GetBucketLocation", change: "s3:PutBucketPolicy" },
    check: (meaning) => ensure(meaning === "minio", "policyMeaning must be minio"),
  },
  website: {
    title: "website",
    group: "requests",
    actions: { read: "s3:GetBucketWebsite", change: "s3:PutBucketWebsite", remove: "s3:DeleteBucketWebsite" },
    check: checkWebsite,
  },
  snapshotSchedule: {
    title: "snapshot schedule",
    group: "rules",
    actions: { read: "s3:GetBucketLocation", change: "quorumfs:ConfigureBucket" },
    check: checkSnapshotSchedule,
  },
} satisfies Record<SettingKind, SettingRow>;

export const settingTable: Readonly<Record<SettingKind, SettingRow>> = rows;
const settingKinds = Object.keys(rows) as readonly SettingKind[];

export type SettingKindIn<Group extends SettingGroup> = {
  [Kind in SettingKind]: (typeof rows)[Kind]["group"] extends Group ? Kind : never;
}[SettingKind];

export function settingKindsIn<Group extends SettingGroup>(...groups: readonly Group[]): SettingKindIn<Group>[] {
  return settingKinds.filter((kind): kind is SettingKindIn<Group> =>
    groups.some((group) => group === rows[kind].group),
  );
}

export function actionsToRead(settings: BucketSettings): Action[] {
  return settingKinds.flatMap((kind) => (settings[kind] === undefined ? [] : settingTable[kind].actions.read));
}

export function actionsToChange(change: BucketSettingsChange): Action[] {
  return settingKinds.flatMap((kind) => {
    const { actions } = settingTable[kind];
    return change[kind] === undefined ? [] : (change[kind] === null && actions.remove) || actions.change;
  });
}

function checkCorsRule(rule: unknown): void {
  const names = ["id", "origins", "methods", "headers", "exposeHeaders", "maxAgeSeconds"];
  ensure(hasOnly(rule, names), `a CORS rule can have only ${names.join(", ")}`);
  const { id = "", origins, methods, headers = [], exposeHeaders = [], maxAgeSeconds = 0 } = rule;
  const isPattern = (text: string) => /^[!-~]+$/.test(text) && text.split("*").length <= 2;
  ensure(typeof id === "string", "the id of a CORS rule must be a string");
  ensure(isListOf(origins, isPattern) && origins.length > 0, "a CORS rule needs origins, each with at most one *");
  const hasValidMethods = isListOf(methods, (method) => corsMethods.includes(method)) && methods.length > 0;
  ensure(hasValidMethods, `a CORS rule needs methods, out of ${corsMethods.join(", ")}`);
  const hasValidHeaders = isListOf(headers, isPattern) && isListOf(exposeHeaders, isPattern);
  ensure(hasValidHeaders, "the headers of a CORS rule must be names with at most one *");
  ensure(Number.isSafeInteger(maxAgeSeconds) && Number(maxAgeSeconds) >= 0, "the maximum age must be whole seconds");
}

/** @throws QuorumError `invalid_argument` */
export function checkSettingsChange(change: unknown, bucket: string): BucketSettingsChange {
  ensure(hasOnly(change, settingKinds), `the settings of a bucket are ${settingKinds.join(", ")}`);
  for (const [kind, { check, title }] of Object.entries(settingTable)) {
    if (change[kind] === undefined || change[kind] === null) continue;
    check(change[kind], bucket);
    const bytesMax = kind === "lifecycle" ? lifecycleBytesMax : settingBytesMax;
    const fits = utf8Length(JSON.stringify(change[kind])) <= bytesMax;
    ensure(fits, `the ${title} configuration of bucket ${bucket} can have at most ${bytesMax / 1024} KiB as JSON`);
  }
  return change;
}

/**
 * Applies a change to a bucket's settings.
 *
 * @param change has passed {@link checkSettingsChange}
 * @throws QuorumError `permission_denied` if the public access block forbids it; `precondition_failed` if versioning or
 *   Object Lock cannot change in this way
 */
export function changeSettings(before: BucketSettings, change: BucketSettingsChange, bucket: string): BucketSettings {
  const documents = Object.entries({ ...before, ...change }).filter(([, document]) => document !== null);
  const after: BucketSettings = Object.fromEntries(documents);
  checkVersioningChange({ bucket, before, after });
  const block = after.publicAccessBlock;
  const isPolicyBlocked = block?.blockPublicPolicy && change.policy && isPolicyPublic(change.policy, bucket);
  if (isPolicyBlocked || (block?.blockPublicAcls && change.acl)) {
    throw denied(`the public access block of bucket ${bucket} forbids a public ${isPolicyBlocked ? "policy" : "ACL"}`);
  }
  return after;
}

/**
 * The rights needed to make a change. A caller that can open a bucket to others can also open it to itself, so it must
 * already have every right on the bucket. The same holds for lifecycle and notification rules, which delete files or
 * send their names elsewhere.
 */
export function rightsToChange(change: BucketSettingsChange): readonly Right[] {
  return actionsToChange(change).some((action) => actionNeeds[action] === "all") ? rights : ["admin"];
}

/**
 * Settings reveal key names and prefixes, so reading them needs `admin`, or `list` on the whole bucket (for backups).
 */
export function mayReadSettings(rules: readonly AccessRule[], bucket: string): boolean {
  return isAllowed(rules, { right: "admin", bucket }) || isAllowed(rules, { right: "list", bucket });
}

export function isPolicyPublic(policy: string, bucket: string): boolean {
  const grants = grantsOfPolicy(policy, bucket);
  if (grants) return grants.some(isPublicGrant);
  return compilePolicy(policy, { title: "the policy", bucket }).some(({ isPublic }) => isPublic);
}

export function isPublicAcl(name: unknown): name is PublicAcl {
  return publicAcls.some((acl) => acl === name);
}

/** In S3, the READ permission on a bucket allows listing it. */
const listActions: readonly PolicyAction[] = ["ListBucket", "ListBucketVersions", "GetBucketLocation"];
const writeActions: readonly PolicyAction[] = ["PutObject", "AbortMultipartUpload", "DeleteObject"];

/**
 * What the ACL and a basic policy allow, given the public access block.
 *
 * @param honorsAcls whether ACLs count if the bucket has no public access block
 */
export function grantsOf(
  { policy, acl, publicAccessBlock: block }: BucketSettings,
  { bucket, honorsAcls }: { readonly bucket: string; readonly honorsAcls: boolean },
): { readonly grants: readonly Grant[]; readonly honorsAcls: boolean } {
  const aclsApply = block ? !block.ignorePublicAcls : honorsAcls;
  const policyGrants = policy === undefined ? [] : (grantsOfPolicy(policy, bucket) ?? []);
  const grants = policyGrants.filter((grant) => !(block?.restrictPublicBuckets && isPublicGrant(grant)));
  if (acl && aclsApply) {
    const to = acl === "authenticated-read" ? "any key" : "everybody";
    const actions = acl === "public-read-write" ? [...listActions, ...writeActions] : listActions;
    grants.push(...actions.map((action): Grant => ({ to, action, paths: everyPath })));
  }
  return { grants, honorsAcls: aclsApply };
}

/** Whether `leadingSlash: "drop"` changes this key. One of nothing but slashes stays, or it would name its bucket. */
export function isSlashDropped(key: string): boolean {
  return /^\/+[^/]/.test(key);
}
