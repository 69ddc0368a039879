/** A site's policies, groups and keys, in a form that can be compared and copied. */
import type { AccessKeyInfo, ExportedAccessKey, QuorumFs } from "@quorumfs/client";
import {
  anonymousName,
  groupsOfUser,
  noPermissions,
  parseAccessRule,
  type Permissions,
  type PermissionsByTitle,
  QuorumError,
  sharedUsers,
} from "@quorumfs/core";
import { digestOf } from "../import/ledger.js";
import type { Destination } from "../stored-json.js";

export const anonymousTitle = `key ${anonymousName}`;

export interface Item {
  /** Such as `key alice`. */
  readonly title: string;
  readonly name: string;
  readonly permissions: Permissions;
  readonly hash: string;
  /** Equal at both sites if it is the same thing. */
  readonly identity: unknown;
  /** It belongs to one cluster, as operators do. */
  readonly isLocal: boolean;
  /** As its own site lists it. */
  readonly key?: AccessKeyInfo;
  /** A key with the policy that keeps it in the other site's buckets. */
  readonly isConfined?: boolean;
  /** For a key or a group: a hash of all that gives it rights, including the texts of its groups and policies. */
  readonly rights?: string;
  readonly copyTo: (cluster: QuorumFs, permissions: Permissions) => Promise<unknown>;
  readonly delete: () => Promise<unknown>;
}

interface ItemOptions extends Destination {
  /** The policies by which the two sites confine each other's users. They are left out everywhere. */
  readonly sitePolicies: readonly string[];
  /** Those whose source is the other site. */
  readonly buckets: readonly string[];
}

/** By title. Each comes after those that it may name. */
export async function itemsOf(options: ItemOptions): Promise<ReadonlyMap<string, Item>> {
  const { cluster, call, sitePolicies } = options;
  const { keys, access } = cluster;
  const isOrdinary = (policy: string) => !sitePolicies.includes(policy);
  const [listed, groups] = [await keys.list(call), await access.groups(call)];
  const policies = (await access.policies(call)).filter(({ name }) => isOrdinary(name));
  const users = listed.filter(({ name }) => name !== anonymousName);
  const shared = sharedUsers({
    keys: users.map((key) => ({ ...key, policies: key.policies?.filter(isOrdinary) ?? [] })),
    groups,
    policies,
  });
  const policyHashes = new Map(policies.map(({ name, policy }) => [name, digestOf(policy)]));
  const hashesOf = (names: readonly string[] = []) => names.map((name) => policyHashes.get(name));
  const groupHashes = new Map(groups.map((group) => [group.name, digestOf([group, hashesOf(group.policies)])]));
  // An export is recorded as an event, so it waits until a key has changed.
  let exported: Promise<readonly ExportedAccessKey[]> | undefined;

  const keyItem = (key: AccessKeyInfo): Item => {
    const offered = shared.keys.get(key.name) ?? key;
    const rights = rightsOf(offered);
    const pairs = key.pairs.map(({ accessKey, createdAt, expiresAt }) => ({
      accessKey,
      createdAtMs: createdAt.getTime(),
      expiresAtMs: expiresAt?.getTime() ?? 0,
    }));
    const groupRights = groupsOfUser(offered).map((name) => groupHashes.get(name));
    return {
      title: `key ${key.name}`,
      name: key.name,
      permissions: { ...noPermissions, ...rights, trust: offered.trust, enabled: offered.enabled, pairs },
      isConfined: key.policies?.every(isOrdinary) === false,
      hash: digestOf({ ...offered, ...rights, lastUsedAt: undefined }),
      identity: key.createdAt.getTime(),
      isLocal: !shared.keys.has(key.name),
      key,
      rights: digestOf([rights, offered.trust, hashesOf(rights.policies), groupRights]),
      async copyTo(to, permissions) {
        const copy = withPermissions(findExported(key, await (exported ??= keys.export(call))), permissions);
        await to.keys.import(copy, { ...call, replaces: true });
      },
      delete: () => keys.delete(key.name, call),
    };
  };
  const items: Item[] = [
    ...policies.map(({ name, policy }) => ({
      title: `policy ${name}`,
      name,
      permissions: { ...noPermissions, policy },
      hash: digestOf(policy),
      identity: policy,
      isLocal: !shared.policies.has(name),
      copyTo: (to: QuorumFs, permissions: Permissions) => to.access.setPolicy(name, permissions.policy, call),
      delete: () => access.deletePolicy(name, call),
    })),
    ...groups.map((group) => ({
      title: `group ${group.name}`,
      name: group.name,
      permissions: { ...noPermissions, allow: group.allow, policies: group.policies, enabled: !group.disabled },
      rights: digestOf(hashesOf(group.policies)),
      hash: digestOf(group),
      identity: digestOf([group.allow, group.policies]),
      isLocal: !shared.groups.has(group.name),
      copyTo: (to: QuorumFs, { allow, policies: names, enabled }: Permissions) =>
        to.access.setGroup(group.name, { allow, policies: names, disabled: !enabled }, call),
      delete: () => access.deleteGroup(group.name, call),
    })),
    ...users.toSorted((a, b) => Number(!b.parent) - Number(!a.parent)).map(keyItem),
    ...anonymousItems(listed, options),
  ];
  return new Map(items.map((item) => [item.title, item]));
}

