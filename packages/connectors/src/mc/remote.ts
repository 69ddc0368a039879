/** `ALIAS/BUCKET/KEY`, and the requests that the commands send there. */
import { type ByteSource, invalidArgument, isRecord, parseIsoTime, QuorumError, unlessThrown } from "@quorumfs/core";
import { readSmallStream, systemClock, systemRandom } from "@quorumfs/platform";
import { inParallel } from "../in-parallel.js";
import { S3Probe } from "../replicate/s3-probe.js";
import {
  childrenOf,
  S3Connection,
  type S3ConnectionOptions,
  type S3Request,
  type S3Response,
  textOf,
} from "../s3/adapters/s3-connection.js";
import { forEachPart } from "../s3/content.js";
import { S3Refusal } from "../s3/s3-refusal.js";
import { S3Client, type S3Headers, type S3Upload } from "../s3/s3-client.js";
import { unlessMissing } from "../unless-missing.js";
import type { Alias } from "./adapters/aliases.js";
import { type Entry, sleep } from "./adapters/local.js";

export interface RemoteEntry extends Entry {
  readonly etag: string;
  /** Absent for a bucket or a common prefix. */
  readonly storageClass?: string;
}

/** Scripts start the server and sleep for a few seconds, which was enough for MinIO but may not be here. */
const startWaitMs = 60_000;
const retryMs = 250;
const timeoutMs = 120_000;
const documentBytesMax = 16 * 1024 * 1024;

export class Remote {
  readonly alias: Alias;
  readonly aliasName: string;
  readonly bucket: string;
  readonly key: string;
  readonly objects: S3Client;
  readonly connection: S3Connection;
  readonly #options: S3ConnectionOptions;
  #probe: S3Probe | undefined;
  #isLikeMinio: Promise<boolean> | undefined;
  #hasDefaultEncryption: Promise<boolean> | undefined;

