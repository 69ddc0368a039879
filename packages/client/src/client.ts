import { setMaxListeners } from "node:events";
import {
  checkBucketName,
  checkPrefix,
  type Clock,
  hiddenFromCopy,
  ignore,
  invalidArgument,
  type Log,
  type Network,
  type PortProbe,
  parseFileName,
  QuorumError,
  type Random,
  type Tracer,
} from "@quorumfs/core";
import { AdminServiceService, type ListResponse } from "@quorumfs/proto";
import { type Access, accessOf } from "./admin/access.js";
import { type AccessKeys, accessKeysOf } from "./admin/access-keys.js";
import { watchActivity } from "./admin/activity.js";
import type { ActivitySample } from "./model/activity.js";
import { type Audit, auditOf } from "./admin/audit.js";
import { bucketsOf } from "./admin/buckets.js";
import { checkupOf } from "./admin/checkup.js";
import { type Time, timeOf } from "./admin/cluster-time.js";
import { createLink, type Gateways, gatewaysOf, type ShareLink, type ShareOptions } from "./admin/gateways.js";
import { type Security, securityOf } from "./admin/security.js";
import type { ClusterCache } from "./cluster/cluster-cache.js";
import { ClusterWatch } from "./cluster/cluster-watch.js";
import type { ClusterView } from "./cluster/cluster-view.js";
import { ControlPlane } from "./cluster/control-plane.js";
import { type ClusterStatus, toClusterStatus } from "./model/cluster.js";
import { type NodeInfo, toNodeInfo } from "./model/node.js";
import type { StateQuery } from "./model/file-state.js";
import type { ClusterEvent, EventPage } from "./model/event.js";
import { listEvents, watchEvents } from "./admin/events.js";
import type { FeedContext } from "./feed/feed-calls.js";
import { currentCursor, watchChanges } from "./feed/watch.js";
import type { Watch } from "./model/change.js";
import { explainFile } from "./files/explain.js";
import type { Explanation } from "./model/explanation.js";
import { expectAnswer, FileCalls } from "./files/file-calls.js";
import type {
  ByteSource,
  DeleteResult,
  FileContent,
  FileHandle,
  GetResult,
  PutResult,
  ReadResult,
  StatResult,
} from "./model/file.js";
import type { FileChunks } from "./model/file-chunks.js";
import { entriesOf, type ListEntry } from "./model/list-entry.js";
import { layoutOf } from "./admin/layout.js";
import { Versions } from "./files/versions.js";
import type { VersionEntry } from "./model/version.js";
import { gapReports, prefetchedPages } from "./files/listing.js";
import { AbortListeners } from "./operation/abort-listeners.js";
import { CongestionWindow, Throughput } from "./operation/congestion-window.js";
import { FileTurns } from "./operation/file-turns.js";
import { OperationTracer } from "./tracing/operation-tracer.js";
import { OperationIds } from "./tracing/operation-ids.js";
import { QueueLimit } from "./operation/queue-limit.js";
import { Operation } from "./operation/operation.js";
import type { OperationDeps } from "./operation/operation-deps.js";
import type {
  ActivityOptions,
  AppendOptions,
  CheckPutOptions,
  CopyOptions,
  DeleteOptions,
  GetOptions,
  ListEventsOptions,
  ListOptions,
  ListVersionsOptions,
  LockOptions,
  OpenOptions,
  OperationOptions,
  PutOptions,
  RestoreOptions,
  SetAttributesOptions,
  StateOptions,
  StatOptions,
  TraceOptions,
  WatchCursorOptions,
  WatchEventsOptions,
  WatchOptions,
} from "./options.js";
import { checkTimeout } from "./operation/call-options.js";
import type { Buckets, Checkup, Layout, QuorumFs, Scrub, Uploads } from "./quorumfs.js";
import { attributesOf, checkPageSize, lockOf, mutationOf } from "./files/mutation-request.js";
import { hedgesPerRead, RetryBudget } from "./retry/retry-budget.js";
import { FirstLooks } from "./retry/first-looks.js";
import { SeenVersions } from "./retry/seen-versions.js";
import { DataNodes } from "./routing/data-nodes.js";
import { type Lifecycle, lifecycleOf } from "./lifecycle/lifecycle.js";
import { type NotificationTargets, notificationTargetsOf } from "./admin/notification-targets.js";
import { ClusterRecovery } from "./admin/recovery.js";
import type { Recovery } from "./model/recovery.js";
import type { Quarantine } from "./model/quarantine.js";
import { quarantineOf } from "./admin/quarantine.js";
import { type Jobs, jobsOf } from "./admin/jobs.js";
import { scrubOf } from "./admin/scrub.js";
import { stateQuery } from "./admin/state-query.js";
import { type SuperNodes, superNodesOf } from "./admin/super-nodes.js";
import { type WorkloadReports, workloadReportsOf } from "./admin/workload-reports.js";
import type { ChunkCache } from "./transfer/read/cache.js";
import { type CheckedPutOptions, errorOfRepeatedPut } from "./transfer/write/put.js";
import type { SpillFile } from "./transfer/write/staging.js";
import { type CopySource, sourceOfRead } from "./transfer/write/target-key.js";
import { Transfers } from "./transfer/transfers.js";
import type { Snapshots } from "./model/snapshot.js";
import { SnapshotNames } from "./snapshots/names.js";
import { snapshotsOf } from "./snapshots/snapshots.js";
import { type Sites, sitesOf } from "./admin/sites.js";
import { DataKeys } from "./keys/data-keys.js";

