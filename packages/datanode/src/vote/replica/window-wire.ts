import { type BucketId, checkPrefix } from "@quorumfs/core";
import { type CountBucketsRequest, ScanPart, type ScanWindowRequest, type ScanWindowResponse } from "@quorumfs/proto";
import type { Window, WindowRequest } from "../../store/records/window.js";
import { checkAfter, checkBucketId, malformed } from "./wire-check.js";
import { rangeEntryToWire } from "./range-wire.js";

/** This many records take about 100 ms to read. The tallies and rows of more would not fit in one message. */
const windowLimitMax = 65_536;

/** More than any layout has, and few enough that a window's tallies fit into one message. */
const partitionsMax = 65_536;

/** @throws QuorumError `invalid_argument`, if the message breaks any limit */
export function windowRequestFromWire(message: ScanWindowRequest): WindowRequest {
  const { limit, parts, sizeMin, sizeMax = Infinity } = message;
  if (limit < 1 || limit > windowLimitMax) {
    throw malformed(`a window must have 1 to ${windowLimitMax} records, got ${limit}`);
  }
  if (parts.length < 1 || parts.length > partitionsMax)
    throw malformed(`a window must have 1 to ${partitionsMax} partitions, got ${parts.length}`);
  if (parts.some((part) => part > ScanPart.SCAN_PART_COPIES)) throw malformed("a part of the scan is unknown");
  return {
    bucket: checkBucketId(message.bucket),
    prefix: checkPrefix(message.prefix),
    after: checkAfter(message.after),
    until: checkAfter(message.until),
    limit,
    parts,
    sizeMin,
    sizeMax,
  };
}

/** More than a cluster has, with their twins. Their counts take at most 1.2 MiB. */
const countedBucketsMax = 32_768;

/** @throws QuorumError `invalid_argument`, if the message breaks any limit */
export function countedBucketsFromWire({ buckets, weights }: CountBucketsRequest): BucketId[] {
  if (buckets.length > countedBucketsMax)
    throw malformed(`at most ${countedBucketsMax} buckets can be counted at once, got ${buckets.length}`);
  if (weights.length < 1 || weights.length > partitionsMax)
    throw malformed(`a count must have 1 to ${partitionsMax} partitions, got ${weights.length}`);
  if (weights.some((weight) => weight < -1)) throw malformed("a weight must be at least -1");
  return buckets.map((bucket) => checkBucketId(bucket));
}

export function windowToWire({ lastPath, tallies, rows, copies }: Window, lackingPaths: string[]): ScanWindowResponse {
  return {
    truncated: lastPath !== undefined,
    lastPath: lastPath ?? "",
    tallies,
    rows,
    copies: copies.map(rangeEntryToWire),
    lackingPaths,
  };
}
