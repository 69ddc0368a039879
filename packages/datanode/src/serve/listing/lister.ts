/**
 * Lists a bucket page by page: reads ranges from quorums, resolves undecided files by a vote, and assembles the page.
 * Each entry is linearizable at some instant within the call, but the page is not a snapshot (PROTOCOL.md, "Listings").
 */
import {
  type Clock,
  ListAssembly,
  type ListedFile,
  type ListQuery,
  type MergedEntry,
  type MergedRange,
  noop,
  QuorumError,
  assert,
  commonPrefixOf,
  hasBlock,
  mergeRange,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CancelOperation, Done } from "../../vote/coordinator/operations.js";
import { rangeLimitMax } from "../../store/records/messages.js";
import { attributesBytesOf } from "./packed-files.js";
import type { RangeQuorum } from "./range-quorum.js";

export interface ListPage {
  readonly files: readonly ListedFile[];
  readonly commonPrefixes: readonly string[];
  /** Where the next page starts; empty on the last one. */
  readonly nextAfter: string;
}

export interface ListRequest {
  readonly bucket: BucketView;
  readonly query: ListQuery;
  /** Also lists tombstones with a version block, such as delete markers. */
  readonly withMarkers?: boolean;
  /** The deadline, on the monotonic clock. */
  readonly deadlineMs: number;
}

export interface ListerOptions {
  readonly store: ClusterStore;
  readonly ranges: RangeQuorum;
  readonly coordinator: Coordinator;
  readonly clock: Clock;
  /** Fetches a newer layout from the SuperNode or a peer. */
  readonly refresh: () => Promise<void>;
}

// About half a second on a busy node. If deleted files keep a page from filling by then, it is returned short.
const rangesMax = 50;
// Concurrent reads of undecided files: enough to hide the round trips without flooding the replicas.
const readsAtOnceMax = 32;
// Pause between attempts. A new layout reaches all nodes within milliseconds, but another one may follow it.
const layoutPauseMs = { first: 10, longest: 200 } as const;

export class Lister {
  readonly #options: ListerOptions;

  constructor(options: ListerOptions) {
    this.#options = options;
  }