  /** @throws QuorumError `invalid_argument` */
  constructor(alias: Alias, operand: string, { isInsecure = false } = {}) {
    const [aliasName = "", bucket = "", ...key] = operand.split("/");
    [this.alias, this.aliasName, this.bucket, this.key] = [alias, aliasName, bucket, key.join("/")];
    if (bucket === "" && this.key !== "") throw invalidArgument(`\`${operand}\` names no bucket`);
    if (!/^https?:\/\/[^/@?#]+\/?$/.test(alias.url) || !URL.canParse(alias.url)) {
      throw invalidArgument(`the URL of the alias ${aliasName} must be like http://HOST:9000`);
    }
    const { accessKey: accessKeyId, secretKey: secretAccessKey, sessionToken } = alias;
    const credentials = { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
    const { signal } = new AbortController();
    const store = { endpoint: new URL(alias.url), region: "us-east-1" };
    this.#options = { ...store, bucket, credentials, isInsecure, timeoutMs, signal };
    this.objects = new S3Client(this.#options);
    this.connection = new S3Connection(this.#options);
  }

  inBucket(bucket: string): Remote {
    return new Remote(this.alias, `${this.aliasName}/${bucket}`, this.#options);
  }

  /** As the user would write it. */
  nameOf(key: string): string {
    return `${this.aliasName}/${this.bucket}/${key}`;
  }

  /** Asks one of MinIO's health checks, which need no key. @throws QuorumError */
  probe(check: "live" | "cluster" | "cluster/read", query: Readonly<Record<string, string>> = {}): Promise<void> {
    return new S3Connection({
      ...this.#options,
      bucket: "minio",
      credentials: { accessKeyId: "", secretAccessKey: "" },
    })
      .call({ method: "GET", key: `health/${check}`, query })
      .then(() => undefined);
  }

  /** Waits while the port refuses connections. Any other failure is left to the request that follows. */
  async awaitServer(): Promise<void> {
    const clock = systemClock();
    const isRefused = ({ cause }: QuorumError) => isRecord(cause) && cause["code"] === "ECONNREFUSED";
    const untilMs = clock.nowMs() + startWaitMs;
    while (clock.nowMs() < untilMs && (await this.probe("live").then(() => false, isRefused))) await sleep(retryMs);
  }

  /** For an answer that is not XML. */
  async read(request: S3Request): Promise<Buffer> {
    const { body } = await this.connection.open(request);
    return readSmallStream(body, { name: "the answer", bytesMax: documentBytesMax });
  }

  /** A call of MinIO's admin API. {@link adminErrorOf} finds MinIO's code in what it throws. */
  async admin(
    method: S3Request["method"],
    call: string,
    parts: Pick<S3Request, "query" | "body"> = {},
  ): Promise<Buffer> {
    // A bucket may be called `minio`. The gateway then tells these calls by the name of MinIO's library.
    const headers = { "user-agent": "quorumfs like madmin-go", "content-type": "application/octet-stream" };
    const request = { ...parts, method, key: `admin/v3/${call}`, headers };
    try {
      return await this.inBucket("minio").read(request);
    } catch (thrown) {
      const { code, message, cause } = QuorumError.from(thrown);
      throw new QuorumError({ code, message: adminErrorOf(thrown).message ?? message, cause });
    }
  }

  async hasBucket(): Promise<boolean> {
    return (await unlessMissing(this.connection.call({ method: "HEAD" }))) !== undefined;
  }

  /** Whether the server answers MinIO's health check. */
  isLikeMinio(): Promise<boolean> {
    return (this.#isLikeMinio ??= this.probe("live").then(
      () => true,
      () => false,
    ));
  }

  /** Its scratch objects go into the folder of the first key, where the access key may write. */
  probeBeside(key: string): S3Probe {
    return (this.#probe ??= new S3Probe(this.objects, key.slice(0, key.lastIndexOf("/") + 1), systemRandom()));
  }

  /** False also if the key may not ask. */
  hasDefaultEncryption(): Promise<boolean> {
    return (this.#hasDefaultEncryption ??= this.connection.call({ method: "GET", query: { encryption: "" } }).then(
      ({ document }) =>
        childrenOf(document, "Rule").some((rule) => childrenOf(rule, "ApplyServerSideEncryptionByDefault").length > 0),
      () => false,
    ));
  }

  /** Whether the operand is a bucket, ends with a slash, or has objects below it. */
  async isFolder(): Promise<boolean> {
    return this.key === "" || this.key.endsWith("/") || (await this.objects.first(`${this.key}/`)) !== undefined;
  }

  /** The key with a slash at its end; empty for a bucket. */
  get folder(): string {
    return this.key.replace(/(?<=[^/])$/, "/");
  }

  /** Any other answer, such as a console's page, must not pass for an empty list. @throws QuorumError */
  async listing(root: string, query: S3Request["query"] = {}): Promise<S3Response["document"]> {
    const { document } = await this.connection.call({ method: "GET", query });
    if (document?.name === root) return document;
    throw invalidArgument(`${this.alias.url} does not answer like S3; the alias needs the port of the API`);
  }

  async buckets(): Promise<RemoteEntry[]> {
    const document = await this.listing("ListAllMyBucketsResult");
    return childrenOf(childrenOf(document, "Buckets")[0], "Bucket").map((bucket) => {
      const modifiedMs = parseIsoTime(textOf(bucket, "CreationDate")) ?? 0;
      return { path: `${textOf(bucket, "Name")}/`, size: 0, modifiedMs, etag: "" };
    });
  }

  /** Paths are whole keys. With a delimiter, each page has its objects before its common prefixes. */
  async *list(prefix: string, delimiter = ""): AsyncGenerator<RemoteEntry> {
    for (let position = {}; ;) {
      const query = { "list-type": "2", "encoding-type": "url", prefix, delimiter, ...position };
      const document = await this.listing("ListBucketResult", query);
      for (const object of childrenOf(document, "Contents")) {
        yield {
          path: decodeKey(textOf(object, "Key")),
          size: Number(textOf(object, "Size")),
          modifiedMs: parseIsoTime(textOf(object, "LastModified")) ?? 0,
          etag: textOf(object, "ETag").replaceAll('"', ""),
          storageClass: textOf(object, "StorageClass"),
        };
      }
      for (const folder of childrenOf(document, "CommonPrefixes")) {
        yield { path: decodeKey(textOf(folder, "Prefix")), size: 0, modifiedMs: systemClock().wallMs(), etag: "" };
      }
      const token = textOf(document, "NextContinuationToken");
      if (token === "") return;
      position = { "continuation-token": token };
    }
  }

  /** Holds one part in memory. @param size as far as it is known @returns the number of bytes */
  async upload(key: string, content: ByteSource, headers: S3Headers, size = 0): Promise<number> {
    const etags: string[] = [];
    let upload: S3Upload | undefined;
    let bytes = 0;
    try {
      await forEachPart(content, size, async (part, { isLast }) => {
        bytes += part.length;
        if (isLast && !upload) return this.objects.put(key, part, headers);
        upload ??= await this.objects.createUpload(key, headers);
        etags.push(await this.objects.uploadPart(upload, etags.length + 1, part));
        if (isLast) await this.objects.completeUpload(upload, etags);
      });
      return bytes;
    } catch (thrown) {
      if (upload) await this.objects.abortUpload(upload).catch(() => undefined);
      throw thrown;
    }
  }
}

/** Only a few at once: each upload holds a part in memory, and `mc` shares its container's memory with the server. */
export function forEach<Item>(items: Iterable<Item> | AsyncIterable<Item>, task: (item: Item) => Promise<void>) {
  return inParallel(items, { parallel: 3 }, task);
}

export function decodeKey(text: string): string {
  return decodeURIComponent(text.replaceAll("+", " "));
}

export function adminErrorOf(thrown: unknown): { readonly code?: string; readonly message?: string } {
  const { Code, Message } = unlessThrown(() => recordOf(S3Refusal.of(thrown)?.text ?? "")) ?? {};
  return typeof Code === "string" && typeof Message === "string" ? { code: Code, message: Message } : {};
}

/** @throws SyntaxError */
export function recordOf(json: string | Uint8Array): Readonly<Record<string, unknown>> {
  const parsed: unknown = JSON.parse(Buffer.from(json).toString());
  return isRecord(parsed) ? parsed : {};
}
