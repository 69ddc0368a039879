/** Pages of a replica's records as messages of the core and as messages of the wire. */
import { checkPrefix, comparePaths, type RangeEntry, type RangePage, sameBallot } from "@quorumfs/core";
import type { RangeEntry as RangeEntryMessage, RangeReadRequest, RangeReadResponse } from "@quorumfs/proto";
import type { RangeRequest } from "../../store/records/messages.js";
import { ballotToWire, valueToWire } from "./wire.js";
import { checkAfter, checkBallot, checkBucketId, checkValue, malformed, optionalBallot } from "./wire-check.js";

export function rangeEntryToWire(entry: RangeEntry, isShared = false): RangeEntryMessage {
  if (entry.kind === "corrupt") {
    const { path } = entry;
    return { path, accepted: undefined, value: undefined, committed: undefined, corrupt: true, restSkipped: false };
  }
  const { path, accepted, committed, isRestSkipped: restSkipped = false } = entry;
  // An entry without a value may end up as an abstention, which could not say that paths were skipped.
  const value = isShared && !restSkipped ? undefined : valueToWire(entry.value);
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

/** A ballot has only one value. If `known` has another ballot, the node abstains, and the file is read by a vote if need be. */
function sharedEntryFromWire(
  { path, accepted, committed }: RangeEntryMessage,
  known: RangeEntry | undefined,
): RangeEntry {
  if (known?.kind !== "record" || known.path !== path || !accepted || !sameBallot(accepted, known.accepted)) {
    return { kind: "corrupt", path };
  }
  return {
    kind: "record",
    path: known.path,
    accepted,
    value: known.value,
    committed: optionalBallot(committed, "an entry's committed ballot"),
  };
}

/** @param isShared whether the asker holds this path itself, and needs no value */
export function rangePageToWire(page: RangePage, isShared?: (path: string) => boolean): RangeReadResponse {
  const { entries, lastPath, truncated, floor } = page;
  return {
    entries: entries.map((entry) => rangeEntryToWire(entry, isShared?.(entry.path))),
    lastPath,
    truncated,
    floor,
  };
}

/**
 * @param known another node's entries of the same range, which supply the values that were left out
 * @throws QuorumError `invalid_argument`, if the message breaks any limit
 */
export function rangePageFromWire(message: RangeReadResponse, known?: readonly RangeEntry[]): RangePage {
  const { lastPath, truncated, floor } = message;
  let next = 0;
  const entries = message.entries.map((entry) => {
    if (!known || entry.value || entry.corrupt || entry.restSkipped) return rangeEntryFromWire(entry);
    while (comparePaths(known[next]?.path ?? entry.path, entry.path) < 0) next += 1;
    return sharedEntryFromWire(entry, known[next]);
  });
  return { entries, lastPath, truncated, floor };
}

/** @throws QuorumError `invalid_argument` */
export function rangeRequestFromWire(message: RangeReadRequest): RangeRequest {
  const { bucket, prefix, after, delimiter, limit } = message;
  return {
    bucket: checkBucketId(bucket),
    prefix: checkPrefix(prefix),
    after: checkAfter(after),
    delimiter: checkPrefix(delimiter),
    limit,
  };
}
