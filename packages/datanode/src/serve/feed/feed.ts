import { type CallContext, type Clock, type Disk, type Random, type Route, unaryRoute } from "@quorumfs/core";
import { FeedServiceService, ListRequest, ListResponse, type ReadChangesRequest } from "@quorumfs/proto";
import { attributeFilterFor } from "@quorumfs/security";
import type { Cluster } from "../../cluster/cluster.js";
import type { LocalState } from "../../cluster/local-state.js";
import type { VersionHistory } from "../../content/files/history.js";
import type { Jobs } from "../../jobs/jobs.js";
import { ChangeLogTrimmer } from "../../store/feed/change-log-trimmer.js";
import type { ChangeLog } from "../../store/feed/change-log.js";
import type { FeedId } from "../../store/feed/change-row.js";
import { LogStamps } from "../../store/feed/log-stamps.js";
import { noRequestId } from "../../vote/coordinator/operations.js";
import { callerOf } from "../../vote/replica/caller.js";
import type { Voting } from "../../vote/vote.js";
import { AuditedCaller } from "../audit/audited-caller.js";
import type { FileAudit } from "../audit/file-audit.js";
import { ClusterLogs } from "./cluster-logs.js";
import { FeedReader } from "./feed-reader.js";
import { LocalLog } from "./local-log.js";

export interface FeedOptions {
  readonly changeLog: ChangeLog;
  readonly local: LocalState;
  readonly cluster: Cluster;
  readonly vote: Voting;
  readonly history: VersionHistory;
  readonly fileAudit: FileAudit;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly jobs: Jobs;
}

/** A DataNode's part in the change feed: it serves and trims its own log, and merges all logs for clients. */
export class Feed {
  readonly routes: readonly Route[];
  readonly #localLog: LocalLog;
  readonly #trimmer: ChangeLogTrimmer;
  readonly #changeLog: ChangeLog;
  readonly #store: LocalState["store"];
  #unsubscribe: (() => void) | undefined;

  constructor({ changeLog, local, cluster, vote, history, fileAudit, disk, jobs, clock, random }: FeedOptions) {
    this.#changeLog = changeLog;
    const store = (this.#store = local.store);
    const { peers, buckets, follow } = cluster;
    const { replica, context, coordinator, isLocal } = vote;
    const stamps = new LogStamps({ disk, random });
    const localLog = (this.#localLog = new LocalLog({ changeLog, stamps, replica, context, store, clock }));
    const logs = new ClusterLogs({ localLog, peers, isLocal });
    const reader = new FeedReader({ store, buckets, logs, coordinator, history, follow, clock });
    const keepMsOf = ({ bucket, epoch }: FeedId) => {
      const feed = store.view.feedOf(bucket);
      return feed?.epoch === epoch ? feed.keepMs : undefined;
    };
    this.#trimmer = new ChangeLogTrimmer({ changeLog, keepMsOf, disk, jobs, clock });
    this.routes = [
      unaryRoute(FeedServiceService.readChanges, async (request, call) => {
        const filter = attributeFilterFor(call.principal, request.bucket);
        const response = await reader.read(request, call.signal);
        if (response.changes.length > 0) auditAsListing(fileAudit, request, call);
        if (!filter) return response;
        return {
          ...response,
          changes: response.changes.map((one) => ({ ...one, file: one.file && filter(one.file) })),
        };
      }),
      unaryRoute(FeedServiceService.readChangeLog, async (request, call) => {
        // Throws unless the caller is a node of this cluster.
        callerOf(call, context);
        return localLog.read(request);
      }),
      unaryRoute(FeedServiceService.awaitChangeLog, async (request, call) => {
        callerOf(call, context);
        await localLog.wait(request, call.signal);
        return {};
      }),
    ];
  }

  /** Starts trimming as soon as there is a log. */
  start(): void {
    const startIfNeeded = (): void => {
      const hasFeed = [...this.#store.view.buckets.values()].some(({ feed }) => feed !== undefined);
      if (hasFeed || this.#changeLog.table.count() > 0) this.#trimmer.start();
    };
    this.#unsubscribe = this.#store.onInstalled(startIfNeeded);
    startIfNeeded();
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#unsubscribe?.();
    this.#localLog.close();
    return this.#trimmer.close();
  }
}

/** The feed reveals as much as a listing. @throws QuorumError `unavailable` if it must be audited and cannot be */
function auditAsListing(audit: FileAudit, request: ReadChangesRequest, call: CallContext): void {
  const { bucket, prefix, actsFor, clientAddress } = request;
  const listing = { $case: "list", value: ListRequest.fromPartial({ bucket, prefix }) } as const;
  const record = audit.begin(new AuditedCaller(call), listing, { operationId: noRequestId, actsFor, clientAddress });
  record?.(undefined, { $case: "list", value: ListResponse.fromPartial({}) });
}
