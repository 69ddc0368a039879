import {
  type CallContext,
  type Route,
  unaryRoute,
  isReadOnlyHere,
  may,
  mayInCluster,
  maySee,
  requireAction,
} from "@quorumfs/core";
import { SnapshotServiceService, type ListSnapshotsResponse } from "@quorumfs/proto";
import { requireMayWatch } from "../buckets/settings.js";
import { checkCallersCluster, describeCaller } from "../caller.js";
import { requireConfirmed } from "../cluster/confirmation.js";
import { SnapshotList, type SnapshotListOptions, snapshotIdOf } from "./snapshot-list.js";
import type { Snapshots } from "./snapshots.js";
import { reviewPreserved } from "./upkeep.js";

/** Well within a caller's deadline, however many older versions the bucket has. */
const countPartMs = 2000;

export function snapshotRoutes(options: SnapshotListOptions & { readonly snapshots: Snapshots }): readonly Route[] {
  const { state, snapshots, clock } = options;
  const callerOf = (call: CallContext, { bucket, name }: { bucket: string; name: string }): string => {
    // The users and the policy of a copy come from the source, so they neither allow nor forbid this.
    const found = state.bucket(bucket);
    const isOfCopy =
      found && (isReadOnlyHere(found) || found.snapshots?.list.some((one) => one.own && one.name === name));
    const isForOperators = isOfCopy && maySee(call.principal, bucket);
    requireAction(
      call.principal,
      isForOperators ? { action: "quorumfs:Operate" } : { action: "quorumfs:ConfigureBucket", bucket },
    );
    checkCallersCluster(call, state.clusterId);
    return describeCaller(call.principal, undefined);
  };
  return [
    unaryRoute(SnapshotServiceService.createSnapshot, async (request, call) => ({
      snapshot: await snapshots.create(
        { ...request, own: isReadOnlyHere(state.bucket(request.bucket) ?? {}) },
        callerOf(call, request),
      ),
    })),
    unaryRoute(SnapshotServiceService.lockSnapshot, async (request, call) => ({
      snapshot: await snapshots.lock(request, callerOf(call, request)),
    })),
    unaryRoute(SnapshotServiceService.deleteSnapshot, async (request, call) => {
      await snapshots.delete(request, callerOf(call, request));
      return {};
    }),
    unaryRoute(
      SnapshotServiceService.listSnapshots,
      async ({ bucket, withSpace, spaceAfter, forCopy }, call): Promise<ListSnapshotsResponse> => {
        checkCallersCluster(call, state.clusterId);
        if (withSpace && !mayInCluster(call.principal, "operate")) requireMayWatch(call.principal, bucket);
        const list = new SnapshotList(options, state.requireBucket(bucket));
        const ready = list.current.list.filter((snapshot) => snapshot.ready && !snapshot.arrivesAs);
        if (forCopy) {
          requireConfirmed(state);
          const withIds = ready
            .filter(({ own }) => !own)
            .map((one) => ({ ...one, id: snapshotIdOf(one, state.clusterId) }));
          return { snapshots: withIds, deleted: list.current.deleted, space: new Map() };
        }
        if (!withSpace || ready.length === 0) return { snapshots: ready, space: new Map() };
        // A position names a file.
        const maySeeNames = may(call.principal, { action: "s3:ListBucketVersions", bucket, path: "" });
        const part =
          spaceAfter === undefined || !maySeeNames
            ? undefined
            : { after: spaceAfter, untilMs: clock.nowMs() + countPartMs };
        const { space, nextAfter } = await reviewPreserved(options, list, {
          releases: false,
          part,
          signal: call.signal,
        });
        return { snapshots: ready, space, spaceNextAfter: nextAfter };
      },
    ),
  ];
}
