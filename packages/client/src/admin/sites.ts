import {
  checkSnapshotSchedule,
  refuseBareMinutes,
  type FollowPreview,
  invalidArgument,
  type SiteBucketStatus,
  siteOf,
  type Clock,
  QuorumError,
  type RestoredUsers,
  type SnapshotSchedule,
  type SourceSnapshots,
  type UnreachedNode,
  type UserChanges,
} from "@quorumfs/core";
import { SetBucketSiteRequest, Site, SiteServiceService, SnapshotServiceService } from "@quorumfs/proto";
import { formatLogin, type Login } from "@quorumfs/security";
import type { ControlPlane } from "../cluster/control-plane.js";
import { required } from "../model/required.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";

/** Another cluster, as this one knows it. */
export interface SiteInfo {
  /** 1 to 32 letters, digits, `-` and `_`. */
  readonly name: string;
  readonly clusterId: string;
  /** Its SuperNodes. */
  readonly endpoints: readonly string[];
  /** Whether its users and policies may be copied to this cluster. */
  readonly sharesUsers?: boolean;
}

export interface SitesStatus {
  /** This cluster's. */
  readonly clusterId: string;
  readonly sites: readonly SiteInfo[];
  readonly buckets: readonly SiteBucketStatus[];
  /** See {@link Sites.add}. */
  readonly managesSiteKeys?: boolean | undefined;
}

/** What is omitted stays as it is. */
export interface ReplicateOptions extends OperationOptions {
  /** The other site. Default: the bucket's present one, or else the only one. */
  readonly peer?: string | undefined;
  /** Also copy the bucket's settings, except for its quota and notifications. */
  readonly withSettings?: boolean | undefined;
  /** Also copy the cluster's users, groups and policies. Needs the `operate` right. */
  readonly withUsers?: boolean | undefined;
  readonly ruleId?: string | undefined;
  /** For gateways: what GetBucketReplication returns. A `ruleId` without it removes it. */
  readonly ruleDocument?: string | undefined;
  /** For gateways: the caller's name in the event. */
  readonly actsFor?: string | undefined;
}

/**
 * Replication to a second site, by the servers. `status` needs the right `observe`, `replicate` and `stop` need `admin`
 * on the bucket, and the others `operate`. All calls are safe to repeat.
 *
 * @throws QuorumError `precondition_failed` if the bucket's role does not allow the change; `invalid_argument` for an
 *   unknown site
 */
export interface Sites {
  /**
   * Registers another cluster, or replaces the one of this name. Each of the two must register the other.
   *
   * @param site.login if it has TLS: its key there. Name that `site-` and the first 16 digits of this cluster's id, and
   *   that site gives it just the rights that it needs
   */
  add(site: SiteInfo & { readonly login?: Login | undefined }, options?: OperationOptions): Promise<void>;
  /** Has the leading SuperNode try to reach a registered site. @returns what does not answer within 15 seconds */
  check(name: string, options?: OperationOptions): Promise<readonly UnreachedNode[]>;
  /** Without `force`, refused while a bucket is replicated to or from it. */
  remove(name: string, options?: OperationOptions & { readonly force?: boolean }): Promise<void>;
  status(options?: OperationOptions): Promise<SitesStatus>;
  /** The other site then creates a read-only bucket of the same name, and keeps it up to date. */
  replicate(bucket: string, options?: ReplicateOptions): Promise<void>;
  /** No change that begins after this call reaches the copy. */
  stop(bucket: string, options?: OperationOptions & Pick<ReplicateOptions, "actsFor">): Promise<void>;
  /** Makes a source read-only, so that its copy can be promoted without loss. */
  demote(bucket: string, options?: OperationOptions): Promise<void>;
  /** Makes the bucket the source. Without `force`, waits until everything has arrived from a demoted one. */
  promote(bucket: string, options?: OperationOptions & { readonly force?: boolean }): Promise<void>;
  /**
   * Makes the bucket a copy of the source at the other site. What that lacks is moved to the bucket `.site-kept`.
   * If the other site may have missed a change to the bucket's policy, ACL or public access block, only what both sites
   * allow counts here, unless `force` is set. With users, keys may get disabled: ask {@link previewFollow} first.
   */
  follow(
    bucket: string,
    options?: OperationOptions & Pick<ReplicateOptions, "peer"> & { readonly force?: boolean },
  ): Promise<void>;
  /** What {@link follow} would do to access now. Changes nothing. */
  previewFollow(
    bucket: string,
    options?: OperationOptions & Pick<ReplicateOptions, "peer"> & { readonly force?: boolean },
  ): Promise<FollowPreview>;
  /** At a copy: schedules snapshots of its own, over which the source has no say. `null` ends that, and deletes none. */
  schedule(bucket: string, schedule: SnapshotSchedule | null, options?: OperationOptions): Promise<void>;
  /**
   * After a promotion: undoes the other site's changes to keys, groups and policies since a snapshot that the copy took
   * itself. Keys get their secrets of that time back, unless they were revoked at this site. Keys that arrived later are
   * disabled.
   *
   * @param options.dryRun only tell what would change
   * @param options.undo bring back what a restore of this snapshot has replaced
   */
  restoreUsers(
    bucket: string,
    snapshot: string,
    options?: OperationOptions & { readonly dryRun?: boolean; readonly undo?: boolean },
  ): Promise<RestoredUsers>;
  /** For the replicator of the cluster with this id. */
  userChanges(clusterId: string, options?: OperationOptions): Promise<UserChanges>;
  /** For the servers' own replicator. Fails while the leader's store may be an old copy. */
  snapshots(bucket: string, options?: OperationOptions): Promise<SourceSnapshots>;
}

