/**
 * Answers a client's request for changes (PROTOCOL.md, "The change feed"). The logs show which files changed, and a
 * read gives their current state. All state is in the cursor, so the next request may go to any other DataNode.
 */
import {
  attributesMessageBytesMax,
  CancelScope,
  type CancelSignal,
  checkBucketName,
  checkPrefix,
  type Clock,
  gapOfFile,
  type ListingGap,
  type NodeFailure,
  pause,
  QuorumError,
  Semaphore,
  type VersionBlock,
} from "@quorumfs/core";
import {
  type ChangeLogEntry,
  type FeedCursor,
  type FileChange,
  type ReadChangesRequest,
  ReadChangesResponse,
} from "@quorumfs/proto";
import { gapsFor } from "../files/responses.js";
import type { Buckets } from "../../cluster/buckets.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import { checkVersioningIsKnown, type VersionHistory } from "../../content/files/history.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { ClusterLogs, LogFilter } from "./cluster-logs.js";
import { breakInLogs, breakInView, isVouchedFor, stampsAfter } from "./continuity.js";
import { currentChange, settledValue } from "./current-change.js";
import { cutPages, entriesByPath, loggedVersions } from "./every-version.js";
import { waitMsMax } from "./local-log.js";
import { advanceCursor, coversAllWrites, hasLostWrites, type LogPages, mergePages } from "./log-merge.js";

export interface FeedReaderOptions {
  readonly store: ClusterStore;
  readonly buckets: Buckets;
  readonly logs: ClusterLogs;
  readonly coordinator: Pick<Coordinator, "read" | "settle">;
  readonly history: Pick<VersionHistory, "older">;
  /** Asks for a newer layout. */
  readonly follow: () => Promise<void>;
  readonly clock: Clock;
}

// Wait this long after a log has grown, so that the remaining votes and further writes fit into the same response.
const lingerMs = 20;
// Each waiting request keeps a stream open to every peer, and a connection allows 256 streams. Further requests poll
// instead.
const waitingMax = 64;
const pollMs = 500;
const readTimeoutMs = 5000;
// A response ends after the batch of reads that exceeds either limit. One batch adds at most 2.3 MiB, and a message
// holds 4 MiB.
const readBatchSize = 128;
const responseBytesMax = 1024 * 1024;
const responseMsMax = 2000;
const changeOverheadBytes = 80;
const turnedOff = "the change feed was turned off after it was taken";

