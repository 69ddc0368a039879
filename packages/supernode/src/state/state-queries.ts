/**
 * Answers state queries by asking the DataNodes. Each bucket is compared window by window and nothing accumulates, so
 * the size of the file system does not matter. An unreachable node is named in the summary, and does not fail the
 * query.
 *
 * A copy counts only if its node holds the file's partition or is taking it over. Another node may still have an old
 * record of a file that has since been deleted and collected.
 *
 * Each file is reported as it was at some instant during the query; the result as a whole is not a snapshot.
 */
import {
  bucketId,
  type CancelSignal,
  type Clock,
  filePartition,
  isInternalBucket,
  type NodeId,
  QuorumError,
  type Sharer,
  hasTwin,
  twinBucketId,
} from "@quorumfs/core";
import type { Bucket, FilePage, FileState, GetFileSystemStateResponse, StateSummary } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { requireLayout } from "../cluster/forming.js";
import type { SuperNodeInstruments } from "../metrics.js";
import { type BucketSize, countBuckets } from "./bucket-counts.js";
import type { DataNodes } from "./data-nodes.js";
import { rowsOf } from "./file-rows.js";
import { QuerySlot, QuerySlots } from "./query-slot.js";
import type { StateQuery } from "./state-query.js";
import { wholeBucket } from "./whole-bucket.js";
import { countWindow, type PageOptions, pagesOf, Totals } from "./window-pages.js";
import { WindowSize } from "./window-size.js";
import { type ComparedWindow, Windows, type WindowsOptions } from "./windows.js";

/** How often a query for totals reports its progress. */
const progressEveryMs = 500;

const emptyResponse = { files: [], summary: undefined, page: undefined, progress: undefined };

/** A file takes at most 1.2 KiB, mostly its path, so this is well below the message size limit. */
const filesPerMessageMax = 1000;

export interface StateQueriesOptions {
  readonly state: ClusterState;
  readonly dataNodes: DataNodes;
  readonly initialNodes: number;
  readonly instruments: Pick<SuperNodeInstruments, "querySeconds" | "queryFiles">;
  readonly clock: Clock;
}

export type BucketTotals = BucketSize &
  Pick<StateSummary, "unreachable"> & {
    /** The part of the bytes that is counted more than once, because files share chunks. Undefined if not known. */
    readonly sharedBytes?: number | undefined;
  };

/** The state of a running query. */
interface QueryRun {
  readonly query: StateQuery;
  readonly signal: CancelSignal;
  readonly totals: Totals;
  /** The totals of twin buckets; undefined until one is counted. */
  olderTotals: Totals | undefined;
  readonly size: WindowSize;
  readonly unreachable: Set<NodeId>;
  /** The query's sequence number, so that equivalent DataNodes take turns in serving queries. */
  readonly turn: number;
  /** Whether all files of the current bucket have been sent. */
  isAtEnd: boolean;
  /** Whether there may be more files than the limit allowed for. */
  isTruncated: boolean;
}

export class StateQueries {
  readonly #options: StateQueriesOptions;
  readonly #slots = new QuerySlots();
  #queries = 0;

  constructor(options: StateQueriesOptions) {
    this.#options = options;
  }