  list(request: ListRequest, done: Done<ListPage>): CancelOperation {
    const abort = new AbortController();
    this.#page(request, abort.signal).then(
      (page) => done(undefined, page),
      (thrown: unknown) => done(QuorumError.from(thrown), undefined),
    );
    return () => abort.abort();
  }

  async #page(request: ListRequest, signal: AbortSignal): Promise<ListPage> {
    const assembly = new ListAssembly(request.query);
    for (let ranges = 1; !assembly.done; ranges += 1) {
      const upTo = await this.#addRange(assembly, request, signal);
      if (ranges >= rangesMax && upTo !== undefined) assembly.stopHere(upTo);
    }
    const { files, commonPrefixes, nextAfter } = assembly;
    return { files, commonPrefixes, nextAfter };
  }

  /** @returns the path up to which the listing has been read; undefined if it has reached its end */
  async #addRange(assembly: ListAssembly, request: ListRequest, signal: AbortSignal): Promise<string | undefined> {
    const { query } = request;
    // Ask for one extra entry to find out whether this is the last page.
    const limit = Math.min(rangeLimitMax, assembly.room + 1);
    const { entries, upTo } = await this.#range({ request, after: assembly.cursor, limit, signal });
    const filesByPath = await this.#readUnknown(unknownPaths(entries, query), request, signal);
    for (const entry of entries) {
      // A replica left out the rest of this path's common prefix, which matters only if the page lacks that prefix.
      if (entry.kind === "skipped") {
        if (assembly.covers(entry.path)) continue;
        // The files reported under this common prefix are deleted; the next range covers the rest of it.
        assembly.reached(entry.path);
        return entry.path;
      }
      const value = entry.kind === "live" ? entry.value : filesByPath.get(entry.path)?.value;
      if (value) assembly.add({ path: entry.path, value, attributesBytes: attributesBytesOf(value) });
    }
    assembly.reached(upTo);
    return upTo;
  }

  /** All nodes must answer under the same layout. If it changes meanwhile, the range is requested again. */
  async #range(options: {
    readonly request: ListRequest;
    readonly after: string;
    readonly limit: number;
    readonly signal: AbortSignal;
  }): Promise<MergedRange> {
    const { request, ...range } = options;
    const { bucket, query, deadlineMs } = request;
    const { store, ranges, clock } = this.#options;
    for (let pauseMs: number = layoutPauseMs.first; ; pauseMs = Math.min(2 * pauseMs, layoutPauseMs.longest)) {
      const { view } = store;
      if (!view.layout)
        throw new QuorumError({ code: "unavailable", message: view.forming ?? "this DataNode has no layout yet" });
      try {
        const { prefix, delimiter } = query;
        const pages = await ranges.ask({ ...range, view, bucket, prefix, delimiter, deadlineMs });
        return mergeRange({
          pages,
          votersOf: (path) => votersOf(view, bucket, path),
          commonPrefixOf: (path) => commonPrefixOf(path, query),
          withMarkers: request.withMarkers,
        });
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        if (error.code !== "precondition_failed") throw error;
        if (clock.nowMs() + pauseMs >= deadlineMs || options.signal.aborted) throw layoutChanged(error);
        await this.#waitForNewerView(view, pauseMs);
      }
    }
  }

  /** Pauses, then fetches a newer view unless one has arrived. */
  async #waitForNewerView(view: ClusterView, pauseMs: number): Promise<void> {
    const { store, clock, refresh } = this.#options;
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
    if (store.view === view) await refresh().catch(noop);
  }

  async #readUnknown(
    paths: readonly string[],
    request: ListRequest,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, ListedFile>> {
    const filesByPath = new Map<string, ListedFile>();
    let next = 0;
    const worker = async (): Promise<void> => {
      for (let path = paths[next++]; path !== undefined; path = paths[next++]) {
        if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
        const file = await this.#read(path, request);
        if (file) filesByPath.set(path, file);
      }
    };
    await Promise.all(Array.from({ length: Math.min(readsAtOnceMax, paths.length) }, worker));
    return filesByPath;
  }

  #read(path: string, { bucket, deadlineMs, withMarkers = false }: ListRequest): Promise<ListedFile | undefined> {
    return new Promise((resolve, reject) => {
      const request = { bucket, path, deadlineMs, withContent: false, consistency: "linearizable" } as const;
      this.#options.coordinator.read({ ...request, withTombstone: withMarkers }, (error, result) => {
        const value = result?.value;
        if (value) resolve(value.kind === "live" || hasBlock(value) ? { path, value } : undefined);
        else if (error?.code === "not_found") resolve(undefined);
        else reject(QuorumError.from(error));
      });
    });
  }
}

function layoutChanged(cause: QuorumError): QuorumError {
  const message = "files kept moving between DataNodes during the listing; try again";
  return new QuorumError({ code: "unavailable", message, cause });
}

function votersOf(view: ClusterView, bucket: BucketView, path: string) {
  const place = view.place(bucket, path);
  assert(place !== undefined, "a view with a layout must place every file");
  return place.voters;
}

/** The paths that must be read. Skips those whose common prefix already has a live file. */
function unknownPaths(entries: readonly MergedEntry[], query: ListQuery): readonly string[] {
  const paths = entries.filter((entry) => entry.kind === "unknown").map(({ path }) => path);
  if (paths.length === 0 || query.delimiter === "") return paths;
  const liveEntries = entries.filter((entry) => entry.kind === "live");
  const livePrefixes = new Set(liveEntries.map(({ path }) => commonPrefixOf(path, query)));
  return paths.filter((path) => {
    const prefix = commonPrefixOf(path, query);
    return prefix === undefined || !livePrefixes.has(prefix);
  });
}
