import { Buffer } from "node:buffer";
import { type BucketId, type Clock, corrupt, isRecovering, type QuorumError, unavailable } from "@quorumfs/core";
import type { BucketCount, ListChangedBucketsResponse } from "@quorumfs/proto";
import type { ChangedBuckets } from "../../store/records/changed-buckets.js";
import { nameOf } from "../../store/records/file-name.js";
import type {
  RangeRequest,
  ScannedEntry,
  StoredPage,
  SurveyedRecord,
  SurveyRequest,
} from "../../store/records/messages.js";
import { RangeReader } from "../../store/records/range-reader.js";
import { WindowReader } from "../../store/records/window-reader.js";
import { WindowRows } from "../../store/records/window-rows.js";
import type { Window, WindowRequest } from "../../store/records/window.js";
import type { ReplicaContext } from "./replica-context.js";
import type { ReplicaState } from "./replica-state.js";

export interface ReplicaScansOptions {
  readonly context: ReplicaContext;
  readonly clock: Clock;
  /**
   * Returns {@link Window.tallies} (each partition's file count, bytes and digest) if they answer the request and are
   * known without reading the bucket.
   */
  readonly talliesOf?: (request: WindowRequest) => Buffer | undefined;
  /** See `CountBucketsRequest`; undefined if the totals are not known. */
  readonly countsOf?: (buckets: readonly BucketId[], weights: readonly number[]) => BucketCount[] | undefined;
  readonly changedBuckets?: Pick<ChangedBuckets, "since">;
}

/** Buckets counted before yielding to the event loop: about a millisecond of work if each has many files. */
const stepBucketsMax = 256;

const noRows = new WindowRows().columns();

/** Reads many of a replica's records in order: for listings, state queries and background work. */
export class ReplicaScans {
  readonly #state: ReplicaState;
  readonly #options: ReplicaScansOptions;
  readonly #ranges: RangeReader;
  readonly #windows: WindowReader;

  constructor(state: ReplicaState, options: ReplicaScansOptions) {
    this.#state = state;
    this.#options = options;
    const source = {
      records: state.files.records,
      clock: options.clock,
      onDamage: state.reportDamage.bind(state),
      settled: () => state.batches.settled(),
    };
    this.#ranges = new RangeReader({
      ...source,
      lost: state.files.lost,
      committedOf: (bucket, path) => state.committed.get(nameOf(bucket, path)),
      highestFloor: () => state.floors.highest,
    });
    this.#windows = new WindowReader(source);
  }

  /**
   * One page of a listing.
   *
   * @throws QuorumError `invalid_argument`: a limit out of bounds; `unavailable`: the disk failed, or the bucket was
   *   deleted
   */
  async rangeRead(request: RangeRequest): Promise<StoredPage> {
    // The coordinator has missed the deletion, and the name may belong to a new bucket by now.
    if (this.#options.context.isDeleted(request.bucket)) throw unavailable(`bucket ${request.bucket} was deleted`);
    // A memory bucket acknowledges writes before they are on disk, and a later listing must include them.
    if (this.#state.isMemoryBucket(request.bucket)) await this.#state.batches.settled();
    return await this.#ranges.page(request);
  }

  /**
   * All files that this node holds, ordered by bucket id and path. Pages have a few hundred entries and are read on
   * demand.
   */
  async *scan(): AsyncIterable<readonly ScannedEntry[]> {
    await this.#state.batches.settled();
    for await (const page of this.#ranges.scan()) {
      // Skip leftovers of partitions that have moved away.
      const heldEntries = page.filter(({ bucket, entry }) => this.#state.holds(bucket, entry.path));
      if (heldEntries.length > 0) yield heldEntries;
    }
  }

  /**
   * A range of a bucket for a state query, without leftovers of partitions that have moved away.
   *
   * @throws QuorumError `unavailable`: the disk failed
   */
  async window(request: WindowRequest): Promise<Window> {
    const { context } = this.#options;
    // Include writes that a memory bucket has acknowledged but not stored yet. If the bucket is being deleted, include
    // the last votes that were admitted: they will be acknowledged, and this scan decides whether the bucket is empty.
    const bucket = context.bucket(request.bucket);
    if (bucket?.durability === "memory" || bucket?.deleting) await this.#state.batches.settled();
    // `parts` says for each partition what to report; 0 means nothing.
    const parts = request.parts.map((part, partition) => (context.holds(partition) ? part : 0));
    const tallies = parts.some(Boolean) ? this.#options.talliesOf?.({ ...request, parts }) : Buffer.alloc(0);
    if (!tallies) return await this.#windows.read({ ...request, parts });
    // The request asks for nothing, or only for totals that are known, so no record is read.
    await this.#state.batches.settled();
    return { lastPath: undefined, tallies, rows: noRows, copies: [] };
  }

  /** The buckets that have changed since the answer that gave this cursor. */
  async changedBuckets(cursor: string): Promise<ListChangedBucketsResponse> {
    const changes = this.#options.changedBuckets?.since(cursor) ?? { cursor: "", buckets: [], all: true };
    // A change is reported only once, so a scan that follows must find it on the disk.
    await this.#state.batches.settled();
    return changes;
  }

  /**
   * The totals of whole buckets, without leftovers of partitions that have moved away; see `CountBucketsRequest`.
   *
   * @throws QuorumError `unavailable`: the totals are not known, or the disk failed
   */
  async counts(buckets: readonly BucketId[], weights: readonly number[]): Promise<BucketCount[]> {
    const { context, clock, countsOf } = this.#options;
    const heldWeights = weights.map((weight, partition) => (context.holds(partition) ? weight : 0));
    const counts: BucketCount[] = [];
    for (let start = 0; start < buckets.length; start += stepBucketsMax) {
      const step = countsOf?.(buckets.slice(start, start + stepBucketsMax), heldWeights);
      if (!step) throw unavailable("this DataNode has not counted its files yet");
      counts.push(...step);
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    }
    await this.#state.batches.settled();
    return counts;
  }

  /**
   * Summaries of the wanted records, ordered by bucket id and path. Batches are read on demand and may be empty.
   * Includes all votes that were decided before the call.
   */
  async *survey(request: SurveyRequest): AsyncIterable<readonly SurveyedRecord[]> {
    await this.#state.batches.settled();
    yield* this.#ranges.survey(request);
  }

  /**
   * Like {@link survey}, for another node. With only copies, all records are checked: one whose key is damaged may
   * belong to any partition.
   *
   * @throws QuorumError `corrupt`
   */
  async *surveyForPeer(request: SurveyRequest): AsyncIterable<readonly SurveyedRecord[]> {
    // In a recovery, one bad row must not keep all other files from getting their copies back.
    const checksAll = this.#state.hasOnlyCopies && !isRecovering(this.#options.context.layout());
    let hasUnreadable = false;
    const onUnreadable = checksAll ? () => (hasUnreadable = true) : undefined;
    for await (const records of this.survey({ ...request, onUnreadable })) {
      if (hasUnreadable) throw lostRecordsError();
      yield records;
    }
  }

  /**
   * Call it before records are listed for another node, which would take a lost one for one that never existed.
   *
   * @throws QuorumError `corrupt`
   */
  requireNothingLost(): void {
    if (this.#state.files.lost.all.length > 0) throw lostRecordsError();
  }
}

function lostRecordsError(): QuorumError {
  const message =
    "this DataNode has lost records, and hands none over until that is accepted; see quorumfs recover report";
  return corrupt(message);
}
