/**
 * Lists this node's records of given partitions and sub-ranges for other nodes. This takes one scan of the record
 * table, which is ordered by path, not by partition.
 *
 * A peer that asks for sub-ranges has found a difference there, usually after a short absence. Recent changes therefore
 * come first, followed by an empty message; a peer that needs no more hangs up, which saves the scan.
 */
import {
  type CancelSignal,
  type Clock,
  fileHashOf,
  filePartition,
  isZeroBallot,
  noop,
  QuorumError,
  Semaphore,
  subRangeOf,
  SubRangeSet,
  within,
} from "@quorumfs/core";
import type {
  PartitionFloor,
  PartitionSelection,
  PulledRecord,
  PullRecordsRequest,
  PullRecordsResponse,
} from "@quorumfs/proto";
import type { Jobs } from "../../jobs/jobs.js";
import type { SurveyedRecord, SurveyRequest } from "../../store/records/messages.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { checkAfter, checkBucketId, malformed } from "../../vote/replica/wire-check.js";
import type { PartitionGate } from "./partition-gate.js";
import type { RecentRecords } from "./recent-records.js";
import { inMessages, keepAliveMs } from "./scan-stream.js";

/** The limit on concurrent scans. Each takes a few per cent of a core, and most callers want the same records. */
const scansMax = 2;

/** Enough for every node of a large cluster. */
const callersMax = 64;

/** Recent records per message: at most 512 KiB of paths. */
const recentPerMessage = 512;

export interface RecordSourceOptions {
  readonly replica: LocalReplica;
  readonly context: ReplicaContext;
  readonly gate: PartitionGate;
  readonly clock: Clock;
  readonly jobs: Jobs;
  readonly recent: Pick<RecentRecords, "namesIn" | "summaryOf">;
}

export class RecordSource {
  readonly #options: RecordSourceOptions;
  readonly #scanSlots = new Semaphore({
    unitsMax: scansMax,
    waitingMax: callersMax - scansMax,
    refusal: {
      message: "too many DataNodes are already fetching records from this node",
      details: { retryAfterMs: keepAliveMs },
    },
  });

  constructor(options: RecordSourceOptions) {
    this.#options = options;
  }

  /**
   * Lists the records of some partitions, producing each message on demand. The last one holds the floors. A recently
   * changed record may appear twice.
   *
   * @throws QuorumError `invalid_argument`; what {@link PartitionGate.check} throws, also at the end if a layout
   * changed meanwhile; `resource_exhausted`: too many callers; `corrupt`: a floor is damaged, or records are lost
   */
  async *pull(message: PullRecordsRequest, signal: CancelSignal): AsyncGenerator<PullRecordsResponse> {
    const { gate, replica } = this.#options;
    const selection = selectionOf(message.partitions);
    const after = positionOf(message);
    const versions = message.partitions.map(versionOf);
    await gate.enter(versions);
    replica.scans.requireNothingLost();
    if (!after && (yield* this.#listRecent(selection)) && message.recentOnly) return;
    const slot = this.#scanSlots.acquire(1, signal);
    try {
      while (!(await within(this.#options.clock, keepAliveMs, slot, false)))
        yield { records: [], floors: [], last: false };
      yield* this.#listAll({ filter: this.#filterOf(selection), ...(after && { after }) }, signal);
      // Read the floors last, so that they cover any record that was erased during the scan.
      const floors = await this.#floors(selection.keys());
      // A partition that has moved away meanwhile may have been dropped while it was read.
      gate.check(versions);
      yield { records: [], floors, last: true };
    } finally {
      slot.then((release) => release(), noop);
    }
  }

  /** @returns whether there were recent changes */
  async *#listRecent(selection: Selection): AsyncGenerator<PullRecordsResponse, boolean> {
    const { recent, replica, clock } = this.#options;
    const subRanges = new Map<number, SubRangeSet>();
    for (const [partition, selected] of selection) if (selected !== "all") subRanges.set(partition, selected);
    const names = subRanges.size === 0 ? [] : [...recent.namesIn(subRanges)];
    if (names.length === 0) return false;
    // Wait for pending commits, so that only durable records are listed.
    await replica.floorsOf([]);
    for (let from = 0; from < names.length; from += recentPerMessage) {
      const records = names.slice(from, from + recentPerMessage).flatMap((name) => recent.summaryOf(name) ?? []);
      if (records.length > 0) yield { records, floors: [], last: false };
      await new Promise<void>((resolve) => clock.endOfTurn(resolve));
    }
    yield { records: [], floors: [], last: false };
    return true;
  }

  async *#listAll(request: SurveyRequest, signal: CancelSignal): AsyncGenerator<PullRecordsResponse> {
    const { replica, clock, jobs } = this.#options;
    const survey = replica.scans.surveyForPeer(request);
    for await (const records of inMessages(survey, { clock, job: jobs.get("catch-up"), signal })) {
      const load = jobs.throttle.wasBusy() && { busy: true };
      yield { records: records.map(recordToWire), floors: [], last: false, ...load };
    }
  }

  #filterOf(selection: Selection): SurveyRequest["filter"] {
    const layout = this.#options.context.layout();
    return ({ bucket, path, key }) => {
      const subRanges = selection.get(filePartition(layout, bucket, path));
      return subRanges !== undefined && (subRanges === "all" || subRanges.has(subRangeOf(fileHashOf(key))));
    };
  }

  async #floors(partitions: Iterable<number>): Promise<PartitionFloor[]> {
    const floors: PartitionFloor[] = [];
    for (const [partition, floor] of await this.#options.replica.floorsOf(partitions)) {
      if (floor === undefined) {
        throw new QuorumError({ code: "corrupt", message: `the floor of partition ${partition} is damaged` });
      }
      floors.push({ partition, floor });
    }
    return floors;
  }
}

type Selection = ReadonlyMap<number, SubRangeSet | "all">;

function selectionOf(partitions: readonly PartitionSelection[]): Selection {
  const selection = new Map<number, SubRangeSet | "all">();
  for (const selected of partitions) {
    const { partition } = versionOf(selected);
    if (selection.has(partition)) throw malformed(`partition ${partition} is listed twice`);
    selection.set(partition, selected.subRanges.length === 0 ? "all" : SubRangeSet.fromBitmap(selected.subRanges));
  }
  return selection;
}

function versionOf({ partition }: PartitionSelection): { partition: number; layout: number } {
  if (!partition) throw malformed("a selection has no partition");
  return partition;
}

function positionOf({ afterBucket, afterPath }: PullRecordsRequest): SurveyRequest["after"] {
  return afterBucket === 0 ? undefined : { bucket: checkBucketId(afterBucket), path: checkAfter(afterPath) };
}

function recordToWire(record: SurveyedRecord): PulledRecord {
  const { bucket, path } = record;
  if (record.kind === "corrupt") {
    return { bucket, path, accepted: undefined, committed: undefined, tombstone: false, size: 0, corrupt: true };
  }
  const { accepted, isTombstone: tombstone, size } = record;
  const committed = isZeroBallot(record.committed) ? undefined : record.committed;
  return { bucket, path, accepted, committed, tombstone, size, corrupt: false };
}
