import {
  type BucketId,
  type CancelSignal,
  type Channel,
  type Clock,
  QuorumError,
  type SubRangeSet,
} from "@quorumfs/core";
import { type PulledRecord as RecordMessage, type PullRecordsResponse, SyncServiceService } from "@quorumfs/proto";
import type { SurveyedRecord } from "../../store/records/messages.js";
import { checkBallot, checkBucketId, checkTarget, optionalBallot } from "../../vote/replica/wire-check.js";
import { watchedStream } from "./scan-stream.js";

/** Time limit for one scan of a store: enough for 100 million records on a busy node. */
const scanTimeoutMs = 3_600_000;

/** Selects the records to pull from a partition. */
export interface PullSelection {
  readonly partition: number;
  /** The partition's layout number, as the caller knows it. */
  readonly layout: number;
  /** Default: all. */
  readonly subRanges?: SubRangeSet;
}

/** What another replica holds of a file. */
export type PulledRecord =
  | Omit<Extract<SurveyedRecord, { kind: "record" }>, "modifiedAtMs">
  | Extract<SurveyedRecord, { kind: "corrupt" }>;

export type PulledPage =
  /** `isBusy`: clients have lately had to wait for that node. */
  | { readonly kind: "records"; readonly records: readonly PulledRecord[]; readonly isBusy: boolean }
  /**
   * The final page: the floors of all requested partitions, read after the last record. A floor is an upper bound on
   * the ballot counters of the tombstones that were collected.
   */
  | { readonly kind: "floors"; readonly floors: ReadonlyMap<number, number> };

/**
 * Lists another DataNode's records of some partitions, ordered by bucket and path bytes. Unless it throws, the last
 * page holds the floors. Every record is durable there and no older than the call. Pages are fetched on demand, and
 * leaving the loop ends the call. With sub-ranges, recently changed records are sent first, and then again at their
 * place in the order.
 *
 * @param options.channel for bulk data
 * @param options.after resumes after this file
 * @param options.recentOnly ends the call, without the floors, at the first empty message, which marks the end of the
 *   recent changes or is a keep-alive
 * @throws QuorumError `unavailable`: the node cannot be reached, does not hold a partition, or does not know the layout
 *   yet; `precondition_failed`: it follows a newer layout; `corrupt`: one of its floors is damaged;
 *   `resource_exhausted`: too many concurrent scans; `cancelled` by `signal`
 */
export async function* pullRecords(options: {
  readonly channel: Channel;
  readonly partitions: readonly PullSelection[];
  readonly after?: { readonly bucket: BucketId; readonly path: string } | undefined;
  readonly recentOnly?: boolean;
  readonly clock: Clock;
  readonly signal: CancelSignal;
}): AsyncGenerator<PulledPage> {
  const { channel, partitions, after, recentOnly, clock, signal } = options;
  const request = {
    partitions: partitions.map(({ partition, layout, subRanges }) => ({
      partition: { partition, layout },
      subRanges: subRanges?.toBitmap() ?? new Uint8Array(0),
    })),
    afterBucket: after?.bucket ?? 0,
    afterPath: after?.path ?? "",
    recentOnly,
  };
  const messages = watchedStream({
    open: (callSignal) =>
      channel.serverStream(SyncServiceService.pullRecords, request, { timeoutMs: scanTimeoutMs, signal: callSignal }),
    clock,
    signal,
  });
  for await (const message of messages) {
    if (message.records.length > 0)
      yield { kind: "records", records: message.records.map(recordFromWire), isBusy: message.busy ?? false };
    if (message.last) {
      yield { kind: "floors", floors: floorsFrom(message, partitions) };
      return;
    }
    if (message.records.length === 0 && recentOnly) return;
  }
  throw new QuorumError({ code: "unavailable", message: "the other DataNode closed the stream early" });
}

function recordFromWire(message: RecordMessage): PulledRecord {
  // A damaged record may have an invalid path.
  if (message.corrupt) return { kind: "corrupt", bucket: checkBucketId(message.bucket), path: message.path };
  const { bucket, path } = checkTarget(message.bucket, message.path);
  return {
    kind: "record",
    bucket,
    path,
    accepted: checkBallot(message.accepted, "a record's accepted ballot"),
    committed: optionalBallot(message.committed, "a record's committed ballot"),
    isTombstone: message.tombstone,
    size: message.size,
  };
}

function floorsFrom(
  { floors }: PullRecordsResponse,
  partitions: readonly PullSelection[],
): ReadonlyMap<number, number> {
  const floorsByPartition = new Map(floors.map(({ partition, floor }) => [partition, floor]));
  if (partitions.every(({ partition }) => floorsByPartition.has(partition))) return floorsByPartition;
  throw new QuorumError({ code: "internal", message: "the other DataNode did not send the floors of all partitions" });
}
