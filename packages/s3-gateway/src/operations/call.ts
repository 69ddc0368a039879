/** One request, as operations see it: the caller, the target, and the means to answer. */
import { hash } from "node:crypto";
import type { Log, Random } from "@quorumfs/core";
import type { GatewayKeyService } from "../named-keys.js";
import type { BucketInfo, FileInfo, QuorumFs } from "@quorumfs/client";
import type { AccessContext, RequestAccess } from "../auth/authorize.js";
import type { Credentials, Identity } from "../auth/identity.js";
import { snapshotBucketInfo } from "../buckets/snapshot-buckets.js";
import type { Address } from "../http/address.js";
import { clientOriginOf } from "../http/client-origin.js";
import { parameterOf, type RequestHead } from "../http/request-head.js";
import type { AllowedPost } from "../auth/post-policy.js";
import type { PostForm } from "../body/form.js";
import type { BodyOptions, RequestBody } from "../body/request-body.js";
import type { UploadRecords } from "../multipart/upload-records.js";
import type { FanOuts } from "./fan-outs.js";
import type { MemoryUse } from "./transfer-memory.js";

/** What all requests share. */
export interface GatewayContext extends AccessContext {
  readonly region: string | undefined;
  readonly refusesExistingBuckets?: boolean | undefined;
  readonly credentials: Pick<Credentials, "anonymousRules">;
  readonly uploads: UploadRecords;
  readonly fanOuts: FanOuts;
  /** The named keys, if the gateway has any. Its calls throw S3 errors. */
  readonly kms?: GatewayKeyService | undefined;
  readonly encryptsByDefault?: boolean | undefined;
  readonly random: Random;
  readonly log: Log;
}

export interface CallOptions {
  readonly context: GatewayContext;
  readonly head: RequestHead;
  readonly address: Address;
  readonly access: RequestAccess;
  /** Includes headers hoisted into a presigned URL, and omits empty ones that count as absent. */
  readonly headers: RequestHead["headers"];
  /** Whether the request arrived over TLS. */
  readonly isEncrypted: boolean;
  /** 32 hex digits that identify the request in the response and in logs. */
  readonly requestId: string;
  /** Creates a signal that aborts when the client disconnects. Called once, and only by slow operations. */
  readonly signal: () => AbortSignal;
  /** Keeps the connection open during work of any length whose outcome only the response's status can tell. */
  readonly allowSilence: () => void;
  /** Reserves memory for content of this size, if known, until the request ends. @throws S3Error `SlowDown` */
  readonly holdMemory: (use: MemoryUse, size: number | undefined) => void;
  /** Opens the body, and sends `100 Continue` if the client is waiting for it. */
  readonly openBody: (options?: Partial<BodyOptions>) => RequestBody;
  /** Like `openBody`, for a browser's form upload. */
  readonly readForm: () => Promise<PostForm>;
  /** Checks the signature of a form, and returns its signer and what it allows. @throws S3Error */
  readonly checkPolicy: (fields: PostForm["fields"]) => AllowedPost;
  /** Sees the file that a GET or HEAD may read, before conditions and ranges apply. It ends the read by throwing. */
  readonly checkFile?: ((file: FileInfo) => void) | undefined;
}

/** Lets a retry of this request find the first attempt's result. */
export interface RepeatableMutation {
  readonly requestId: string;
  /** Whether the client marked this request as a retry. */
  readonly mayHaveRun: boolean;
}

export class Call {
  readonly context: GatewayContext;
  readonly head: RequestHead;
  readonly address: Address;
  readonly access: RequestAccess;
  readonly requestId: string;
  readonly #isEncrypted: boolean;
  readonly #signalOf: () => AbortSignal;
  #signal: AbortSignal | undefined;
  readonly allowSilence: CallOptions["allowSilence"];
  readonly holdMemory: CallOptions["holdMemory"];
  readonly openBody: CallOptions["openBody"];
  readonly readForm: CallOptions["readForm"];
  readonly checkPolicy: CallOptions["checkPolicy"];
  readonly checkFile: CallOptions["checkFile"];
  readonly headers: RequestHead["headers"];

