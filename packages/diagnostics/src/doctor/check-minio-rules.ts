/** Finds the buckets in which an application that was written for MinIO would be surprised. */
import type { BucketInfo, OperationOptions, QuorumFs } from "@quorumfs/client";
import { denialsOfKeys, isInternalBucket, isSlashDropped, minioAdvice, noop } from "@quorumfs/core";
import { type CheckResult, warning } from "./finding.js";

/** Each costs a listing, so only the newest are examined. */
const bucketsMax = 20;
const timeoutMs = 2_000;

export interface MinioSurprise {
  readonly bucket: string;
  readonly kind: "denial" | "slash";
}

/** Leaves out what the caller may not see, or the cluster cannot answer; other checks report that. */
export async function findMinioSurprises(
  cluster: QuorumFs,
  buckets: readonly BucketInfo[],
  options: OperationOptions,
): Promise<readonly MinioSurprise[]> {
  const call = { ...options, timeoutMs };
  const denialIn = async ({ name, policy: summary }: BucketInfo): Promise<MinioSurprise | void> => {
    const { policy } = summary?.denies ? (await cluster.buckets.settings(name, call)).settings : {};
    // One with a condition, such as for TLS, is usually meant for everybody.
    if (policy && denialsOfKeys(policy).some((one) => !one["Condition"])) return { bucket: name, kind: "denial" };
  };
  const slashIn = async ({ name }: BucketInfo): Promise<MinioSurprise | void> => {
    for await (const { path } of cluster.list(name, { ...call, prefix: "/", pageSize: 2 })) {
      if (isSlashDropped(path)) return { bucket: name, kind: "slash" };
    }
  };
  const newest = buckets
    .filter(({ name }) => !isInternalBucket(name))
    .sort((a, b) => b.id - a.id)
    .slice(0, bucketsMax);
  const found = await Promise.all([...newest.map(denialIn), ...newest.map(slashIn)].map((one) => one.catch(noop)));
  return found.flatMap((one) => one ?? []);
}

export function checkMinioRules(facts: { readonly minioSurprises?: readonly MinioSurprise[] }): readonly CheckResult[] {
  return (facts.minioSurprises ?? []).map(({ bucket, kind }) => {
    const message =
      kind === "denial"
        ? `a Deny for * in the policy of bucket ${bucket} binds every key, even root; in MinIO it binds only anonymous callers`
        : `bucket ${bucket} has keys with a leading slash, so links without it get 404`;
    return warning(message, `if that is intended, do nothing; ${minioAdvice[kind](bucket)}`);
  });
}
