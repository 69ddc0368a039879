/**
 * The one place where access is decided, for S3 and for the native protocol alike:
 *
 * 1. Any Deny that applies refuses.
 * 2. Each limit of a service account or a session must allow.
 * 3. A rule, a policy of the caller, or the bucket's policy must allow.
 */
import { type AccessRule, isAllowedInCluster, isBucketVisible } from "../access/access-rule.js";
import { isInternalBucket } from "../file/bucket-name.js";
import { isValidPrefix } from "../file/path.js";
import { type Action, actionNeeds, actions, scopeOf } from "./actions.js";
import type { ActionRequest, Identity, Policy, Question, Statement } from "./question.js";
import { rightsOf, rulesAllow, rulesStatement } from "./shorthands.js";

type Source = Pick<Statement, "source" | "text">;

export type Decision =
  /** `isByBucket`: nothing that the caller has of its own allows it. */
  | { readonly outcome: "allowed"; readonly statement: Source; readonly isByBucket: boolean }
  | { readonly outcome: "denied"; readonly statement: Source }
  /** `limited`: a limit does not allow it. `not allowed`: nothing does. */
  | { readonly outcome: "limited" | "not allowed"; readonly statement?: undefined };

export const noPolicy: Policy = [];

/** @param bucketPolicy that of the request's bucket, without what its public access block takes away */
export function decide(question: Question, bucketPolicy: Policy): Decision {
  const { identity, request } = question;
  const { policies = [], limits = [] } = identity;
  if (!isRepair(identity, request.action)) {
    const denial = find([...policies, ...limits, bucketPolicy], "Deny", question);
    if (denial) return { outcome: "denied", statement: denial };
  }
  if (!limits.every((limit) => findAllow([limit], question))) return { outcome: "limited" };
  if (rulesAllow(identity, request)) {
    return { outcome: "allowed", statement: rulesStatement(identity, request), isByBucket: false };
  }
  const own = findAllow(policies, question);
  const statement = own ?? find([bucketPolicy], "Allow", question);
  return statement ? { outcome: "allowed", statement, isByBucket: !own } : { outcome: "not allowed" };
}

/** No Deny keeps a key with the rule `operate:*` from reading and changing policies, or a mistake would be final. */
function isRepair({ rules, limits = [] }: Identity, action: Action): boolean {
  const isAboutPolicies =
    scopeOf(action) === "cluster" || actionNeeds[action] === "settings" || action.endsWith("BucketPolicy");
  return isAboutPolicies && limits.length === 0 && isAllowedInCluster(rules, "operate");
}

function find(policies: readonly Policy[], effect: Statement["effect"], question: Question): Statement | undefined {
  for (const policy of policies) {
    for (const statement of policy) if (statement.effect === effect && statement.applies(question)) return statement;
  }
  return undefined;
}

function findAllow(policies: readonly Policy[], question: Question): Statement | undefined {
  if (policies.length === 0) return undefined;
  const { action, bucket } = question.request;
  const findOperate = (): Statement | undefined => {
    const { policies: own = [], limits = [] } = question.identity;
    const toOperate: Question = { ...question, request: { action: "quorumfs:Operate" } };
    return find([...own, ...limits], "Deny", toOperate) ? undefined : find(policies, "Allow", toOperate);
  };
  // As in rules, internal buckets are for operators, and to operate includes to observe.
  if (bucket !== undefined && isInternalBucket(bucket) && !findOperate()) return undefined;
  return find(policies, "Allow", question) ?? (action === "quorumfs:Observe" ? findOperate() : undefined);
}

/** For people: why a request is allowed or refused. */
export function describeDecision(decision: Decision): string {
  switch (decision.outcome) {
    case "allowed":
    case "denied":
      return `${decision.outcome} by ${decision.statement.source}`;
    case "limited":
      return "the policy that limits this service account or session does not allow it";
    case "not allowed":
      return "no rule and no policy allows it";
  }
}

