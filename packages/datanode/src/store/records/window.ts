/** The request and the result for one part of a bucket in a state query. */
import type { Buffer } from "node:buffer";
import type { BucketId, RangeEntry } from "@quorumfs/core";
import type { FileColumns } from "@quorumfs/proto";

export interface WindowRequest {
  readonly bucket: BucketId;
  readonly prefix: string;
  /** Only paths after this one; empty to start at the first. */
  readonly after: string;
  /** Up to and including this path; empty to continue to the last one. */
  readonly until: string;
  /** Maximum number of records to scan. */
  readonly limit: number;
  /** What to return for each partition: one `ScanPart` each. */
  readonly parts: Uint8Array;
  /** Only files within these sizes (inclusive) are counted or returned as rows; digests cover all sizes. */
  readonly sizeMin: number;
  readonly sizeMax: number;
}

export interface Window {
  /** The last path covered, if there may be more; undefined if the window is complete. */
  readonly lastPath: string | undefined;
  /** In the format of `ScanWindowResponse.tallies`. */
  readonly tallies: Buffer;
  readonly rows: FileColumns;
  /** All records, even deleted and damaged ones, of the partitions for which `SCAN_PART_COPIES` was requested. */
  readonly copies: readonly RangeEntry[];
}
