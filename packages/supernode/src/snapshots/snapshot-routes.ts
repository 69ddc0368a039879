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
import { describeCaller } from "../caller.js";
import { requireConfirmed } from "../cluster/confirmation.js";
import { SnapshotList, type SnapshotListOptions, snapshotIdOf } from "./snapshot-list.js";
import type { Snapshots } from "./snapshots.js";
import { checkTemporaryName, mayTakeTemporary, takerOf, temporariesPerBucketMax } from "./temporary.js";
import { reviewPreserved } from "./upkeep.js";

/** Well within a caller's deadline, however many older versions the bucket has. */
const countPartMs = 2000;

export function snapshotRoutes(options: SnapshotListOptions & { readonly snapshots: Snapshots }): readonly Route[] {
  const { state, snapshots, clock } = options;
  /** Whether a caller is limited to temporary snapshots of its own. */
  const isReader = ({ principal }: CallContext, bucket: string): boolean =>
    !may(principal, { action: "quorumfs:ConfigureBucket", bucket }) && mayTakeTemporary(principal, bucket);
  const callerOf = (call: CallContext, { bucket, name }: { bucket: string; name: string }, isOwn = false): string => {
    // The users and the policy of a copy come from the source, so they neither allow nor forbid this.
    const found = state.bucket(bucket);
    const isOfCopy =
      found && (isReadOnlyHere(found) || found.snapshots?.list.some((one) => one.own && one.name === name));
    const isForOperators = isOfCopy && maySee(call.principal, bucket);
    if (isForOperators) requireAction(call.principal, { action: "quorumfs:Operate" });
    else if (!isOwn) requireAction(call.principal, { action: "quorumfs:ConfigureBucket", bucket });
    return describeCaller(call.principal, undefined);
  };
  return [
    unaryRoute(SnapshotServiceService.createSnapshot, async (request, call) => {
      const { bucket, temporary = false } = request;
      const isLimited = temporary && isReader(call, bucket);
      const by = callerOf(call, request, isLimited);
      if (isLimited) checkTemporaryName(request.name);
      const taker = { name: takerOf(call.principal), countMax: isLimited ? temporariesPerBucketMax : Infinity };
      const own = isReadOnlyHere(state.bucket(bucket) ?? {});
      return { snapshot: await snapshots.create({ ...request, own, ...(temporary && { taker }) }, by) };
    }),
    unaryRoute(SnapshotServiceService.lockSnapshot, async (request, call) => ({
      snapshot: await snapshots.lock(request, callerOf(call, request)),
    })),
    unaryRoute(SnapshotServiceService.deleteSnapshot, async (request, call) => {
      // A retry finds it missing. Another may take the name before this call has its turn, so that asks again.
      const isNobodyElses = (): boolean => {
        const named = state.bucket(request.bucket)?.snapshots?.list.find(({ name }) => name === request.name);
        return !named || named.takenBy === takerOf(call.principal);
      };
      const isLimited = isReader(call, request.bucket) && isNobodyElses();
      await snapshots.delete(request, callerOf(call, request, isLimited), isLimited ? isNobodyElses : undefined);
      return {};
    }),
    unaryRoute(
      SnapshotServiceService.listSnapshots,
      async ({ bucket, withSpace, spaceAfter, forCopy }, call): Promise<ListSnapshotsResponse> => {
        if (withSpace && !mayInCluster(call.principal, "operate")) requireMayWatch(call.principal, bucket);
        const list = new SnapshotList(options, state.requireBucket(bucket));
        const ready = list.current.list.filter((snapshot) => snapshot.ready && !snapshot.arrivesAs);
        if (forCopy) {
          requireConfirmed(state);
          const withIds = ready
            .filter(({ own }) => !own)
            .filter(({ takenBy }) => takenBy === undefined)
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