export interface ClientOptions {
  readonly endpoints: readonly string[];
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly tracer: Tracer;
  readonly cache?: ClusterCache | undefined;
  readonly probePort?: PortProbe;
  readonly newSpillFile: () => SpillFile;
  readonly chunkCache?: ChunkCache | undefined;
  readonly actsFor?: OperationDeps["actsFor"];
  readonly pinWrites: boolean;
  readonly failFast: boolean;
  readonly mayUseRelay: boolean;
  readonly hasTls: boolean;
  readonly useNamedKeys: boolean;
  readonly keepEncryption?: boolean | undefined;
  readonly writeShards?: boolean | undefined;
  readonly hashOnThreads?: boolean | undefined;
  readonly readsFirst?: boolean | undefined;
  /** Called once when the client has closed. */
  readonly onClosed: () => Promise<void> | void;
}

// Equal to a lane's capacity, so that a client that sends everything to one node is not refused there.
const inFlightMax = 1024;

/** Implements the SDK: validates arguments, starts operations and converts their results. */
export class Client implements QuorumFs {
  readonly buckets: Buckets;
  readonly snapshots: Snapshots;
  readonly lifecycle: Lifecycle;
  readonly notificationTargets: NotificationTargets;
  readonly sites: Sites;
  readonly uploads: Uploads;
  readonly keys: AccessKeys;
  readonly access: Access;
  readonly gateways: Gateways;
  readonly security: Security;
  readonly audit: Audit;
  readonly jobs: Jobs;
  readonly scrub: Scrub;
  readonly quarantine: Quarantine;
  readonly layout: Layout;
  readonly recovery: Recovery;
  readonly time: Time;
  readonly checkup: Checkup;
  readonly superNodes: SuperNodes;
  readonly workloadReports: WorkloadReports;
  readonly #options: ClientOptions;
  readonly #control: ControlPlane;
  readonly #clusterWatch: ClusterWatch;
  readonly #deps: OperationDeps;
  readonly #snapshotNames: SnapshotNames;
  readonly #calls: FileCalls;
  readonly #versions: Versions;
  readonly #transfers: Transfers;
  readonly #feed: FeedContext;
  readonly #closeController = new AbortController();
  #closing: Promise<void> | undefined;

