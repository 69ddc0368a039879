import type { Clock, Log, Random, Route, Tracer } from "@quorumfs/core";
import type { Cluster } from "../cluster/cluster.js";
import type { LocalState } from "../cluster/local-state.js";
import type { Timekeeper } from "../cluster/time/timekeeper.js";
import type { Jobs } from "../jobs/jobs.js";
import type { AuditLog } from "../observe/audit/audit-log.js";
import type { Observability } from "../observe/observe.js";
import type { Store } from "../store/store.js";
import type { Voting } from "../vote/vote.js";
import { Admission, type AdmissionLimits } from "./admission/admission.js";
import { LoadMeter, type LoadMeterOptions } from "./admission/load-meter.js";
import { auditRoutes } from "./audit/audit-routes.js";
import type { FileAudit } from "./audit/file-audit.js";
import { type ChunkRoutes, chunkRoutes, type ChunkRoutesOptions } from "./chunks/chunk-routes.js";
import { Explainer, explainRoutes } from "./explain/explainer.js";
import { Inspector } from "./explain/inspector.js";
import { FileDispatcher, hasOtherWriter } from "./files/file-dispatcher.js";
import { type FileRoutes, fileRoutes } from "./files/file-routes.js";
import { LargeContent } from "./large-files/large-content.js";
import { Lister } from "../content/listing/lister.js";
import { RangeQuorum } from "../content/listing/range-quorum.js";
import type { AdmissionSources } from "./metrics.js";
import { VersionHistory } from "../content/files/history.js";
import { VersionCalls } from "./versions/version-calls.js";

export interface ServingOptions
  extends
    Pick<LoadMeterOptions, "probe" | "disk" | "damage" | "sync" | "coding" | "quarantine">,
    Pick<ChunkRoutesOptions, "onReview" | "owedFiles"> {
  readonly local: LocalState;
  readonly store: Store;
  readonly cluster: Cluster;
  readonly time: Timekeeper;
  readonly vote: Voting;
  readonly observe: Observability;
  /** Undefined if the node has no audit log. */
  readonly audit: AuditLog | undefined;
  readonly fileAudit: FileAudit;
  readonly jobs: Jobs;
  readonly limits: AdmissionLimits;
  readonly ownersPerSecond: number;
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
  readonly large: LargeContent;
  readonly loadMeter: LoadMeter;
  readonly lister: Lister;
  readonly history: VersionHistory;
  readonly #files: FileRoutes;
  readonly #chunks: ChunkRoutes;

  constructor(options: ServingOptions) {
    const { local, vote, observe, audit, fileAudit, limits, ownersPerSecond, tracer, clock, random, log } = options;
    const { self, store, localPartitions } = local;
    const { chunks } = options.store;
    const { peers, buckets, refresh, follow } = options.cluster;
    const { context, replica, links, coordinator, isLocal } = vote;
    const { operations, lanes, meter, hotFiles, chunkTraffic: traffic } = observe;

    const ranges = new RangeQuorum({ scans: replica.scans, context, isLocal, peers, clock });
    const lister = (this.lister = new Lister({ store, ranges, coordinator, clock, refresh: follow }));
    const history = (this.history = new VersionHistory({ coordinator, lister }));
    const admission = new Admission(limits, clock);
    const loadMeter = (this.loadMeter = new LoadMeter({
      ...options,
      admission,
      transfers: traffic.clients,
      replica,
      chunks,
    }));
    const large = (this.large = new LargeContent({
      chunks,
      coordinator,
      history,
      replica,
      owedFiles: options.owedFiles,
      peers,
      store,
      isLocal,
      clock,
      random,
      log,
      jobs: options.jobs,
      refresh,
      ownersPerSecond,
    }));
    const dispatcher = new FileDispatcher({
      store,
      coordinator,
      changes: large.changes,
      versions: new VersionCalls({ history, changes: large.versions, files: large.changes, clock, random }),
      lister,
      buckets,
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
    const explainer = new Explainer({ self, store, buckets, inspector, peers, links, large, clock, follow });
    const { fetch, assembler, pieces, receipts, withdraw } = large;
    this.#chunks = chunkRoutes({
      ...options,
      store: chunks,
      context,
      view: () => store.view,
      traffic,
      audit: fileAudit,
      fetch,
      assembler,
      pieces,
      receipts,
      withdraw,
    });
    this.routes = [
      ...this.#files.routes,
      ...explainRoutes({ explainer, inspector, context }),
      ...this.#chunks.routes,
      ...auditRoutes(audit, fileAudit),
    ];
    this.metrics = { admission, loadMeter };
  }

  /** Finishes pending requests, then ends client sessions and the other nodes' chunk lanes. Idempotent. */
  async drain(): Promise<void> {
    await this.#files.drain();
    await this.#chunks.drain();
  }

  /** Drops the notices that have not been sent. Idempotent. */
  close(): void {
    this.large.notices.close();
  }
}
