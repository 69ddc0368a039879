/**
 * Decides how much a listing reads at a time. A range is measured in keys: the stored paths, live or deleted, that it
 * should span. These sizes only affect the cost. A range that is too short is followed by another one.
 */
import { rangeLimitMax } from "../../store/records/messages.js";

// With this margin, fewer than one in a hundred ranges on 400 nodes falls short because some node has more rows.
const deviations = 4;
const spareRows = 4;
// A node that holds this much of a bucket has a file in most directories, and so a row for most common prefixes.
const largeShare = 1 / 4;
// The last range may read this many times the keys that were needed. A lower factor takes more rounds.
const growthMax = 4;
const headroom = 1.25;

/**
 * How many rows to request from one node. Paths are hashed to partitions, so the number of keys that it holds of any
 * range has a binomial distribution.
 *
 * @param share the fraction of the partitions on which the node votes
 * @param range.delimiter empty for none
 */
export function rowsToRequest(share: number, range: { readonly keys: number; readonly delimiter: string }): number {
  const { keys, delimiter } = range;
  if (delimiter !== "" && share >= largeShare) return keys;
  const mean = keys * share;
  return Math.min(keys, Math.ceil(mean + deviations * Math.sqrt(mean * (1 - share)) + spareRows));
}

/** What a range cost, and what it added to the page. */
export interface RangeYield {
  /** The rows that were read, divided by the number of nodes that report an average key. */
  readonly keysRead: number;
  /** Files and common prefixes. */
  readonly listed: number;
}

/** How many keys the next range should span to yield `wanted` items, if it is like the one before. */
export function keysToSpan(wanted: number, before: RangeYield | undefined): number {
  if (!before) return Math.min(rangeLimitMax, wanted);
  const growth = Math.min(growthMax, (headroom * wanted) / before.listed);
  return Math.min(rangeLimitMax, Math.max(wanted, Math.ceil(growth * before.keysRead)));
}
