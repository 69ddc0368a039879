/** `replicate` copies no policy, so it runs only while the target hides what the source does. */
import { QuorumError } from "@quorumfs/core";
import { leavesUncovered, uncoveredInCluster } from "../uncovered-denials.js";
import { unlessDenied } from "../unless-missing.js";
import type { ClusterBucket } from "./cluster-bucket.js";

/**
 * @param target undefined for an S3 store, whose policies are not known
 * @throws QuorumError `precondition_failed`
 */
export async function requireDenialsCovered(source: ClusterBucket, target: ClusterBucket | undefined): Promise<void> {
  const { client, place: from, call } = source;
  const route = { from, to: target?.place ?? from };
  const clusterIdOf = async (side: ClusterBucket) => (await side.client.status(call)).clusterId;
  // Named policies bind only the users of their own cluster.
  const isSameCluster = target && (await clusterIdOf(source)) === (await clusterIdOf(target));
  const [named] = (isSameCluster && (await uncoveredInCluster(client, route, call))?.titles) || [];
  if (named === undefined && !(await hasDeny(source))) return;
  const [ofSource, ofTarget] = [await policyOf(source), target && (await policyOf(target))];
  const isCovered = ofSource !== undefined && !leavesUncovered({ from: ofSource, to: ofTarget }, route);
  const title = named ?? (isCovered ? undefined : "the bucket's policy");
  if (title === undefined) return;
  throw new QuorumError({
    code: "precondition_failed",
    message: `${title} has a Deny for ${from.bucket} that is not known to cover the target; ${target ? "extend it to the target, or" : "once the store has one like it,"} add --allow-exposure`,
  });
}

async function hasDeny({ client, place, call }: ClusterBucket): Promise<boolean> {
  return (await client.buckets.info(place.bucket, call)).policy?.denies === true;
}

/** @returns undefined if it has none, or the caller may not read it */
async function policyOf({ client, place, call }: ClusterBucket): Promise<string | undefined> {
  return (await unlessDenied(client.buckets.settings(place.bucket, call)))?.settings.policy;
}
