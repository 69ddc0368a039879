import type { Clock, Log, Random, Route, Tracer } from "@quorumfs/core";
import type { Cluster } from "../cluster/cluster.js";
import type { LocalState } from "../cluster/local-state.js";
import type { Timekeeper } from "../cluster/time/timekeeper.js";
import type { Content } from "../content/content.js";
import type { AuditLog } from "../observe/audit/audit-log.js";
import type { InheritedLogs } from "../observe/audit/inherited-logs.js";
import type { Observability } from "../observe/observe.js";
import type { ChunkStore } from "../store/chunks/chunk-store.js";
import type { Conflicts } from "../store/records/conflicts.js";
import type { MutateRequest } from "../vote/coordinator/operations.js";
import { votingCaller } from "../vote/replica/caller.js";
import type { Voting } from "../vote/vote.js";
import { Admission, type AdmissionLimits } from "./admission/admission.js";
import { LoadMeter, type LoadMeterOptions } from "./admission/load-meter.js";
import { auditRoutes } from "./audit/audit-routes.js";
import type { FileAudit } from "./audit/file-audit.js";
import { type ChunkRoutes, chunkRoutes, type ChunkRoutesOptions } from "./chunks/chunk-routes.js";
import { Explainer, explainRoutes } from "./explain/explainer.js";
import { Inspector } from "./explain/inspector.js";
import { conflictRoutes } from "./files/conflict-routes.js";
import { FileChanges } from "./files/file-changes.js";
import { FileDispatcher, hasOtherWriter } from "./files/file-dispatcher.js";
import { type FileRoutes, fileRoutes } from "./files/file-routes.js";
import { QuotaRoom } from "./files/quota-room.js";
import { SnapshotReads } from "./files/snapshot-reads.js";
import { TaggedReads } from "./files/tagged-reads.js";
import { VersionCalls } from "./files/version-calls.js";
import { DurabilityCheck } from "./large-files/durability-check.js";
import { LargePuts } from "./large-files/large-puts.js";
import { ReceiptCheck } from "./large-files/receipt-check.js";
import { UploadCheck } from "./large-files/upload-check.js";
import type { AdmissionSources } from "./metrics.js";

export interface ServingOptions
  extends
    Content,
    Pick<LoadMeterOptions, "probe" | "disk" | "damage" | "sync" | "coding" | "quarantine">,
    Pick<ChunkRoutesOptions, "onReview" | "owedFiles"> {
  readonly local: LocalState;
  readonly chunks: ChunkStore;
  readonly conflicts: Conflicts;
  readonly cluster: Cluster;
  readonly time: Timekeeper;
  readonly vote: Voting;
  readonly observe: Observability;
  /** Undefined if the node has no audit log. */
  readonly audit: AuditLog | undefined;
  readonly inherited: InheritedLogs | undefined;
  readonly fileAudit: FileAudit;
  readonly limits: AdmissionLimits;
  /** If false, operations are not counted. */
  readonly countsOperations: boolean;
  readonly tracer: Tracer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/**
 * Serves client requests: small and large files, listings, explain, and chunks (which other DataNodes also request).
 */
export class Serving {
  readonly routes: readonly Route[];
  readonly metrics: AdmissionSources;
  readonly loadMeter: LoadMeter;
  readonly listRunningPuts: ChunkRoutesOptions["listRunningPuts"];
  readonly #files: FileRoutes;
  readonly #chunks: ChunkRoutes;
  readonly #quotaRoom: QuotaRoom;

  constructor(options: ServingOptions) {
    const { local, vote, observe, fileAudit, limits, tracer, clock, random, log } = options;
    const { self, store, localPartitions } = local;
    const { chunks, pieces, pages, current, lister, history, versions, notices, ownerWalks } = options;
    const { peers, buckets, follow } = options.cluster;
    const { context, replica, links, coordinator, epochs, isLocal } = vote;
    const { operations, lanes, meter, hotFiles, chunkTraffic: traffic } = observe;

    const admission = new Admission(limits, clock);
    const loadMeter = (this.loadMeter = new LoadMeter({
      ...options,
      admission,
      transfers: traffic.clients,
      replica,
      chunks,
    }));
    const receipts = new ReceiptCheck({ pieces, store, clock, validityMs: chunks.receiptValidityMs });
    const durability = new DurabilityCheck({ pieces, receipts, store, clock });
    const check = new UploadCheck({ durability, pages, current, history });
    const keepsPast = (request: MutateRequest): boolean => {
      if (request.origin?.snapshot !== undefined) return true;
      const { versioning, snapshots } = epochs.current(request.bucket);
      return versioning !== undefined || (snapshots !== undefined && snapshots.list.length > 0);
    };
    const mutate = options.keyFence.guardPuts((request, done) =>
      keepsPast(request) ? versions.mutate(request, done) : coordinator.mutate(request, done),
    );
    this.#quotaRoom = new QuotaRoom({ ask: options.cluster.claimQuota, store, clock });
    const snapshots = new SnapshotReads({ store, epochs, history, lister, refresh: follow });
    const largePuts = new LargePuts({ coordinator, mutate, check, clock });
    const changes = new FileChanges({
      mutate,
      quotas: { room: this.#quotaRoom, history, keepsPast },
      largePuts,
      history,
      notices,
      ownerWalks,
      replica,
      chunks,
      coordinator,
      self: () => self.id,
    });
    this.listRunningPuts = (holder) => {
      receipts.voidKeys(holder);
      return { uploads: largePuts.runningUploads, revision: store.view.revision };
    };
    const dispatcher = new FileDispatcher({
      store,
      coordinator,
      changes,
      history,
      versions: new VersionCalls({ history, snapshots, changes: versions, files: changes, clock, random }),
      lister,
      buckets,
      replica,
      time: options.time,
      admission,
      meter: options.countsOperations ? meter : undefined,
      hotFiles,
      operations,
      clock,
      random,
      log,
    });
    const writers = { store, replica, isLocal };
    this.#files = fileRoutes({
      dispatcher,
      floors: replica.floors,
      hasOtherWriter: (write) => hasOtherWriter(writers, write),
      isVersioned: (name) => store.view.bucketNamed(name)?.versioning !== undefined,
      audit: fileAudit,
      lanes,
      tracer,
      clock,
      log,
    });
    const inspector = new Inspector({ replica, context, localPartitions });
    const explainer = new Explainer({ self, store, buckets, inspector, peers, links, pieces, pages, clock, follow });
    const tagged = new TaggedReads({ buckets, history, current, audit: fileAudit, clock });
    this.#chunks = chunkRoutes({
      ...options,
      tagged,
      context,
      view: () => store.view,
      traffic,
      audit: fileAudit,
      receipts,
      listRunningPuts: this.listRunningPuts,
      withdraw: async (node, receipt) =>
        isLocal(node) ? receipts.withdraw(node, receipt) : pieces.withdrawReceipt(node, receipt),
    });
    this.routes = [
      ...this.#files.routes,
      ...explainRoutes({ explainer, tagged, inspector, context }),
      ...this.#chunks.routes,
      ...conflictRoutes({ ...options, self, store }),
      ...auditRoutes({ ...options, self, store, callingNode: (call) => votingCaller(call, context) }),
    ];
    this.metrics = { admission, loadMeter };
  }

  /** Finishes pending requests, then ends client sessions and the other nodes' chunk lanes. Idempotent. */
  async drain(): Promise<void> {
    this.#quotaRoom.close();
    await this.#files.drain();
    await this.#chunks.drain();
  }
}
