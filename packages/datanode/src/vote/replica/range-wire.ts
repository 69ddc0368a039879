/** Converts pages of records between core and wire messages. */
import {
  checkPrefix,
  isTwinBucketId,
  comparePaths,
  type ListingGap,
  type RangeEntry,
  type RangePage,
  type PartitionId,
} from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import type {
  ListingGapList,
  RangeEntry as RangeEntryMessage,
  RangeReadRequest,
  RangeReadResponse,
} from "@quorumfs/proto";
import type { RangeRequest, StoredPage } from "../../store/records/messages.js";
import type { RangeRows } from "../../store/records/range-rows.js";
import { ballotToWire, valueToWire } from "./wire.js";
import { checkAfter, checkBallot, checkBucketId, checkValue, malformed, optionalBallot } from "./wire-check.js";

/** Ranges of up to this many records may be read over the vote lane. Larger pages would delay the votes. */
export const laneRangeLimitMax = 4;

export function rangeEntryToWire(entry: RangeEntry): RangeEntryMessage {
  if (entry.kind === "corrupt") {
    const { path } = entry;
    return { path, accepted: undefined, value: undefined, committed: undefined, corrupt: true, restSkipped: false };
  }
  const { path, accepted, committed, isRestSkipped: restSkipped = false } = entry;
  const value = valueToWire(entry.value);
  return { path, accepted, value, committed: ballotToWire(committed), corrupt: false, restSkipped };
}

/** @throws QuorumError `invalid_argument`, if the message breaks any limit */
function rangeEntryFromWire(message: RangeEntryMessage): RangeEntry {
  const { path } = message;
  if (message.corrupt) return { kind: "corrupt", path };
  if (!message.value) throw malformed("an entry has no value");
  return {
    kind: "record",
    path,
    accepted: checkBallot(message.accepted, "an entry's accepted ballot"),
    value: checkValue(message.value),
    committed: optionalBallot(message.committed, "an entry's committed ballot"),
    ...(message.restSkipped && { isRestSkipped: true }),
  };
}

/** The field `gaps` of any response. */
export function gapsToWire(gaps: readonly ListingGap[] | undefined): { readonly gaps: ListingGapList } | undefined {
  return gaps?.length ? { gaps: { list: [...gaps] } } : undefined;
}

export function rangePageToWire({ entries, lastPath, truncated, floor, gaps }: RangePage): RangeReadResponse {
  return { entries: entries.map(rangeEntryToWire), lastPath, truncated, floor, ...gapsToWire(gaps) };
}

/**
 * Encodes a page with "shared votes": records that the caller has too are sent as just a path and a ballot.
 *
 * @param caller.partitions the number of partitions in the layout
 * @param caller.holds whether the caller holds a partition itself, and so needs no values for it
 */
export function sharedPageToWire(
  { rows, lastPath, truncated, floor, gaps }: StoredPage,
  caller: { readonly partitions: number; readonly holds: (partition: PartitionId) => boolean },
): RangeReadResponse {
  const { votes, entries } = rows.split(caller.partitions, caller.holds);
  return {
    entries: entries.map(rangeEntryToWire),
    sharedVotes: votes,
    lastPath,
    truncated,
    floor,
    ...gapsToWire(gaps),
  };
}

/**
 * @param localRows this node's rows of the same range, which supply the values for shared votes
 * @throws QuorumError `invalid_argument`, if the message breaks any limit
 */
export function rangePageFromWire(message: RangeReadResponse, localRows?: RangeRows): RangePage {
  const { lastPath, truncated, floor, sharedVotes, gaps } = message;
  const extent = { lastPath, truncated, floor, ...(gaps && { gaps: gaps.list }) };
  const entries = message.entries.map(rangeEntryFromWire);
  if (!sharedVotes) return { entries, ...extent };
  if (!localRows) throw malformed("a page has votes without values");
  const sharedEntries = localRows.entriesOfVotes(asBuffer(sharedVotes));
  const allEntries =
    entries.length === 0 ? sharedEntries : [...sharedEntries, ...entries].sort((a, b) => comparePaths(a.path, b.path));
  return { entries: allEntries, ...extent };
}

/** @throws QuorumError `invalid_argument` */
export function rangeRequestFromWire(message: RangeReadRequest): RangeRequest {
  const { bucket, prefix, after, delimiter, withMarkers, skipsLost, takesGaps, limit } = message;
  // In a twin bucket, the paths of a file's older versions start with the file's path and a NUL.
  checkPrefix(isTwinBucketId(bucket) && prefix.endsWith("\0") ? prefix.slice(0, -1) : prefix);
  return {
    bucket: checkBucketId(bucket),
    prefix,
    after: checkAfter(after),
    delimiter: checkPrefix(delimiter),
    withMarkers,
    skipsLost,
    takesGaps,
    limit,
  };
}
