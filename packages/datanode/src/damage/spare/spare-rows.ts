/**
 * What the store `spare-records/` holds. Part of the storage format.
 *
 *     records, contents   as in `records/`, for large files and for the heads of versioned files with large versions
 *     node, holdings      as in `records/`, as far as the node needs them to take its place in the cluster again
 *     spare               "state" → a sealed row of JSON: {@link SpareState}
 */
import { Buffer } from "node:buffer";
import { type Disk, inlineBytesMax, type TableWrite } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { Cluster, StoreHistory, type StorePosition } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { timeText } from "./adapters/time-text.js";
import type { StoredRecord } from "../../store/records/record.js";

export interface SpareState {
  /** The id of the store that it copies, in hexadecimal. */
  readonly store: string;
  /** It has every change until this time; undefined until it has been complete once. */
  readonly asOfMs?: number | undefined;
  /** The store's ceiling at the last write. */
  readonly ceiling: number;
  /** Set by a clean stop: it has every change of this run. */
  readonly completeRun?: number | undefined;
  /** It has the changes in the rows of the last run's log before this one; see `spare-log.ts`. */
  readonly logRow?: number | undefined;
  /** A comparison that is under way, and its next key in hexadecimal. */
  readonly comparison?: { readonly kind: "filling" | "verifying"; readonly from: string } | undefined;
  /** How far the store had got at the last write. `runId` is in hexadecimal. */
  readonly position?: { readonly incarnation: number; readonly runId: string; readonly commits: number } | undefined;
}

/** Where the last runs of a store began, oldest first, and its number of commits now. */
export interface StoreProgress {
  readonly starts: readonly StorePosition[];
  readonly commits: number;
}

export function positionOf({ starts, commits }: StoreProgress): SpareState["position"] {
  const run = starts.at(-1);
  return run && { incarnation: run.incarnation, runId: run.runId.toHex(), commits };
}

/** Whether the spare has seen commits that its store lacks, so that the store is an old copy. */
export function isAhead({ position }: SpareState, { starts, commits }: StoreProgress): boolean {
  // The history of a store does not reach back for ever.
  if (!position || (starts[0]?.incarnation ?? Infinity) > position.incarnation) return false;
  const at = starts.findIndex(({ runId }) => runId.toHex() === position.runId);
  return at < 0 || (starts[at + 1]?.commits ?? commits) < position.commits;
}

/** The incarnation of the last of these runs that the spare knows too. */
export function lastSharedRun(spare: Disk, starts: readonly StorePosition[]): number | undefined {
  const row = new SealedTable(spare.table("node")).get(Buffer.from("history"));
  const known = StoreHistory.decode(row ?? new Uint8Array()).starts;
  return starts.findLast(({ runId }) => known.some((run) => asBuffer(run.runId).equals(runId)))?.incarnation;
}

export function clusterIn(spare: Disk): Cluster | undefined {
  const row = new SealedTable(spare.table("node")).get(Buffer.from("cluster"));
  return row && Cluster.decode(row);
}

export const stateKey = Buffer.from("state");

export const nodeKeys = ["store-id", "incarnation", "member", "fault", "history", "cluster"].map((name) =>
  Buffer.from(name),
);

export function parseState(row: Uint8Array | undefined): SpareState | undefined {
  return row && (JSON.parse(asBuffer(row).toString()) as SpareState);
}

export function stateWrite(spare: Disk, state: SpareState): TableWrite {
  return new SealedTable(spare.table("spare")).write(stateKey, Buffer.from(JSON.stringify(state)));
}

/** What a user has to know of files that come from a spare which may have lagged. */
export function doubtText(asOfMs: number | undefined): string {
  if (asOfMs === undefined) return "the spare was not complete yet, so files may be missing or old";
  return `a file that was replaced or deleted after ${timeText(asOfMs)} may be back as it was before`;
}

export function isLarge(record: StoredRecord | undefined): boolean {
  return record !== undefined && record.size > inlineBytesMax;
}
