import {
  type Ballot,
  type BucketId,
  type CancelSignal,
  type Channel,
  type Clock,
  compareBallots,
  filePartition,
  isZeroBallot,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { DigestDifference } from "./compare-digests.js";
import { pullRecords, type PulledRecord } from "./pull-records.js";

/** A record that another replica has at a higher ballot than this one. */
export interface MissingRecord {
  readonly bucket: BucketId;
  readonly path: string;
  /** Number of the partition's layout under which it was found. */
  readonly layout: number;
  readonly accepted: Ballot;
  readonly size: number;
  readonly isTombstone: boolean;
}

export interface MissingRecords {
  readonly records: readonly MissingRecord[];
  /** How many records this node lacks, including those that did not fit in `records`. */
  readonly count: number;
  readonly bytes: number;
  /** Locally damaged records, which are repaired separately. */
  readonly damaged: number;
  /** Only recent changes were checked, so more may be missing. */
  readonly isPartial: boolean;
  /** Records of a bucket that is being deleted were skipped. They are needed after all if that is called off. */
  readonly hasDeferred: boolean;
}

/** About 30 MiB. Records that do not fit are found by the next comparison, which starts immediately. */
const recordsMax = 100_000;

/**
 * Finds the records that another node has and this one lacks, in the sub-ranges where the two differ.
 *
 * @param options.recentOnly checks only the peer's recent changes, if any; the next comparison finds the rest
 * @throws as {@link pullRecords}
 */
export async function findMissingRecords(options: {
  readonly differences: readonly DigestDifference[];
  readonly channel: Channel;
  readonly replica: Pick<LocalReplica, "acceptedOf" | "floorsOf">;
  readonly store: Pick<ClusterStore, "view">;
  readonly recentOnly: boolean;
  readonly clock: Clock;
  readonly signal: CancelSignal;
}): Promise<MissingRecords> {
  const { differences, channel, replica, store, recentOnly, clock, signal } = options;
  const layouts = new Map(differences.map(({ partition, layout }) => [partition, layout]));
  const records: MissingRecord[] = [];
  let count = 0;
  let bytes = 0;
  let damaged = 0;
  let isPartial = true;
  let hasDeferred = false;
  const floors = await replica.floorsOf(layouts.keys());

  const addIfMissing = (record: PulledRecord) => {
    const { bucket, path } = record;
    const partition = filePartition(store.view.layout, bucket, path);
    const layout = layouts.get(partition);
    const bucketView = store.view.buckets.get(bucket);
    hasDeferred ||= bucketView?.deleting === true;
    if (record.kind === "corrupt" || layout === undefined || !bucketView || bucketView.deleting) return;
    // Undefined if the local record is damaged; zero if there is none.
    const localBallot = replica.acceptedOf(bucket, path);
    if (!localBallot) damaged += 1;
    if (!localBallot || compareBallots(record.accepted, localBallot) <= 0) return;
    const { accepted, size, isTombstone } = record;
    // The peer missed an ERASE, and will collect this tombstone itself.
    if (isTombstone && isZeroBallot(localBallot) && accepted.counter <= (floors.get(partition) ?? 0)) return;
    count += 1;
    bytes += size;
    if (records.length < recordsMax) records.push({ bucket, path, layout, accepted, size, isTombstone });
  };

  for await (const page of pullRecords({ channel, partitions: differences, recentOnly, clock, signal })) {
    if (page.kind === "floors") isPartial = false;
    else for (const record of page.records) addIfMissing(record);
  }
  return { records, count, bytes, damaged, isPartial, hasDeferred };
}
