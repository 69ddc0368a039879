/**
 * Compares a declaration with the cluster. All of it is read and compared before anything changes, so that a mistake
 * near its end does not leave the cluster half changed.
 */
import { anonymousName, isInternalBucket, QuorumError, withWrittenAllow } from "@quorumfs/core";
import { yamlText } from "../output/yaml-text.js";
import { declaredBucket, planBucket } from "./buckets.js";
import { parseJsonText, planGroup, planPolicy, resultingGroup } from "./documents.js";
import { type Kept, planEndings } from "./endings.js";
import { declaredKey, isInternalKey, planAnonymousRules, planKey, resultingGrants, sitePolicies } from "./keys.js";
import { checkReferences, type CurrentAccess, mightOperate, withoutOtherSites } from "./references.js";
import type { Declaration, NamedEntry, Section } from "./sections.js";
import type { EarlierGrant, PlanContext, Step } from "./step.js";

interface Planning extends PlanContext {
  /** What earlier runs of the file have granted. */
  readonly earlier?: readonly EarlierGrant[] | undefined;
  readonly onKept?: (kept: Kept) => void;
}

/** The steps that make the cluster match, in the order in which they must run. Changes nothing. */
export async function plan(file: Declaration, planning: Planning): Promise<Step[]> {
  const { fs, options, prune, earlier = [] } = planning;
  const hasBuckets = file.buckets ?? earlier.some(({ kind }) => kind === "bucket");
  const hasAccounts = earlier.some(({ kind }) => kind !== "bucket");
  const hasAccess = file.policies ?? file.groups ?? file.keys ?? file.roles ?? hasAccounts;
  const current = {
    targets: file.targets ? (await fs.notificationTargets.list(options)).map((name) => ({ name })) : [],
    buckets: hasBuckets ? await fs.buckets.list({ ...options, internal: true }) : [],
    ...(hasAccess ? await currentAccess(planning) : { policies: [], groups: [], keys: [] }),
  };
  const caller = hasAccounts ? (await fs.status(options)).key : undefined;
  const callers = caller ? [caller.name, caller.parent ?? caller.name] : [];
  const { declaration, closed, deleted, kept } = planEndings(file, { earlier, present: current, callers, prune });
  const { targets, buckets, policies, groups, keys, roles } = declaration;
  const sources = fs.buckets.known().flatMap(({ site }) => (site?.withUsers && site.role === "copy" ? site.peer : []));
  const own = withoutOtherSites(current, sources);
  const confining = sitePolicies(planning);
  const ownPolicies = own.policies.filter(({ name }) => !confining.includes(name));
  const isPruned = (section: Section<NamedEntry> | undefined, name: string) =>
    prune && section?.items.every((item) => item.name !== name);
  const unwantedKeys = own.keys.filter(
    (key) =>
      deleted.keys.includes(key.name) ||
      // Deleting a key that can operate the cluster might lock its administrators out.
      (isPruned(key.trust ? file.roles : file.keys, key.name) && !isInternalKey(key) && !mightOperate(key, current)),
  );
  const deletions = (
    kind: Step["kind"],
    { entry = file.root }: Partial<Section<NamedEntry>> = {},
    unwanted: readonly { readonly name: string }[] = [],
    remove: (name: string) => Promise<unknown> = (name) => fs.keys.delete(name, options),
  ): Step[] =>
    unwanted.map(({ name }) => ({ action: "delete", kind, name, entry, run: async () => void (await remove(name)) }));
  // In this order, nothing is deleted while something else needs it.
  const accessDeletions = [
    ...deletions(
      "key",
      keys,
      unwantedKeys.filter(({ parent }) => parent),
    ),
    ...deletions(
      "key",
      keys,
      unwantedKeys.filter(({ parent, trust }) => !parent && !trust),
    ),
    ...deletions(
      "role",
      roles,
      unwantedKeys.filter(({ trust }) => trust),
    ),
    ...deletions(
      "group",
      groups,
      own.groups.filter(({ name }) => deleted.groups.includes(name) || isPruned(file.groups, name)),
      (name) => fs.access.deleteGroup(name, options),
    ),
    ...deletions(
      "policy",
      policies,
      ownPolicies.filter(({ name }) => deleted.policies.includes(name) || isPruned(file.policies, name)),
      (name) => fs.access.deletePolicy(name, options),
    ),
  ];
  for (const one of kept)
    if (!accessDeletions.some(({ kind, name }) => kind === one.kind && name === one.name)) planning.onKept?.(one);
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
    // Only the file's grants go from these, also with `prune`.
    ...(await planSection({ entry: file.root, items: closed }, current.buckets, (item, bucket) =>
      planBucket(item, bucket, { ...planning, prune: false }),
    )),
    ...(await planSection(targets, current.targets, planTarget)),
    ...(await planSection(buckets, current.buckets, (item, bucket) => planBucket(item, bucket, planning))),
    ...(await planSection(policies, current.policies, (item, policy) => planPolicy(item, policy, planning))),
    ...(await planSection(groups, current.groups, (item, group) => planGroup(item, group, planning))),
    ...(await planSection(parentsFirst, current.keys, (item, key) => planKey(item, key, planning))),
    ...(await planSection(roles, current.keys, (item, key) => planKey(item, key, planning))),
  ];
  const anonymous = keys?.items.find(({ name }) => name === anonymousName);
  const closings = await planSection(buckets, [], (item) => planAnonymousRules(item, anonymous, planning));
  const prunedBuckets = current.buckets.filter(({ name }) => !isInternalBucket(name) && isPruned(buckets, name));
  const prunedTargets = current.targets.filter(({ name }) => isPruned(targets, name));
  return [
    ...steps,
    ...accessDeletions,
    ...closings,
    ...deletions("bucket", buckets, prunedBuckets, (name) => fs.buckets.delete(name, options)),
    ...deletions(target, targets, prunedTargets, (name) => fs.notificationTargets.remove(name, options)),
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

/** Describes a cluster in the form that `readDeclaration` reads. It contains no secrets. */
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
