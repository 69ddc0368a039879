/** `replicate` copies no policy, so it runs only while the target hides what the source does. */
import type { CopyLoss } from "@quorumfs/core";
import { leavesUncovered, uncoveredInCluster } from "../uncovered-denials.js";
import { unlessDenied } from "../unless-missing.js";
import type { ClusterBucket } from "./cluster-bucket.js";

/**
 * @param target undefined for an S3 store, whose policies are not known
 * @returns undefined if the target hides all of it
 */
export async function uncoveredDenial(
  source: ClusterBucket,
  target: ClusterBucket | undefined,
): Promise<CopyLoss | undefined> {
  const { client, scope: from, call } = source;
  const route = { from, to: target?.scope ?? from };
  const clusterIdOf = async (side: ClusterBucket) => (await side.client.status(call)).clusterId;
  // Named policies bind only the users of their own cluster.
  const isSameCluster = target && (await clusterIdOf(source)) === (await clusterIdOf(target));
  const [named] = (isSameCluster && (await uncoveredInCluster(client, route, call))?.titles) || [];
  if (named === undefined && !(await hasDeny(source))) return undefined;
  const [ofSource, ofTarget] = [await policyOf(source), target && (await policyOf(target))];
  const isCovered = ofSource !== undefined && !leavesUncovered({ from: ofSource, to: ofTarget }, route);
  const title = named ?? (isCovered ? undefined : "the bucket's policy");
  if (title === undefined) return undefined;
  const advice = target ? "extend it to the target" : "give the store one like it before you accept this";
  const message = `${title} has a Deny for it that is not known to cover the target; ${advice}`;
  return { part: "denials", subject: `bucket ${from.bucket}`, message };
}

async function hasDeny({ client, scope, call }: ClusterBucket): Promise<boolean> {
  return (await client.buckets.info(scope.bucket, call)).policy?.denies === true;
}

/** @returns undefined if it has none, or the caller may not read it */
async function policyOf({ client, scope, call }: ClusterBucket): Promise<string | undefined> {
  return (await unlessDenied(client.buckets.settings(scope.bucket, call)))?.settings.policy;
}
