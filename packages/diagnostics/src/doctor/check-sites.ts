import type { ClusterStatus, OperationOptions, QuorumFs, SiteBucketStatus } from "@quorumfs/client";
import { durationText, ignore, siteRoleText, countText } from "@quorumfs/core";
import { type CheckResult, error, ok, warning } from "./finding.js";

const lagWarningMs = 5 * 60_000;

/** None if the caller may not see them. */
export async function siteBucketsOf(
  cluster: QuorumFs,
  { buckets }: ClusterStatus,
  call: OperationOptions,
): Promise<readonly SiteBucketStatus[]> {
  if (!buckets.some(({ site }) => site)) return [];
  return (await cluster.sites.status(call).catch(ignore("permission_denied")))?.buckets ?? [];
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
    site.role === "copy" && site.schedule && `own snapshots every ${site.schedule.every}`,
  ];
  return `${siteRoleText(name, site)}: ${facts.filter(Boolean).join(", ")}${problem && `; ${problem}`}`;
}

/** Says nothing while no bucket has a second site. */
export function checkSites({ sites = [] }: { readonly sites?: readonly SiteBucketStatus[] }): readonly CheckResult[] {
  const progress = sites.map((bucket) => {
    const text = siteBucketText(bucket);
    if (bucket.problem) return error(text, "run quorumfs site status at both sites");
    if (bucket.site.role === "demoted")
      return warning(text, `run quorumfs site promote ${bucket.name} at the other site`);
    const isBehind = !bucket.isComplete || bucket.lagMs > lagWarningMs;
    return isBehind ? warning(text, "if it does not catch up, check the link between the sites") : ok(text);
  });
  return [...progress, ...siteGaps(sites).map(({ text, advice }) => warning(text, advice))];
}

/** What would be missed on the day when the copy is needed. */
export function siteGaps(buckets: readonly SiteBucketStatus[]): { readonly text: string; readonly advice: string }[] {
  const gaps = buckets
    .filter(({ lacksSchedule }) => lacksSchedule)
    .map(({ name, site }) => ({
      text: `the copy of ${name} takes no snapshots of its own, so whatever is purged at the source is lost there too`,
      advice: `${site.role === "copy" ? "run" : `at site ${site.peer}, run`} quorumfs snapshot schedule ${name} --every 6h --keep 28 --lock 7d`,
    }));
  const accounts = [...new Set(buckets.flatMap(({ withheldAccounts = [] }) => withheldAccounts))];
  if (accounts.length > 0) {
    gaps.push({
      text: `these service accounts of operators do not work at the other site: ${accounts.join(", ")}`,
      advice: "limit each to its buckets with quorumfs key set NAME --limit FILE, or give its application a user",
    });
  }
  return gaps;
}
