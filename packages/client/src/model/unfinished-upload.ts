import type { NodeFailure } from "@quorumfs/core";
import type { WallDate } from "../adapters/wall-date.js";

/** An upload that is still in progress, or was interrupted, and has not become a file. */
export interface UnfinishedUpload {
  /** `bucket/path` of the file that it is to become. */
  readonly name: string;
  /** 32 hexadecimal digits: the `requestId` of a put, or the `uploadId` of an upload in parts. */
  readonly uploadId: string;
  /**
   * Whether it is an open S3 multipart upload. Always false if the caller's access key may not list the internal bucket
   * in which S3 gateways record such uploads.
   */
  readonly isS3: boolean;
  /** Space used on all DataNodes together. */
  readonly storedBytes: number;
  /** When it last got content or was renewed; for an S3 upload, when it began or last got a part. */
  readonly activeAt: WallDate;
  /** When it began; known only for S3 uploads. */
  readonly startedAt?: WallDate;
}

export interface UnfinishedUploads {
  /** In order of name, then of id. */
  readonly uploads: readonly UnfinishedUpload[];
  /** DataNodes that did not answer; what they hold is not counted. */
  readonly unreachable: readonly NodeFailure[];
}

export interface AbortedUpload {
  /** Summed over all DataNodes. */
  readonly freedBytes: number;
  /**
   * Bytes that stay for now, because a vote on the upload has begun, or a layout change has handed them over. They go
   * like replaced content once all DataNodes have confirmed that no vote needs them.
   */
  readonly keptBytes: number;
  /** Whether it was an open S3 multipart upload, which is now closed. */
  readonly isS3: boolean;
  /** DataNodes that did not answer; they keep their chunks until the lease ends, or until you abort again. */
  readonly unreachable: readonly NodeFailure[];
}
