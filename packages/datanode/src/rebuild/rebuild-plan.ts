/**
 * Decides what a DataNode's new store holds, given what is left of the damaged one (PROTOCOL.md, "Lost records").
 * Intact rows are kept. What follows from other rows is left out, and the start works it out again. A lost record
 * never becomes an absent one, and one that may be outdated is kept apart (`unproven-records.ts`).
 */
import { Buffer } from "node:buffer";
import { assignmentsOf, counterJumpMax, type Disk, partitionCount, type TableWrite } from "@quorumfs/core";
import { Cluster } from "@quorumfs/proto";
import {
  type DamagedStore,
  isInRange,
  isSealedRow,
  type LostRange,
  type RebuiltStore,
  SealedTable,
  soleKeyOf,
} from "@quorumfs/storage";
import { ClusterView } from "../cluster/cluster-view.js";
import { ownerOfRecord } from "../store/chunks/chunk-key.js";
import { isIntact, openChunkRow, placeKey } from "../store/chunks/chunk-rows.js";
import { distinctKeys } from "../store/chunks/row-range.js";
import { Ceiling, ceilingWrite } from "../store/records/ceiling.js";
import { Floors } from "../store/records/floors.js";
import { everyKey, LostRanges, lostTable } from "../damage/lost-ranges.js";
import { bucketOfKey, pathOfKey } from "../store/records/record-key.js";
import { voteRowChecks } from "../store/records/row-checks.js";
import { type IdentityCopy, identityWrites } from "./identity-copy.js";
import { survivorKeys, survivorWrites } from "./survivors.js";

const sealedTables = ["node", "holdings", "access", "upkeep", "conflicts", "digests", lostTable];
const derivedTables = ["digests", "tombstones", "chunk-summary", "chunk-digests", "chunk-retired", "spare-log"];
/** Tables in which a lost row is a forgotten vote, or leaves open what the node may vote on. */
const voteTables = ["promises", "holdings", lostTable];

const isChunkRow = (key: Buffer, row: Buffer): boolean => row.length >= 4 && isIntact(key, row);

export const rebuildRowChecks = {
  ...voteRowChecks,
  ...Object.fromEntries(sealedTables.map((name) => [name, isSealedRow])),
  ...Object.fromEntries(["chunks", "chunk-leases", "chunk-kept", "chunk-owners"].map((name) => [name, isChunkRow])),
};

type Remains = Omit<DamagedStore, "isJournalNeeded" | "file">;

export type RebuildPlan = RebuiltStore & RecordLoss;

export interface RecordLoss {
  /** The keys of the records that are known to be lost. */
  readonly lostKeys: readonly Buffer[];
  /** The ranges in which others may be. */
  readonly lostRanges: readonly LostRange[];
  /** False if other nodes have the same files, or that is unknown. */
  readonly isOnlyCopy: boolean;
  readonly damage: readonly string[];
}

/** @returns undefined if nothing says which node the store belongs to */
export function planRebuild(remains: Remains, identityCopy: IdentityCopy | undefined): RebuildPlan | undefined {
  const disk = tablesOf(remains);
  const hasLost = (table: string): boolean => remains.table(table).lost.length > 0;
  const identity = identityWrites(disk, { copy: identityCopy, mayBeLost: hasLost("node") });
  if (!identity) return undefined;
  const clusterRow = new SealedTable(disk.table("node")).get(Buffer.from("cluster"));
  const cluster = clusterRow && Cluster.decode(clusterRow);
  const view = cluster && ClusterView.of(cluster);
  const isOnlyCopy = view !== undefined && assignmentsOf(view.layout).every(({ nodes }) => nodes.length <= 1);
  const survivors = [...survivorKeys(remains)].filter(
    (key) => !view?.isDeleted(ownerOfRecord(bucketOfKey(key), pathOfKey(key)).bucket),
  );
  const { lostKeys: named, ranges: inTables } = lostRecordsOf(remains);
  const lostKeys = distinctKeys([...named, ...survivors]);
  // Lost commits may have been to any file, and only replicas would know which.
  const ranges = isOnlyCopy && remains.isJournalDamaged ? [everyKey] : inTables;
  // If the list of lost ranges is damaged itself, any record may be lost.
  const rangeWrites = new LostRanges(disk).add(hasLost(lostTable) ? [everyKey] : ranges, view?.buckets.keys());
  const isCeilingGuessed = !Ceiling.isStoredIn(disk) && ["records", "promises", "floors"].some(hasLost);
  const hasForgottenVotes = ranges.length > 0 || voteTables.some(hasLost) || isCeilingGuessed;
  const repairs = [
    ...identity,
    ...rangeWrites,
    ...boundWrites(remains, disk, isCeilingGuessed),
    // No row fails its checksum as surely as an empty one.
    ...lostKeys.map((key) => ({ table: disk.table("records"), key, value: Buffer.alloc(0) })),
  ];
  function* writes(): RebuiltStore["writes"] {
    yield* keptRows(remains);
    yield* survivorWrites(remains, survivors);
    for (const { table, key, value } of repairs) yield { table: table.name, key, value };
  }
  const areCommitsLost = remains.areCommitsLost || (hasForgottenVotes && !isOnlyCopy);
  return { writes: writes(), areCommitsLost, lostKeys, lostRanges: ranges, isOnlyCopy, damage: remains.damage };
}

