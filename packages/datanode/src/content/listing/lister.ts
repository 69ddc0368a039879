/**
 * Lists a bucket page by page: reads ranges from quorums, resolves undecided files by a vote, and assembles the page.
 * Each entry is linearizable at some instant within the call, but the page is not a snapshot (PROTOCOL.md, "Listings").
 */
import {
  BackOff,
  type CancelSignal,
  type Clock,
  gapOfFile,
  ListAssembly,
  type ListedFile,
  type ListingGap,
  type ListQuery,
  type MergedEntry,
  type MergedRange,
  noop,
  pause,
  QuorumError,
  assert,
  commonPrefixOf,
  comparePaths,
  hasBlock,
  mergeRange,
  type Value,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { CancelOperation, Done } from "../../vote/coordinator/operations.js";
import { startCancellable } from "../files/current-file.js";
import { attributesBytesOf } from "./packed-files.js";
import type { RangeQuery, RangeQuorum } from "./range-quorum.js";
import { keysToSpan, type RangeYield } from "./range-size.js";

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
  /** Leaves out the files that it refuses. */
  readonly shows?: ((value: Value) => boolean) | undefined;
  /** Afterwards, this node knows an epoch at least as late as that of any value on the page. */
  readonly checksEpoch?: boolean;
  /** Leaves out the files whose only records are lost, instead of failing with `corrupt`. */
  readonly skipsLost?: boolean;
  /** The same, and is told where they lay. */
  readonly onGap?: ((gap: ListingGap) => void) | undefined;
  /** The listing ends with this path. */
  readonly until?: string;
  /** The deadline, on the monotonic clock. */
  readonly deadlineMs: number;
}

export interface ListerOptions {
  readonly store: Pick<ClusterStore, "view">;
  readonly ranges: RangeQuorum;
  readonly coordinator: Pick<Coordinator, "read">;
  readonly clock: Clock;
  /** Fetches a newer layout from the SuperNode or a peer. */
  readonly refresh: () => Promise<void>;
}

/** A page in progress. */
interface PageDraft {
  readonly request: ListRequest;
  readonly assembly: ListAssembly;
  /** From this time on, the page ends as soon as it has made progress. */
  readonly endAtMs: number;
  readonly signal: CancelSignal;
}

/** How far a range has taken a page. */
type Progress =
  | { readonly kind: "end" }
  /** `skipped`: a replica left out the paths that follow, because of a file that has turned out to be deleted. */
  | { readonly kind: "more" | "skipped"; readonly upTo: string };

// About half a second of work. A page that has read this many keys without filling up is returned short.
const keysReadMax = 50_000;
// A full page reads on only to learn whether it is the last. These ranges pass over a hundred deleted files or more.
const rangesAheadMax = 4;
// The clock is checked between batches of reads.
const readsPerBatchMax = 256;
// Concurrent reads of undecided files: enough to hide the round trips without flooding the replicas.
const readsAtOnceMax = 32;
// Pause between attempts. A new layout reaches all nodes within milliseconds, but another one may follow it.
const layoutBackOff = { firstMs: 10, longestMs: 200 };

export class Lister {
  readonly #options: ListerOptions;

  constructor(options: ListerOptions) {
    this.#options = options;
  }

  list(request: ListRequest, done: Done<ListPage>): CancelOperation {
    return startCancellable((signal) => this.#page(request, signal), done);
  }

  async #page(request: ListRequest, signal: CancelSignal): Promise<ListPage> {
    const { clock } = this.#options;
    const assembly = new ListAssembly(request.query);
    // Leave half of the time for the range that is under way by then.
    const draft = { request, assembly, signal, endAtMs: (clock.nowMs() + request.deadlineMs) / 2 };
    let { delimiter } = request.query;
    let before: RangeYield | undefined;
    for (let keysRead = 0, rangesAhead = 0; !assembly.done;) {
      const { room, cursor: after } = assembly;
      // Ask for one extra entry to find out whether this is the last page.
      const range = await this.#range(draft, { after, delimiter, keys: keysToSpan(room + 1, before) });
      const progress = await this.#add(draft, request.until === undefined ? range : cutAt(range, request.until));
      assembly.reached(progress.kind === "end" ? undefined : progress.upTo);
      if (progress.kind === "end") break;
      // A replica that has missed many deletes would otherwise skip again at each of these files.
      delimiter = progress.kind === "skipped" ? "" : request.query.delimiter;
      // A range that ended at a skip says nothing about the paths that were left out.
      if (progress.kind === "more") before = { keysRead: range.keysRead, listed: room - assembly.room };
      keysRead += range.keysRead;
      if (room === 0) rangesAhead += 1;
      const isSpent = keysRead >= keysReadMax || rangesAhead >= rangesAheadMax || clock.nowMs() >= draft.endAtMs;
      if (isSpent) assembly.stopHere(progress.upTo);
    }
    const { files, commonPrefixes, nextAfter } = assembly;
    return { files, commonPrefixes, nextAfter };
  }

