/**
 * Compares a declaration with the cluster. All of it is read and compared before anything changes, so that a mistake
 * near its end does not leave the cluster half changed.
 */
import { anonymousName, isInternalBucket, QuorumError, withWrittenAllow } from "@quorumfs/core";
import { yamlText } from "../output/yaml-text.js";
import { declaredBucket, type DeclaredBucket, planBucket, untouchedBucket } from "./buckets.js";
import { parseJsonText, planGroup, planPolicy } from "./documents.js";
import { planEndings, type Planning, requireLists, requireUnused, withSharedItems } from "./endings.js";
import { sharesOf } from "./file-record.js";
import { declaredKey, isInternalKey, planAnonymousRules, planKey, sitePolicies } from "./keys.js";
import { checkReferences, type CurrentAccess, type Holder, mightOperate, withoutOtherSites } from "./references.js";
import type { Declaration, NamedEntry, Section } from "./sections.js";
import type { PlanContext, Step } from "./step.js";

/** Plans how to make the cluster match. Changes nothing. @returns the steps in the order in which they must run */
export async function plan(file: Declaration, planning: Planning): Promise<Step[]> {
  const { fs, options, prune, claims } = planning;
  requireLists(file, claims);
  const hasAccess = file.policies ?? file.groups ?? file.keys ?? file.roles;
  const current = {
    targets: file.targets ? (await fs.notificationTargets.list(options)).map((name) => ({ name })) : [],
    buckets: file.buckets ? await fs.buckets.list({ ...options, internal: true }) : [],
    ...(hasAccess ? await currentAccess(planning) : { policies: [], groups: [], keys: [] }),
  };
  const sources = fs.buckets.known().flatMap(({ site }) => (site?.withUsers && site.role === "copy" ? site.peer : []));
  const local = withoutOtherSites(current, sources);
  const declaration = withSharedItems(file, { ...planning, present: current, local });
  const { targets, buckets, policies, groups, keys, roles } = declaration;
  const confining = sitePolicies(planning);
  const isPruned = (kind: Step["kind"], section: Section<NamedEntry> | undefined, name: string) =>
    prune && section?.items.every((item) => item.name !== name) && sharesOf(claims, kind, name).others.length === 0;
  const unwantedKeys = local.keys.filter(
    (key) =>
      (key.trust ? isPruned("role", roles, key.name) : isPruned("key", keys, key.name)) &&
      !isInternalKey(key) &&
      // Deleting a key that can operate the cluster might lock its administrators out.
      !mightOperate(key, current),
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
      local.groups.filter(({ name }) => isPruned("group", groups, name)),
      (name) => fs.access.deleteGroup(name, options),
    ),
    ...deletions(
      "policy",
      policies,
      local.policies.filter(({ name }) => !confining.includes(name) && isPruned("policy", policies, name)),
      (name) => fs.access.deletePolicy(name, options),
    ),
  ];
  const isSpared = (kind: Step["kind"], name: string) =>
    !accessDeletions.some((step) => step.kind === kind && step.name === name);
  const present = {
    policies: current.policies.filter(({ name }) => isSpared("policy", name)),
    groups: current.groups.filter(({ name }) => isSpared("group", name)),
    keys: current.keys.filter(({ name, trust }) => isSpared(trust ? "role" : "key", name)),
  };
  const caller = hasAccess && claims.own.length > 0 ? (await fs.status(options)).key : undefined;
  const callers = caller ? [caller.name, caller.parent ?? caller.name] : [];
  const { steps: endings, ending, after } = planEndings(file, { ...planning, present, local, callers });
  const outcome = outcomeOf(declaration, after);
  checkReferences(outcome);
  requireUnused(file, outcome, { claims, local, ending });
  const parentsFirst = keys && {
    ...keys,
    items: keys.items.toSorted((a, b) => Number("parent" in a.grants) - Number("parent" in b.grants)),
  };
  const target = "notification target";
  const planTarget = ({ name, entry }: NamedEntry, existing: unknown): Step[] =>
    existing
      ? []
      : [{ action: "create", kind: target, name, entry, run: () => fs.notificationTargets.add(name, options) }];
  const prunedBuckets = current.buckets.filter(
    ({ name }) => !isInternalBucket(name) && isPruned("bucket", buckets, name),
  );
  const closed: DeclaredBucket[] = current.buckets
    .filter(({ name }) => sharesOf(claims, "bucket", name).own.length > 0)
    .filter(({ name }) => !buckets?.items.some((item) => item.name === name))
    .map(({ name }) => untouchedBucket(file.root, name));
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
  const anonymous = file.keys?.items.find(({ name }) => name === anonymousName);
  const closings = await planSection(buckets, [], (item) => planAnonymousRules(item, anonymous, planning));
  const prunedTargets = current.targets.filter(({ name }) => isPruned(target, targets, name));
  steps.push(
    ...endings,
    ...accessDeletions,
    ...closings,
    ...deletions("bucket", buckets, prunedBuckets, (name) => fs.buckets.delete(name, options)),
    ...deletions(target, targets, prunedTargets, (name) => fs.notificationTargets.remove(name, options)),
  );
  return steps;
}

async function currentAccess({ fs, options }: Omit<PlanContext, "prune">): Promise<CurrentAccess> {
  const keys = await fs.keys.list(options);
  return { keys, policies: await fs.access.policies(options), groups: await fs.access.groups(options) };
}

/** What the cluster will have, once it also has what the file declares. */
function outcomeOf({ policies, groups, keys, roles }: Declaration, present: CurrentAccess) {
  const merged = (existing: readonly Holder[], declared: readonly Holder[] = []) => [
    ...new Map([...existing, ...declared].map((item) => [item.name, item])).values(),
  ];
  const declaredKeys = [...(keys?.items ?? []), ...(roles?.items ?? [])].map(({ entry, name, grants, enabled }) => ({
    ...{ entry, name, ...grants },
    enabled: enabled ?? present.keys.find((key) => key.name === name)?.enabled,
  }));
  return {
    policies: merged(present.policies, policies?.items),
    groups: merged(present.groups, groups?.items),
    keys: merged(present.keys, declaredKeys),
  };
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
    // Always the same, since a later export is a new state of the same file.
    name: "exported",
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
