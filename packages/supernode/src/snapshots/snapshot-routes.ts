import { type CallContext, type Route, unaryRoute } from "@quorumfs/core";
import { SnapshotServiceService } from "@quorumfs/proto";
import { requireMayWatch } from "../buckets/settings.js";
import { checkCallersCluster, describeCaller } from "../caller.js";
import { SnapshotList, type SnapshotListOptions } from "./snapshot-list.js";
import type { Snapshots } from "./snapshots.js";
import { reviewPreserved } from "./upkeep.js";

export function snapshotRoutes(options: SnapshotListOptions & { readonly snapshots: Snapshots }): readonly Route[] {
  const { state, snapshots } = options;
  const callerOf = (call: CallContext): string => {
    checkCallersCluster(call, state.clusterId);
    return describeCaller(call.principal, undefined);
  };
  return [
    unaryRoute(SnapshotServiceService.createSnapshot, async (request, call) => ({
      snapshot: await snapshots.create(request, callerOf(call)),
    })),
    unaryRoute(SnapshotServiceService.lockSnapshot, async (request, call) => ({
      snapshot: await snapshots.lock(request, callerOf(call)),
    })),
    unaryRoute(SnapshotServiceService.deleteSnapshot, async (request, call) => {
      await snapshots.delete(request, callerOf(call));
      return {};
    }),
    unaryRoute(SnapshotServiceService.listSnapshots, async ({ bucket, withSpace }, call) => {
      checkCallersCluster(call, state.clusterId);
      if (withSpace) requireMayWatch(call.principal, bucket);
      const list = new SnapshotList(options, state.requireBucket(bucket));
      const ready = list.current.list.filter((snapshot) => snapshot.ready);
      if (!withSpace || ready.length === 0) return { snapshots: ready, space: new Map() };
      return {
        snapshots: ready,
        space: await reviewPreserved(options, list, { releases: false, signal: call.signal }),
      };
    }),
  ];
}
