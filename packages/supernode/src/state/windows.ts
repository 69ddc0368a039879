/**
 * Scans a bucket in windows: consecutive ranges of paths. A _plan_ says which nodes to ask, and for what. Its `views`
 * are not cluster views: there is one for each partition, which lists that partition's replicas.
 *
 * The plan's first node scans a number of records and reports the last path. The others then scan the same range, while
 * the first starts on the next. For partitions that differ, all replicas send all their copies. A node that fails is
 * left out from then on, and the window is requested again.
 */
import {
  bucketId,
  type CancelSignal,
  type Clock,
  comparePaths,
  hasBlock,
  type Layout,
  type NodeId,
  partitionOf,
  QuorumError,
} from "@quorumfs/core";
import {
  type Bucket,
  type FileColumns,
  type RangeEntry,
  ScanPart,
  type ScanWindowRequest,
  type ScanWindowResponse,
} from "@quorumfs/proto";
import type { DataNodes } from "./data-nodes.js";
import { type Copy, fileOf, type MergedFile, withLackingNodes } from "./file-state.js";
import type { StateQuery } from "./state-query.js";
import { differingPartitions } from "./tallies.js";
import { windowPlan, type WindowPlan } from "./window-plan.js";
import type { WindowSize } from "./window-size.js";

/** The most records that a node scans in a window whose end is already known. */
const recordsMaxOfFixedWindow = 65_536;

/** A layout change invalidates the window in progress. A layout that keeps changing must not hold it up forever. */
const attemptsMax = 3;

/** A version younger than this may still be on its way to some replicas. By this age, any write has finished. */
const inFlightMsMax = 60_000;

/** A range of a bucket, with its replicas' answers. */
export interface ComparedWindow {
  readonly plan: WindowPlan;
  /** The partitions whose replicas differ. Ignore their rows and counts in the answers. */
  readonly differing: ReadonlySet<number>;
  readonly reports: readonly {
    readonly node: NodeId;
    /** The node's digest and counts for each partition, packed. */
    readonly tallies: Uint8Array;
    readonly rows: FileColumns | undefined;
  }[];
  /** The files of the partitions that differ, in any order, unfiltered. */
  readonly mergedFiles: readonly MergedFile[];
  /** Whether the end of the bucket, or of the prefix, was reached. */
  readonly isLast: boolean;
}

export interface WindowsOptions {
  readonly bucket: Bucket;
  readonly query: StateQuery;
  /** Only paths after this one. */
  readonly after: string;
  readonly dataNodes: DataNodes;
  readonly clock: Clock;
  readonly signal: CancelSignal;
  readonly layout: () => Layout;
  /** Whether a node is available. */
  readonly canAsk: (node: NodeId) => boolean;
  /** Nodes to skip. Nodes that fail to answer are added. */
  readonly unreachable: Set<NodeId>;
  readonly size: WindowSize;
  /** How many more files the query wants; Infinity if it has no limit. */
  readonly filesLeft: () => number;
  /** The query's sequence number, so that equivalent nodes take turns. */
  readonly turn: number;
  /** Limits the scan to the files of these partitions. Default: all. */
  readonly only?: ReadonlySet<number> | undefined;
  /** Delete markers count as files. Digests leave them out, so all copies are compared, which is slower. */
  readonly withMarkers?: boolean;
}

interface Answer {
  readonly node: NodeId;
  readonly response: ScanWindowResponse;
}

/** A request that has been sent to the first node of a plan. */
interface FirstRequest {
  readonly plan: WindowPlan;
  readonly response: Promise<ScanWindowResponse | undefined>;
}

interface PathRange {
  readonly after: string;
  /** Where the window ends; empty to let the first node decide. */
  readonly until: string;
}

export class Windows {
  readonly #options: WindowsOptions;
  #plan: WindowPlan | undefined;
  #prefetched: FirstRequest | undefined;

