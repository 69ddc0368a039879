/**
 * Decides what becomes of keys, roles, groups and policies when several files and people declare them. A grant ends
 * when it leaves the last file that declares it, and ending it can be undone: nothing here deletes a secret.
 */
import { anonymousName, groupsOfUser, refused } from "@quorumfs/core";
import { type DeclaredGroup, isSameJson } from "./documents.js";
import { type Claims, type Grant, recordDisabled, sharesOf } from "./file-record.js";
import { type Leftovers, mergedLists, type Shares } from "./given.js";
import { type DeclaredKey, isKeyOfCluster, sitePolicies } from "./keys.js";
import type { CurrentAccess, Holder } from "./references.js";
import type { Declaration, NamedEntry } from "./sections.js";
import type { PlanContext, Step } from "./step.js";

export interface Planning extends PlanContext {
  readonly claims: Claims;
  readonly note: (text: string) => void;
}

interface Circumstances extends Planning {
  readonly present: CurrentAccess;
  /** Without what has come from another site. */
  readonly local: CurrentAccess;
}

/** A list that is missing may have been forgotten, while an empty one is meant. */
export function requireLists(file: Declaration, { own }: Claims): void {
  const lists = { bucket: "buckets", key: "keys", role: "roles", group: "groups", policy: "policies" } as const;
  for (const [kind, list] of Object.entries(lists)) {
    if (file[list] || !own.some((grant) => grant.kind === kind)) continue;
    const message = `the file ${file.name} had ${list} before; put them back, or write \`${list}: []\` to end that access`;
    throw file.root.error(message, "precondition_failed");
  }
}

/**
 * The first time that a file declares something, what no file declares may as well stem from an earlier state of this
 * file, of which the cluster has no record. Only the user can tell, so that is refused.
 */
export function reportLeftovers(
  { entry, name }: NamedEntry,
  { undeclared, holders, own, note }: Leftovers & Pick<Shares, "own"> & Pick<Planning, "note">,
): void {
  for (const file of new Set(holders))
    note(`${name} keeps access that has left this file, since ${file} declares it too`);
  if (undeclared.length === 0) return;
  const text = `${name} also has ${undeclared.join(" and ")}, which no file declares`;
  // Everybody shares `anonymous`.
  if (own.length > 0 || name === anonymousName) return note(`${text}; that stays, unless you use --prune`);
  throw entry.error(`${text}; add that to the file, or remove it by hand or with --prune`, "precondition_failed");
}

/** The file, with all the items that its keys, roles and groups will have, and with the returning keys enabled. */
export function withSharedItems(file: Declaration, circumstances: Circumstances): Declaration {
  const { claims, present, prune, note } = circumstances;
  const requireAlone = ({ entry, name }: NamedEntry, [other]: Shares["others"]) => {
    if (!other) return;
    const message = `the file ${other.file} declares ${name} too; remove it from one of the files, or change it by hand first`;
    throw entry.error(message, "precondition_failed");
  };
  const mergedKey = (declared: DeclaredKey): DeclaredKey => {
    const { name, allow, grants } = declared;
    const key = named(present.keys, name);
    if (!key) return declared;
    const { own: given, others } = sharesOf(claims, grants.trust ? "role" : "key", name);
    const ended = claims.ended.flatMap((grant) => (grant.name === name && !key.enabled ? grant.given : []));
    const own = [...given, ...ended];
    const { lists, undeclared, holders } = mergedLists({ ...grants, allow }, key, { own, others }, prune);
    const confining = sitePolicies(circumstances);
    reportLeftovers(declared, { own, note, holders, undeclared: undeclared.filter((one) => !confining.includes(one)) });
    const { enabled = ended.length > 0 ? true : undefined } = declared;
    const enabling = others.filter(({ isDisabled }) => !isDisabled);
    if (key.enabled && enabled === false) requireAlone(declared, enabling);
    if (!key.enabled && enabled === undefined) note(`${name} stays disabled; \`quorumfs key enable\` changes that`);
    const { allow: rules, ...names } = lists;
    return { ...declared, allow: rules, grants: { ...grants, ...names }, enabled };
  };
  const mergedGroup = (declared: DeclaredGroup): DeclaredGroup => {
    const group = named(present.groups, declared.name);
    if (!group) return declared;
    const shares = sharesOf(claims, "group", group.name);
    const { lists, ...leftovers } = mergedLists(declared, group, shares, prune);
    reportLeftovers(declared, { ...leftovers, ...shares, note });
    if (declared.disabled && !group.disabled) requireAlone(declared, shares.others);
    return { ...declared, ...lists };
  };
  for (const declared of file.policies?.items ?? []) {
    const { name, policy } = named(present.policies, declared.name) ?? declared;
    if (!isSameJson(policy, declared.policy)) requireAlone(declared, sharesOf(claims, "policy", name).others);
  }
  const { keys, roles, groups } = file;
  return {
    ...file,
    keys: keys && { ...keys, items: keys.items.map(mergedKey) },
    roles: roles && { ...roles, items: roles.items.map(mergedKey) },
    groups: groups && { ...groups, items: groups.items.map(mergedGroup) },
  };
}