export class FeedReader {
  readonly #options: FeedReaderOptions;
  readonly #readSlots = new Semaphore({
    unitsMax: 8,
    waitingMax: 1024,
    refusal: { message: "too many clients are reading changes through this DataNode; try again" },
  });
  #waitingRequests = 0;

  constructor(options: FeedReaderOptions) {
    this.#options = options;
  }

  /**
   * @throws QuorumError `invalid_argument`, `not_found`, `precondition_failed` if the feed is off, or a retryable one
   */
  async read(request: ReadChangesRequest, signal: CancelSignal): Promise<ReadChangesResponse> {
    const { store, buckets } = this.#options;
    const { cursor, prefix, waitMs } = request;
    const earlier = cursor ?? request.continues;
    checkBucketName(request.bucket);
    checkPrefix(prefix);
    let bucket = buckets.named(request.bucket);
    // Ask the SuperNode before rejecting the request, since this node's view may be outdated.
    if (!bucket?.feed || (earlier && (earlier.bucket !== bucket.id || earlier.epoch !== bucket.feed.epoch)))
      bucket = await buckets.lookUp(request.bucket);
    const broken = earlier && breakInView(earlier, store.view, bucket);
    if (broken) return expired(broken, { wentBack: true });
    if (cursor && !bucket.feed) return expired(turnedOff, { wentBack: undefined });
    if (!cursor || cursor.epoch !== bucket.feed?.epoch)
      return this.#readSlots.run(() => this.#firstCursor(bucket, request), signal);
    if (waitMs > 0 && cursor.layout === store.view.layoutNumber)
      await this.#wait(cursor, Math.min(waitMs, waitMsMax), signal);
    return this.#readSlots.run(() => this.#nextChanges(bucket, cursor, request, signal), signal);
  }

  /** Reads only the ends of the logs: for a new cursor, or to check the stamps of one from an earlier feed. */
  async #firstCursor(bucket: BucketView, request: ReadChangesRequest): Promise<ReadChangesResponse> {
    if (!bucket.feed) {
      const message = `the change feed of bucket ${bucket.name} is off; turn it on with: quorumfs feed on ${bucket.name}`;
      throw new QuorumError({ code: "precondition_failed", message });
    }
    const { view } = this.#options.store;
    const earlier = request.cursor ?? request.continues;
    // With a gap and no position for every node, each log is read from its end.
    const emptyCursor: FeedCursor = {
      clusterId: view.clusterId,
      bucket: bucket.id,
      epoch: bucket.feed.epoch,
      positions: new Map(),
      gaps: [...view.nodes.keys()],
      layout: view.layoutNumber,
      formerNodes: view.formerNodeCount,
      stamps: new Map(earlier && withoutFormerNodes(earlier, view).stamps),
    };
    const { pages, failures } = await this.#readLogs(view, emptyCursor, { prefix: "" });
    const broken = breakInLogs(pages);
    if (broken) return expired(broken, { wentBack: true });
    if (!coversAllWrites({ view, bucket, cursor: emptyCursor }, (node) => pages.has(node))) throw tooFewLogs(failures);
    // With R = 1, the nodes that answer now may be others than those that gave the stamps.
    const awaitsStamp = failures.some(({ node }) => emptyCursor.stamps.has(node));
    if (awaitsStamp && ![...pages.keys()].some((node) => emptyCursor.stamps.has(node))) throw tooFewLogs(failures);
    if (request.cursor) return tooOld(turnedOff, request.cursor, pages);
    const positions = new Map([...pages].map(([node, { through }]) => [node, through]));
    const cursor = {
      ...emptyCursor,
      positions,
      stamps: stampsAfter(emptyCursor, pages),
      gaps: failures.map(({ node }) => node),
    };
    return { changes: [], cursor, caughtUp: true, expired: "" };
  }

  async #wait(cursor: FeedCursor, waitMs: number, signal: CancelSignal): Promise<void> {
    const { logs, store, clock } = this.#options;
    if (this.#waitingRequests >= waitingMax) return pause(clock, Math.min(waitMs, pollMs), signal);
    this.#waitingRequests += 1;
    await logs.wait(store.view, cursor, { waitMs, signal });
    this.#waitingRequests -= 1;
    await pause(clock, lingerMs, signal);
  }

  async #nextChanges(
    named: BucketView,
    requestCursor: FeedCursor,
    request: ReadChangesRequest,
    signal: CancelSignal,
  ): Promise<ReadChangesResponse> {
    const { view } = this.#options.store;
    // Versioning may have been turned on while the request waited.
    const bucket = view.buckets.get(named.id) ?? named;
    const cursor = withoutFormerNodes(requestCursor, view);
    const scope = { view, bucket, cursor };
    const { pages, failures } = await this.#readLogs(view, cursor, request);
    const broken = breakInLogs(pages);
    if (broken) return expired(broken, { wentBack: true });
    if (hasLostWrites(scope, pages)) {
      // This shows a restore to cursors without stamps, and a restore of a running process, which keeps its run.
      if ([...pages.values()].some((page) => page.unknownPosition))
        return expired("the cluster has gone back to an earlier state", { wentBack: true });
      const reason = "some of the changes since then are no longer kept, or were kept by DataNodes that have left";
      return tooOld(reason, cursor, pages);
    }
    const { onGap, gapFields } = gapsFor(request);
    const { everyVersion = false } = request;
    const isByVersion = everyVersion && bucket.versioning !== undefined;
    const due = isByVersion ? cutPages(pages, cursor) : pages;
    const files = isByVersion ? entriesByPath(due, await this.#pagesAfter(due, scope, request)) : mergePages(pages);
    const changesByPath = await this.#readFiles(bucket, [...files], { everyVersion, onGap, signal });
    const next = advanceCursor(scope, due, (path) => changesByPath.has(path));
    const hasMoved = [...next.cursor.positions].some(([node, position]) => position !== cursor.positions.get(node));
    if (!next.caughtUp && !hasMoved) throw tooFewLogs(failures);
    return {
      ...next,
      cursor: { ...next.cursor, stamps: stampsAfter(cursor, pages) },
      changes: [...changesByPath.values()].flat(),
      expired: "",
      ...gapFields(),
    };
  }

  /** Only the newest layout shows which nodes' logs are needed. */
  async #readLogs(view: ClusterView, cursor: FeedCursor, filter: LogFilter): ReturnType<ClusterLogs["read"]> {
    const { logs, store, follow } = this.#options;
    const answers = await logs.read(view, cursor, filter);
    const newestLayout = Math.max(cursor.layout, ...[...answers.pages.values()].map(({ layout }) => layout));
    // A restored cluster may never reach the cursor's layout.
    if (newestLayout <= view.layoutNumber || breakInLogs(answers.pages)) return answers;
    if (newestLayout > store.view.layoutNumber) await follow();
    throw new QuorumError({ code: "unavailable", message: "the layout has just changed; try again" });
  }

  /** Reads on in the logs that have answered, unless they had nothing new. */
  async #pagesAfter(
    pages: LogPages,
    { view, cursor }: { readonly view: ClusterView; readonly cursor: FeedCursor },
    filter: LogFilter,
  ): Promise<LogPages> {
    if ([...pages.values()].every(({ entries }) => entries.length === 0)) return new Map();
    const nodes = new Map([...view.nodes].filter(([node]) => pages.has(node)));
    const positions = new Map([...pages].map(([node, { through }]) => [node, through]));
    return (await this.#options.logs.read({ nodes }, { ...cursor, positions }, filter)).pages;
  }

  /** Reads as many of the logged files as fit into a response. */
  async #readFiles(
    bucket: BucketView,
    files: readonly (readonly [path: string, entries: readonly ChangeLogEntry[]])[],
    { everyVersion, onGap, signal }: FileReadOptions,
  ): Promise<ReadonlyMap<string, readonly FileChange[]>> {
    const { coordinator, history, clock } = this.#options;
    const changesByPath = new Map<string, readonly FileChange[]>();
    const endMs = clock.nowMs() + responseMsMax;
    let bytes = 0;
    // Each read of an older version adds a listener.
    using reading = new CancelScope(signal);
    while (changesByPath.size < files.length && bytes < responseBytesMax && clock.nowMs() < endMs) {
      const deadlineMs = clock.nowMs() + readTimeoutMs;
      const reads = files.slice(changesByPath.size, changesByPath.size + readBatchSize).map(async ([path, entries]) => {
        const skipIfLost = (thrown: unknown): undefined => {
          if (!onGap || QuorumError.from(thrown).code !== "corrupt") throw thrown;
          onGap(gapOfFile(path));
        };
        const file = { bucket, path, deadlineMs };
        const found = await settledValue(coordinator, file, entries).then((head) => ({ head }), skipIfLost);
        const current = found && currentChange(path, found.head, entries);
        if (!current || !everyVersion) return { path, changes: current ? [current] : [] };
        checkVersioningIsKnown(bucket, path, found.head);
        const readOlder = async (head: VersionBlock, id: number) =>
          (await history.older(file, { head, id }, { withContent: false, signal: reading }).catch(skipIfLost))?.value;
        return { path, changes: await loggedVersions({ ...found, path, entries, current }, readOlder) };
      });
      for (const { path, changes } of await Promise.all(reads)) {
        changesByPath.set(path, changes);
        for (const { file } of changes) {
          if (file) bytes += changeOverheadBytes + Buffer.byteLength(path) + attributesMessageBytesMax(file.attributes);
        }
      }
    }
    return changesByPath;
  }
}