const checkTimeoutMs = 60_000;

export function sitesOf(control: ControlPlane, clock: Clock): Sites {
  const set = async (site: Partial<Site>, options: OperationOptions & { readonly force?: boolean } = {}) => {
    await control.ask(SiteServiceService.setSite, { site: Site.fromPartial(site), force: options.force }, options);
  };
  /** The SuperNode waits only a moment for the other site. */
  const untilAnswered = async <Answer>(timeoutMs: number, ask: () => Promise<Answer>): Promise<Answer> => {
    for (const deadlineMs = clock.nowMs() + timeoutMs; ;) {
      try {
        return await ask();
      } catch (thrown) {
        const { code, details } = QuorumError.from(thrown);
        if (code !== "unavailable" || details.retryAfterMs === undefined || clock.nowMs() >= deadlineMs) throw thrown;
      }
    }
  };
  const change =
    (action: string, schedule?: SnapshotSchedule) =>
    async (name: string, options: ReplicateOptions = {}) => {
      const { peer = "", signal: _, timeoutMs: _ms, ...fields } = options;
      const request = SetBucketSiteRequest.fromPartial({ ...fields, peer, name, action, schedule });
      const call = toCallOptions(options);
      await untilAnswered(call.timeoutMs, () => control.ask(SiteServiceService.setBucketSite, request, call));
    };
  return {
    async add({ login, endpoints, ...site }, options) {
      if (endpoints.length === 0) throw invalidArgument("a site needs the HOST:PORT of a SuperNode");
      await set({ ...site, endpoints: [...endpoints], login: login ? formatLogin(login) : "" }, options);
    },
    async check(name, options = {}) {
      const call = toCallOptions({ timeoutMs: checkTimeoutMs, ...options });
      return (await control.ask(SiteServiceService.checkSite, { name }, call)).unreached;
    },
    remove: (name, options) => set({ name }, options),
    async status(options = {}) {
      const { sites, buckets, users: _users, ...rest } = await control.ask(SiteServiceService.listSites, {}, options);
      return {
        ...rest,
        sites: sites.map(({ login: _, ...site }) => site),
        buckets: buckets.map((bucket) => ({ ...bucket, site: required(siteOf(bucket), "site") })),
      };
    },
    async snapshots(bucket, options = {}) {
      const request = { bucket, withSpace: false, forCopy: true };
      const answer = await control.ask(SnapshotServiceService.listSnapshots, request, options);
      const list = answer.snapshots.map((one) => ({ ...one, id: required(one.id, "id") }));
      return { list, deleted: answer.deleted?.ids ?? [] };
    },
    async restoreUsers(bucket, snapshot, { dryRun = false, undo = false, ...options } = {}) {
      const [restore, call] = [{ bucket, snapshot, undo }, toCallOptions(options)];
      if (!dryRun) return control.ask(SiteServiceService.restoreUsers, restore, call);
      const { result } = await control.ask(SiteServiceService.previewRestoreUsers, { restore }, call);
      return required(result, "result");
    },
    previewFollow(name, { peer = "", force = false, ...options } = {}) {
      const call = toCallOptions(options);
      return untilAnswered(call.timeoutMs, () =>
        control.ask(SiteServiceService.previewFollow, { name, peer, force }, call),
      );
    },
    async userChanges(usersFor, options = {}) {
      const { users } = await control.ask(SiteServiceService.listSites, { usersFor }, options);
      if (!users)
        throw new QuorumError({ code: "internal", message: "the SuperNode has not listed the users' changes" });
      return { ...users, histories: new Map(users.histories.map(({ title, ids }) => [title, ids])) };
    },
    replicate: change("replicate"),
    async schedule(bucket, schedule, options) {
      if (schedule) checkSnapshotSchedule(schedule, bucket);
      if (schedule) refuseBareMinutes(schedule);
      await change("schedule", schedule ?? undefined)(bucket, options);
    },
    stop: change("stop"),
    demote: change("demote"),
    promote: change("promote"),
    follow: change("follow"),
  };
}
