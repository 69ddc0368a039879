import { type CallContext, describePrincipal, maySee, type Principal, type Route, unaryRoute } from "@quorumfs/core";
import {
  AdminServiceService,
  type Cluster,
  type CreateBucketRequest,
  type CreateBucketResponse,
  type DeleteBucketRequest,
  type DeleteBucketResponse,
  FeedServiceService,
  type GetBucketRequest,
  type GetBucketResponse,
  type GetStatusResponse,
  type ListBucketsResponse,
  type ListNodesResponse,
  type ProcessFacts,
  type SchemeUse,
  type SchemeUses,
  type SetBucketAuditRequest,
  type SetBucketAuditResponse,
} from "@quorumfs/proto";
import { callerKeyOf, visibleBuckets, visibleCluster } from "./access/visible.js";
import type { Buckets } from "./buckets/buckets.js";
import type { Deletion } from "./buckets/deletion.js";
import { schemeUses } from "./buckets/store.js";
import { checkCallersCluster, describeCaller } from "./caller.js";
import type { ClusterState } from "./cluster/cluster-state.js";
import { conditionOf } from "./cluster/condition.js";
import { requireLayout } from "./cluster/forming.js";
import type { LayoutDriver } from "./layout/layout-driver.js";
import type { SnapshotScheduler } from "./snapshots/scheduler.js";

export interface AdminServiceOptions {
  readonly state: ClusterState;
  readonly buckets: Buckets;
  readonly deletion: Deletion;
  readonly driver: LayoutDriver;
  readonly scheduler: SnapshotScheduler;
  readonly initialNodes: number;
  readonly version: string;
  readonly startedAtMs: number;
  readonly authorityExpiresAtMs: number | undefined;
  /** Facts about this process and its host, including its wall clock. */
  readonly process: () => ProcessFacts;
}

/** AdminService: buckets and nodes. */
export function adminRoutes(options: AdminServiceOptions): readonly Route[] {
  const service = new AdminService(options);
  const { createBucket, getBucket, listBuckets, deleteBucket, setBucketAudit, listNodes, getStatus } =
    AdminServiceService;
  const withClusterCheck =
    <Request, Response>(handle: (request: Request, principal: Principal | undefined) => Promise<Response>) =>
    async (request: Request, call: CallContext): Promise<Response> => {
      checkCallersCluster(call, options.state.clusterId);
      return handle(request, call.principal);
    };
  return [
    ...feedRoutes(options),
    unaryRoute(
      createBucket,
      withClusterCheck((request, principal) => service.createBucket(request, principal)),
    ),
    unaryRoute(
      getBucket,
      withClusterCheck((request) => service.getBucket(request)),
    ),
    unaryRoute(
      listBuckets,
      withClusterCheck((_request, principal) => service.listBuckets(principal)),
    ),
    unaryRoute(
      deleteBucket,
      withClusterCheck((request, principal) => service.deleteBucket(request, principal)),
    ),
    unaryRoute(
      setBucketAudit,
      withClusterCheck((request, principal) => service.setBucketAudit(request, principal)),
    ),
    unaryRoute(
      AdminServiceService.setBucketStore,
      withClusterCheck(async (request, principal) => ({
        bucket: await options.buckets.setStore(request, describePrincipal(principal)),
      })),
    ),
    unaryRoute(
      AdminServiceService.planBucketStore,
      withClusterCheck((request) => options.buckets.planStore(request)),
    ),
    unaryRoute(
      listNodes,
      withClusterCheck(() => service.listNodes()),
    ),
    unaryRoute(
      getStatus,
      withClusterCheck((_request, principal) => service.getStatus(principal)),
    ),
  ];
}

class AdminService {
  readonly #options: AdminServiceOptions;
  /** Computed once for each revision, since status is polled. */
  readonly #schemeUses = new WeakMap<Cluster, readonly SchemeUse[]>();

  constructor(options: AdminServiceOptions) {
    this.#options = options;
  }

  async createBucket(request: CreateBucketRequest, principal: Principal | undefined): Promise<CreateBucketResponse> {
    return { bucket: await this.#options.buckets.create(request, principal) };
  }

  async getBucket({ name }: GetBucketRequest): Promise<GetBucketResponse> {
    const { state, initialNodes } = this.#options;
    requireLayout(state, initialNodes);
    return { bucket: state.requireBucket(name), replicas: state.replicas };
  }

  async listBuckets(principal: Principal | undefined): Promise<ListBucketsResponse> {
    const { state } = this.#options;
    return { buckets: visibleBuckets(state.buckets, principal), replicas: state.replicas };
  }

  async deleteBucket(request: DeleteBucketRequest, principal: Principal | undefined): Promise<DeleteBucketResponse> {
    await this.#options.deletion.delete(request, describeCaller(principal, request.actsFor));
    return {};
  }

  async setBucketAudit(
    { name, audit }: SetBucketAuditRequest,
    principal: Principal | undefined,
  ): Promise<SetBucketAuditResponse> {
    return { bucket: await this.#options.buckets.setAudit(name, audit, describePrincipal(principal)) };
  }

  async listNodes(): Promise<ListNodesResponse> {
    return { nodes: this.#options.state.nodes };
  }

  async getStatus(principal: Principal | undefined): Promise<GetStatusResponse> {
    const { state, driver, initialNodes, version, startedAtMs, process } = this.#options;
    const { change } = state;
    const { ready, text } = conditionOf(state, initialNodes, (bucket) => maySee(principal, bucket));
    const failing = this.#options.scheduler.failing.filter(({ bucket }) => maySee(principal, bucket));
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
      schemes: this.#schemes(principal),
      authorityExpiresAtMs: this.#options.authorityExpiresAtMs,
      failingSchedules: problems.size > 0 ? { problems } : undefined,
    };
  }

  #schemes(principal: Principal | undefined): SchemeUses | undefined {
    const { state } = this.#options;
    const { cluster, layout, buckets } = state;
    if (!layout || !buckets.some(({ store }) => store)) return undefined;
    const all = this.#schemeUses.get(cluster) ?? schemeUses(state, layout);
    this.#schemeUses.set(cluster, all);
    const visible = all.map((use) => ({ ...use, buckets: use.buckets.filter((name) => maySee(principal, name)) }));
    return { uses: visible.filter((use) => use.buckets.length > 0) };
  }
}

/** The SuperNode's part of FeedService: which buckets have a change feed. */
function feedRoutes({ state, buckets }: AdminServiceOptions): readonly Route[] {
  return [
    unaryRoute(FeedServiceService.startFeed, async ({ bucket }, call) => {
      checkCallersCluster(call, state.clusterId);
      // `undefined` turns the feed on with the default retention, unless it has been set before, even to off.
      return { bucket: await buckets.setFeed(bucket, undefined, describePrincipal(call.principal)) };
    }),
    unaryRoute(FeedServiceService.setFeed, async ({ name, keepMs }, call) => {
      checkCallersCluster(call, state.clusterId);
      return { bucket: await buckets.setFeed(name, keepMs, describePrincipal(call.principal)) };
    }),
  ];
}