interface FileReadOptions {
  readonly everyVersion: boolean;
  readonly onGap: ((gap: ListingGap) => void) | undefined;
  readonly signal: CancelSignal;
}

function expired(reason: string, { wentBack }: { readonly wentBack: boolean | undefined }): ReadChangesResponse {
  return ReadChangesResponse.fromPartial({ expired: reason, wentBack });
}

function tooOld(reason: string, cursor: FeedCursor, pages: LogPages): ReadChangesResponse {
  return expired(reason, { wentBack: isVouchedFor(cursor, pages) ? false : undefined });
}

function withoutFormerNodes(cursor: FeedCursor, view: ClusterView): FeedCursor {
  // Keep ids that this view has never seen: the cursor may come from a node with a newer view.
  const isKept = (node: number): boolean => view.hasNode(node) || !view.hasHadNode(node);
  const positions = new Map([...cursor.positions].filter(([node]) => isKept(node)));
  const stamps = new Map([...cursor.stamps].filter(([node]) => isKept(node)));
  return { ...cursor, positions, stamps, gaps: cursor.gaps.filter(isKept) };
}

function tooFewLogs(nodes: readonly NodeFailure[]): QuorumError {
  const message = `the change feed is waiting for DataNodes that do not answer: ${nodes.map(({ node }) => node).join(", ")}`;
  return new QuorumError({ code: "quorum_unavailable", message, details: { nodes } });
}