  /** Adds a range to the page. It may reach far beyond the page, so undecided files are read only as they come up. */
  async #add(draft: PageDraft, { entries, upTo }: MergedRange): Promise<Progress> {
    const { assembly, request } = draft;
    const unknown = unknownPaths(entries, request.query);
    const filesByPath = new Map<string, ListedFile | undefined>();
    let nextUnknown = 0;
    let lastPath = assembly.cursor;
    for (const entry of entries) {
      const { path } = entry;
      if (assembly.done) break;
      // A replica left out the rest of this path's common prefix, which matters only if the page lacks that prefix.
      if (entry.kind === "skipped" && !assembly.covers(path)) return { kind: "skipped", upTo: path };
      if (path === unknown[nextUnknown]) {
        if (!filesByPath.has(path) && !assembly.covers(path)) {
          const isLate = filesByPath.size > 0 && this.#options.clock.nowMs() >= draft.endAtMs;
          if (isLate) return { kind: "more", upTo: lastPath };
          const count = Math.min(readsPerBatchMax, assembly.room + 1 + filesByPath.size);
          await this.#readInto(filesByPath, unknown.slice(nextUnknown, nextUnknown + count), draft);
        }
        nextUnknown += 1;
      }
      const value = entry.kind === "live" ? entry.value : filesByPath.get(path)?.value;
      if (value) assembly.add({ path, value, attributesBytes: attributesBytesOf(value) });
      if (entry.kind === "live" || filesByPath.has(path)) lastPath = path;
    }
    return upTo === undefined ? { kind: "end" } : { kind: "more", upTo };
  }

  /** All nodes must answer under the same layout. If it changes meanwhile, the range is requested again. */
  async #range(
    { request, signal }: PageDraft,
    range: Pick<RangeQuery, "after" | "delimiter" | "keys">,
  ): Promise<MergedRange & Pick<RangeYield, "keysRead">> {
    const { bucket, query, deadlineMs, withMarkers = false, skipsLost, onGap, shows, checksEpoch } = request;
    const { store, ranges, clock } = this.#options;
    for (const backOff = new BackOff(layoutBackOff); ;) {
      const { view } = store;
      if (!view.layout)
        throw new QuorumError({ code: "unavailable", message: view.forming ?? "this DataNode has no layout yet" });
      try {
        const { prefix } = query;
        const { pages, keysRead } = await ranges.ask({
          ...range,
          view,
          bucket,
          prefix,
          withMarkers,
          skipsLost,
          onGap,
          epoch: checksEpoch ? view.buckets.get(bucket.id)?.snapshots?.epoch : undefined,
          deadlineMs,
          signal,
        });
        const { entries, upTo } = mergeRange({
          pages,
          votersOf: (path) => votersOf(view, bucket, path),
          commonPrefixOf: (path) => commonPrefixOf(path, query),
          withMarkers,
          shows,
        });
        return { entries, upTo, keysRead };
      } catch (thrown) {
        const error = QuorumError.from(thrown);
        if (error.code !== "precondition_failed") throw error;
        const pauseMs = backOff.nextMs();
        if (clock.nowMs() + pauseMs >= deadlineMs || signal.aborted) throw layoutChanged(error);
        await this.#waitForNewerView(view, pauseMs);
      }
    }
  }

  /** Pauses, then fetches a newer view unless one has arrived. */
  async #waitForNewerView(view: ClusterView, pauseMs: number): Promise<void> {
    const { store, clock, refresh } = this.#options;
    await pause(clock, pauseMs);
    if (store.view === view) await refresh().catch(noop);
  }

  /** Sets a deleted file to undefined. */
  async #readInto(
    filesByPath: Map<string, ListedFile | undefined>,
    paths: readonly string[],
    { request, signal }: PageDraft,
  ): Promise<void> {
    let next = 0;
    const worker = async (): Promise<void> => {
      for (let path = paths[next++]; path !== undefined; path = paths[next++]) {
        if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
        filesByPath.set(path, await this.#read(path, request));
      }
    };
    await Promise.all(Array.from({ length: Math.min(readsAtOnceMax, paths.length) }, worker));
  }

  #read(
    path: string,
    { bucket, deadlineMs, withMarkers = false, skipsLost, onGap, shows }: ListRequest,
  ): Promise<ListedFile | undefined> {
    return new Promise((resolve, reject) => {
      const request = { bucket, path, deadlineMs, withContent: false, consistency: "linearizable" } as const;
      this.#options.coordinator.read({ ...request, withTombstone: withMarkers }, (error, result) => {
        const value = result?.value;
        if (value && shows?.(value) === false) resolve(undefined);
        else if (value) resolve(value.kind === "live" || hasBlock(value) ? { path, value } : undefined);
        else if (error?.code === "not_found") resolve(undefined);
        else if (error?.code === "corrupt" && (skipsLost || onGap)) {
          onGap?.(gapOfRecord(path));
          resolve(undefined);
        } else reject(QuorumError.from(error));
      });
    });
  }
}

/** @param path of a file, or of an older version, which goes on after a NUL */
function gapOfRecord(path: string): ListingGap {
  const [file = path, version] = path.split("\0");
  return gapOfFile(file, { olderVersions: version !== undefined });
}

/** The range as if the bucket ended with `until`. */
function cutAt(range: MergedRange, until: string): MergedRange {
  if (range.upTo !== undefined && comparePaths(range.upTo, until) < 0) return range;
  return { entries: range.entries.filter(({ path }) => comparePaths(path, until) <= 0), upTo: undefined };
}

function layoutChanged(cause: QuorumError): QuorumError {
  const message = "files kept moving between DataNodes during the listing; try again";
  return new QuorumError({ code: "unavailable", message, cause });
}

function votersOf(view: ClusterView, bucket: BucketView, path: string) {
  const placement = view.placement(bucket, path);
  assert(placement !== undefined, "a view with a layout must place every file");
  return placement.voters;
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
