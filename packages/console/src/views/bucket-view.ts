import type { BucketInfo, BucketUsage } from "@quorumfs/client";
import {
  anonymousName,
  type BucketSettings,
  everyBucket,
  fileOfPrefix,
  type Grant,
  grantsOf,
  isBasicPolicy,
  isPublicGrant,
  policyActions,
  publicRules,
  storedPrefixes,
} from "@quorumfs/core";
import type { BucketView, GrantView, KeyView, UsageView } from "../api/index.js";
import { quorumMeaning } from "./quorum-meaning.js";

export function bucketView(bucket: BucketInfo): BucketView {
  const { name, id, replicas, readQuorum, writeQuorum, durability, createdAt, audit, store } = bucket;
  return {
    name,
    id,
    replicas,
    readQuorum,
    writeQuorum,
    durability,
    createdAtMs: createdAt.getTime(),
    meaning: quorumMeaning({ replicas, read: readQuorum, write: writeQuorum }, durability),
    store: store ? { scheme: store.scheme, afterMs: store.afterMs } : null,
    versioning: bucket.versioning ?? null,
    hasLock: bucket.objectLock !== undefined,
    quotaBytes: bucket.quotaBytes ?? null,
    full: bucket.full ?? false,
    audit,
  };
}

export function usageView({ at, ...sizes }: BucketUsage): UsageView {
  return { atMs: at.getTime(), ...sizes };
}

/** The keys that have rules for a bucket, with only those rules. */
export function keysOfBucket(keys: readonly KeyView[], bucket: string): readonly KeyView[] {
  return keys
    .map((key) => ({ ...key, rules: key.rules.filter((rule) => [bucket, everyBucket].includes(rule.bucket)) }))
    .filter(({ rules }) => rules.length > 0);
}

/** What a bucket's settings, and the rules of the key `anonymous`, allow. */
export function grantViews(bucket: string, settings: BucketSettings, keys: readonly KeyView[]): readonly GrantView[] {
  const merged = new Map<string, GrantView>();
  for (const view of settingsGrants(bucket, settings)) {
    const id = JSON.stringify([view.to, view.isPublic, view.paths]);
    merged.set(id, { ...view, rights: [...new Set([...(merged.get(id)?.rights ?? []), ...view.rights])] });
  }
  if (settings.publicAccessBlock?.restrictPublicBuckets) return [...merged.values()];
  const anonymous = keysOfBucket(keys, bucket).find(({ name, state }) => name === anonymousName && state === "active");
  const anonymousGrants = (anonymous?.rules ?? []).map(({ rights, prefix }): GrantView => {
    return {
      to: "everybody",
      isPublic: true,
      rights,
      paths: storedPrefixes(prefix).map(pathOf),
      source: "key anonymous",
    };
  });
  return [...merged.values(), ...anonymousGrants];
}

/** Of a policy beyond the basic language, only the most that it allows to the public. */
function settingsGrants(bucket: string, settings: BucketSettings): readonly GrantView[] {
  // Without a public access block each gateway decides whether ACLs count, so assume that they do.
  const options = { bucket, honorsAcls: true, isPolicyForS3Only: false };
  if (settings.policy === undefined || isBasicPolicy(settings.policy, bucket)) {
    return grantsOf(settings, options).grants.map(grantView);
  }
  return publicRules(settings, bucket).map(({ rights, prefix }) => {
    return { to: "everybody", isPublic: true, rights, paths: [pathOf(prefix)], source: "policy or ACL" };
  });
}

function pathOf(prefix: string): string {
  return fileOfPrefix(prefix) ?? `${prefix}*`;
}

function grantView(grant: Grant): GrantView {
  const { to, action, paths } = grant;
  return {
    to: typeof to === "string" ? to : to.join(", "),
    isPublic: isPublicGrant(grant),
    rights: [policyActions[action]],
    paths: paths.map(({ text, isPrefix }) => (isPrefix ? `${text}*` : text)),
    source: "policy or ACL",
  };
}
