import type { Ballot, BucketId, Forgotten } from "@quorumfs/core";
import type { RecordKey } from "./record-key.js";
import type { StoredRecord } from "./record.js";
import type { VoteBatch } from "./vote-batches.js";

/** The in-memory state of one file, which may be newer than what is on disk. */
export interface FileState {
  /** The key in the in-memory maps; see `nameOf`. */
  readonly name: string;
  readonly bucket: BucketId;
  readonly path: string;
  readonly key: RecordKey;
  readonly partition: number;
  /** Undefined if nothing was ever accepted, or the record is damaged (see `forgotten`). */
  record: StoredRecord | undefined;
  /** A promise higher than the record's, stored in its own row; `unread` until it is first needed. */
  promise: Ballot | "none" | "unread";
  /** Set if the stored state fails its checksum. The replica abstains until a vote above the ceiling replaces it. */
  forgotten: (Forgotten & { /** It has no row, but lies in a lost range. */ readonly hasNoRow?: true }) | undefined;
  /** Content of `record` that belongs in the contents table, held here until it is durable. */
  unsyncedContent: Uint8Array | undefined;
  /** Floor of an erasure that is not durable yet. */
  unsyncedFloor: number | undefined;
  /** Number of unfinished batches that write to this file. */
  unsynced: number;
  /** The newest batch that writes to this file; a reply about the file waits for it. */
  lastBatch: VoteBatch | undefined;
}
