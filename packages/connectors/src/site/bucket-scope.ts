/** Narrows rules and statements to some buckets, without changing what they mean there. */
import {
  compilePolicy,
  elementOf,
  everyBucket,
  formatAccessRule,
  isDenial,
  isInternalBucket,
  parseAccessRule,
  succeeds,
  withStatements,
  type WrittenStatement,
} from "@quorumfs/core";

/** All buckets of this site. The other site is the source of the `served` ones, and has no say in those at `home`. */
export type Buckets = Readonly<Record<Side, readonly string[]>>;
export type Side = "home" | "served";

const arn = "arn:aws:s3:::";
const wholeBucket = (bucket: string) => [`${arn}${bucket}`, `${arn}${bucket}/*`];

/** A bucket that this site lacks counts as served, since only the other site can have it. */
export function rulesFor(side: Side, rules: readonly string[], buckets: Buckets): string[] {
  return rules.flatMap((text) => {
    const rule = parseAccessRule(text);
    if (rule.bucket !== everyBucket || buckets.home.length === 0) {
      const isAtHome = isInternalBucket(rule.bucket) || buckets.home.includes(rule.bucket);
      return isAtHome === (side === "home") ? text : [];
    }
    const rights = rule.rights.filter((right) => right !== "observe");
    const named = rights.length > 0 ? buckets[side].map((bucket) => formatAccessRule({ ...rule, rights, bucket })) : [];
    // An observer sees the names of files in all buckets.
    return side === "home" && rule.rights.includes("observe") ? [...named, "observe:*"] : named;
  });
}

export function statementsFor(side: Side, all: readonly WrittenStatement[], buckets: Buckets): WrittenStatement[] {
  return all.flatMap<WrittenStatement>((statement) => {
    if (!buckets.home.some((bucket) => reaches(statement, bucket))) return side === "served" ? statement : [];
    const { Resource: _, ...rest } = statement;
    const [resources, excepted] = [elementOf(statement, "Resource"), elementOf(statement, "NotResource")];
    const others = buckets[side === "home" ? "served" : "home"];
    const hasAllBuckets = resources.includes("*") || resources.includes(`${arn}*`);
    const narrowed =
      excepted.length > 0 || (side === "home" && hasAllBuckets)
        ? { ...rest, NotResource: [...new Set([...excepted, ...others.flatMap(wholeBucket)])] }
        : {
            ...rest,
            Resource: resources.flatMap((one) => resourcesFor(side, one, buckets) ?? (isDenial(statement) ? one : [])),
          };
    // These actions are about the cluster, and cannot stand beside the names of buckets.
    const Action = elementOf(statement, "Action").filter((action) => !isAdminAction(action));
    const inBuckets = { ...narrowed, ...("Action" in statement && { Action }) };
    if (isValid(inBuckets)) return inBuckets;
    return side === "home" && (hasAllBuckets || resources.length === 0) ? statement : [];
  });
}

export function isAdminAction(action: string): boolean {
  return /^admin:/i.test(action);
}

export function isDivisible(statement: WrittenStatement, buckets: Buckets): boolean {
  return elementOf(statement, "Resource").every((resource) => resourcesFor("home", resource, buckets));
}

function reaches(statement: WrittenStatement, bucket: string): boolean {
  if ("Resource" in statement) return elementOf(statement, "Resource").some((one) => mayMatch(one, bucket));
  const excepted = elementOf(statement, "NotResource").flatMap((one) => inBucket(one, bucket) ?? []);
  return !wholeBucket(bucket).every((one) => excepted.includes(one));
}

/** Undefined if a variable decides on which side it is. The caller then chooses what allows less. */
function resourcesFor(side: Side, resource: string, buckets: Buckets): string[] | undefined {
  const isOn = (one: Side) => buckets[one].some((bucket) => mayMatch(resource, bucket));
  if (!isOn("home") || !isOn("served")) return isOn("home") === (side === "home") ? [resource] : [];
  const parts = buckets[side].map((bucket) => inBucket(resource, bucket));
  return parts.every((part) => part !== undefined) ? parts.flat() : undefined;
}

function mayMatch(resource: string, bucket: string): boolean {
  return inBucket(resource, bucket)?.length !== 0;
}

/**
 * Rewrites a pattern into those that spell out the bucket's name: what is left of it after each way of matching that
 * name. A star can go on into the path. Undefined if the name meets a variable.
 */
export function inBucket(resource: string, bucket: string): string[] | undefined {
  const withEmptyStars = (all: readonly string[]) => [...new Set(all.flatMap((one) => [one, one.replace(/^\*+/, "")]))];
  let rests = withEmptyStars([resource.replace(arn, "")]);
  let hasBucket = false;
  for (const character of `${bucket}/`) {
    if (rests.some((rest) => rest.startsWith("${"))) return undefined;
    hasBucket = rests.includes("");
    const matching = rests.filter(([first]) => first === "*" || first === "?" || first === character);
    rests = withEmptyStars(matching.map((rest) => (rest.startsWith("*") ? rest : rest.slice(1))));
  }
  const paths = rests.filter(Boolean).map((rest) => `${arn}${bucket}/${rest}`);
  return hasBucket ? [`${arn}${bucket}`, ...paths] : paths;
}

/** It is not if no action or no resource is left of it. One resource stands for all, since the length is no matter here. */
function isValid(statement: WrittenStatement): boolean {
  const name = "Resource" in statement ? "Resource" : "NotResource";
  const resources = elementOf(statement, name).length > 0 ? wholeBucket("any") : [];
  return succeeds(() =>
    compilePolicy(withStatements("", [{ ...statement, [name]: resources }]), { title: "the policy" }),
  );
}
