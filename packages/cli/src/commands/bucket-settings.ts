import type { BucketSettings, BucketSettingsChange, BucketSettingsInfo, CorsRule } from "@quorumfs/client";
import {
  enforcedPolicy,
  formatAccessRule,
  type Grant,
  grantsOf,
  invalidArgument,
  isBasicPolicy,
  isBucketEncryption,
  openedCopy,
  parseAccessRule,
  publicAccessBlock,
  publicAcls,
  publicFoldersChange,
  publicRules,
  type SettingKind,
  storedPrefixes,
  withPublicAccess,
  writtenAccessRules,
  writtenAllow,
} from "@quorumfs/core";
import { gatewaysOf, websiteAddressText } from "@quorumfs/diagnostics";
import { readText } from "../adapters/read-text.js";
import { command } from "../command.js";
import { type Context, operationOptions } from "../context.js";
import { splitPair } from "../options/grant-options.js";
import { protectionFacts, protectionOf, protectionOptions, publicActions } from "../options/bucket-options.js";
import { storeChangeOf, storeFacts, storeOptions } from "../options/store-options.js";
import { websiteLines, websiteOf, websiteOptions } from "../options/website-options.js";
import { printable } from "../output/wording.js";
import { confirmStore } from "./bucket-store.js";
import { scheduleText } from "./snapshot-schedule.js";

const text = { type: "string", requiresArg: true } as const;

/** What the flags make of each setting: `null` removes it, and `undefined` leaves it as it is. */
type FlagChanges = { [Kind in SettingKind]: BucketSettingsChange[Kind] };
type Fact = readonly [label: string, values: readonly string[]];

