/**
 * Which users two sites share. Each site learns the secrets of these, so none of them may administer a cluster. The
 * source asks this before it hands them out, and the copy asks again, since it does not trust the source.
 */
import { minioPolicies, toMinioPolicy } from "../policy/minio-policies.js";
import { compileStoredPolicy } from "../policy/policy.js";
import { formatAccessRule, isAllowedInCluster, parseAccessRule } from "./access-rule.js";

/** The key with which that cluster reads this one. */
export function siteKeyName(clusterId: string): string {
  return `site-${clusterId.slice(0, 16)}`;
}

/** The name tells even where the key's record has no mark. */
export function isGatewayKeyName(name: string): boolean {
  return /^gateway-[\da-f]{16}$/.test(name);
}

export function isSiteKeyName(name: string): boolean {
  return /^site-[\da-f]{16}$/.test(name);
}

/** The policy that confines the users who came from that site to its buckets. */
export function sitePolicyName(site: string): string {
  return `from-site-${site}`;
}

/** The file in which a site notes the users that it has got from that cluster. */
export function siteLedgerName(clusterId: string): string {
  return `.site-progress/users/${clusterId}`;
}

interface Rights {
  readonly name: string;
  readonly allow: readonly string[];
  readonly policies?: readonly string[];
}

interface User extends Rights {
  readonly enabled: boolean;
  readonly pairs: readonly unknown[];
  readonly groups?: readonly string[];
  readonly parent?: string;
  readonly limit?: string;
  readonly trust?: { readonly groupByClaim: Readonly<Record<string, string>> } | undefined;
  readonly expiresAt?: unknown;
  readonly isGateway?: boolean;
}

interface Users<Key> {
  readonly keys: readonly Key[];
  readonly groups: readonly Rights[];
  readonly policies: readonly { readonly name: string; readonly policy: string }[];
}

/** By name. */
interface SharedUsers<Key> {
  readonly keys: ReadonlyMap<string, Key>;
  readonly groups: ReadonlySet<string>;
  readonly policies: ReadonlySet<string>;
}

/** An operator's service account whose limit keeps it from administering is shared as a key with rights of its own. */
export function sharedUsers<Key extends User>(all: Users<Key>): SharedUsers<Key> {
  const policies = new Set(all.policies.filter(({ policy }) => !administers(policy)).map(({ name }) => name));
  const hasPlainRights = ({ allow, policies: names = [] }: Rights) =>
    !isAllowedInCluster(allow.map(parseAccessRule), "operate") && names.every((name) => policies.has(name));
  const groups = new Set(all.groups.filter(hasPlainRights).map(({ name }) => name));
  const hasPlainGroups = (key: User) => groupsOfUser(key).every((name) => groups.has(name));
  const isShared = (key: User) => !isOfMachine(key) && hasPlainRights(key) && hasPlainGroups(key);
  const consoleAdmins = all.policies.filter(({ policy }) => isConsoleAdmin(policy)).map(({ name }) => name);

  function withoutParent(account: Key, parent: User): Key | undefined {
    if (!account.limit || administers(account.limit)) return undefined;
    const { groups: parentsGroups = [], policies: parentsPolicies = [] } = parent;
    const kept = parentsPolicies.filter((name) => !consoleAdmins.includes(name));
    const allow = [...parent.allow.flatMap(inBucketsOnly), ...(kept.length < parentsPolicies.length ? allBuckets : [])];
    const enabled = account.enabled && parent.enabled && parent.pairs.length > 0;
    const key = { ...account, parent: "", allow: [...new Set(allow)], groups: parentsGroups, policies: kept, enabled };
    // It must not be able to do more than at its own site.
    return isShared(key) && !isOfMachine(parent) && !parent.limit && !parent.expiresAt ? key : undefined;
  }

  const byName = new Map(all.keys.map((key) => [key.name, key]));
  const keys = all.keys.filter(isShared).flatMap((key) => {
    if (!key.parent) return [key];
    const parent = byName.get(key.parent);
    if (!parent || parent.parent) return [];
    return isShared(parent) ? [key] : (withoutParent(key, parent) ?? []);
  });
  return { keys: new Map(keys.map((key) => [key.name, key])), groups, policies };
}

/** For a role, also those that its sessions can have. */
export function groupsOfUser({ groups = [], trust }: Pick<User, "groups" | "trust">): readonly string[] {
  return [...groups, ...Object.values(trust?.groupByClaim ?? {})];
}

const allBuckets = ["all:*", "bypass:*"];

function inBucketsOnly(text: string): readonly string[] {
  const rule = parseAccessRule(text);
  const rights = rule.rights.filter((right) => right !== "operate" && right !== "observe");
  return rights.length > 0 ? [formatAccessRule({ ...rule, rights })] : [];
}

function isOfMachine({ name, isGateway }: User): boolean {
  return isGateway === true || isSiteKeyName(name) || isGatewayKeyName(name);
}

function administers(policy: string): boolean {
  return compileStoredPolicy(policy, { title: "the policy" }).some((statement) => statement.administers);
}

function isConsoleAdmin(policy: string): boolean {
  return policy.includes('"admin:*"') && JSON.stringify(toMinioPolicy(policy)) === minioPolicies.get("consoleAdmin");
}
