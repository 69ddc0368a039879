/**
 * A file that declares buckets, notification targets, and who may do what. All of it is read, and compared with the cluster, before
 * anything changes, so that a mistake near its end does not leave the cluster half changed.
 */
import { anonymousName, checkTargetName, isInternalBucket, QuorumError, withWrittenAllow } from "@quorumfs/core";
import { yamlText } from "../output/yaml-text.js";
import { declaredBucket, type DeclaredBucket, planBucket, readBucket } from "./buckets.js";
import {
  type DeclaredGroup,
  type DeclaredPolicy,
  parseJsonText,
  planGroup,
  planPolicy,
  readGroup,
  readPolicy,
  resultingGroup,
} from "./documents.js";
import { Entry } from "./entry.js";
import {
  type DeclaredKey,
  declaredKey,
  isInternalKey,
  planAnonymousRules,
  planKey,
  readKey,
  readRole,
  resultingGrants,
  sitePolicies,
  type Sources,
} from "./keys.js";
import { checkReferences, type CurrentAccess, mightOperate, withoutOtherSites } from "./references.js";
import type { PlanContext, Step } from "./step.js";

interface NamedEntry {
  readonly entry: Entry;
  readonly name: string;
}

interface Section<Item extends NamedEntry> {
  readonly entry: Entry;
  readonly items: readonly Item[];
}

/** A section that the file lacks is undefined, and nothing of its kind is touched. */
export interface Declaration {
  readonly targets: Section<NamedEntry> | undefined;
  readonly buckets: Section<DeclaredBucket> | undefined;
  readonly policies: Section<DeclaredPolicy> | undefined;
  readonly groups: Section<DeclaredGroup> | undefined;
  readonly keys: Section<DeclaredKey> | undefined;
  readonly roles: Section<DeclaredKey> | undefined;
}

/** @throws QuorumError `invalid_argument`, with the line of the mistake */
export async function readDeclaration(text: string, sources: Sources): Promise<Declaration> {
  const root = Entry.parse(text, sources.file === "-" ? "standard input" : sources.file);
  const { buckets, policies, groups, keys, roles, notificationTargets } = root.fields([
    "buckets",
    "policies",
    "groups",
    "keys",
    "roles",
    "notificationTargets",
  ]);
  const declaration = {
    targets: await readSection(notificationTargets, (entry) => {
      entry.check(() => checkTargetName(entry.value));
      return { entry, name: entry.text() };
    }),
    buckets: await readSection(buckets, readBucket),
    policies: await readSection(policies, readPolicy),
    groups: await readSection(groups, readGroup),
    keys: await readSection(keys, (entry) => readKey(entry, sources)),
    roles: await readSection(roles, (entry) => readRole(entry, sources)),
  };
  const twin = declaration.roles?.items.find((role) => declaration.keys?.items.some(({ name }) => name === role.name));
  if (twin) throw twin.entry.error(`${twin.name} is declared twice, as a key and as a role`);
  return declaration;
}

async function readSection<Item extends NamedEntry>(
  entry: Entry | undefined,
  read: (item: Entry) => Item | Promise<Item>,
): Promise<Section<Item> | undefined> {
  if (!entry) return undefined;
  const items: Item[] = [];
  for (const itemEntry of entry.items()) {
    const item = await read(itemEntry);
    if (items.some(({ name }) => name === item.name)) throw itemEntry.error(`${item.name} is declared twice`);
    items.push(item);
  }
  return { entry, items };
}

/** The steps that make the cluster match, in the order in which they must run. Changes nothing. */
export async function plan(declaration: Declaration, planning: PlanContext): Promise<Step[]> {
  const { targets, buckets, policies, groups, keys, roles } = declaration;
  const { fs, options, prune } = planning;
  const current = {
    targets: targets ? (await fs.notificationTargets.list(options)).map((name) => ({ name })) : [],
    buckets: buckets ? await fs.buckets.list({ ...options, internal: true }) : [],
    ...((policies ?? groups ?? keys ?? roles) ? await currentAccess(planning) : { policies: [], groups: [], keys: [] }),
  };
  const sources = fs.buckets.known().flatMap(({ site }) => (site?.withUsers && site.role === "copy" ? site.peer : []));
  const own = withoutOtherSites(current, sources);
  // Deleting a key that can operate the cluster might lock its administrators out.
  const prunable = prune ? own.keys.filter((key) => !isInternalKey(key) && !mightOperate(key, current)) : [];
  const confining = sitePolicies(planning);
  const ownPolicies = own.policies.filter(({ name }) => !confining.includes(name));
  const remove = {
    key: (name: string) => fs.keys.delete(name, options),
    group: (name: string) => fs.access.deleteGroup(name, options),
    policy: (name: string) => fs.access.deletePolicy(name, options),
  };
  // In this order, nothing is deleted while something else needs it.
  const accessDeletions = [
    ...deletions(
      "key",
      keys,
      prunable.filter(({ parent }) => parent),
      remove.key,
    ),
    ...deletions(
      "key",
      keys,
      prunable.filter(({ parent, trust }) => !parent && !trust),
      remove.key,
    ),
    ...deletions(
      "role",
      roles,
      prunable.filter(({ trust }) => trust),
      remove.key,
    ),
    ...deletions("group", groups, prune ? own.groups : [], remove.group),
    ...deletions("policy", policies, prune ? ownPolicies : [], remove.policy),
  ];
  checkOutcome(declaration, current, { deleted: accessDeletions, prune });
  const parentsFirst = keys && {
    ...keys,
    items: keys.items.toSorted((a, b) => Number("parent" in a.grants) - Number("parent" in b.grants)),
  };
  const target = "notification target";
  const planTarget = ({ name, entry }: NamedEntry, existing: unknown): Step[] =>
    existing
      ? []
      : [{ action: "create", kind: target, name, entry, run: () => fs.notificationTargets.add(name, options) }];
  const steps = [
    ...(await planSection(targets, current.targets, planTarget)),
    ...(await planSection(buckets, current.buckets, (item, bucket) => planBucket(item, bucket, planning))),
    ...(await planSection(policies, current.policies, (item, policy) => planPolicy(item, policy, planning))),
    ...(await planSection(groups, current.groups, (item, group) => planGroup(item, group, planning))),
    ...(await planSection(parentsFirst, current.keys, (item, key) => planKey(item, key, planning))),
    ...(await planSection(roles, current.keys, (item, key) => planKey(item, key, planning))),
  ];
  const anonymous = keys?.items.find(({ name }) => name === anonymousName);
  const closings = await planSection(buckets, [], (item) => planAnonymousRules(item, anonymous, planning));
  if (!prune) return [...steps, ...closings];
  const userBuckets = current.buckets.filter(({ name }) => !isInternalBucket(name));
  return [
    ...steps,
    ...accessDeletions,
    ...closings,
    ...deletions("bucket", buckets, userBuckets, (name) => fs.buckets.delete(name, options)),
    ...deletions(target, targets, current.targets, (name) => fs.notificationTargets.remove(name, options)),
  ];
}