/** The titles of these items, and of all the parents, groups and policies that they depend on. */
export function titlesUsedBy(items: readonly Pick<Item, "title">[], find: PermissionsByTitle): ReadonlySet<string> {
  const titles = new Set(items.map(({ title }) => title));
  // The loop also visits what it adds.
  for (const title of titles) {
    const permissions = find(title) ?? noPermissions;
    if (permissions.parent) titles.add(`key ${permissions.parent}`);
    for (const name of groupsOfUser(permissions)) titles.add(`group ${name}`);
    for (const name of permissions.policies) titles.add(`policy ${name}`);
  }
  return titles;
}

function rightsOf({ allow, groups = [], policies = [], parent = "", limit = "" }: AccessKeyInfo) {
  return { allow, groups, policies, parent, limit };
}

function findExported(key: AccessKeyInfo, exported: readonly ExportedAccessKey[]): ExportedAccessKey {
  const found = exported.find(({ name, createdAtMs }) => name === key.name && createdAtMs === key.createdAt.getTime());
  if (found) return found;
  throw new QuorumError({ code: "not_found", message: `key ${key.name} was deleted while it was copied` });
}

/** The rights are those that were checked, and not those of the export, which is a later answer. */
function withPermissions(exported: ExportedAccessKey, permissions: Permissions): ExportedAccessKey {
  const { name, createdAtMs, revokedAtMs, expiresAtMs, pairs, label, description } = exported;
  const { allow, groups, policies, parent, limit, enabled, trust } = permissions;
  return {
    ...{ name, createdAtMs, revokedAtMs, expiresAtMs, pairs, label, description },
    ...{ allow, groups, parent, limit, enabled },
    // A service account has the policies of its parent.
    policies: parent ? [] : policies,
    ...(trust && { trust: { ...trust, clientSecret: exported.trust?.clientSecret } }),
  };
}

/** The key `anonymous` can have no policy, so only its rules for the shared buckets travel. */
function anonymousItems(listed: readonly AccessKeyInfo[], { cluster, call, buckets }: ItemOptions): Item[] {
  const isShared = (rule: string) => buckets.includes(parseAccessRule(rule).bucket);
  const setRules = async ({ keys }: QuorumFs, rules: readonly string[]) => {
    const own = (await keys.list(call)).find(({ name }) => name === anonymousName);
    const allow = [...(own?.allow.filter((rule) => !isShared(rule)) ?? []), ...rules];
    if (allow.length === 0) await keys.delete(anonymousName, call);
    else await keys[own ? "set" : "create"](anonymousName, { ...call, allow });
  };
  const key = listed.find(({ name, enabled }) => name === anonymousName && enabled);
  const rules = key?.allow.filter(isShared) ?? [];
  const item = {
    title: anonymousTitle,
    name: anonymousName,
    permissions: { ...noPermissions, allow: rules },
    hash: digestOf(rules),
    identity: anonymousName,
    isLocal: false,
    copyTo: (to: QuorumFs) => setRules(to, rules),
    delete: () => setRules(cluster, []),
  };
  return rules.length > 0 ? [item] : [];
}
