import type { Login } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import type { DeleteOperation, MutationOutcome, Operation, WriteOperation } from "@quorumfs/workload-generator";
import type { Failure, OperationKind } from "./file-api.js";

/** How a client reaches the files. */
export type Target = SdkTarget | S3Target;

interface SdkTarget {
  readonly api: "sdk";
  readonly endpoints: readonly string[];
  /** False if the cluster has no TLS. */
  readonly login: Login | false;
  /** Whether it tries to write shards at once, as a gateway does. With TLS, the DataNodes refuse that. */
  readonly writeShards: boolean;
}

export interface S3Target {
  readonly api: "s3";
  /** `host:port` of each gateway. */
  readonly gateways: readonly string[];
  readonly key: KeyPair;
  /** The PEM of the authority that signed the gateways' certificates; undefined for plain HTTP. */
  readonly authority: string | undefined;
}

/** The instructions for a client process. */
export interface ClientTask {
  readonly target: Target;
  /** Unique within the run, and the prefix of all content that this client writes. */
  readonly name: string;
  readonly seed: number;
  readonly operationsPerSecond: number;
  readonly files: FileSet;
  /** The timeout for listings and small files. Operations on big files may take three times as long. */
  readonly timeoutMs: number;
}

/** The files of a run. */
export interface FileSet {
  readonly small: readonly string[];
  /** Files too large to be inline, and so stored as chunks. */
  readonly big: readonly string[];
  readonly bigBytesMax: number;
  /** The name of the bucket with W = N. */
  readonly narrowBucket: string;
  /** The directories to list: a prefix, `bucket/path/`, and all files below it. */
  readonly directories: readonly { readonly name: string; readonly files: readonly string[] }[];
}

export type ToClient = { readonly kind: "start"; readonly task: ClientTask } | { readonly kind: "stop" };

/** One attempt of a mutation. It is reported before it is sent, so that it is known even if the client dies. */
export type BegunMutation = { readonly id: number; readonly file: string; readonly startedAt: number } & (
  | (Pick<WriteOperation, "kind" | "value" | "condition"> & {
      /** The ETag that S3 must show for this write. */
      readonly etag: string;
    })
  | Pick<DeleteOperation, "kind" | "condition" | "missingOk">
);

/** The result and timing of one operation, for statistics. */
export interface ClientSample {
  readonly api: Target["api"];
  readonly kind: OperationKind;
  /** For a listing, the directory. */
  readonly file: string;
  readonly group: "reads" | "writes";
  /** Whether the operation needs every replica of its file, so that one unavailable replica makes it fail. */
  readonly needsAll: boolean;
  readonly startedAt: number;
  readonly endedAt: number;
  /** Undefined if the operation got an answer, even a negative one. */
  readonly failure?: Failure | undefined;
}

export type FromClient =
  | { readonly kind: "began"; readonly mutation: BegunMutation }
  | {
      readonly kind: "ended";
      readonly sample: ClientSample;
      /** The attempts whose outcomes are now known. */
      readonly attempts?: readonly { readonly id: number; readonly outcome: MutationOutcome }[];
      /** Reads are reported only when they end, since an unfinished read proves nothing. */
      readonly reads?: readonly Operation[];
    }
  | { readonly kind: "stopped" }
  | { readonly kind: "failed"; readonly message: string };