/** Whether something could be allowed to the caller in this bucket, so that it may know that the bucket exists. */
export function hasBusinessIn(identity: Identity, bucket: string, bucketPolicy: Policy): boolean {
  const { rules, policies = [], limits = [] } = identity;
  const reaches = (policy: Policy): boolean =>
    !isInternalBucket(bucket) && policy.some((one) => one.effect === "Allow" && one.reach(identity, bucket));
  return limits.every(reaches) && (isBucketVisible(rules, bucket) || policies.some(reaches) || reaches(bucketPolicy));
}

/** Whether any of the caller's own statements has MinIO's meaning. */
export function isUserOfMinio({ policies = [], limits = [] }: Identity): boolean {
  return [...policies, ...limits].some((policy) => policy.some(({ isOfMinio }) => isOfMinio));
}

/**
 * Tells which buckets S3 lists to a caller without `s3:ListAllMyBuckets`. Some right in a bucket is enough, but MinIO's
 * statements must allow to list its top folder, or to ask for its location.
 */
export function listedBuckets(caller: Omit<Question, "request">): (bucket: string) => boolean {
  const { identity } = caller;
  const ofAws = (policies: readonly Policy[] = []) => policies.map((all) => all.filter(({ isOfMinio }) => !isOfMinio));
  const withoutMinio = { ...identity, policies: ofAws(identity.policies), limits: ofAws(identity.limits) };
  const allows = (request: ActionRequest) => decide({ ...caller, request }, noPolicy).outcome === "allowed";
  return (bucket) =>
    hasBusinessIn(withoutMinio, bucket, noPolicy) ||
    (hasBusinessIn(identity, bucket, noPolicy) &&
      (allows({ action: "s3:ListBucket", bucket, path: "", facts: { delimiter: "/" } }) ||
        allows({ action: "s3:GetBucketLocation", bucket })));
}

export interface BucketReach {
  /** The most that the caller may do in the bucket. */
  readonly rules: readonly AccessRule[];
  /** Where that is written. */
  readonly sources: readonly string[];
  /** A condition, a pattern, a Deny or a limit takes something away from those rules. */
  readonly isRestricted: boolean;
}

/** Sums up a caller's access to a bucket, for people. Only {@link decide} is exact. */
export function reachIn(identity: Identity, bucket: string, bucketPolicy: Policy): BucketReach {
  const { policies = [], limits = [] } = identity;
  if (!hasBusinessIn(identity, bucket, bucketPolicy)) return { rules: [], sources: [], isRestricted: false };
  const rules = identity.rules
    .filter((rule) => isBucketVisible([rule], bucket))
    .map(({ rights, prefix }): AccessRule => ({ rights: rights.filter(isBucketRight), bucket, prefix }));
  const sources = rules.length > 0 ? ["the rules"] : [];
  let isRestricted = limits.length > 0;
  for (const statement of [...policies.flat(), ...bucketPolicy]) {
    const reach = statement.reach(identity, bucket);
    if (!reach) continue;
    isRestricted ||= reach.isRestricted || statement.effect === "Deny";
    if (statement.effect === "Deny") continue;
    for (const right of rightsOf(reach.actions)) {
      const prefixes = right === "admin" ? [""] : right === "list" ? reach.listPrefixes : reach.prefixes;
      // A policy can name any text, but a rule needs a valid prefix that does not end in `*`.
      const valid = prefixes.filter(isValidPrefix).map((prefix) => prefix.replace(/(?<!\*)\*+$/, ""));
      rules.push(...valid.map((prefix) => ({ rights: [right], bucket, prefix })));
    }
    sources.push(statement.source);
  }
  return { rules: mergedByPrefix(rules), sources: [...new Set(sources)], isRestricted };
}

function isBucketRight(right: AccessRule["rights"][number]): boolean {
  return right !== "observe" && right !== "operate";
}

const allRights = rightsOf(actions);

function mergedByPrefix(rules: readonly AccessRule[]): AccessRule[] {
  const merged = new Map<string, AccessRule>();
  for (const rule of rules) {
    const rights = [...(merged.get(rule.prefix)?.rights ?? []), ...rule.rights];
    if (rights.length > 0)
      merged.set(rule.prefix, { ...rule, rights: allRights.filter((one) => rights.includes(one)) });
  }
  return [...merged.values()];
}
