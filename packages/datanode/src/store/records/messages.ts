import type { Ballot, BucketId, RangeEntry, RangePage, ReplicaState } from "@quorumfs/core";
import type { RangeRows } from "./range-rows.js";

/** Which file a vote is about. */
export interface ReplicaTarget {
  readonly bucket: BucketId;
  readonly path: string;
  /** The sender's layout number for the file's partition: the `layout` of its PartitionAssignment. */
  readonly layout: number;
  /** The bucket's epoch as the sender knows it; undefined if it has never had a snapshot. */
  readonly epoch?: number | undefined;
  /** This node's vote is in doubt, but has been found fit to be shown. Never sent to a peer. */
  readonly isChecked?: boolean;
  /** The vote only moves a chosen value to a new replica, so it stays out of the change log. Never sent to a peer. */
  readonly isMove?: boolean;
}

/** Part of one bucket, in byte order of path. */
export interface RangeRequest {
  readonly bucket: BucketId;
  readonly prefix: string;
  /** Only paths after this one; empty for all. */
  readonly after: string;
  /** If set, the paths under each common prefix are returned only up to the first live file. */
  readonly delimiter?: string;
  /** The caller lists tombstones with a version block too, so they end a common prefix as a live file does. */
  readonly withMarkers?: boolean | undefined;
  /** Passes over lost records instead of failing. */
  readonly skipsLost?: boolean | undefined;
  /** The same, and the page names them. */
  readonly takesGaps?: boolean | undefined;
  /** Maximum number of records, 1 to {@link rangeLimitMax}. */
  readonly limit: number;
}

/** With the longest paths, more records would not fit into one message. */
export const rangeLimitMax = 10_000;

/** A page of this node's own store, whose `entries` are decoded from its rows when they are first needed. */
export interface StoredPage extends RangePage {
  readonly rows: RangeRows;
}

export interface ScannedEntry {
  readonly bucket: BucketId;
  readonly entry: RangeEntry;
}

/** Selects the records of a survey: a scan that yields a summary of each. */
export interface SurveyRequest {
  /** Default: all. */
  readonly bucket?: BucketId;
  /** Resumes after this bucket and path. */
  readonly after?: { readonly bucket: BucketId; readonly path: string };
  /** Whether to include a row. Its `key` is the bucket and path as encoded in the record table. */
  readonly filter: (row: { readonly bucket: BucketId; readonly path: string; readonly key: Uint8Array }) => boolean;
  /** Called for each unreadable row. If it is set, the rows that the filter rejects are checked too. */
  readonly onUnreadable?: (() => void) | undefined;
}

/** A summary of a record. */
export type SurveyedRecord =
  | {
      readonly kind: "record";
      readonly bucket: BucketId;
      readonly path: string;
      readonly accepted: Ballot;
      /** The highest ballot that is known to be chosen; zero if there is none. */
      readonly committed: Ballot;
      readonly isTombstone: boolean;
      readonly size: number;
      readonly modifiedAtMs: number;
    }
  /** The record is damaged: the replica abstains for this path. */
  | { readonly kind: "corrupt"; readonly bucket: BucketId; readonly path: string };

/** A replica's full state for one file, for diagnostics. */
export type InspectedCopy =
  | {
      readonly kind: "readable";
      /** What the replica would answer to a read. */
      readonly state: ReplicaState;
      /** The replica's highest promise; zero if there is none. */
      readonly promised: Ballot;
      readonly isContentDamaged: boolean;
    }
  /**
   * The replica abstains. If `forgotten`, it does so until a vote above anything that it may have promised; if
   * `damaged`, until a repair.
   */
  | { readonly kind: "forgotten" | "damaged" };
