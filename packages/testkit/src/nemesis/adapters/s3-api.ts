/**
 * Sends load through S3 gateways, using the AWS SDK and its retries. Each attempt goes to the next gateway, as behind a
 * load balancer, so a request whose response was lost is retried on another gateway.
 */
import { createHash } from "node:crypto";
import { Agent } from "node:https";
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { assert } from "@quorumfs/core";
import {
  type MutationResult,
  type Delete,
  type Failure,
  type FileApi,
  nativeEtagOf,
  pageSize,
  type SeenFile,
  splitName,
  valueOf,
  type Write,
  type WriteCondition,
} from "../load/file-api.js";
import type { S3Target } from "../load/messages.js";

/** The smallest part that S3 allows. */
const partBytes = 5 * 2 ** 20;
const abortTimeoutMs = 2_000;

export class S3Api implements FileApi {
  readonly mix = [
    ["get", 36],
    ["put", 20],
    ["put if absent", 8],
    ["put if match", 12],
    ["delete", 5],
    ["delete if match", 3],
    ["list", 6],
    ["get big", 5],
    ["put big", 2],
    ["put in parts", 3],
  ] as const;
  readonly deletesMissingFiles = true;
  readonly #client: S3Client;
  readonly #gateways: readonly URL[];
  readonly #draw: () => number;

  constructor({ gateways, key, authority }: S3Target, draw: () => number) {
    this.#gateways = gateways.map((address) => new URL(`${authority === undefined ? "http" : "https"}://${address}`));
    this.#draw = draw;
    this.#client = new S3Client({
      endpoint: this.#gateway(0).origin,
      region: "us-east-1",
      forcePathStyle: true,
      credentials: { accessKeyId: key.accessKey, secretAccessKey: key.secretKey },
      // Pass an agent rather than agent options. Otherwise the SDK would send large bodies through a second agent that
      // lacks those options.
      requestHandler: { httpsAgent: new Agent({ ca: authority, keepAlive: true }) },
      // Set explicitly, so that the user's own AWS settings do not change the load.
      ...{ defaultsMode: "legacy", retryMode: "standard", maxAttempts: 4 },
      // Checksum validation would turn wrong bytes into an error. They must reach the history instead, to be reported
      // as a violation.
      responseChecksumValidation: "WHEN_REQUIRED",
    });
  }

  async get(file: string, timeoutMs: number): Promise<SeenFile | undefined> {
    try {
      const command = this.#withRoundRobin(new GetObjectCommand(objectOf(file)));
      const { Body, ETag } = await this.#client.send(command, timeoutOptions(timeoutMs));
      const content = (await Body?.transformToByteArray()) ?? new Uint8Array();
      const [value, etag] = [valueOf(content), unquoted(ETag)];
      // The file may have been written through the SDK or through S3. A multipart ETag ends in `-<number of parts>`.
      const etagMatches =
        etag === nativeEtagOf(value) || etag === this.s3EtagOf({ content, inParts: etag.includes("-") });
      // A mismatched ETag yields a value that was never written, which the audit reports as corrupt.
      return { value: etagMatches ? value : `${value} with the ETag ${etag}`, etag };
    } catch (thrown) {
      if (codeOf(thrown) === "NoSuchKey") return undefined;
      throw thrown;
    }
  }

  async list(directory: string, timeoutMs: number): Promise<ReadonlyMap<string, SeenFile>> {
    const { bucket: Bucket, path: Prefix } = splitName(directory);
    const options = timeoutOptions(timeoutMs);
    const entries = new Map<string, SeenFile>();
    let ContinuationToken: string | undefined;
    do {
      const command = new ListObjectsV2Command({ Bucket, Prefix, MaxKeys: pageSize, ContinuationToken });
      const page = await this.#client.send(this.#withRoundRobin(command), options);
      for (const { Key, ETag } of page.Contents ?? []) {
        // A listing has no content to hash, so the ETag stands in for the value.
        entries.set(`${Bucket}/${Key}`, { value: unquoted(ETag), etag: unquoted(ETag) });
      }
      ContinuationToken = page.NextContinuationToken;
    } while (ContinuationToken !== undefined);
    return entries;
  }

  put(write: Write): Promise<MutationResult> {
    const { file, content, condition, inParts, timeoutMs, onAttempt } = write;
    return this.#runMutation(condition !== undefined, () => {
      if (inParts) return this.#putInParts(write);
      const command = new PutObjectCommand({ ...objectOf(file), Body: content, ...headersOf(condition) });
      return this.#client.send(this.#withRoundRobin(command, onAttempt), timeoutOptions(timeoutMs));
    });
  }

  delete({ file, ifMatch, timeoutMs, onAttempt }: Delete): Promise<MutationResult> {
    const command = new DeleteObjectCommand({ ...objectOf(file), IfMatch: ifMatch && `"${ifMatch.etag}"` });
    return this.#runMutation(ifMatch !== undefined, () =>
      this.#client.send(this.#withRoundRobin(command, onAttempt), timeoutOptions(timeoutMs)),
    );
  }

  s3EtagOf({ content, inParts }: Pick<Write, "content" | "inParts">): string {
    if (!inParts) return md5Of(content).toString("hex");
    const parts = partsOf(content);
    return `${md5Of(Buffer.concat(parts.map(md5Of))).toString("hex")}-${parts.length}`;
  }

  failureOf(thrown: unknown): Failure {
    return { code: `S3 ${codeOf(thrown)}`, message: thrown instanceof Error ? thrown.message : String(thrown) };
  }

  async close(): Promise<void> {
    this.#client.destroy();
  }

  /**
   * Only the completion changes the object. A failed upload is aborted, even if its completion may have taken effect.
   */
  async #putInParts({ file, content, condition, timeoutMs, onAttempt }: Write): Promise<void> {
    const options = timeoutOptions(timeoutMs);
    const create = new CreateMultipartUploadCommand({ ...objectOf(file), ChecksumAlgorithm: "CRC32" });
    const { UploadId } = await this.#client.send(this.#withRoundRobin(create), options);
    const upload = { ...objectOf(file), UploadId };
    try {
      const Parts = await Promise.all(
        partsOf(content).map(async (Body, index): Promise<CompletedPart> => {
          const PartNumber = index + 1;
          const command = new UploadPartCommand({ ...upload, PartNumber, Body, ChecksumAlgorithm: "CRC32" });
          const { ETag, ChecksumCRC32 } = await this.#client.send(this.#withRoundRobin(command), options);
          return { PartNumber, ETag, ChecksumCRC32 };
        }),
      );
      const input = { ...upload, MultipartUpload: { Parts }, ...headersOf(condition) };
      await this.#client.send(this.#withRoundRobin(new CompleteMultipartUploadCommand(input), onAttempt), options);
    } catch (thrown) {
      const abort = this.#withRoundRobin(new AbortMultipartUploadCommand(upload));
      await this.#client.send(abort, timeoutOptions(abortTimeoutMs)).catch(() => undefined);
      throw thrown;
    }
  }

  /**
   * Returns the outcome of the last attempt only. Most errors leave it unknown: S3 promises nothing about a 5xx or a
   * broken connection.
   */
  async #runMutation(isConditional: boolean, mutate: () => Promise<unknown>): Promise<MutationResult> {
    try {
      await mutate();
      return { outcome: { kind: "done" } };
    } catch (thrown) {
      const code = codeOf(thrown);
      if (code === "PreconditionFailed") return { outcome: { kind: "condition_failed" } };
      // Version 0 means that the file was absent.
      if (code === "NoSuchKey" && isConditional) return { outcome: { kind: "condition_failed", currentVersion: 0 } };
      const hadNoEffect = code === "ECONNREFUSED" || code === "ConditionalRequestConflict";
      return { outcome: { kind: hadNoEffect ? "failed" : "unknown" }, failure: this.failureOf(thrown) };
    }
  }

  /**
   * Sends each attempt of a command to the next gateway. The address is changed after signing, and the Host header
   * stays the same.
   *
   * @param onAttempt called before the first attempt, and again only after an attempt that may have reached a gateway
   */
  #withRoundRobin<Command extends Sendable>(command: Command, onAttempt?: () => Promise<void>): Command {
    let gatewayIndex = Math.floor(this.#draw() * this.#gateways.length);
    let wasRefused = false;
    command.middlewareStack.add(
      (next) => async (args) => {
        const { hostname, port } = this.#gateway(gatewayIndex++);
        Object.assign(Object(args.request), { hostname, port: Number(port) });
        if (!wasRefused) await onAttempt?.();
        wasRefused = false;
        return next(args).catch((thrown: unknown) => {
          wasRefused = codeOf(thrown) === "ECONNREFUSED";
          throw thrown;
        });
      },
      { step: "deserialize", priority: "high" },
    );
    return command;
  }

  #gateway(gatewayIndex: number): URL {
    const gateway = this.#gateways[gatewayIndex % this.#gateways.length];
    assert(gateway !== undefined, "an S3 client has at least one gateway");
    return gateway;
  }
}

