import {
  formatAccessRule,
  isUnderPolicies,
  may,
  mayInCluster,
  maySee,
  noPolicy,
  type Principal,
  reachIn,
} from "@quorumfs/core";
import type { Bucket, CallerKey, Cluster } from "@quorumfs/proto";

/** Leaves out the buckets that the caller may not see. */
export function visibleBuckets(buckets: readonly Bucket[], principal: Principal | undefined): Bucket[] {
  return buckets.filter(({ name }) => maySee(principal, name));
}

/** Returns the same object to all callers that may see everything, so that it is encoded only once. */
export function visibleCluster(cluster: Cluster, principal: Principal | undefined): Cluster {
  const buckets = visibleBuckets(cluster.buckets, principal);
  return buckets.length === cluster.buckets.length ? cluster : { ...cluster, buckets };
}

/** Tells a caller what it may do at most, so that the console can hide the rest. */
export function callerKeyOf(principal: Principal | undefined, buckets: readonly Bucket[]): CallerKey | undefined {
  if (principal?.kind !== "key") return undefined;
  const { name, session, policies = [], limits = [], surroundings } = principal;
  const [, owner = name] = principal.principals?.[0]?.split(/\/(.*)/s) ?? [];
  const caller = { name, session: session?.id, person: session?.person, parent: owner === name ? undefined : owner };
  const ownRules = principal.rules.map(formatAccessRule);
  const inBuckets = buckets
    .filter(({ name: bucket }) => isUnderPolicies(principal, bucket))
    .flatMap(({ name: bucket }) => reachIn(principal, bucket, surroundings?.bucketPolicy(bucket) ?? noPolicy).rules);
  const inCluster = (["operate", "observe"] as const).find((right) => mayInCluster(principal, right));
  const mayCreate = may(principal, { action: "s3:CreateBucket", bucket: "new-bucket" });
  const further = policies.length + limits.length === 0 ? [] : [inCluster && `${inCluster}:*`, mayCreate && "admin:*"];
  const rules = [...(limits.length > 0 ? [] : ownRules), ...inBuckets.map(formatAccessRule), ...further];
  return { ...caller, rules: [...new Set(rules.filter((rule) => typeof rule === "string"))] };
}
