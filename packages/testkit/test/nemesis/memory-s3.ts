import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

/** A kind of wrong answer that the store can be configured to give. */
export type Defect =
  | "serves an overwritten object"
  | "lists an overwritten object"
  | "leaves an object out of a listing"
  | "damages a byte"
  | "ignores If-Match"
  | "ignores deletes"
  | "drops a completed upload"
  | "refuses a retry of a write that took effect";

interface StoredObject {
  readonly content: Buffer;
  readonly etag: string;
}

interface Answer {
  readonly status: number;
  readonly body?: Buffer | string;
  readonly etag?: string;
}

const md5 = (bytes: Buffer) => createHash("md5").update(bytes).digest();
const error = (status: number, code: string): Answer => ({ status, body: `<Error><Code>${code}</Code></Error>` });

/**
 * The subset of S3 that the load uses, with single-part uploads only. It drops the response to every tenth mutation,
 * and is otherwise correct unless it is given a defect.
 */
export class MemoryS3 implements AsyncDisposable {
  readonly #server = createServer((request, response) => void this.#serve(request, response));
  readonly #defect: Defect | undefined;
  readonly #objects = new Map<string, StoredObject>();
  readonly #overwritten = new Map<string, StoredObject>();
  readonly #parts = new Map<string, Buffer>();
  /** Invocation ids of the mutations that have taken effect. */
  readonly #appliedInvocations = new Set<unknown>();
  #uploads = 0;

  constructor(defect?: Defect) {
    this.#defect = defect;
  }

  /** @returns its `host:port` */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await once(this.#server.close(), "close");
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const content = await buffer(request);
    const appliedBefore = this.#appliedInvocations.size;
    const { status, body, etag } = this.#answer(request, content);
    if (this.#appliedInvocations.size > appliedBefore && this.#appliedInvocations.size % 10 === 0) response.destroy();
    else response.writeHead(status, etag === undefined ? {} : { ETag: `"${etag}"` }).end(body);
  }

  #answer(request: IncomingMessage, content: Buffer): Answer {
    const { pathname: name, searchParams: query } = new URL(request.url ?? "", "http://127.0.0.1");
    const uploadId = query.get("uploadId");
    if (query.has("list-type")) return this.#list(name, query.get("prefix") ?? "");
    if (query.has("uploads")) return { status: 200, body: `<Result><UploadId>${this.#uploads++}</UploadId></Result>` };
    if (uploadId !== null) return this.#upload(request, name, { uploadId, content });
    if (request.method === "GET") return this.#get(name);
    if (request.method === "PUT") return this.#mutate(request, name, { content, etag: md5(content).toString("hex") });
    return this.#defect === "ignores deletes" ? { status: 200 } : this.#mutate(request, name, undefined);
  }

  #get(name: string): Answer {
    const old = this.#defect === "serves an overwritten object" ? this.#overwritten.get(name) : undefined;
    const object = old ?? this.#objects.get(name);
    if (!object) return error(404, "NoSuchKey");
    const body = Buffer.from(object.content);
    if (this.#defect === "damages a byte") body.writeUInt8(body.readUInt8(50) ^ 1, 50);
    return { status: 200, body, etag: object.etag };
  }

  #list(bucketPath: string, prefix: string): Answer {
    const objects = this.#defect === "lists an overwritten object" ? this.#overwritten : this.#objects;
    const entries = [...objects]
      .filter(([name]) => name.startsWith(bucketPath + prefix))
      .slice(this.#defect === "leaves an object out of a listing" ? 1 : 0)
      .map(
        ([name, { etag }]) => `<Contents><Key>${name.slice(bucketPath.length)}</Key><ETag>"${etag}"</ETag></Contents>`,
      );
    return { status: 200, body: `<ListBucketResult>${entries.join("")}</ListBucketResult>` };
  }

  #upload(
    request: IncomingMessage,
    name: string,
    { uploadId, content }: { uploadId: string; content: Buffer },
  ): Answer {
    if (request.method === "PUT") this.#parts.set(uploadId, content);
    if (request.method !== "POST") return { status: 200, etag: "part" };
    const part = this.#parts.get(uploadId) ?? Buffer.alloc(0);
    const object = { content: part, etag: `${md5(md5(part)).toString("hex")}-1` };
    const answer = this.#defect === "drops a completed upload" ? { status: 200 } : this.#mutate(request, name, object);
    return { body: "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>", ...answer };
  }

  /** A repeated request takes effect again, as in S3, unless it has a condition. */
  #mutate({ headers }: IncomingMessage, name: string, next: StoredObject | undefined): Answer {
    const invocation = headers["amz-sdk-invocation-id"];
    const ifMatch = this.#defect === "ignores If-Match" ? undefined : headers["if-match"];
    const ifAbsent = headers["if-none-match"] === "*";
    const currentObject = this.#objects.get(name);
    if ((ifMatch || ifAbsent) && this.#appliedInvocations.has(invocation)) {
      const refuses = this.#defect === "refuses a retry of a write that took effect";
      return refuses ? error(412, "PreconditionFailed") : { status: 200 };
    }
    if (ifMatch && !currentObject) return error(404, "NoSuchKey");
    if ((ifMatch && ifMatch !== `"${currentObject?.etag}"`) || (ifAbsent && currentObject))
      return error(412, "PreconditionFailed");
    if (currentObject) this.#overwritten.set(name, currentObject);
    if (next) this.#objects.set(name, next);
    else this.#objects.delete(name);
    this.#appliedInvocations.add(invocation);
    return { status: 200 };
  }
}
