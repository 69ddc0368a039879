/**
 * A restore must not show files to somebody from whom they were hidden. Where it would, an empty bucket is closed first.
 * One that has files may be in use, so it is left out.
 */
import type { BucketSettings } from "@quorumfs/client";
import {
  closingStatements,
  isAllowedInCluster,
  isClosedCopy,
  isDenial,
  isInternalBucket,
  isPolicyPublic,
  parseAccessRule,
  type WrittenStatement,
} from "@quorumfs/core";
import { holdsFiles } from "../import/bucket-settings.js";
import { leavesUncovered, uncoveredInCluster } from "../uncovered-denials.js";
import type { Snapshot } from "./format.js";
import type { Restoration } from "./restoration.js";
import { hasBlock, isInterimPolicy, missingStatements, publishesMore } from "./restore-policy.js";
import { takesSavedSettings } from "./restore-settings.js";

interface AccessFacts {
  readonly snapshot: Snapshot;
  readonly isSameCluster: boolean;
  /** The saved keys come back too, each with its policies or disabled. */
  readonly hasKeys: boolean;
  /** Undefined in a cluster without TLS. */
  readonly ownKey: string | undefined;
}

/** The key of the cluster secret, with which the nightly backup reads. */
const firstOperator = "admin";

/** @returns the statements that the bucket's policy needs before the first file; usually none */
export async function closureFor(
  restoration: Restoration,
  facts: AccessFacts,
): Promise<WrittenStatement[] | "left out"> {
  const { run, cluster, options, saved, bucket, before, settingsBefore, isOriginal, isRebuild } = restoration;
  const { call, reporter } = run;
  const { ownKey } = facts;
  // A bucket that does not keep its settings gets the saved Deny statements, and allows no more than the original.
  const keepsSettings = before && !(settingsBefore && takesSavedSettings(settingsBefore, isRebuild));
  const kept = keepsSettings ? (settingsBefore ?? {}) : undefined;
  if (isOriginal || isInternalBucket(bucket) || isClosedCopy(kept?.policy)) return [];
  const route = { from: { bucket: saved.name, prefix: "" }, to: { bucket, prefix: "" } };
  const named = await uncoveredInCluster(cluster, route, call);
  const reason = exposureOf(restoration, { ...facts, kept, named });
  if (reason === undefined) return [];
  const isInUse = before && !isInterimPolicy(settingsBefore?.policy) && (await holdsFiles({ cluster, call }, bucket));
  if (isInUse || options.judgement.verdictOn("denials") === "allowed") {
    const message = `${reason}, so its files would be open to more than they were; restore --to a new bucket`;
    const verdict = options.judgement.lose({ part: "denials", subject: `bucket ${bucket}`, message });
    return verdict === "allowed" ? [] : "left out";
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
  { saved: { name, documents = {} }, bucket }: Restoration,
  facts: AccessFacts & {
    readonly kept: BucketSettings | undefined;
    readonly named: Awaited<ReturnType<typeof uncoveredInCluster>>;
  },
): string | undefined {
  const { snapshot, isSameCluster, hasKeys, kept, named } = facts;
  const route = { from: { bucket: name, prefix: "" }, to: { bucket, prefix: "" } };
  // In the same cluster, a policy that is not as it was has been changed on purpose.
  const missing = (isSameCluster ? [] : (snapshot.policies ?? [])).filter((one) => {
    const present = named?.policies.find((other) => other.name === one.name);
    // A policy comes back with the keys, unless the cluster has another of that name.
    if (hasKeys && !present) return false;
    return leavesUncovered({ from: one.policy, to: present?.policy }, route);
  });
  const lacksDenial = (present: BucketSettings) =>
    leavesUncovered({ from: documents.policy, to: present.policy }, route) ||
    missingStatements(documents, present, { from: name, to: bucket }).some(isDenial);
  const [title] = [
    ...(named?.titles ?? []),
    ...missing.map((one) => `policy ${one.name} in the backup`),
    ...(kept && lacksDenial(kept) ? ["the saved policy"] : []),
  ];
  if (title !== undefined) return `${title} has a Deny for ${name} that does not cover ${bucket} here`;
  if (isInternalBucket(name)) return `${name} is only for operators`;
  const isMorePublic =
    kept &&
    (publishesMore(kept, documents, { from: name, to: bucket }) ||
      (allowsPublicAcls(kept) && !isPublic(documents, name)));
  if (isMorePublic) return `${bucket} is more public than the backup`;
  if (kept && !hasBlock(kept, documents)) return `${bucket} lacks the saved public access block`;
  return named || bucket === name ? undefined : `only an operator can tell whether a policy has a Deny for ${name}`;
}

function isPublic(settings: BucketSettings, bucket: string): boolean {
  const { policy, publicAccessBlock: block } = settings;
  return (
    allowsPublicAcls(settings) ||
    (policy !== undefined && !block?.restrictPublicBuckets && isPolicyPublic(policy, bucket))
  );
}

function allowsPublicAcls({ acl, publicAccessBlock: block }: BucketSettings): boolean {
  return block ? !block.ignorePublicAcls : acl !== undefined;
}
