/** Turns what a mend has taken from the store into lost records, as a rebuild would (PROTOCOL.md, "Lost records"). */
import { Buffer } from "node:buffer";
import { assignmentsOf, type Disk } from "@quorumfs/core";
import { hasLostCommits, isInRange, lostCommitsWrite, mendNotesIn, SealedTable, soleKeyOf } from "@quorumfs/storage";
import { ClusterView } from "../cluster/cluster-view.js";
import { LostRanges } from "../damage/lost-ranges.js";
import { clusterIn } from "../damage/spare/spare-rows.js";
import { keysOfUnproven } from "../damage/unproven-records.js";
import { distinctKeys } from "../store/chunks/row-range.js";
import { Ceiling } from "../store/records/ceiling.js";
import { wholeRange } from "../store/records/record-key.js";
import type { RecordLoss } from "./rebuild-plan.js";

/** A rebuild finds lost content again, and works out the other tables. Nothing brings back a record. */
export function mayLose(table: string, tables: Pick<Disk, "table">): boolean {
  return table === "records" && Ceiling.isStoredIn(tables);
}

/** Call it before a replica is opened on the store. @returns undefined unless it has been mended since the last call */
export async function noteMendedRecords(disk: Disk): Promise<RecordLoss | undefined> {
  const notes = mendNotesIn(disk);
  if (notes.length === 0) return undefined;
  const cluster = clusterIn(disk);
  const view = cluster && ClusterView.of(cluster);
  const isOnlyCopy = view !== undefined && assignmentsOf(view.layout).every(({ nodes }) => nodes.length <= 1);
  const lost = notes.flatMap((note) => note.lost);
  const lostRanges = lost.filter((range) => !soleKeyOf(range));
  const named = lost.flatMap((range) => soleKeyOf(range) ?? []);
  // Content that has a row of its own is stored under the key of its record.
  for (const { start, end } of lostRanges) {
    const range = { start: start.length > 0 ? start : wholeRange.start, ...(end && { end }) };
    for (const { key } of disk.table("contents").range(range)) named.push(Buffer.from(key));
  }
  for (const key of keysOfUnproven(disk)) if (lostRanges.some((range) => isInRange(key, range))) named.push(key);
  const records = disk.table("records");
  // The journal may have had a later record.
  const lostKeys = distinctKeys(named).filter((key) => !records.get(key));
  const hasGoneBack = lostRanges.length > 0 && !isOnlyCopy && !hasLostCommits(disk);
  await disk.commit([
    ...new LostRanges(disk).add(lostRanges, view?.buckets.keys()),
    ...lostKeys.map((key) => ({ table: records, key, value: Buffer.alloc(0) })),
    ...(hasGoneBack ? [lostCommitsWrite(disk, true)] : []),
    // The digests and totals still count the lost records.
    ...(lost.length > 0 ? [new SealedTable(disk.table("node")).write(Buffer.from("summarized"), undefined)] : []),
    ...notes.map(({ removal }) => removal),
  ]);
  return { lostKeys, lostRanges, isOnlyCopy, damage: notes.map(({ damage }) => damage) };
}