  /**
   * @throws QuorumError `invalid_argument`, `not_found`, `unavailable` while the cluster forms, `resource_exhausted`
   */
  async *run(query: StateQuery, caller: Sharer, signal: CancelSignal): AsyncGenerator<GetFileSystemStateResponse> {
    const { state, initialNodes, instruments, clock } = this.#options;
    requireLayout(state, initialNodes);
    const buckets = this.#bucketsOf(query);
    for (const node of [query.heldBy, query.assignedTo]) {
      if (node === undefined || state.member(node)) continue;
      throw new QuorumError({ code: "not_found", message: `there is no DataNode ${node}` });
    }
    const slot = new QuerySlot({ clock, caller: signal, release: await this.#slots.acquire(caller, signal) });
    const run = this.#begin(query, slot.signal);
    const startedMs = clock.nowMs();
    // The outcome if the reader stops early, in which case only the `finally` block runs.
    let outcome = "abandoned";
    try {
      for (const bucket of buckets) {
        for await (const message of this.#scan(run, bucket)) {
          slot.startReadTimeout();
          yield message;
          slot.endReadTimeout();
        }
        if (run.totals.files < query.limit) continue;
        run.isTruncated = !run.isAtEnd || bucket !== buckets.at(-1);
        break;
      }
      outcome = "done";
    } catch (error) {
      if (QuorumError.from(error).code !== "cancelled") outcome = "failed";
      throw error;
    } finally {
      slot.end();
      instruments.querySeconds.of({ outcome }).observe((clock.nowMs() - startedMs) / 1000);
      instruments.queryFiles.add(run.totals.files);
    }
    yield { ...emptyResponse, summary: summaryOf(run) };
  }

  /** The totals of a whole bucket. Does not wait for a query slot, since DataNodes keep counters for them. */
  async totals(bucket: Bucket, signal: CancelSignal): Promise<StateSummary> {
    const run = this.#begin({ ...anyFile, limit: Infinity, totalsOnly: true }, signal);
    for await (const _progress of this.#scan(run, bucket)) continue;
    return summaryOf(run);
  }

  /**
   * Counts all these buckets with one call to each DataNode, and returns a function that gives the totals of one of
   * them. If its replicas differed, that function falls back on {@link totals}.
   */
  async totalsOfMany(
    buckets: readonly Bucket[],
    signal: CancelSignal,
  ): Promise<(bucket: Bucket) => Promise<BucketTotals>> {
    const { state, dataNodes } = this.#options;
    const { layout } = state;
    const unreachable = this.#downNodes();
    const counts = layout && (await countBuckets(buckets, { layout, dataNodes, signal }));
    // A node leaves out the partitions that have moved away meanwhile.
    const isSameLayout = state.layout === layout;
    return async (bucket) => {
      if (!counts || !isSameLayout) return await this.totals(bucket, signal);
      const size = counts.sizes.get(bucket.id);
      const totals = size ? { ...size, unreachable } : await this.totals(bucket, signal);
      return { ...totals, sharedBytes: counts.sharedBytes.get(bucket.id) ?? 0 };
    };
  }

  /**
   * Finds a file in the bucket, if there is one, and the nodes that did not answer. Delete markers count as files.
   * Every file with older versions has a current version or a marker, so the twin bucket need not be scanned.
   */
  async firstFile(
    bucket: Bucket,
    signal: CancelSignal,
  ): Promise<{ readonly example: string | undefined; readonly unreachable: readonly NodeId[] }> {
    const run = this.#begin(anyFile, signal);
    const withMarkers = bucket.versioning !== undefined;
    for await (const window of new Windows({ ...this.#windowsOptions(run, bucket), withMarkers })) {
      for (const { files } of pagesOf(window, this.#pageOptions(run, bucket)).pages) {
        const [first] = files ? rowsOf(files) : [];
        if (first) return { example: first.path, unreachable: [...run.unreachable] };
      }
    }
    return { example: undefined, unreachable: [...run.unreachable] };
  }

  /** Asking a node that is known to be down would only delay a query. A lost node is not expected to answer. */
  #downNodes(): NodeId[] {
    const { state } = this.#options;
    return state.members.filter(({ id, role }) => role !== "lost" && state.healthOf(id) === "down").map(({ id }) => id);
  }

  #begin(query: StateQuery, signal: CancelSignal): QueryRun {
    this.#queries += 1;
    return {
      query,
      signal,
      totals: new Totals(),
      olderTotals: undefined,
      size: new WindowSize(query),
      unreachable: new Set(this.#downNodes()),
      turn: this.#queries,
      isAtEnd: false,
      isTruncated: false,
    };
  }

  /** The requested buckets, sorted by name, starting where the query resumes. */
  #bucketsOf({ bucket, internal, after }: StateQuery): readonly Bucket[] {
    const { state } = this.#options;
    const isIncluded = ({ name }: Bucket): boolean => internal || !isInternalBucket(name);
    const buckets = bucket === "" ? state.buckets.filter(isIncluded) : [state.requireBucket(bucket)];
    return after ? buckets.filter(({ name }) => name >= after.bucket) : buckets;
  }

  /** Older versions are only counted, and only by queries that are not read page by page. */
  async *#scan(run: QueryRun, bucket: Bucket): AsyncGenerator<GetFileSystemStateResponse> {
    const { query } = run;
    yield* query.totalsOnly ? this.#count(run, bucket) : this.#list(run, bucket);
    if (!hasTwin(bucket) || query.limit !== Infinity || query.after) return;
    const totals = (run.olderTotals ??= new Totals());
    const countQuery = { ...query, totalsOnly: true };
    const twinRun = { ...run, query: countQuery, totals, size: new WindowSize(countQuery) };
    for await (const _progress of this.#count(twinRun, { ...bucket, id: twinBucketId(bucket.id) })) {
      if (query.totalsOnly) yield { ...emptyResponse, progress: summaryOf(run) };
    }
  }

  async *#list(run: QueryRun, bucket: Bucket): AsyncGenerator<GetFileSystemStateResponse> {
    for await (const window of this.#windows(run, bucket)) {
      const { pages, isCut } = pagesOf(window, this.#pageOptions(run, bucket));
      run.isAtEnd = window.isLast && !isCut;
      for (const page of pages) {
        if (run.query.columns) yield { ...emptyResponse, page };
        else for (const files of fileMessages(page)) yield { ...emptyResponse, files };
      }
      if (run.totals.files >= run.query.limit) return;
    }
  }

  async *#count(run: QueryRun, bucket: Bucket): AsyncGenerator<GetFileSystemStateResponse> {
    const { clock } = this.#options;
    let reportedAtMs = clock.nowMs();
    const options = this.#windowsOptions(run, bucket);
    // The DataNodes' counters cover whole buckets, so a query that resumes after a path cannot use them.
    const whole = options.after === "" ? await wholeBucket(options) : undefined;
    for (const window of whole?.windows ?? []) countWindow(window, this.#pageOptions(run, bucket));
    if (whole?.remaining.size === 0) return;
    for await (const window of new Windows({ ...options, only: whole?.remaining })) {
      countWindow(window, this.#pageOptions(run, bucket));
      if (clock.nowMs() - reportedAtMs < progressEveryMs) continue;
      reportedAtMs = clock.nowMs();
      yield { ...emptyResponse, progress: summaryOf(run) };
    }
  }

  #windows(run: QueryRun, bucket: Bucket): AsyncIterable<ComparedWindow> {
    return new Windows(this.#windowsOptions(run, bucket));
  }

  #windowsOptions(run: QueryRun, bucket: Bucket): WindowsOptions {
    const { state, initialNodes, dataNodes, clock } = this.#options;
    const { query, signal, unreachable, size, turn } = run;
    return {
      bucket,
      query,
      after: query.after?.bucket === bucket.name ? query.after.path : "",
      dataNodes,
      clock,
      signal,
      layout: () => requireLayout(state, initialNodes),
      canAsk: (node) => {
        const role = state.member(node)?.role;
        return role !== undefined && role !== "lost";
      },
      unreachable,
      size,
      filesLeft: () => query.limit - run.totals.files,
      turn,
    };
  }

  #pageOptions(run: QueryRun, bucket: Bucket): PageOptions {
    const { query, totals } = run;
    const layout = requireLayout(this.#options.state, this.#options.initialNodes);
    const id = bucketId(bucket.id);
    return {
      bucket: bucket.name,
      query,
      partitionOf: (path) => filePartition(layout, id, path),
      totals,
      filesMax: query.limit - totals.files,
    };
  }
}

/** A query without filters, for one file. */
const anyFile: StateQuery = {
  bucket: "",
  internal: false,
  prefix: "",
  sizeMin: 0,
  sizeMax: Infinity,
  health: "any",
  heldBy: undefined,
  assignedTo: undefined,
  after: undefined,
  limit: 1,
  totalsOnly: false,
  columns: true,
};

function summaryOf({ totals, olderTotals, unreachable, isTruncated: truncated }: QueryRun): StateSummary {
  const summary = totals.summary({ unreachable, truncated });
  if (!olderTotals) return summary;
  const { files, bytes, underReplicated } = olderTotals.summary({ unreachable, truncated });
  return {
    ...summary,
    olderVersions: files,
    olderBytes: bytes,
    underReplicated: summary.underReplicated + underReplicated,
  };
}

/** Converts a page into batches of one message per file, for callers that do not support columns. */
export function* fileMessages({ bucket, files, placements, placementOf }: FilePage): Generator<FileState[]> {
  const indexes = new DataView(placementOf.buffer, placementOf.byteOffset, placementOf.length);
  let messages: FileState[] = [];
  let index = 0;
  for (const { path, version, size, etag, modifiedAtMs } of files ? rowsOf(files) : []) {
    const placement = placements[indexes.byteLength === 0 ? 0 : indexes.getUint16(index * 2, true)];
    const { holders = [], behind = [] } = placement ?? {};
    messages.push({ bucket, path, version, size, etag, holders, behind, modifiedAtMs });
    index += 1;
    if (messages.length < filesPerMessageMax) continue;
    yield messages;
    messages = [];
  }
  if (messages.length > 0) yield messages;
}