export const set = command({
  names: ["set"],
  completes: ["bucket"],
  operands: "<name>",
  shape: "NAME",
  describe:
    "Change a bucket's erasure coding, versioning, Object Lock, quota, public access, policy, CORS, website or tags",
  details:
    "The policy applies to every request; ACLs and CORS only to those through S3 gateways. What you do not name stays as it is.",
  options: {
    ...storeOptions,
    ...protectionOptions,
    public: {
      choices: ["none", "read", "list"] as const,
      describe: "What everybody may do: nothing, read files, or read and list them; replaces earlier public access",
      requiresArg: true,
    },
    "add-public": {
      choices: ["read", "list"] as const,
      describe: "Like --public for each --prefix, but all else that is public stays so",
      requiresArg: true,
    },
    "remove-public": { type: "boolean", describe: "Close each --prefix; all else that is public stays so" },
    prefix: {
      ...text,
      array: true,
      describe: "Limit public access to this file or folder, or with a * at its end, to a prefix; repeatable",
    },
    policy: { ...text, describe: "File with an S3 bucket policy, - for standard input, or none" },
    open: { type: "boolean", describe: "Open a copy that `backup restore` has closed; the rest of its policy stays" },
    acl: {
      choices: ["private", ...publicAcls] as const,
      describe: "The bucket's own canned ACL; see --public-acls",
      requiresArg: true,
    },
    "public-acls": {
      choices: ["ignore", "honor"] as const,
      describe: "Whether ACLs such as public-read open anything",
      requiresArg: true,
    },
    "block-public": {
      choices: ["on", "off"] as const,
      describe:
        "on: public policies and ACLs are refused, and open nothing, nor does the key anonymous; off: remove the public access block",
      requiresArg: true,
    },
    "cors-origin": {
      ...text,
      array: true,
      describe: "Origin of web pages that may use the bucket, or default; repeatable",
    },
    encryption: {
      ...text,
      describe: "For writes that ask for none: AES256, aws:kms, aws:kms:KEY, or none",
    },
    "leading-slash": {
      choices: ["drop", "keep"] as const,
      describe: "drop: gateways take the key /a/b for a/b, as MinIO does",
      requiresArg: true,
    },
    "policy-meaning": {
      choices: ["minio", "aws"] as const,
      describe: "minio: a policy that is saved through S3 from now on applies only to callers without a key",
      requiresArg: true,
    },
    ...websiteOptions,
    tag: { ...text, array: true, describe: "Set a tag, as KEY=VALUE; repeatable" },
    untag: { ...text, array: true, describe: "Remove the tag with this key; repeatable" },
  },
  canBeSilent: true,
  examples: [
    ["$0 bucket set media --store 4+2", "Large files take 1.5 times their size; also converts those that exist"],
    ["$0 bucket set docs --versioning on --quota 500GiB", "Keep older versions, up to this total size"],
    ["$0 bucket set site --public read", "Everybody can download its files from a gateway"],
    ["$0 bucket set site --public read --website", "And browse them, on a gateway's --website-port"],
    ["$0 bucket set app --public read --prefix avatars/", "Only those below avatars/"],
    ["$0 bucket set app --add-public read --prefix logos/", "And those below logos/"],
    ["$0 bucket set app --remove-public --prefix avatars/", "No longer those below avatars/"],
    ["$0 bucket set media --public-acls honor", "Objects that were uploaded as public-read are public"],
    ["$0 bucket set site --public none", "Close it again"],
  ],
  async run({ operands: [name = ""], values }, context) {
    const { public: access, prefix: prefixes, policy: file, tag = [], untag = [] } = values;
    const {
      "public-acls": acls,
      "block-public": block,
      "cors-origin": origins,
      "leading-slash": slash,
      "policy-meaning": meaning,
      acl,
      encryption,
    } = values;
    if (encryption !== undefined && encryption !== "none" && !isBucketEncryption(encryption))
      throw invalidArgument("--encryption takes AES256, aws:kms, aws:kms:KEY or none");
    const folders = foldersOf(values);
    if (prefixes && !folders && (access ?? "none") === "none")
      throw invalidArgument("--prefix needs --public read, --public list, --add-public or --remove-public");
    // That is what an unset variable leaves, and it would open the whole bucket.
    if (prefixes?.includes("")) throw invalidArgument("--prefix is empty; for the whole bucket, leave it out");
    if (block === "on" && acls === "honor") throw invalidArgument("--block-public on contradicts --public-acls honor");
    const store = storeChangeOf(values);
    const cluster = await context.cluster();
    const currentInfo = await cluster.buckets.settings(name, operationOptions(context));
    const { revision, settings } = currentInfo;
    const { versioning, objectLock, quotaBytes } = protectionOf(values);
    const change: FlagChanges = {
      versioning,
      objectLock,
      quotaBytes,
      policy: file === undefined ? undefined : file === "none" ? null : await readText(file, context.terminal),
      acl: acl === "private" ? null : acl,
      publicAccessBlock: block && (block === "on" ? publicAccessBlock(true) : null),
      cors: origins && (origins.includes("default") ? null : [corsRuleFor(origins)]),
      encryption: encryption === "none" ? null : encryption,
      tags: tag.length + untag.length > 0 ? changedTags(settings.tags, { tag, untag }) : undefined,
      leadingSlash: slash === "keep" ? null : slash,
      policyMeaning: meaning === "aws" ? null : meaning,
      website: websiteOf(values, settings.website),
      // These have the commands `lifecycle`, `notify` and `snapshot schedule`.
      lifecycle: undefined,
      notifications: undefined,
      snapshotSchedule: undefined,
    };
    if (values.open && file === undefined) change.policy = openedCopy(settings.policy) ?? null;
    if (access !== undefined) {
      const policy = change.policy === undefined ? settings.policy : (change.policy ?? undefined);
      const publicAccess = { bucket: name, actions: publicActions[access], prefixes: prefixes ?? [""] };
      change.policy = withPublicAccess(policy, publicAccess) ?? null;
      if (settings.acl) change.acl ??= null;
    }
    if (folders) Object.assign(change, publicFoldersChange(settings, name, folders));
    // Single files may have public ACLs, so `--public none` also makes the bucket ignore those.
    if (acls !== undefined || access === "none") {
      const base = (block === undefined ? settings : change).publicAccessBlock ?? publicAccessBlock(false);
      const honors = acls === "honor";
      change.publicAccessBlock = { ...base, ignorePublicAcls: !honors, ...(honors && { blockPublicAcls: false }) };
    }
    const named = Object.entries(change).filter(([, document]) => document !== undefined);
    const hasSettings = named.length > 0;
    if (!hasSettings && !store) throw invalidArgument("name a setting to change, such as --public read");
    if (store) await confirmStore(context, { name, change: store, yes: values.yes });
    const options = { ...operationOptions(context), ifRevision: revision };
    const updatedInfo = hasSettings
      ? await cluster.buckets.setSettings(name, Object.fromEntries(named), options)
      : currentInfo;
    if (access === "none") await cluster.keys.removeAnonymousRules(name, operationOptions(context));
    if (store) await cluster.buckets.setStore(name, store, operationOptions(context));
    if (change.encryption && !(change.encryption === "AES256" && cluster.buckets.areEncrypted()))
      context.printer.note(`${name} now takes only encrypted content; the gateways and SuperNodes need the key`);
    if (access === "read" || access === "list") {
      const closed = closedRules(name, { before: settings, after: updatedInfo.settings }).join(" ");
      if (closed) context.printer.note(`No longer public: ${closed}. To add a folder to the others, use --add-public.`);
    }
    if (values["remove-public"])
      await noteStillPublic(context, name, { ...updatedInfo, prefixes: (prefixes ?? []).flatMap(storedPrefixes) });
    await print(context, name, updatedInfo);
  },
});

