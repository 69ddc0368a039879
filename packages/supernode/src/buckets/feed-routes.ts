import { describePrincipal, type Route, unaryRoute } from "@quorumfs/core";
import { FeedServiceService } from "@quorumfs/proto";
import { checkCallersCluster } from "../caller.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Buckets } from "./buckets.js";

/** The SuperNode's part of FeedService: which buckets have a change feed. */
export function feedRoutes({
  state,
  buckets,
}: {
  readonly state: ClusterState;
  readonly buckets: Buckets;
}): readonly Route[] {
  return [
    unaryRoute(FeedServiceService.startFeed, async ({ bucket }, call) => {
      checkCallersCluster(call, state.clusterId);
      return { bucket: await buckets.setFeed(bucket, undefined, describePrincipal(call.principal)) };
    }),
    unaryRoute(FeedServiceService.setFeed, async ({ name, keepMs }, call) => {
      checkCallersCluster(call, state.clusterId);
      return { bucket: await buckets.setFeed(name, keepMs, describePrincipal(call.principal)) };
    }),
  ];
}