/** The structure that all SDK commands share, whatever their input and output. */
interface Sendable {
  readonly middlewareStack: {
    add(
      middleware: <Args extends { request: unknown }, Result>(
        next: (args: Args) => Promise<Result>,
      ) => (args: Args) => Promise<Result>,
      options: { step: "deserialize"; priority: "high" },
    ): void;
  };
}

function objectOf(file: string) {
  const { bucket, path } = splitName(file);
  return { Bucket: bucket, Key: path };
}

function headersOf(condition: WriteCondition | undefined) {
  if (condition === undefined) return {};
  assert(condition.kind !== "version", "S3 has no conditions on versions");
  return condition.kind === "absent" ? { IfNoneMatch: "*" } : { IfMatch: `"${condition.etag}"` };
}

/** A deadline for all attempts together. */
function timeoutOptions(timeoutMs: number) {
  return { abortSignal: AbortSignal.timeout(timeoutMs) };
}

function partsOf(content: Uint8Array): readonly Uint8Array[] {
  const length = Math.ceil(content.length / partBytes);
  return Array.from({ length }, (_, index) => content.subarray(index * partBytes, (index + 1) * partBytes));
}

function md5Of(bytes: Uint8Array): Buffer {
  return createHash("md5").update(bytes).digest();
}

function unquoted(etag = ""): string {
  return etag.replaceAll('"', "");
}

/** The system error code of a network error, or else the S3 error code. */
function codeOf(thrown: unknown): string {
  const { code, name } = Object(thrown) as { readonly code?: unknown; readonly name?: unknown };
  return String(typeof code === "string" ? code : name);
}