/** Folders within a closed one have rules of their own, and so may the key `anonymous`. */
async function noteStillPublic(
  context: Context,
  bucket: string,
  { settings, prefixes }: { readonly settings: BucketSettings; readonly prefixes: readonly string[] },
): Promise<void> {
  const { keys } = await context.cluster();
  const ofKey = await keys.removeAnonymousRules(bucket, { ...operationOptions(context), dryRun: true });
  const overlapping = [
    ...publicRules(settings, bucket),
    ...(settings.publicAccessBlock?.restrictPublicBuckets ? [] : ofKey).map(parseAccessRule),
  ].filter((rule) => prefixes.some((prefix) => prefix.startsWith(rule.prefix) || rule.prefix.startsWith(prefix)));
  const open = writtenAccessRules(overlapping).map(formatAccessRule);
  if (open.length > 0) context.printer.note(`Still public: ${open.join(" ")}. --public none closes everything.`);
}

/** @returns what `--add-public` or `--remove-public` asks for, or undefined without them */
function foldersOf(values: {
  readonly "add-public"?: "read" | "list" | undefined;
  readonly "remove-public"?: boolean | undefined;
  readonly public?: string | undefined;
  readonly policy?: string | undefined;
  readonly acl?: string | undefined;
  readonly prefix?: readonly string[] | undefined;
}) {
  const { "add-public": access, "remove-public": removes, prefix: prefixes } = values;
  if (access === undefined && !removes) return undefined;
  const flag = removes ? "--remove-public" : "--add-public";
  if ([access, removes, values.public, values.policy, values.acl].filter(Boolean).length > 1)
    throw invalidArgument("--add-public and --remove-public go neither together, nor with --public, --policy or --acl");
  if (!prefixes || prefixes.some((prefix) => prefix === "" || prefix === "*"))
    throw invalidArgument(`${flag} needs --prefix; for the bucket, use --public`);
  return prefixes.map((prefix) => ({ prefix, actions: publicActions[access ?? "none"] }));
}

/** What the public could do before, and no longer can. */
function closedRules(bucket: string, settings: Readonly<Record<"before" | "after", BucketSettings>>): string[] {
  const open = publicRules(settings.after, bucket);
  const closed = publicRules(settings.before, bucket).flatMap((rule) => {
    const covering = open.filter(({ prefix }) => rule.prefix.startsWith(prefix));
    const rights = rule.rights.filter((right) => !covering.some((one) => one.rights.includes(right)));
    return rights.length > 0 ? { ...rule, rights } : [];
  });
  return writtenAccessRules(closed).map(formatAccessRule);
}

function corsRuleFor(origins: readonly string[]): CorsRule {
  const invalidOrigin = origins.find((origin) => origin !== "*" && !/^[a-z][a-z\d+.-]*:\/\/[^/]+$/.test(origin));
  if (invalidOrigin !== undefined) {
    throw invalidArgument(
      `origin ${JSON.stringify(invalidOrigin)} is not valid; write it like https://app.example.com, or *`,
    );
  }
  return { origins, methods: ["GET", "HEAD", "PUT", "POST", "DELETE"], headers: ["*"], exposeHeaders: ["*", "ETag"] };
}

function changedTags(
  before: BucketSettings["tags"],
  { tag, untag }: Readonly<Record<"tag" | "untag", readonly string[]>>,
): Record<string, string> | null {
  const tags = new Map(Object.entries(before ?? {}));
  for (const key of untag) tags.delete(key);
  for (const pair of tag) tags.set(...parseTag(pair));
  return tags.size === 0 ? null : Object.fromEntries(tags);
}

export function parseTag(pair: string): [key: string, value: string] {
  return splitPair(pair, { at: "first", usage: "--tag as KEY=VALUE" });
}

export const settings = command({
  names: ["settings"],
  completes: ["bucket"],
  operands: "<name>",
  shape: "NAME",
  describe: "Show what a bucket's policy and ACL allow, and its other settings",
  options: {},
  examples: [
    ["$0 bucket settings site", "Who has access, besides the keys whose own rules cover it"],
    ["$0 bucket settings site -o json", "The documents themselves"],
  ],
  async run({ operands: [name = ""] }, context) {
    const cluster = await context.cluster();
    await print(context, name, await cluster.buckets.settings(name, operationOptions(context)));
  },
});

