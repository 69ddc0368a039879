import type { QuorumFs } from "@quorumfs/client";
import type { FileSpace } from "./file-space.js";

interface Call {
  readonly timeoutMs: number;
}

export interface StoredFile {
  /** Absent in an S3 store. */
  readonly version?: number;
  readonly etag: string;
}

export interface Version {
  readonly name: string;
  readonly versionId: string;
}

export interface KeptVersions {
  /** The bucket has a default retention. */
  readonly areRetained: boolean;
  /** With the delete markers. */
  list(): AsyncIterable<Version>;
  /** Succeeds if the version is gone already. */
  purge(version: Version): Promise<unknown>;
}

/** A store of files. Its errors are QuorumErrors, whose codes promise what they do in the SDK. */
export interface FileStore {
  /** Whether deleting a file that does not exist succeeds, as in S3. */
  readonly deletesMissing?: boolean;
  /** Absent in an S3 store. */
  readonly buckets?: Pick<QuorumFs["buckets"], "known">;
  get(name: string, call: Call): Promise<{ readonly content: Uint8Array; readonly file: StoredFile }>;
  put(
    name: string,
    content: Uint8Array,
    call: Call & { readonly ifAbsent?: boolean; readonly ifVersion?: number; readonly ifMatch?: string },
  ): Promise<{ readonly file: StoredFile }>;
  delete(name: string, call: Call): Promise<{ readonly version?: number }>;
  /** Only in an S3 store. @returns undefined if the bucket keeps no versions */
  keptVersions?(files: FileSpace): Promise<KeptVersions | undefined>;
}

export type Queries = Pick<QuorumFs, "stat" | "list" | "state" | "nodes">;

/** What a run uses. Only a cluster answers queries. */
export type Target = FileStore | (FileStore & Queries);
