/**
 * A restore must not show files to somebody from whom they were hidden. Where it would, an empty bucket is closed first.
 * One that has files may be in use, so the restore is refused.
 */
import type { BucketInfo, BucketSettings, QuorumFs } from "@quorumfs/client";
import {
  closingStatements,
  isAllowedInCluster,
  isClosedCopy,
  isInternalBucket,
  isPolicyPublic,
  parseAccessRule,
  QuorumError,
  type WrittenStatement,
} from "@quorumfs/core";
import { holdsFiles } from "../import/bucket-settings.js";
import { leavesUncovered, uncoveredInCluster } from "../uncovered-denials.js";
import { unlessDenied } from "../unless-missing.js";
import type { SavedBucket, Snapshot } from "./format.js";
import { isInterimPolicy } from "./restore-policy.js";
import type { BackupRun } from "./run.js";

interface Restoration {
  readonly snapshot: Snapshot;
  readonly saved: SavedBucket;
  readonly bucket: string;
  /** The bucket before the restore, if it exists. */
  readonly before: BucketInfo | undefined;
  /** Its settings, if it keeps them. Otherwise it gets the saved Deny statements, and allows no more than the original. */
  readonly kept: BucketSettings | undefined;
  readonly isSameCluster: boolean;
  /** The saved keys come back too, each with its policies or disabled. */
  readonly hasKeys: boolean;
  /** Undefined in a cluster without TLS. */
  readonly ownKey: string | undefined;
}

/** The key of the cluster secret, with which the nightly backup reads. */
const firstOperator = "admin";

/**
 * @returns the statements that the bucket's policy needs before the first file; usually none
 * @throws QuorumError `precondition_failed` if it needs them, and has files
 */
export async function closureFor(
  { call, reporter }: BackupRun,
  cluster: QuorumFs,
  restoration: Restoration,
): Promise<WrittenStatement[]> {
  const { snapshot, saved, bucket, before, kept, isSameCluster, ownKey } = restoration;
  const isOriginal =
    isSameCluster && bucket === saved.name && before && before.createdAt.toISOString() <= snapshot.startedAt;
  if (isOriginal || isInternalBucket(bucket) || isClosedCopy(kept?.policy)) return [];
  const route = { from: { bucket: saved.name, prefix: "" }, to: { bucket, prefix: "" } };
  const named = await uncoveredInCluster(cluster, route, call);
  const reason = exposureOf(restoration, named);
  if (reason === undefined) return [];
  const present = before && (await unlessDenied(cluster.buckets.settings(bucket, call)));
  const isResumed = isInterimPolicy(present?.settings.policy);
  if (before && !isResumed && (await holdsFiles({ cluster, call }, bucket))) {
    const message = `${reason}, so others could read what was hidden from them; restore --to a new bucket, or add --allow-exposure`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  reporter.note(
    `${bucket} stays closed to all but you and the operators, because ${reason}; to open it, run: quorumfs bucket set ${bucket} --open`,
  );
  // A named policy with a Deny may bind an operator too.
  const operators = named?.keys
    .filter(({ allow, policies = [], groups = [] }) => {
      return policies.length + groups.length === 0 && isAllowedInCluster(allow.map(parseAccessRule), "operate");
    })
    .map(({ name }) => name) ?? [firstOperator];
  return closingStatements({
    admitted: [...new Set([...(ownKey === undefined ? [] : [ownKey]), ...operators])],
    excluded: named?.limited.filter((name) => name !== ownKey) ?? [],
  });
}

function exposureOf(
  { snapshot, saved: { name, documents = {} }, bucket, kept, isSameCluster, hasKeys }: Restoration,
  named: Awaited<ReturnType<typeof uncoveredInCluster>>,
): string | undefined {
  const route = { from: { bucket: name, prefix: "" }, to: { bucket, prefix: "" } };
  // In the same cluster, a policy that is not as it was has been changed on purpose.
  const missing = (isSameCluster || hasKeys ? [] : (snapshot.policies ?? [])).filter((one) => {
    const present = named?.policies.find((other) => other.name === one.name);
    return leavesUncovered({ from: one.policy, to: present?.policy }, route);
  });
  const [title] = [
    ...(named?.titles ?? []),
    ...missing.map((one) => `policy ${one.name} in the backup`),
    ...(kept && leavesUncovered({ from: documents.policy, to: kept.policy }, route) ? ["the saved policy"] : []),
  ];
  if (title !== undefined) return `${title} has a Deny for ${name} that does not cover ${bucket} here`;
  if (isInternalBucket(name)) return `${name} is only for operators`;
  if (kept && isPublic(kept, bucket) && !isPublic(documents, name)) return `${bucket} is public, and the backup is not`;
  return named || bucket === name ? undefined : `only an operator can tell whether a policy has a Deny for ${name}`;
}

function isPublic({ policy, acl, publicAccessBlock: block }: BucketSettings, bucket: string): boolean {
  const areAclsPublic = block ? !block.ignorePublicAcls : acl !== undefined;
  return areAclsPublic || (policy !== undefined && !block?.restrictPublicBuckets && isPolicyPublic(policy, bucket));
}
