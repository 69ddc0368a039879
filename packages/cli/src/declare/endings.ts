/**
 * Ends the access that an earlier run of a file has given, and that has left the file. What others have given stays,
 * and no bucket is deleted.
 */
import { anonymousName, groupsOfUser } from "@quorumfs/core";
import { type DeclaredBucket, opensBucket } from "./buckets.js";
import { resultingGroup } from "./documents.js";
import { remainingLists } from "./given.js";
import type { Declaration } from "./sections.js";
import { type DeclaredKey, isInternalKey, resultingGrants } from "./keys.js";
import { type CurrentAccess, mightOperate } from "./references.js";
import type { EarlierGrant } from "./step.js";

/** A grant that has left the file, but cannot end. */
export interface Kept {
  readonly kind: string;
  readonly name: string;
  readonly reason: string;
  /** A later run has to end it. */
  readonly isOwed: boolean;
}

type Obstacle = Pick<Kept, "reason" | "isOwed"> | undefined;

export interface Endings {
  /** The file, with the changes that take its earlier grants away from what goes on existing. */
  readonly declaration: Declaration;
  /** The buckets that the file has opened, and no longer declares. */
  readonly closed: readonly DeclaredBucket[];
  /** The names of what is to be deleted. */
  readonly deleted: Readonly<Record<"keys" | "groups" | "policies", readonly string[]>>;
  readonly kept: readonly Kept[];
}

interface Circumstances {
  readonly earlier: readonly EarlierGrant[];
  readonly present: CurrentAccess;
  /** The caller's key, and its user. */
  readonly callers: readonly string[];
  readonly prune: boolean;
}

export function planEndings(file: Declaration, { earlier, present, callers, prune }: Circumstances): Endings {
  const kept: Kept[] = [];
  const declaredKeys = [...(file.keys?.items ?? []), ...(file.roles?.items ?? [])];
  const givenTo = (kinds: readonly string[], name: string) =>
    earlier.find((one) => kinds.includes(one.kind) && one.name === name);
  /** Those of these kinds that have left the file, unless another file or an obstacle holds them. */
  const ending = (
    kinds: readonly string[],
    declared: readonly { readonly name: string }[] = [],
    obstacleTo: (grant: EarlierGrant) => Obstacle = () => undefined,
  ) =>
    earlier.filter((grant) => {
      if (!kinds.includes(grant.kind) || declared.some(({ name }) => name === grant.name)) return false;
      const { kind, name, alsoIn } = grant;
      const obstacle =
        alsoIn === undefined ? obstacleTo(grant) : { reason: `${alsoIn} declares it too`, isOwed: false };
      if (obstacle) kept.push({ kind, name, ...obstacle });
      return !obstacle;
    });

  const withEndedLists = (declared: DeclaredKey): DeclaredKey => {
    const key = named(present.keys, declared.name);
    const given = prune ? undefined : givenTo(["key", "role"], declared.name)?.given;
    const { allow = declared.allow, ...lists } = remainingLists(
      { ...declared.grants, allow: declared.allow },
      given,
      key ?? {},
    );
    return { ...declared, allow, grants: { ...declared.grants, ...lists } };
  };
  const endedKeys = ending(["key", "role"], declaredKeys, (grant) => obstacleToDeleting(grant, present, callers));
  // All files and people share the key `anonymous`, so it loses only this file's rules.
  const anonymous = named(endedKeys, anonymousName);
  const { allow: publicRules = [] } = remainingLists({}, anonymous?.given, named(present.keys, anonymousName) ?? {});
  const narrowed: DeclaredKey[] =
    publicRules.length > 0
      ? [{ entry: file.root, name: anonymousName, allow: publicRules, grants: {}, enabled: undefined }]
      : [];
  const endedUsers = endedKeys.map(({ name }) => name).filter((name) => !named(narrowed, name));
  // The cluster would delete a user's service accounts silently.
  const deletedKeys = present.keys
    .filter(
      ({ name, parent = "" }) =>
        endedUsers.includes(name) || (endedUsers.includes(parent) && !named(declaredKeys, name)),
    )
    .map(({ name }) => name);
  const keys = [...(file.keys?.items ?? []).map(withEndedLists), ...(prune && file.keys ? [] : narrowed)];
  const roles = (file.roles?.items ?? []).map(withEndedLists);
  const groups = (file.groups?.items ?? []).map((group) => {
    const given = prune ? undefined : givenTo(["group"], group.name)?.given;
    return { ...group, ...remainingLists(group, given, named(present.groups, group.name) ?? {}) };
  });

  const keysAfter = [
    ...present.keys.filter(({ name }) => !deletedKeys.includes(name) && !named(declaredKeys, name)),
    ...[...keys, ...roles].map((key) => ({
      name: key.name,
      ...resultingGrants(key, named(present.keys, key.name), prune),
    })),
  ];
  const neededBy = (holder: { readonly name: string } | undefined) =>
    holder && { reason: `${holder.name} still has it`, isOwed: true };
  const deletedGroups = ending(["group"], groups, ({ name }) =>
    neededBy(keysAfter.find((key) => groupsOfUser(key).includes(name))),
  ).map(({ name }) => name);
  const groupsAfter = [
    ...present.groups.filter(({ name }) => !deletedGroups.includes(name) && !named(groups, name)),
    ...groups.map((group) => resultingGroup(group, named(present.groups, group.name), prune)),
  ];
  const deletedPolicies = ending(["policy"], file.policies?.items, ({ name }) =>
    neededBy([...keysAfter, ...groupsAfter].find(({ policies }) => policies?.includes(name))),
  ).map(({ name }) => name);

  const declaredBuckets = (file.buckets?.items ?? []).map((bucket) => {
    const grant = givenTo(["bucket"], bucket.name);
    return grant?.alsoIn === undefined ? { ...bucket, given: grant?.given } : bucket;
  });
  const opening = declaredBuckets.filter(({ given }) => given).concat((file.buckets?.items ?? []).filter(opensBucket));
  const closed = ending(["bucket"], opening).map(({ name, given }) => ({ ...untouchedBucket(file, name), given }));

  const section = <Item>(items: readonly Item[], before: { readonly entry: Declaration["root"] } | undefined) =>
    before || items.length > 0 ? { entry: before?.entry ?? file.root, items } : undefined;
  return {
    declaration: {
      ...file,
      buckets: section(declaredBuckets, file.buckets),
      keys: section(keys, file.keys),
      roles: section(roles, file.roles),
      groups: section(groups, file.groups),
    },
    closed,
    deleted: { keys: deletedKeys, groups: deletedGroups, policies: deletedPolicies },
    kept,
  };
}

function obstacleToDeleting(
  { name, given }: EarlierGrant,
  present: CurrentAccess,
  callers: readonly string[],
): Obstacle {
  const key = named(present.keys, name);
  if (callers.includes(name)) return { reason: "you are logged in with it", isOwed: given.isCreator === true };
  // An export lists the administrators too, and nobody means to delete them by leaving them out.
  const isSpared = key && (isInternalKey(key) || (!given.isCreator && mightOperate(key, present)));
  return isSpared
    ? { reason: "it can operate the cluster, and the file has not created it", isOwed: false }
    : undefined;
}

function untouchedBucket({ root: entry }: Declaration, name: string): DeclaredBucket {
  const unset = { store: undefined, audit: undefined, feedKeepMs: undefined, access: undefined };
  return { entry, name, fields: {}, creation: {}, settings: {}, ...unset };
}

function named<Item extends { readonly name: string }>(items: readonly Item[], name: string): Item | undefined {
  return items.find((item) => item.name === name);
}
