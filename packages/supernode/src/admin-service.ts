import { describePrincipal, maySee, type Principal, type Route, unaryRoute } from "@quorumfs/core";
import {
  AdminServiceService,
  type Cluster,
  FeedServiceService,
  type GetStatusResponse,
  type ProcessFacts,
  type SchemeUse,
  type SchemeUses,
} from "@quorumfs/proto";
import type { AccessKeys } from "./access/access-keys.js";
import { callerKeyOf, visibleBuckets, visibleCluster } from "./access/visible.js";
import type { Buckets } from "./buckets/buckets.js";
import type { Deletion } from "./buckets/deletion.js";
import { schemeUses } from "./buckets/store.js";
import { describeCaller } from "./caller.js";
import type { ClusterState } from "./cluster/cluster-state.js";
import { conditionOf } from "./cluster/condition.js";
import { requireLayout } from "./cluster/forming.js";
import type { LayoutDriver } from "./layout/layout-driver.js";
import { roomBytesOf, type Shares, sharesOf, sizedMembers, spreadOf } from "./layout/room.js";
import { targetsOf } from "./layout/shard-tables.js";
import type { SnapshotScheduler } from "./snapshots/scheduler.js";

export interface AdminServiceOptions {
  readonly state: ClusterState;
  readonly buckets: Buckets;
  readonly deletion: Deletion;
  readonly driver: LayoutDriver;
  readonly scheduler: SnapshotScheduler;
  readonly keys: Pick<AccessKeys, "issued">;
  readonly initialNodes: number;
  readonly version: string;
  readonly startedAtMs: number;
  readonly authorityExpiresAtMs: number | undefined;
  readonly askedToSurvive: number | undefined;
  /** Facts about this process and its host, including its wall clock. */
  readonly process: () => ProcessFacts;
}

/** AdminService: buckets and nodes. Also the SuperNode's part of FeedService: which buckets have a change feed. */
export function adminRoutes(options: AdminServiceOptions): readonly Route[] {
  const { state, buckets, deletion, initialNodes } = options;
  return [
    unaryRoute(FeedServiceService.startFeed, async ({ bucket }, { principal }) => ({
      // `undefined` turns the feed on with the default retention, unless it has been set before, even to off.
      bucket: await buckets.setFeed(bucket, undefined, describePrincipal(principal)),
    })),
    unaryRoute(FeedServiceService.setFeed, async ({ name, keepMs }, { principal }) => ({
      bucket: await buckets.setFeed(name, keepMs, describePrincipal(principal)),
    })),
    unaryRoute(AdminServiceService.createBucket, async (request, { principal }) => ({
      bucket: await buckets.create(request, principal),
    })),
    unaryRoute(AdminServiceService.getBucket, async ({ name }) => {
      requireLayout(state, initialNodes);
      return { bucket: state.requireBucket(name), replicas: state.replicas };
    }),
    unaryRoute(AdminServiceService.listBuckets, async (_request, { principal }) => ({
      buckets: visibleBuckets(state.buckets, principal),
      replicas: state.replicas,
    })),
    unaryRoute(AdminServiceService.deleteBucket, async (request, { principal }) => {
      await deletion.delete(request, describeCaller(principal, request.actsFor));
      return {};
    }),
    unaryRoute(AdminServiceService.setBucketAudit, async (request, { principal }) => ({
      bucket: await buckets.setAudit(request, describePrincipal(principal)),
    })),
    unaryRoute(AdminServiceService.setBucketStore, async (request, { principal }) => ({
      bucket: await buckets.setStore(request, describePrincipal(principal)),
    })),
    unaryRoute(AdminServiceService.planBucketStore, (request, { signal }) => buckets.planStore(request, signal)),
    unaryRoute(AdminServiceService.listNodes, async () => ({ nodes: state.nodes })),
    unaryRoute(AdminServiceService.getStatus, async (_request, { principal }) => statusFor(principal, options)),
  ];
}

function statusFor(principal: Principal | undefined, options: AdminServiceOptions): GetStatusResponse {
  const { state, driver, initialNodes, version, startedAtMs, process } = options;
  const { change } = state;
  const { ready, text } = conditionOf(state, initialNodes, (bucket) => maySee(principal, bucket));
  const failing = options.scheduler.failing.filter(({ bucket }) => maySee(principal, bucket));
  const problems = new Map(failing.map(({ bucket, problem }) => [bucket, problem]));
  return {
    clusterId: state.clusterId,
    version,
    startedAtMs,
    cluster: { ...visibleCluster(state.cluster, principal), nodes: state.nodes },
    condition: text,
    ready,
    outdated: state.isOutdated || undefined,
    change: change && driver.describe(change),
    process: process(),
    caller: callerKeyOf(principal, state.buckets),
    schemes: schemesFor(principal, state),
    authorityExpiresAtMs: options.authorityExpiresAtMs,
    askedToSurvive: options.askedToSurvive,
    failingSchedules: problems.size > 0 ? { problems } : undefined,
    roomBytes: roomForNewFiles(state),
    suspectNodes: options.keys.issued.suspectNodes().map(({ id }) => id),
  };
}

/** Computed once for each revision, since status is polled. */
const sharesByView = new WeakMap<Cluster, Shares>();
/** The same, and again if the nodes turn out to share a volume. */
const usesByView = new WeakMap<Cluster, { readonly capacities: string; readonly uses: readonly SchemeUse[] }>();

function roomForNewFiles(state: ClusterState): number | undefined {
  const { cluster, layout, defaultStore } = state;
  if (!layout) return undefined;
  const shares = () => sharesOf(spreadOf(state, targetsOf(state, layout)), defaultStore?.scheme);
  return roomBytesOf(state, sharesByView.getOrInsertComputed(cluster, shares));
}

function schemesFor(principal: Principal | undefined, state: ClusterState): SchemeUses | undefined {
  const { cluster, layout, buckets } = state;
  if (!layout || !buckets.some(({ store }) => store)) return undefined;
  const capacities = sizedMembers(state)
    .map(({ capacityBytes }) => capacityBytes)
    .join();
  const known = usesByView.get(cluster);
  const all = known?.capacities === capacities ? known.uses : schemeUses(state, layout);
  usesByView.set(cluster, { capacities, uses: all });
  const visible = all.map((use) => ({ ...use, buckets: use.buckets.filter((name) => maySee(principal, name)) }));
  return { uses: visible.filter((use) => use.buckets.length > 0) };
}
