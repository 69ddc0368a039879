/**
 * What `quorumfs replicate` last reported of each replication. It is kept in memory only: every replication that still
 * runs reports again within seconds.
 */
import { type Clock, dayMs, describePrincipal, invalidArgument, type Route, unaryRoute } from "@quorumfs/core";
import { AdminServiceService, type ReplicationReport } from "@quorumfs/proto";
import { LRUCache } from "lru-cache";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireMayWatch } from "./settings.js";
import type { Sites } from "../sites/sites.js";

/** Beyond this limit, the oldest report is dropped. */
const replicationsMax = 1000;
const textLengthMax = 2048;

export function replicationRoutes(options: {
  readonly state: ClusterState;
  readonly sites: Sites;
  readonly clock: Clock;
}): readonly Route[] {
  const { state, sites, clock } = options;
  const latestReports = new LRUCache<string, { readonly bucketId: number; readonly report: ReplicationReport }>({
    max: replicationsMax,
  });
  return [
    unaryRoute(AdminServiceService.reportReplication, async ({ name, report }, call) => {
      if (!report?.target || report.target.length + report.prefix.length > textLengthMax) {
        throw invalidArgument(`a report needs a target, which with its prefix has at most ${textLengthMax} characters`);
      }
      const bucketId = state.requireBucket(name).id;
      // The caller is part of the key, so that nobody can overwrite the report of another access key.
      const key = JSON.stringify([bucketId, report.prefix, report.target, describePrincipal(call.principal)]);
      latestReports.set(key, { bucketId, report: { ...report, problem: undefined, reportedAtMs: clock.wallMs() } });
      return {};
    }),
    unaryRoute(AdminServiceService.listReplications, async ({ name }, call) => {
      requireMayWatch(call.principal, name);
      const { id } = state.requireBucket(name);
      const reports = [...latestReports.values()]
        .reverse()
        .flatMap(({ bucketId, report }) => (bucketId === id ? report : []));
      for (const { site, ...status } of sites.status.filter((one) => one.name === name)) {
        const target = `${site.role === "source" ? "site" : "read-only here, from site"} ${site.peer}`;
        const problem = status.problem || (status.isComplete ? undefined : "the first copy is not complete");
        reports.push({ ...status, prefix: "", target, problem, reportedAtMs: clock.wallMs() });
      }
      return { reports: reports.filter(({ reportedAtMs }) => clock.wallMs() - reportedAtMs < dayMs) };
    }),
  ];
}