function* keptRows(remains: Remains): RebuiltStore["writes"] {
  // Without its stamps, readers of the change feed learn that they have missed changes.
  const droppedNodeRows = remains.table("changes").lost.length > 0 ? /^(summarized$|feed-run-)/ : /^summarized$/;
  for (const table of remains.tableNames.filter((name) => !derivedTables.includes(name))) {
    // A store without any row of `holdings` holds what its layout assigns to it.
    if (table === "holdings" && remains.table(table).lost.length > 0) continue;
    for (const row of remains.table(table).rows()) {
      if (table !== "node" || !droppedNodeRows.test(row.key.toString("latin1"))) yield { table, ...row };
    }
  }
  if (remains.table("chunk-places").lost.length === 0) return;
  for (const { key, value } of remains.table("chunks").rows()) {
    const row = openChunkRow(key, value);
    if (row) yield { table: "chunk-places", key: placeKey(row.place), value: key };
  }
}

function lostRecordsOf(remains: Remains): { readonly lostKeys: Buffer[]; readonly ranges: readonly LostRange[] } {
  const records = remains.table("records");
  const ranges = records.lost.filter((range) => !soleKeyOf(range));
  const lostKeys = records.lost.flatMap((range) => soleKeyOf(range) ?? []);
  // Content that has a row of its own is stored under the key of its record.
  const isInLostRange = (key: Buffer) => ranges.some((range) => isInRange(key, range));
  for (const { key } of ranges.length > 0 ? remains.table("contents").rows(isInLostRange) : []) {
    if (!records.get(key)) lostKeys.push(Buffer.from(key));
  }
  return { lostKeys, ranges };
}

/** Restores the ceiling and the floors, if either is lost. Too high a value only makes the replica refuse more. */
function boundWrites(remains: Remains, disk: Pick<Disk, "table">, isCeilingGuessed: boolean): readonly TableWrite[] {
  const floors = new Floors(disk);
  const known = new Ceiling({ disk, highestFloor: floors.highest }).counter ?? 0;
  // Nothing bounds the lost counters then. This is beyond any file's number of writes, and only the only copy goes on.
  const ceiling = isCeilingGuessed ? known + counterJumpMax / 2 : known;
  const lostFloors = remains.table("floors").lost;
  const floorWrites = Array.from({ length: partitionCount }, (_, partition) => floors.raise(partition, ceiling)).filter(
    ({ key }) => lostFloors.some((range) => isInRange(key, range)),
  );
  return [ceilingWrite(disk, ceiling), ...floorWrites];
}

/** Lets the classes that read a store's small tables read what is left of them. */
function tablesOf(remains: Remains): Pick<Disk, "table"> {
  return {
    table: (name) => ({
      name,
      get: (key) => remains.table(name).get(key),
      *range({ start, end }) {
        const range = { start: Buffer.from(start), end: end && Buffer.from(end) };
        for (const row of remains.table(name).rows()) if (isInRange(row.key, range)) yield row;
      },
      count: () => [...remains.table(name).rows()].length,
    }),
  };
}
