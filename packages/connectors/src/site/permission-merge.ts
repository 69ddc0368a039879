/**
 * Merges the other site's version of a key, group or policy into this site's: theirs counts in the buckets that they
 * serve, and ours in all others. The result consists of ordinary rules and policies, so every release enforces it, and
 * it outlasts the next switch. What both versions have stays as it was written.
 */
import {
  elementOf,
  everyBucket,
  flattened,
  isCovered,
  noLimit,
  noPermissions,
  parseAccessRule,
  type Permissions,
  type PermissionsByTitle,
  rulesAllowNoMore,
  withStatements,
  type WrittenStatement,
  writtenStatements,
} from "@quorumfs/core";
import { digestOf } from "../import/ledger.js";
import { type Buckets, isAdminAction, isDivisible, rulesFor, type Side, statementsFor } from "./bucket-scope.js";

interface MergeOptions {
  readonly buckets: Buckets;
  /** The policies of the buckets at home. */
  readonly bucketPolicies: readonly string[];
  /** This site's groups and policies, before and after the other's changes. */
  readonly before: PermissionsByTitle;
  readonly after: PermissionsByTitle;
}

export interface Merged {
  readonly permissions: Permissions;
  /** New policies that it needs, by name: each is one side's part of a policy that was attached or detached. */
  readonly parts: ReadonlyMap<string, string>;
}

type Flat = ReturnType<typeof flattened>;

export function partName(policy: string): string {
  return `site-part-${digestOf(policy)}`;
}

export function merge(own: Permissions, theirs: Permissions, options: MergeOptions): Merged {
  const { buckets, bucketPolicies, before, after } = options;
  // Under another parent, it would have that one's rights everywhere.
  if (own.parent !== theirs.parent) return { permissions: { ...own, enabled: theirs.enabled }, parts: new Map() };
  if (own.policy)
    return { permissions: { ...theirs, policy: mergeTexts(own.policy, theirs.policy, buckets) }, parts: new Map() };

  const flat = (some: Partial<Permissions>, find: PermissionsByTitle) => flattened({ ...noPermissions, ...some }, find);
  const isNamed = (group: string) => bucketPolicies.some((policy) => policy.includes(`:group/${group}"`));
  const isHarmless = (some: Partial<Permissions>) =>
    !some.groups?.some(isNamed) && isSameAtHome(flat(some, after), { allow: [], texts: [] }, buckets);
  const limit = mergeTexts(own.limit || noLimit, theirs.limit || noLimit, buckets);
  const claims = Object.entries(theirs.trust?.groupByClaim ?? {}).filter(
    ([claim, group]) => own.trust?.groupByClaim[claim] === group || isHarmless({ groups: [group] }),
  );
  const limited = {
    ...theirs,
    limit: limit === noLimit ? theirs.limit : limit,
    trust: theirs.trust && { ...theirs.trust, groupByClaim: Object.fromEntries(claims) },
  };
  const [removed, added] = [without(own, theirs), without(theirs, own)];
  const changesNamedGroup = [...removed.groups, ...added.groups].some(isNamed);
  if (!changesNamedGroup && isSameAtHome(flattened(own, before), flattened(theirs, after), buckets))
    return { permissions: limited, parts: new Map() };

  const withheld = {
    allow: added.allow,
    policies: added.policies.filter((name) => !isHarmless({ policies: [name] })),
    groups: added.groups.filter((name) => !isHarmless({ groups: [name] })),
  };
  // Divided, a rule for all buckets would lose those that are created later.
  const widened = removed.allow.filter(
    (rule) => parseAccessRule(rule).bucket === everyBucket && rulesAllowNoMore([rule], theirs.allow),
  );
  const lost = without(removed, { ...noPermissions, allow: widened });
  const sides = [partOf("home", flat(lost, before), buckets), partOf("served", flat(withheld, after), buckets)];
  const parts = new Map(sides.flatMap(({ texts }) => texts).map((text) => [partName(text), text]));
  const kept = without(theirs, withheld);
  const permissions = {
    ...limited,
    allow: [...new Set([...kept.allow, ...widened, ...sides.flatMap(({ allow }) => allow)])],
    policies: [...new Set([...kept.policies, ...parts.keys()])],
    groups: [...kept.groups, ...removed.groups.filter(isNamed)],
  };
  return { permissions, parts };
}

function mergeTexts(own: string, theirs: string, buckets: Buckets): string {
  if (isSameAtHome({ allow: [], texts: [own] }, { allow: [], texts: [theirs] }, buckets)) return theirs;
  const [ours, offered] = [writtenStatements(own), writtenStatements(theirs)];
  const indivisible = ours.filter((statement) => !isDivisible(statement, buckets));
  const common = [...coveredPart(offered, ours, true), ...coveredPart(indivisible, offered, true)];
  return withStatements(own, [
    ...common,
    ...statementsFor("home", coveredPart(ours, common, false), buckets),
    ...statementsFor("served", coveredPart(offered, ours, false), buckets),
  ]);
}

/** The statements with only those resources for which the others say the same, or with only the rest. */
export function coveredPart(
  statements: readonly WrittenStatement[],
  others: readonly WrittenStatement[],
  wantsCovered: boolean,
): WrittenStatement[] {
  const isWanted = (statement: WrittenStatement) => isCovered(statement, others) === wantsCovered;
  return statements.flatMap<WrittenStatement>((statement) => {
    if (!("Resource" in statement)) return isWanted(statement) ? statement : [];
    const Resource = elementOf(statement, "Resource").filter((one) => isWanted({ ...statement, Resource: one }));
    return Resource.length > 0 ? { ...statement, Resource } : [];
  });
}

function partOf(side: Side, { allow, texts }: Flat, buckets: Buckets): Flat {
  return {
    allow: rulesFor(side, allow, buckets),
    texts: texts.flatMap((text) => {
      const statements = statementsFor(side, writtenStatements(text), buckets);
      return statements.length > 0 ? withStatements(text, statements) : [];
    }),
  };
}

function isSameAtHome(one: Flat, other: Flat, buckets: Buckets): boolean {
  const isWithin = (part: Flat, whole: Flat) => {
    const statements = whole.texts.flatMap(writtenStatements);
    const further = coveredPart(part.texts.flatMap(writtenStatements), statements, false);
    return (
      rulesAllowNoMore(rulesFor("home", part.allow, buckets), whole.allow) &&
      // An Allow that cannot be divided is on neither side, and so must not pass for harmless.
      further.every((statement) => isDivisible(statement, buckets)) &&
      // Dividing also drops the actions that are about the cluster.
      (buckets.home.length === 0 || !further.some((statement) => elementOf(statement, "Action").some(isAdminAction))) &&
      statementsFor("home", further, buckets).every((statement) => isCovered(statement, statements))
    );
  };
  return isWithin(one, other) && isWithin(other, one);
}

type Attached = Pick<Permissions, "allow" | "policies" | "groups">;

function without(all: Attached, some: Attached): Attached {
  const rest = (kind: keyof Attached) => all[kind].filter((one) => !some[kind].includes(one));
  return { allow: rest("allow"), policies: rest("policies"), groups: rest("groups") };
}