async function print(context: Context, name: string, info: BucketSettingsInfo): Promise<void> {
  const cluster = await context.cluster();
  const { buckets, keys } = cluster;
  const { website } = info.settings;
  const siteAddress = website && websiteAddressText(name, await gatewaysOf(cluster, operationOptions(context)));
  const bucket = await buckets.info(name, operationOptions(context));
  const anonymousRules = await keys.removeAnonymousRules(name, { ...operationOptions(context), dryRun: true });
  const { policy, ...withoutPolicy } = info.settings;
  const { acl, publicAccessBlock: block, cors, tags = {} } = withoutPolicy;
  // A basic policy has a short form. Of any other, the statements are shown as they are.
  const isBasic = policy === undefined || isBasicPolicy(policy, name);
  // The `honorsAcls` passed in is only the default for a bucket without a public access block.
  const { grants, honorsAcls } = grantsOf(isBasic ? info.settings : withoutPolicy, { bucket: name, honorsAcls: false });
  const statements = isBasic ? [] : enforcedPolicy(name, policy, block?.restrictPublicBuckets);
  const textsOf = (effect: "Allow" | "Deny") => statements.flatMap((one) => (one.effect === effect ? one.text : []));
  const blockFlags = Object.entries(block ?? {}).flatMap(([flag, isOn]) => (isOn ? [flag] : []));
  const aclStatus = honorsAcls ? "honored" : block ? "ignored" : "ignored, except by gateways with --public-acls honor";
  const allowed = [
    ...textsOf("Allow"),
    ...grants.map(grantText),
    ...writtenAllow(block?.restrictPublicBuckets ? [] : anonymousRules).map(
      (rule) => `everybody, by key anonymous: ${rule}`,
    ),
  ];
  const policyFacts: Fact[] = [
    ["denies", textsOf("Deny")],
    ["policy", policy && !info.isPolicyEnforced ? ["counts for S3 only, until it is saved again with --policy"] : []],
  ];
  const isBlocked = policy && block?.restrictPublicBuckets;
  const asFact = ([label, value]: readonly [string, string]): Fact => [label, [value]];
  const protection = protectionFacts(bucket);
  const facts: Record<SettingKind | "store", readonly Fact[]> = {
    policy: [
      ["allows", allowed.length > 0 ? allowed : [isBlocked ? "nothing: the policy is blocked" : "nothing"]],
      ...policyFacts.filter(([, values]) => values.length > 0),
    ],
    acl: [["ACLs", [`${aclStatus}; the bucket's own is ${acl ?? "private"}`]]],
    publicAccessBlock: [["public block", blockFlags.length > 0 ? [blockFlags.join(", ")] : []]],
    cors: [["CORS", cors?.map(({ methods, origins }) => `${methods.join(", ")} from ${origins.join(", ")}`) ?? []]],
    encryption: [["encryption", info.settings.encryption ? [`${info.settings.encryption} for every write`] : []]],
    tags: [["tags", Object.entries(tags).map(([key, value]) => `${key}=${value}`)]],
    store: storeFacts(bucket).map(asFact),
    versioning: [asFact(protection.versioning)],
    objectLock: [asFact(protection.objectLock)],
    quotaBytes: [asFact(protection.quotaBytes)],
    lifecycle: [["lifecycle", info.settings.lifecycle ? [`see \`quorumfs lifecycle list ${name}\``] : []]],
    notifications: [["notifications", info.settings.notifications ? [`see \`quorumfs notify list ${name}\``] : []]],
    policyMeaning: info.settings.policyMeaning ? [["policy meaning", ["as in MinIO, if saved through S3"]]] : [],
    leadingSlash: info.settings.leadingSlash ? [["leading slash", ["dropped from the keys of S3 requests"]]] : [],
    website: website ? [["website", websiteLines(website).concat(siteAddress ?? [])]] : [],
    snapshotSchedule: info.settings.snapshotSchedule
      ? [["snapshots", [scheduleText(info.settings.snapshotSchedule)]]]
      : [],
  };
  const lines = Object.values(facts)
    .flat()
    .flatMap(([label, values]) =>
      (values.length > 0 ? values : ["none"]).map(
        (value, index) => `  ${(index === 0 ? label : "").padEnd(13)} ${printable(value)}`,
      ),
    );
  return context.printer.one({ name, ...info, full: bucket.full, store: bucket.store }, [name, ...lines].join("\n"));
}

function grantText({ to, action, paths }: Grant): string {
  const where = paths.map((path) => (path.isPrefix ? `${path.text}*` : JSON.stringify(path.text))).join(", ");
  return `${typeof to === "string" ? to : `key ${to.join(", ")}`}: ${action} ${where}`;
}