  constructor(options: ClientOptions) {
    const { clock, random, log, tracer } = options;
    this.#options = options;
    this.#control = new ControlPlane(options);
    const dataNodes = new DataNodes({
      ...options,
      isViewLive: () => this.#clusterWatch.isLive,
      relay: options.mayUseRelay ? () => this.#clusterWatch.relay : undefined,
    });
    const queueLimit = new QueueLimit();
    this.#deps = {
      clock,
      random,
      log,
      tracer,
      actsFor: options.actsFor,
      ids: new OperationIds(random),
      dataNodes,
      budget: new RetryBudget(clock.nowMs()),
      hedgeBudget: new RetryBudget(clock.nowMs(), hedgesPerRead),
      window: new CongestionWindow(inFlightMax, queueLimit),
      throughput: new Throughput(),
      turns: new FileTurns(queueLimit),
      abortListeners: new AbortListeners(),
      pausedOperations: new Set(),
    };
    this.#clusterWatch = new ClusterWatch({
      ...options,
      control: this.#control,
      onView: (view) => dataNodes.install(view),
      onLoads: (loads) => dataNodes.updateLoads(loads),
    });
    const view = (): ClusterView => this.#requireView();
    this.#snapshotNames = new SnapshotNames({ view, buckets: () => this.buckets });
    this.#calls = new FileCalls({
      snapshotNames: this.#snapshotNames,
      deps: this.#deps,
      seen: new SeenVersions(),
      view,
      keepEncryption: options.keepEncryption,
      firstLooks: options.readsFirst ? new FirstLooks() : undefined,
    });
    this.#versions = new Versions(this.#calls, random);
    const dataKeys = new DataKeys({
      ...options,
      control: this.#control,
      view: () => this.#clusterWatch.view ?? view(),
    });
    this.#transfers = new Transfers({
      dataKeys,
      deps: this.#deps,
      calls: this.#calls,
      files: this,
      view,
      bucketInfo: (name, call) => this.buckets.info(name, call),
      newSpillFile: options.newSpillFile,
      chunkCache: options.chunkCache,
      writeShards: options.writeShards,
      hashOnThreads: options.hashOnThreads,
    });
    setMaxListeners(0, this.#closeController.signal);
    this.#feed = {
      clock,
      random,
      dataNodes,
      view,
      actsFor: options.actsFor,
      control: this.#control,
      closed: this.#closeController.signal,
    };
    this.uploads = this.#transfers.uploads;
    this.layout = layoutOf({
      control: this.#control,
      nodeCount: () => dataNodes.targets.size,
      view: () => this.#clusterWatch.view,
      clock,
      random,
    });
    const nodes = () => new Map([...dataNodes.targets].map(([id, { bulk }]) => [id, bulk]));
    this.buckets = bucketsOf({
      log: options.log,
      dataKeys,
      control: this.#control,
      view: () => this.#clusterWatch.view,
      nodes,
      feed: this,
      files: this,
      clock,
      random,
    });
    this.snapshots = snapshotsOf({ fs: this, calls: this.#calls, control: this.#control, versions: this.#versions });
    this.lifecycle = lifecycleOf({ fs: this, control: this.#control, clock });
    this.notificationTargets = notificationTargetsOf(this.#control);
    this.sites = sitesOf(this.#control, options.clock);
    this.scrub = scrubOf(() => {
      // Throws while the cluster is forming, and after close.
      view();
      return nodes();
    });
    this.jobs = jobsOf({ control: this.#control, nodes });
    this.quarantine = quarantineOf(nodes);
    this.recovery = new ClusterRecovery({ control: this.#control, nodes });
    this.checkup = checkupOf({
      control: this.#control,
      view: () => this.#clusterWatch.view,
      clock,
      nodes,
      probePort: options.probePort,
    });
    this.time = timeOf({ fs: this, nodes });
    this.superNodes = superNodesOf(this.#control);
    this.workloadReports = workloadReportsOf(this.#control);
    this.audit = auditOf({ control: this.#control, nodes, listKeys: (call) => this.keys.list(call), clock });
    const position = () => this.#clusterWatch.view?.position;
    const adoptView = this.#clusterWatch.adopt.bind(this.#clusterWatch);
    this.keys = accessKeysOf({ control: this.#control, nodes, position, adoptView, clock, random });
    this.access = accessOf({ control: this.#control, nodes, clock, random });
    this.gateways = gatewaysOf(this.#control, this.#clusterWatch);
    const clusterId = () => this.#clusterWatch.view?.clusterId ?? "";
    this.security = securityOf({ control: this.#control, endpoints: options.endpoints, clusterId, nodes, clock });
  }

  /** @throws QuorumError `unavailable` if no SuperNode answers within `timeoutMs` */
  async start(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    await this.#clusterWatch.start(timeoutMs, signal);
  }

  async put(name: string, content: FileContent | ByteSource, options: PutOptions = {}): Promise<PutResult> {
    if (this.#snapshotNames.mayBeSnapshot(name)) await this.#snapshotNames.requireWritable(name);
    const checkedOptions = this.#checkPut(name, options);
    const putting = this.#transfers.put(name, content, checkedOptions);
    return await (checkedOptions.tracer ? checkedOptions.tracer.record(putting) : putting);
  }

  async checkPut(name: string, options: CheckPutOptions = {}): Promise<void> {
    const dryRun = { ...options, dryRun: true };
    // Not empty, since a bucket that demands encryption accepts empty files.
    await this.put(name, new Uint8Array(1), dryRun).catch(ignore("precondition_failed"));
  }

  #checkPut(name: string, options: PutOptions): CheckedPutOptions {
    const mutation = mutationOf(name, options, this.#options.random);
    const attributes = typeof options.attributes === "function" ? options.attributes : attributesOf(options.attributes);
    const tracer = this.#startTrace("put", name, options, mutation.requestId);
    const lock = lockOf(options.lock);
    return { ...options, timeoutMs: checkTimeout(options.timeoutMs), mutation, attributes, lock, tracer };
  }

  async append(name: string, content: FileContent | ByteSource, options: AppendOptions = {}): Promise<PutResult> {
    return this.#transfers.append(name, content, { ...options, timeoutMs: checkTimeout(options.timeoutMs) });
  }

  async setAttributes(
    name: string,
    attributes: Readonly<Record<string, string>>,
    options: SetAttributesOptions = {},
  ): Promise<PutResult> {
    if (this.#snapshotNames.mayBeSnapshot(name)) await this.#snapshotNames.requireWritable(name);
    if (options.versionId !== undefined) return this.#versions.setAttributes(name, attributes, options);
    if (options.only) throw invalidArgument("`only` needs a versionId");
    // Validate the condition before sending any request.
    mutationOf(name, options, this.#options.random);
    const timeoutMs = checkTimeout(options.timeoutMs);
    return this.#transfers.setAttributes(name, {
      ...options,
      attributes: attributesOf(attributes),
      timeoutMs,
      amend: (version) =>
        this.#versions.setAttributes(name, attributes, {
          ...version,
          rewrap: options.rewrap,
          timeoutMs,
          ...(options.signal && { signal: options.signal }),
        }),
    });
  }

  async copy(from: string | ReadResult, to: string, options: CopyOptions = {}): Promise<PutResult> {
    if (this.#snapshotNames.mayBeSnapshot(to)) await this.#snapshotNames.requireWritable(to);
    if (typeof from !== "string") return this.#copy(sourceOfRead(from, options), to, options);
    if (options.envelope !== undefined) throw invalidArgument("`envelope` needs the result of a read as the source");
    const { fromVersionId: versionId } = options;
    const source = await this.#transfers
      .findSource({ from, to }, { ...options, timeoutMs: checkTimeout(options.timeoutMs) })
      .catch((thrown: unknown) => Promise.reject(errorOfRepeatedPut(to, QuorumError.from(thrown), options)));
    const isCurrent = versionId === undefined && !(await this.#isInSnapshot(from));
    const keepTagsOf = isCurrent && !options.attributes ? from : undefined;
    // The DataNode knows the hidden tags only of a current version.
    if (source.file.hasHiddenAttributes && !isCurrent && !options.attributes) throw hiddenFromCopy(from);
    return this.#copy(source, to, { keepTagsOf, ...options });
  }

  async #copy(source: CopySource, to: string, options: CopyOptions): Promise<PutResult> {
    const checkedOptions = this.#checkPut(to, { attributes: source.file.attributes, ...options });
    const copying = this.#transfers.copy(source, to, checkedOptions);
    return await (checkedOptions.tracer ? checkedOptions.tracer.record(copying) : copying);
  }

  async #isInSnapshot(name: string): Promise<boolean> {
    const names = this.#snapshotNames;
    return names.mayBeSnapshot(name) && (await names.resolve(parseFileName(name).bucket)) !== undefined;
  }

  async share(name: string, options: ShareOptions = {}): Promise<ShareLink> {
    if (options.upload) await this.#snapshotNames.requireWritable(name);
    // Fail now if the bucket or the file does not exist, rather than when the link is used.
    if (options.upload) await this.buckets.info(parseFileName(name).bucket, options);
    else await this.stat(name, options);
    return createLink(this.#control, name, options);
  }

  async get(name: string, options: GetOptions = {}): Promise<GetResult> {
    if (options.asOf !== undefined) return this.get(name, await this.#versions.resolve(name, options));
    const tracer = this.#startTrace("get", name, options);
    const getting = this.#transfers.get(name, tracer ? { ...options, tracer } : options);
    return await (tracer ? tracer.record(getting) : getting);
  }

  async read(name: string, options: GetOptions = {}): Promise<ReadResult> {
    if (options.asOf !== undefined) return this.read(name, await this.#versions.resolve(name, options));
    const tracer = this.#startTrace("read", name, options);
    return await this.#transfers.read(name, tracer ? { ...options, tracer } : options);
  }

  async open(name: string, options: OpenOptions = {}): Promise<FileHandle> {
    return this.#transfers.open(name, await this.#versions.resolve(name, options));
  }

  async stat(name: string, options: StatOptions = {}): Promise<StatResult> {
    if (options.asOf !== undefined) return this.stat(name, await this.#versions.resolve(name, options));
    const tracer = this.#startTrace("stat", name, options);
    return tracer ? tracer.record(this.#calls.stat(name, { ...options, tracer })) : this.#calls.stat(name, options);
  }

  async delete(name: string, options: DeleteOptions = {}): Promise<DeleteResult> {
    if (options.versionId !== undefined) return this.#versions.purge(name, options);
    if (this.#snapshotNames.mayBeSnapshot(name)) await this.#snapshotNames.requireWritable(name);
    const mutation = mutationOf(name, options, this.#options.random);
    const { signal, evenIfAbsent } = options;
    const tracer = this.#startTrace("delete", name, options, mutation.requestId);
    const timeoutMs = checkTimeout(options.timeoutMs);
    const deleting = this.#calls.delete(name, { mutation, evenIfAbsent, timeoutMs, signal, tracer });
    return tracer ? tracer.record(deleting) : deleting;
  }

  versions(bucket: string, options: ListVersionsOptions = {}): AsyncIterable<VersionEntry> {
    return this.#versions.list(bucket, options);
  }

  restore(name: string, options: RestoreOptions): Promise<PutResult> {
    return this.#versions.restore(name, options);
  }

  undelete(name: string, options: OperationOptions = {}): Promise<PutResult> {
    return this.#versions.undelete(name, options);
  }

  lock(name: string, options: LockOptions): Promise<PutResult> {
    return this.#versions.lock(name, options);
  }

  async chunks(name: string, options: OperationOptions = {}): Promise<FileChunks> {
    return this.#transfers.chunks(name, options);
  }

  async explain(name: string, options: OperationOptions = {}): Promise<Explanation> {
    const { clock, dataNodes } = this.#deps;
    return explainFile({ clock, dataNodes, view: this.#requireView() }, name, options);
  }

  async *list(bucket: string, options: ListOptions = {}): AsyncGenerator<ListEntry, void, undefined> {
    checkBucketName(bucket);
    const limit = checkPageSize(options.pageSize);
    const timeoutMs = checkTimeout(options.timeoutMs);
    const prefix = checkPrefix(options.prefix ?? "");
    const delimiter = checkPrefix(options.delimiter ?? "");
    const snapshot = this.#snapshotNames.mayBeSnapshot(bucket) && (await this.#snapshotNames.resolve(bucket));
    const gaps = gapReports(options);
    const query = { prefix, delimiter, limit, ...gaps.requestFields };
    const fetch = (after: string): Promise<ListResponse> => {
      this.#requireView();
      if (snapshot)
        return this.#calls.listSnapshot({ ...snapshot, ...query, after }, { timeoutMs, signal: options.signal });
      const listing = new Operation<ListResponse>(
        {
          verb: "list",
          name: `${bucket}/${prefix}`,
          request: { $case: "list", value: { bucket, ...query, after, takesPackedFiles: true } },
          replicas: [],
          timeoutMs,
          signal: options.signal,
          read: (answer) => expectAnswer(answer, "list").value,
        },
        this.#deps,
      );
      return listing.run();
    };
    for await (const page of prefetchedPages(fetch, checkPrefix(options.after ?? ""), this.#deps.clock)) {
      gaps.report(page);
      // `yield*` would wrap every entry in more promises.
      for (const entry of entriesOf(bucket, page)) yield entry;
    }
  }

  watch(bucket: string, options: WatchOptions = {}): Watch {
    return watchChanges(this.#feed, bucket, options);
  }

  watchCursor(bucket: string, options: WatchCursorOptions = {}): Promise<string> {
    return currentCursor(this.#feed, bucket, options);
  }

  async nodes(options: OperationOptions = {}): Promise<readonly NodeInfo[]> {
    const { nodes } = await this.#control.ask(AdminServiceService.listNodes, {}, options);
    return nodes.map(toNodeInfo).sort((a, b) => a.id - b.id);
  }

  async status(options: OperationOptions = {}): Promise<ClusterStatus> {
    return toClusterStatus(await this.#control.ask(AdminServiceService.getStatus, {}, options));
  }

  state(options: StateOptions = {}): StateQuery {
    return stateQuery(this.#control, options);
  }

  activity(options: ActivityOptions = {}): AsyncIterable<ActivitySample> {
    return watchActivity({ ...this.#options, control: this.#control }, options);
  }

  events(options: ListEventsOptions = {}): Promise<EventPage> {
    return listEvents(this.#control, options);
  }

  watchEvents(options: WatchEventsOptions = {}): AsyncIterable<ClusterEvent> {
    return watchEvents({ ...this.#options, control: this.#control }, options);
  }

  /** @returns undefined if neither the caller nor a collector wants a trace */
  #startTrace(
    verb: string,
    name: string,
    { trace = false }: TraceOptions,
    requestId?: Uint8Array,
  ): OperationTracer | undefined {
    const { tracer, ids, clock } = this.#deps;
    if (!trace && !tracer.enabled) return undefined;
    const operationId = requestId ?? ids.next();
    const attributes = { "quorumfs.file": name, "quorumfs.operation_id": operationId.toHex() };
    const span = tracer.enabled ? tracer.start(verb, { role: "client", attributes }) : undefined;
    return new OperationTracer({ clock, operationId, recordsSteps: trace, span });
  }

  /**
   * The view used for routing.
   * @throws QuorumError `unavailable` while the cluster is forming, `cancelled` after close
   */
  #requireView(): ClusterView {
    if (this.#closing) throw new QuorumError({ code: "cancelled", message: "the client was closed" });
    const view = this.#clusterWatch.view;
    if (!view) throw new QuorumError({ code: "unavailable", message: "the client has not connected yet" });
    view.requireFormed();
    return view;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#closeController.abort();
    this.#transfers.close();
    this.#deps.dataNodes.close();
    for (const operation of [...this.#deps.pausedOperations]) operation.close();
    await this.#clusterWatch.close();
    this.#control.close();
    await this.#options.chunkCache?.close();
    await this.#options.onClosed();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