  constructor(options: CallOptions) {
    this.context = options.context;
    this.head = options.head;
    this.address = options.address;
    this.access = options.access;
    this.headers = options.headers;
    this.#isEncrypted = options.isEncrypted;
    this.requestId = options.requestId;
    this.#signalOf = options.signal;
    this.allowSilence = options.allowSilence;
    this.holdMemory = options.holdMemory;
    this.openBody = options.openBody;
    this.readForm = options.readForm;
    this.checkPolicy = options.checkPolicy;
    this.checkFile = options.checkFile;
  }

  get identity(): Identity {
    return this.access.identity;
  }

  get fs(): QuorumFs {
    return this.context.fs;
  }

  /** Aborts when the client disconnects. Creating it costs a few microseconds, so use it only for slower work. */
  get signal(): AbortSignal {
    return (this.#signal ??= this.#signalOf());
  }

  /** Only for bucket and object operations. */
  get bucket(): string {
    return this.address.bucket ?? "";
  }

  /** Only for object operations. */
  get key(): string {
    return this.address.key ?? "";
  }

  /** The object's name in the cluster. */
  get name(): string {
    return `${this.bucket}/${this.key}`;
  }

  /** The scheme and address that the client used. */
  get origin(): string {
    return clientOriginOf(this.head, this.#isEncrypted);
  }

  /**
   * Reads and verifies a whole request document, such as XML.
   * @throws S3Error `EntityTooLarge`, `BadDigest`, `SlowDown`
   */
  async readDocument(options: Partial<BodyOptions> & { readonly bytesMax: number }): Promise<Uint8Array> {
    const body = this.openBody(options);
    this.holdMemory("document", body.size ?? options.bytesMax);
    const content = await body.readAll(options.bytesMax);
    body.check();
    return content;
  }

  header(name: string): string | undefined {
    return this.headers[name];
  }

  parameter(name: string): string | undefined {
    return parameterOf(this.head, name);
  }

  /** The bucket, if the cached view has it. Otherwise {@link bucketInfo} has to ask the cluster. */
  get knownBucket(): BucketInfo | undefined {
    return this.context.buckets.find(this.bucket);
  }

  /** @throws S3Error `NoSuchBucket` */
  bucketInfo(): Promise<BucketInfo> {
    const original = this.access.originalOf(this.bucket);
    if (original) return Promise.resolve(snapshotBucketInfo(this.bucket, original));
    return this.context.buckets.require(this.bucket);
  }

  /**
   * SDKs send the same `amz-sdk-invocation-id` with every attempt of a call. A request id derived from it, the caller
   * and the request lets a retry find the write whose response was lost, instead of mistaking it for a conflict.
   *
   * @param distinguishers values that tell this mutation from others, such as its index in the request or a checksum of
   * its content. Of two mutations with one id, the second counts as done, so without them a client that reuses
   * invocation ids would lose data
   */
  mutation(...distinguishers: readonly (string | number | undefined)[]): RepeatableMutation {
    const invocation = this.invocationId;
    if (invocation === undefined) return { requestId: this.requestId, mayHaveRun: false };
    const { name, session } = this.identity;
    const caller = session ? [name, session.person] : name;
    const request = [caller, invocation, this.head.method, this.name, this.head.query, distinguishers];
    const requestId = hash("sha256", JSON.stringify(request)).slice(0, 32);
    return { requestId, mayHaveRun: this.isRetry };
  }

  /** For one of many changes that a request makes, if a retry can simply make them again. */
  step(number: number): RepeatableMutation {
    return { requestId: hash("md5", `${this.requestId} ${number}`), mayHaveRun: false };
  }

  /** Without one, each attempt has a request id of its own. */
  get invocationId(): string | undefined {
    return this.header("amz-sdk-invocation-id");
  }

  get isRetry(): boolean {
    const attempt = /\battempt=(\d+)/.exec(this.header("amz-sdk-request") ?? "")?.[1];
    return attempt !== undefined && Number(attempt) > 1;
  }
}
