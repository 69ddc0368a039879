/** Keys name groups, policies and a parent, and groups name policies. The cluster refuses a name that leads nowhere. */
import type { AccessKeyInfo, GroupInfo, KeyGrants, NamedPolicy } from "@quorumfs/client";
import {
  anonymousName,
  compilePolicy,
  groupsOfUser,
  isAllowedInCluster,
  isSiteKeyName,
  parseAccessRule,
  type Question,
  refused,
  sitePolicyName,
} from "@quorumfs/core";
import { parseJsonText } from "./documents.js";
import type { Entry } from "./entry.js";

export interface CurrentAccess {
  readonly policies: readonly NamedPolicy[];
  readonly groups: readonly GroupInfo[];
  readonly keys: readonly AccessKeyInfo[];
}

export interface Holder extends Omit<KeyGrants, "policies"> {
  readonly name: string;
  readonly policies?: readonly string[] | undefined;
  readonly enabled?: boolean | undefined;
  readonly entry?: Entry;
}

/**
 * @param after all that the cluster will have; what the file declares has its `entry`
 * @throws QuorumError `not_found` if the file names what will not exist; `precondition_failed` if something else does
 */
export function checkReferences(after: Readonly<Record<keyof CurrentAccess, readonly Holder[]>>): void {
  const users = after.keys.filter(({ name, parent, trust }) => name !== anonymousName && !parent && !trust);
  const namesOf = (items: readonly Holder[]) => new Set(items.map(({ name }) => name));
  const known = { policy: namesOf(after.policies), group: namesOf(after.groups), user: namesOf(users) };
  for (const holder of [...after.groups, ...after.keys]) {
    const { name, entry, policies = [], parent } = holder;
    const named = { policy: policies, group: groupsOfUser(holder), user: parent ? [parent] : [] };
    for (const kind of ["policy", "group", "user"] as const) {
      const missing = named[kind].find((other) => !known[kind].has(other));
      if (missing === undefined) continue;
      if (entry) throw entry.error(`${name} needs the ${kind} ${missing}; declare it, too`, "not_found");
      throw refused(`--prune would delete the ${kind} ${missing}, which ${name} still needs; declare it, too`);
    }
  }
}

/**
 * Leaves out other sites' own keys, the keys that these sources have sent, and what those need. Deleting such a key
 * would disable it at its source.
 */
export function withoutOtherSites(
  { keys, groups, policies }: CurrentAccess,
  sources: readonly string[],
): CurrentAccess {
  const marks = sources.map(sitePolicyName);
  const users = keys.filter((key) => key.policies?.some((name) => marks.includes(name)));
  const [userNames, groupNames] = [new Set(users.map(({ name }) => name)), new Set(users.flatMap(groupsOfUser))];
  const holders = [...users, ...groups.filter(({ name }) => groupNames.has(name))];
  const policyNames = new Set(holders.flatMap((holder) => holder.policies ?? []));
  return {
    keys: keys.filter(({ name, parent }) => !userNames.has(parent ?? name) && !isSiteKeyName(name)),
    groups: groups.filter(({ name }) => !groupNames.has(name)),
    policies: policies.filter(({ name }) => !policyNames.has(name)),
  };
}

/** Whether a key, or a session of it, might operate the cluster. Conditions, limits and Deny statements are ignored. */
export function mightOperate(key: AccessKeyInfo, current: CurrentAccess): boolean {
  const owner = key.parent === undefined ? key : (current.keys.find(({ name }) => name === key.parent) ?? key);
  const holders = [owner, ...current.groups.filter(({ name }) => groupsOfUser(owner).includes(name))];
  if (isAllowedInCluster(holders.flatMap(({ allow }) => allow).map(parseAccessRule), "operate")) return true;
  const names = holders.flatMap(({ policies = [] }) => policies);
  return current.policies.some(({ name, policy }) => names.includes(name) && allowsOperating(policy));
}

const operating: Question = {
  identity: { kind: "key", rules: [] },
  request: { action: "quorumfs:Operate" },
  origin: { address: undefined, isEncrypted: true },
  wallMs: 0,
};

function allowsOperating(policy: string): boolean {
  const text = JSON.stringify(parseJsonText(policy), (name, value: unknown) =>
    name === "Condition" ? undefined : value,
  );
  return compilePolicy(text, { title: "the policy" }).some((one) => one.effect === "Allow" && one.applies(operating));
}