/**
 * Ends what the file has given to the keys, roles and groups that have left it.
 *
 * @param circumstances.present without what `--prune` deletes
 * @param circumstances.callers the caller's key, and its user
 * @returns `ending`: the grants of the keys and roles that the steps disable. `after`: `present`, after the steps
 */
export function planEndings(file: Declaration, circumstances: Circumstances & { readonly callers: readonly string[] }) {
  const { fs, options, claims, present, local, callers, note } = circumstances;
  const steps: Step[] = [];
  const ending: Grant[] = [];
  const add = (step: Omit<Step, "entry" | "run">, run: () => Promise<unknown>) =>
    steps.push({ ...step, entry: file.root, run: async () => void (await run()) });
  const keep = (kind: string, name: string, reason: string) =>
    note(`${kind} ${name} has left the file, but keeps its access: ${reason}`);

  const keys = present.keys.map((key) => {
    const { name } = key;
    const kind = key.trust ? "role" : "key";
    const shares = sharesOf(claims, kind, name);
    if (shares.own.length === 0 || named(file[`${kind}s`]?.items, name) || isKeyOfCluster(key)) return key;
    if (!named(local.keys, name)) {
      keep(kind, name, "it belongs to another site");
      return key;
    }
    const holder = shares.others.find(({ isDisabled }) => !isDisabled);
    if (holder ?? name === anonymousName) {
      const { lists, changed: fields, holders } = mergedLists({}, key, shares, false);
      if (holder && (name !== anonymousName || holders.length > 0))
        keep(kind, name, `the file ${holder.file} declares it too`);
      // `anonymous` is nothing but its rules, and cannot exist without one.
      const isGone = name === anonymousName && lists.allow.length === 0;
      const run = () => (isGone ? fs.keys.delete(name, options) : fs.keys.set(name, { ...options, ...lists }));
      if (fields.length > 0) add({ action: "change", kind, name, fields }, run);
      return { ...key, ...lists };
    }
    if (!key.enabled) return key;
    if (callers.includes(name))
      throw refused(`${name} has left the file, but you are logged in with it; use another key`);
    const grants = shares.own.map((given) => ({ kind, name, given }));
    ending.push(...grants);
    add({ action: "disable", kind, name }, async () => {
      await fs.keys.disable(name, options);
      await recordDisabled(circumstances, grants);
    });
    return { ...key, enabled: false };
  });

  // A disabled group would refuse its members everything, so a group only loses what the file has given it.
  const groups = present.groups.map((group) => {
    const { name } = group;
    if (named(file.groups?.items, name) ?? !named(local.groups, name)) return group;
    const { lists, changed: fields } = mergedLists({}, group, sharesOf(claims, "group", name), false);
    if (fields.length > 0)
      add({ action: "change", kind: "group", name, fields }, () => fs.access.setGroup(name, lists, options));
    return { ...group, ...lists };
  });
  return { steps, ending, after: { ...present, keys, groups } };
}

/**
 * A group or policy that is in use cannot end: it would go on working, or its users would escape a Deny. Nor can a user
 * whose service account a file declares.
 *
 * @param after all that the cluster will have
 */
export function requireUnused(
  file: Declaration,
  after: Readonly<Record<"keys" | "groups", readonly Holder[]>>,
  { claims, local, ending }: Pick<Circumstances, "claims" | "local"> & { readonly ending: readonly Grant[] },
): void {
  const working = after.keys.filter(({ enabled }) => enabled !== false);
  const isDeclared = ({ name }: Holder) => named(file.keys?.items, name) ?? sharesOf(claims, "key", name).others[0];
  const userOf = ({ kind, name }: Grant): Holder | undefined => {
    if (named(ending, name)?.kind === kind) return working.find((key) => key.parent === name && isDeclared(key));
    if (kind !== "group" && kind !== "policy") return undefined;
    const list = kind === "group" ? "groups" : "policies";
    const isHeld = named<NamedEntry>(file[list]?.items, name) ?? sharesOf(claims, kind, name).others[0];
    if (isHeld ?? !local[list].some((one) => one.name === name)) return undefined;
    if (kind === "group") return working.find((key) => groupsOfUser(key).includes(name));
    return [...working, ...after.groups].find(({ policies }) => policies?.includes(name));
  };
  for (const grant of claims.own) {
    const user = userOf(grant)?.name;
    if (user === undefined) continue;
    throw refused(`${grant.kind} ${grant.name} has left the file, but ${user} still needs it; change ${user} first`);
  }
}

function named<Item extends { readonly name: string }>(items: readonly Item[] = [], name = ""): Item | undefined {
  return items.find((item) => item.name === name);
}