  constructor(options: WindowsOptions) {
    this.#options = options;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<ComparedWindow> {
    let range: PathRange = { after: this.#options.after, until: "" };
    for (let attempt = 1; ;) {
      const outcome = await this.#scanWindow(range, attempt < attemptsMax);
      switch (outcome.kind) {
        case "retry":
          attempt += 1;
          break;
        case "cut":
          range = { after: range.after, until: outcome.until };
          break;
        case "compared":
          yield outcome.window;
          if (outcome.window.isLast) return;
          range = { after: outcome.until, until: "" };
          attempt = 1;
      }
    }
  }

  /** @returns `retry` if the window must be requested again, `cut` if a node stopped before its end */
  async #scanWindow(
    range: PathRange,
    retriesIfLayoutChanged: boolean,
  ): Promise<
    | { readonly kind: "retry" }
    | { readonly kind: "cut"; readonly until: string }
    | { readonly kind: "compared"; readonly window: ComparedWindow; readonly until: string }
  > {
    const { layout, bucket, withMarkers } = this.#options;
    const plan = this.#currentPlan();
    // `parts` maps each node to what it must send for each partition, such as a digest or rows.
    const [firstNode, ...others] = plan.parts.keys();
    if (firstNode === undefined) return { kind: "compared", window: emptyWindow(plan), until: "" };
    const first = await this.#firstResponse(plan, firstNode, range);
    if (!first) return this.#dropNode(firstNode);
    // If this is still empty, the window reaches to the end of the bucket or prefix.
    const until = first.truncated ? first.lastPath : range.until;
    if (first.truncated && range.until === "") this.#prefetch(plan, firstNode, until);

    const otherAnswers = await this.#askAll(others, (node) =>
      this.#request({ after: range.after, until }, plan.parts.get(node)),
    );
    if (!otherAnswers) return { kind: "retry" };
    const answers: readonly Answer[] = [{ node: firstNode, response: first }, ...otherAnswers];
    const cut = firstCut(otherAnswers, until);
    if (cut !== undefined) return this.#cut(cut);
    const reports = answers.map(({ node, response }) => ({ ...response, node }));
    const differing = withMarkers ? new Set(plan.views.keys()) : differingPartitions(plan, reports, bucket.id);
    const files = await this.#compare(plan, { after: range.after, until }, differing);
    if (files === undefined) return { kind: "retry" };
    if (typeof files === "string") return this.#cut(files);
    if (retriesIfLayoutChanged && layout() !== plan.layout) return this.#retry();
    const lacking = new Map<string, NodeId[]>();
    for (const { node, lackingPaths } of reports)
      for (const path of lackingPaths) lacking.getOrInsert(path, []).push(node);
    const mergedFiles = files.map((file) => withLackingNodes(file, lacking.get(file.path)));
    return { kind: "compared", window: { plan, differing, reports, mergedFiles, isLast: until === "" }, until };
  }

  /**
   * Compares all copies in the partitions that differ.
   *
   * @returns undefined if a node failed; a path if a node stopped there
   */
  async #compare(
    plan: WindowPlan,
    range: PathRange,
    differing: ReadonlySet<number>,
  ): Promise<readonly MergedFile[] | string | undefined> {
    if (differing.size === 0) return [];
    const first = await this.#copies(plan, range, differing);
    if (first === undefined || typeof first === "string") return first;
    const files = [...first].flatMap(([path, copies]) => fileOf(path, copies) ?? []);
    if (!files.some((file) => this.#mayBeInFlight(plan, file))) return files;
    // A second scan separates missing copies from writes that were in flight during the first.
    const second = await this.#copies(plan, range, differing);
    if (second === undefined || typeof second === "string") return second;
    return files.flatMap(({ path, version }) => fileOf(path, second.get(path) ?? [], version) ?? []);
  }

  #mayBeInFlight({ views }: WindowPlan, { path, holders, modifiedAtMs }: MergedFile): boolean {
    const { bucket, clock } = this.#options;
    if (modifiedAtMs < clock.wallMs() - inFlightMsMax) return false;
    const view = views[partitionOf(bucketId(bucket.id), path, views.length)];
    return view !== undefined && holders.length < view.reachable.length;
  }

  /** Fetches all copies in the partitions that differ, grouped by path. Returns failures as `#compare` does. */
  async #copies(
    plan: WindowPlan,
    range: PathRange,
    differing: ReadonlySet<number>,
  ): Promise<ReadonlyMap<string, readonly Copy[]> | string | undefined> {
    const parts = new Map<NodeId, Uint8Array>();
    for (const partition of differing) {
      for (const node of plan.views[partition]?.reachable ?? []) {
        const requested = parts.getOrInsertComputed(node, () => new Uint8Array(plan.views.length));
        requested[partition] = ScanPart.SCAN_PART_COPIES;
      }
    }
    const answers = await this.#askAll([...parts.keys()], (node) => this.#request(range, parts.get(node)));
    if (!answers) return undefined;
    const cut = firstCut(answers, range.until);
    if (cut !== undefined) return cut;
    const byPath = new Map<string, Copy[]>();
    for (const { node, response } of answers) {
      for (const entry of response.copies) addTo(byPath, node, this.#options.withMarkers ? markerAsFile(entry) : entry);
    }
    return byPath;
  }

  #firstResponse(plan: WindowPlan, firstNode: NodeId, range: PathRange): Promise<ScanWindowResponse | undefined> {
    const prefetched = this.#prefetched;
    this.#prefetched = undefined;
    if (prefetched?.plan === plan && range.until === "") return prefetched.response;
    return this.#askFirstNode(plan, firstNode, range);
  }

  /** Prefetches the next window, unless the query has a limit that this one may reach. */
  #prefetch(plan: WindowPlan, firstNode: NodeId, after: string): void {
    if (this.#options.filesLeft() !== Infinity) return;
    this.#prefetched = { plan, response: this.#askFirstNode(plan, firstNode, { after, until: "" }) };
  }

  #askFirstNode(plan: WindowPlan, firstNode: NodeId, range: PathRange): Promise<ScanWindowResponse | undefined> {
    const { dataNodes, size, filesLeft, signal } = this.#options;
    // Divide the limit among the nodes that send rows, since a window's rows are merged in one turn of the event loop.
    const share = Math.max(1, plan.sources);
    const limit = range.until === "" ? Math.ceil(size.next(filesLeft()) / share) : recordsMaxOfFixedWindow;
    return dataNodes.window(firstNode, { ...this.#request(range, plan.parts.get(firstNode)), limit }, signal);
  }

  async #askAll(
    nodes: readonly NodeId[],
    requestOf: (node: NodeId) => ScanWindowRequest,
  ): Promise<readonly Answer[] | undefined> {
    const { dataNodes, signal } = this.#options;
    const answers: Answer[] = [];
    await Promise.all(
      nodes.map(async (node) => {
        const response = await dataNodes.window(node, requestOf(node), signal);
        if (response) answers.push({ node, response });
        else this.#dropNode(node);
      }),
    );
    return answers.length === nodes.length ? answers : undefined;
  }

  #request(range: PathRange, parts: Uint8Array | undefined): ScanWindowRequest {
    const { bucket, query } = this.#options;
    return {
      bucket: bucket.id,
      prefix: query.prefix,
      after: range.after,
      until: range.until,
      limit: recordsMaxOfFixedWindow,
      parts: parts ?? new Uint8Array(0),
      sizeMin: query.sizeMin,
      sizeMax: query.sizeMax === Infinity ? undefined : query.sizeMax,
    };
  }

  #currentPlan(): WindowPlan {
    const { layout, unreachable, query, turn, only, signal } = this.#options;
    if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "the caller has disconnected" });
    const currentLayout = layout();
    if (this.#plan?.layout !== currentLayout) {
      const canAsk = (node: NodeId): boolean => this.#options.canAsk(node) && !unreachable.has(node);
      this.#plan = windowPlan({ layout: currentLayout, canAsk, query, turn, only });
    }
    return this.#plan;
  }

  #dropNode(node: NodeId): { readonly kind: "retry" } {
    // A cancelled query says nothing about whether the node is reachable.
    if (!this.#options.signal.aborted) this.#options.unreachable.add(node);
    return this.#retry();
  }

  #retry(): { readonly kind: "retry" } {
    this.#plan = undefined;
    this.#prefetched = undefined;
    return { kind: "retry" };
  }

  #cut(until: string): { readonly kind: "cut"; readonly until: string } {
    this.#prefetched = undefined;
    return { kind: "cut", until };
  }
}

function emptyWindow(plan: WindowPlan): ComparedWindow {
  return { plan, differing: new Set(), reports: [], mergedFiles: [], isLast: true };
}

/** The last path that all answers cover; undefined if they cover the whole window. */
function firstCut(answers: readonly Answer[], until: string): string | undefined {
  let cut: string | undefined;
  for (const { response } of answers) {
    const { truncated, lastPath } = response;
    if (!truncated || lastPath === until) continue;
    if (cut === undefined || comparePaths(lastPath, cut) < 0) cut = lastPath;
  }
  return cut;
}

/** A delete marker is a tombstone that has a block: the attribute with a versioned file's history. */
function markerAsFile(entry: RangeEntry): RangeEntry {
  const { value } = entry;
  return value && hasBlock(value) ? { ...entry, value: { ...value, tombstone: false } } : entry;
}

function addTo(byPath: Map<string, Copy[]>, node: NodeId, entry: RangeEntry): void {
  byPath.getOrInsert(entry.path, []).push({ node, entry });
}
