import type { ClusterStatus, OperationOptions, QuorumFs, SiteBucketStatus } from "@quorumfs/client";
import { durationText, QuorumError, siteRoleText, countText } from "@quorumfs/core";
import { type CheckResult, error, ok, warning } from "./finding.js";

const lagWarningMs = 5 * 60_000;

/** None if the caller may not see them. */
export async function siteBucketsOf(
  cluster: QuorumFs,
  { buckets }: ClusterStatus,
  call: OperationOptions,
): Promise<readonly SiteBucketStatus[]> {
  try {
    return buckets.some(({ site }) => site) ? (await cluster.sites.status(call)).buckets : [];
  } catch (thrown) {
    if (QuorumError.from(thrown).code === "permission_denied") return [];
    throw thrown;
  }
}

export function siteBucketText({
  name,
  site,
  isComplete,
  lagMs,
  pending,
  failing,
  pendingSnapshots,
  problem,
}: SiteBucketStatus): string {
  const facts = [
    isComplete ? `lag ${durationText(Math.ceil(lagMs / 1000))}` : "not known to be complete",
    pending > 0 && `${pending} pending`,
    failing > 0 && `${failing} failing`,
    pendingSnapshots > 0 && `${countText(pendingSnapshots, "snapshot")} on the way`,
    site.withSettings && "with settings",
    site.withUsers && "with users",
  ];
  return `${siteRoleText(name, site)}: ${facts.filter(Boolean).join(", ")}${problem && `; ${problem}`}`;
}

/** Says nothing while no bucket has a second site. */
export function checkSites({ sites = [] }: { readonly sites?: readonly SiteBucketStatus[] }): readonly CheckResult[] {
  return sites.map((bucket) => {
    const text = siteBucketText(bucket);
    if (bucket.problem) return error(text, "run quorumfs site status at both sites");
    if (bucket.site.role === "demoted")
      return warning(text, `run quorumfs site promote ${bucket.name} at the other site`);
    const isBehind = !bucket.isComplete || bucket.lagMs > lagWarningMs;
    return isBehind ? warning(text, "if it does not catch up, check the link between the sites") : ok(text);
  });
}
