import type { FileChange as WireChange } from "@quorumfs/proto";
import { type FileInfo, toFileInfo } from "./file.js";
import { required } from "./required.js";

/** A file was created or overwritten, or got other attributes. */
export interface PutChange extends FileInfo {
  readonly type: "put";
  /** Only attributes were changed in place, as S3 tags are. The write of the content has a change of its own. */
  readonly attributesOnly?: true;
  /** Once this change and all before it are handled, a watch can resume here. */
  readonly cursor: string;
}

/** A file no longer exists. Version and time are those of the delete. */
export interface DeleteChange extends Pick<
  PutChange,
  "name" | "bucket" | "path" | "version" | "modifiedAt" | "cursor"
> {
  readonly type: "delete";
  /** The id of the delete marker, if the delete has made one. */
  readonly versionId?: string;
}

export type FileChange = PutChange | DeleteChange;

export interface ChangeBatch {
  /** Without `everyVersion`, at most one for each file, so they can be handled in parallel. May be empty. */
  readonly changes: readonly FileChange[];
  /** Once this batch and all before it are handled, a watch can resume here. */
  readonly cursor: string;
  /** Every write that was acknowledged before this batch was requested has now been reported. */
  readonly caughtUp: boolean;
}

/** Changes one by one, or in batches. Nothing happens until a loop begins; leaving the loop ends the watch. */
export interface Watch extends AsyncIterable<FileChange> {
  /** The first batch comes at once. While nothing changes, an empty one comes every two seconds. */
  batches(): AsyncIterable<ChangeBatch>;
}

export function toFileChange(bucket: string, change: WireChange, cursor: string): FileChange {
  const file = toFileInfo(bucket, required(change.file, "file"));
  if (!change.deleted) return { type: "put", ...file, ...(change.attributesOnly && { attributesOnly: true }), cursor };
  const { name, path, version, modifiedAt, versionId } = file;
  return { type: "delete", name, bucket, path, version, modifiedAt, ...(versionId && { versionId }), cursor };
}
