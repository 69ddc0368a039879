/**
 * A key's rules, groups and policies, and the statements of a bucket's policy, can come from several files and from
 * people. A file adds its own items to them, and takes away only those that it has given, and no other file gives.
 */
import { isDeepStrictEqual } from "node:util";
import type { BucketSettings } from "@quorumfs/client";
import {
  isCovered,
  isDenial,
  isForEverybody,
  refused,
  withoutPublicFolder,
  withPublicAccess,
  withStatements,
  type WrittenStatement,
  writtenStatements,
} from "@quorumfs/core";
import { publicActions } from "../options/bucket-options.js";
import type { DeclaredBucket } from "./buckets.js";

/** What a file has given to a bucket, a key or a group. Stored as JSON, so later releases must read it. */
export interface Given {
  readonly allow?: readonly string[] | undefined;
  readonly groups?: readonly string[] | undefined;
  readonly policies?: readonly string[] | undefined;
  /** The file declares the key with `enabled: false`, and so does not keep it working. */
  readonly isDisabled?: boolean | undefined;
  readonly acl?: string | undefined;
  /** The Allow statements of a bucket's `policy` and `public`. */
  readonly statements?: readonly WrittenStatement[] | undefined;
  readonly denials?: readonly WrittenStatement[] | undefined;
  /** 0.9.0 stored this in place of the statements of `public`. */
  readonly isPublic?: boolean | undefined;
  /** The id of the cluster at which the file was applied, if the replicator has brought this from there. */
  readonly fromSite?: string | undefined;
}

/** What the files have given to one thing. */
export interface Shares {
  /** Empty if this file has not declared it before. */
  readonly own: readonly Given[];
  readonly others: readonly (Given & { readonly file: string })[];
}

const listFields = ["allow", "groups", "policies"] as const;
type ListField = (typeof listFields)[number];
export type Lists = Pick<Given, ListField>;

/** What stays although the file does not declare it. */
export interface Leftovers {
  /** Items that no file has given, in the fields that this file has. */
  readonly undeclared: readonly string[];
  /** The other files that declare what has left this one. */
  readonly holders: readonly string[];
}

/** @returns the lists as they will be, the fields that change, and the {@link Leftovers} */
export function mergedLists(declared: Lists, present: Lists, { own, others }: Shares, prune: boolean) {
  const undeclared: string[] = [];
  const merged = (field: ListField): string[] => {
    const isIn = (some: readonly Lists[], item: string) => some.some((lists) => lists[field]?.includes(item));
    const staying = (present[field] ?? []).filter((item) => isIn(others, item) || !(prune || isIn(own, item)));
    if (declared[field]) undeclared.push(...staying.filter((item) => !isIn([declared, ...others], item)));
    return [...new Set([...(declared[field] ?? []), ...staying])];
  };
  const lists = { allow: merged("allow"), groups: merged("groups"), policies: merged("policies") };
  const changed = listFields.filter((field) => !isDeepStrictEqual(new Set(lists[field]), new Set(present[field])));
  const hasLeft = (field: ListField, item: string) =>
    own.some((given) => given[field]?.includes(item)) && !declared[field]?.includes(item);
  const holders = others
    .filter((other) => listFields.some((field) => other[field]?.some((item) => hasLeft(field, item))))
    .map(({ file }) => file);
  return { lists, changed, undeclared, holders };
}

type BucketAccess = Pick<DeclaredBucket, "name" | "access" | "settings">;

export function opensBucket({ access, settings: { acl, policy } }: BucketAccess): boolean {
  return access === "read" || access === "list" || Boolean(acl ?? policy);
}

/** The policy that a bucket's `policy` and `public` stand for. */
function declaredPolicy({ name, access, settings }: BucketAccess): string | undefined {
  const policy = settings.policy ?? undefined;
  return access ? withPublicAccess(policy, { bucket: name, actions: publicActions[access], prefixes: [""] }) : policy;
}

export function givenToBucket(bucket: BucketAccess): Given {
  const all = writtenStatements(declaredPolicy(bucket));
  const statements = all.filter((one) => !isDenial(one));
  return { acl: bucket.settings.acl ?? undefined, statements, denials: all.filter(isDenial) };
}

/**
 * A bucket's policy and ACL as they will be, and the {@link Leftovers}.
 *
 * @throws QuorumError `precondition_failed` if the file would close what another file opens
 */
export function mergedAccess(bucket: BucketAccess, before: BucketSettings, { own, others }: Shares, prune: boolean) {
  const { name, access, settings } = bucket;
  const has = (some: readonly WrittenStatement[], one: WrittenStatement) =>
    some.some((other) => isDeepStrictEqual(one, other));
  const allPublic = writtenStatements(declaredPolicy({ name, access: "list", settings: {} }));
  const allowedBy = ({ statements = [], isPublic }: Given) => [...statements, ...(isPublic ? allPublic : [])];
  const text = declaredPolicy(bucket);
  const [declared, present] = [writtenStatements(text), writtenStatements(before.policy)];
  const isInForce = (one: WrittenStatement) => has(present, one) || isCovered(one, present);
  const isClosed = (one: WrittenStatement) => settings.policy === null || (access === "none" && isForEverybody(one));
  const heldBy = (given: Given) => [...allowedBy(given), ...(given.denials ?? [])].filter(isInForce);
  const held = others.flatMap(heldBy);

  const aclHolder = others.find(({ acl }) => acl !== undefined && acl === before.acl);
  const endsAcl = access === "none" || (!aclHolder && (prune || own.some(({ acl }) => acl === before.acl)));
  const { acl = endsAcl ? null : (before.acl ?? null) } = settings;
  const opponent = (acl !== before.acl && aclHolder) || others.find((other) => heldBy(other).some(isClosed));
  if (opponent) throw refused(`the file ${opponent.file} declares access to ${name}; remove it there first`);

  // A Deny gives nothing, so it goes only when it leaves a policy that the file still has.
  const given = own.flatMap((one) => [...allowedBy(one), ...((settings.policy && one.denials) || [])]);
  const claimed = [...declared, ...held];
  const rest = present.filter((one) => !prune && !isClosed(one) && !has([...given, ...claimed], one));
  // Tools such as mc rewrite a policy, and merge the statements for everybody.
  const isMerged = allPublic.some((one) => has(given, one) && !has(claimed, one) && isCovered(one, rest));
  const byHand = isMerged ? withoutPublicFolder(rest, { bucket: name, prefix: "" }) : rest;
  const after = [...claimed, ...byHand];
  const isAll = (some: readonly WrittenStatement[]) =>
    after.every((one) => has(some, one)) && some.every((one) => has(after, one));
  const merged = after.length > 0 ? withStatements(text ?? before.policy, after) : undefined;
  const isUntouched = isAll(present) && (after.length > 0 || !(prune || settings.policy === null));
  const policy = settings.policy && isAll(declared) ? text : isUntouched ? before.policy : merged;

  const undeclared = [
    ...byHand.filter((one) => settings.policy ?? (access && isForEverybody(one))).map((one) => JSON.stringify(one)),
    ...(access && acl && !settings.acl && !aclHolder ? [`the ACL ${acl}`] : []),
  ];
  const keepsAcl = !settings.acl && own.some((one) => one.acl === acl);
  const holders = others
    .filter(
      (other) => (keepsAcl && other.acl === acl) || heldBy(other).some((one) => has(given, one) && !has(declared, one)),
    )
    .map(({ file }) => file);
  return { settings: { policy: policy ?? null, acl }, undeclared, holders };
}