async function currentAccess({ fs, options }: Omit<PlanContext, "prune">): Promise<CurrentAccess> {
  const keys = await fs.keys.list(options);
  return { keys, policies: await fs.access.policies(options), groups: await fs.access.groups(options) };
}

/** Checks the references between what the cluster will have afterwards. */
function checkOutcome(
  { policies, groups, keys, roles }: Declaration,
  current: CurrentAccess,
  { deleted, prune }: { readonly deleted: readonly Step[]; readonly prune: boolean },
): void {
  const merged = <Existing extends { readonly name: string }, Item extends NamedEntry>(
    kinds: readonly Step["kind"][],
    existing: readonly Existing[],
    declared: { readonly items: readonly Item[]; readonly outcome: (item: Item, before?: Existing) => object },
  ) => {
    const before = new Map(existing.map((one) => [one.name, one]));
    const after = new Map<string, { readonly name: string }>(before);
    for (const { kind, name } of deleted) if (kinds.includes(kind)) after.delete(name);
    for (const item of declared.items)
      after.set(item.name, { ...item, ...declared.outcome(item, before.get(item.name)) });
    return [...after.values()];
  };
  checkReferences({
    policies: merged(["policy"], current.policies, { items: policies?.items ?? [], outcome: (item) => item }),
    groups: merged(["group"], current.groups, {
      items: groups?.items ?? [],
      outcome: (item, group) => resultingGroup(item, group, prune),
    }),
    keys: merged(["key", "role"], current.keys, {
      items: [...(keys?.items ?? []), ...(roles?.items ?? [])],
      outcome: (item, key) => resultingGrants(item, key, prune),
    }),
  });
}

async function planSection<Item extends NamedEntry, Existing extends { readonly name: string }>(
  section: Section<Item> | undefined,
  current: readonly Existing[],
  planOne: (item: Item, existing: Existing | undefined) => Step[] | Promise<Step[]>,
): Promise<Step[]> {
  const existing = new Map(current.map((item) => [item.name, item]));
  const steps: Step[] = [];
  for (const item of section?.items ?? []) {
    try {
      steps.push(...(await planOne(item, existing.get(item.name))));
    } catch (thrown) {
      throw item.entry.withLocation(thrown);
    }
  }
  return steps;
}

function deletions(
  kind: Step["kind"],
  section: Section<NamedEntry> | undefined,
  current: readonly { readonly name: string }[],
  remove: (name: string) => Promise<unknown>,
): Step[] {
  if (!section) return [];
  return current
    .filter(({ name }) => !section.items.some((item) => item.name === name))
    .map(({ name }) => ({
      action: "delete",
      kind,
      name,
      entry: section.entry,
      run: async () => void (await remove(name)),
    }));
}

/** Describes a cluster in the form that {@link readDeclaration} reads. It contains no secrets. */
export async function describe(
  { fs, options }: Omit<PlanContext, "prune">,
  { withKeys }: { readonly withKeys: boolean },
): Promise<{ readonly value: object; readonly yaml: string }> {
  const { defaultScheme } = await fs.status(options);
  const buckets = [];
  for (const bucket of await fs.buckets.list(options)) {
    try {
      buckets.push(declaredBucket(bucket, (await fs.buckets.settings(bucket.name, options)).settings, defaultScheme));
    } catch (thrown) {
      // It may have been deleted since the listing.
      if (QuorumError.from(thrown).code !== "not_found") throw thrown;
    }
  }
  const notificationTargets = await fs.notificationTargets.list(options);
  const { policies = [], groups = [], keys = undefined } = withKeys ? await currentAccess({ fs, options }) : {};
  const roles = keys?.filter(({ trust }) => trust) ?? [];
  const value = {
    ...(notificationTargets.length > 0 && { notificationTargets }),
    buckets,
    ...(policies.length > 0 && {
      policies: policies.map(({ name, policy }) => ({ name, policy: parseJsonText(policy) })),
    }),
    ...(groups.length > 0 && { groups: groups.map(withWrittenAllow) }),
    ...(keys && { keys: keys.filter((key) => !isInternalKey(key) && !key.trust).map(declaredKey) }),
    ...(roles.length > 0 && { roles: roles.map(declaredKey) }),
  };
  return { value, yaml: yamlText(value) };
}
