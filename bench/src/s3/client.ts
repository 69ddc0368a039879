/**
 * An S3 client that needs a few microseconds per request; the SDKs of AWS would use more CPU than the servers. It signs
 * with version 4 and leaves the payload unsigned.
 *
 * https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
 */
import { createHmac, hash } from "node:crypto";
import { type BodySink, type Endpoint, HttpConnection } from "./http-connection.js";

export interface Credentials {
  readonly accessKey: string;
  readonly secretKey: string;
}

export const bucket = "bench";
export const region = "us-east-1";

const payload = "UNSIGNED-PAYLOAD";
const alwaysSigned = "host;x-amz-content-sha256;x-amz-date";
const noBody: Buffer = Buffer.alloc(0);

interface Request {
  readonly method: "GET" | "HEAD" | "PUT" | "POST" | "DELETE";
  readonly key?: string;
  /** In canonical form: sorted and encoded. */
  readonly query?: string;
  /** As `name:value`, with the name in lower case. */
  readonly extraHeaders?: readonly string[] | undefined;
  readonly body?: Buffer;
  readonly sink?: BodySink;
}

/**
 * Sends one request at a time. Keys must not need URL encoding. It signs every request with its creation time, so it
 * works for only 15 minutes.
 */
export class S3Client implements Disposable {
  readonly #endpoint: Endpoint;
  readonly #accessKey: string;
  readonly #date = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  readonly #scope = `${this.#date.slice(0, 8)}/${region}/s3/aws4_request`;
  readonly #signingKey: Buffer;
  #connection: HttpConnection | undefined;

  constructor(endpoint: Endpoint, { accessKey, secretKey }: Credentials) {
    this.#endpoint = endpoint;
    this.#accessKey = accessKey;
    this.#signingKey = this.#scope.split("/").reduce(hmac, Buffer.from(`AWS4${secretKey}`));
  }

  createBucket(): Promise<void> {
    return this.#send({ method: "PUT" });
  }

  put(key: string, body: Buffer): Promise<void> {
    return this.#send({ method: "PUT", key, body });
  }

  /** A multipart upload, one part after the other. */
  async putInParts(key: string, body: Buffer, partBytes: number): Promise<void> {
    const created = await this.#text({ method: "POST", key, query: "uploads=" });
    const query = `uploadId=${encodeURIComponent(/<UploadId>([^<]+)/.exec(created)?.[1] ?? "")}`;
    let parts = "";
    for (let at = 0, number = 1; at < body.length; at += partBytes, number += 1) {
      await this.#send({
        method: "PUT",
        key,
        query: `partNumber=${number}&${query}`,
        body: body.subarray(at, at + partBytes),
      });
      const etag = /\netag: *(\S+)/i.exec(this.#connection?.lastHead ?? "")?.[1] ?? "";
      parts += `<Part><PartNumber>${number}</PartNumber><ETag>${etag}</ETag></Part>`;
    }
    const list = Buffer.from(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
    const answer = await this.#text({ method: "POST", key, query, body: list });
    // A completion can fail after its status of 200.
    if (answer.includes("<Error>")) throw new Error(answer);
  }

  /** Downloads an object, and fails unless it has exactly this content. */
  async verify(key: string, content: Buffer, extraHeaders?: Request["extraHeaders"]): Promise<void> {
    let offset = 0;
    let isSame = true;
    const sink: BodySink = (bytes) => {
      isSame &&= bytes.equals(content.subarray(offset, offset + bytes.length));
      offset += bytes.length;
    };
    await this.#send({ method: "GET", key, extraHeaders, sink });
    if (!isSame || offset !== content.length) throw new Error(`${key} has the wrong content`);
  }

  head(key: string): Promise<void> {
    return this.#send({ method: "HEAD", key });
  }

  /** Lists one page. */
  list({ prefix, after, keysMax }: { prefix: string; after: string; keysMax: number }): Promise<void> {
    const bounds = `prefix=${encodeURIComponent(prefix)}&start-after=${encodeURIComponent(after)}`;
    return this.#send({ method: "GET", query: `list-type=2&max-keys=${keysMax}&${bounds}` });
  }

  /** Lists all pages, and returns the number of keys. */
  async count(prefix: string): Promise<number> {
    let keys = 0;
    for (let continuation = ""; ;) {
      const query = `${continuation}list-type=2&prefix=${encodeURIComponent(prefix)}`;
      const page = await this.#text({ method: "GET", query });
      for (let at = page.indexOf("<Key>"); at >= 0; at = page.indexOf("<Key>", at + 1)) keys += 1;
      const token = /<NextContinuationToken>([^<]+)/.exec(page)?.[1];
      if (token === undefined) return keys;
      continuation = `continuation-token=${encodeURIComponent(token)}&`;
    }
  }

  delete(key: string): Promise<void> {
    return this.#send({ method: "DELETE", key });
  }

  [Symbol.dispose](): void {
    this.#connection?.close();
  }

  async #text(request: Request): Promise<string> {
    let text = "";
    await this.#send({ ...request, sink: (bytes) => (text += bytes.toString("latin1")) });
    return text;
  }

  #send({ method, key, query = "", extraHeaders, body = noBody, sink = () => undefined }: Request): Promise<void> {
    const path = key === undefined ? `/${bucket}` : `/${bucket}/${key}`;
    const headers = [`host:${this.#endpoint.address}`, `x-amz-content-sha256:${payload}`, `x-amz-date:${this.#date}`];
    let signedHeaders = alwaysSigned;
    if (extraHeaders) {
      headers.push(...extraHeaders);
      headers.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
      signedHeaders = headers.map(nameOf).join(";");
    }
    const canonical = [method, path, query, ...headers, "", signedHeaders, payload].join("\n");
    const toSign = `AWS4-HMAC-SHA256\n${this.#date}\n${this.#scope}\n${hash("sha256", canonical)}`;
    const signature = hmac(this.#signingKey, toSign).toString("hex");
    const head = [
      `${method} ${path}${query && `?${query}`} HTTP/1.1`,
      ...headers,
      `authorization:AWS4-HMAC-SHA256 Credential=${this.#accessKey}/${this.#scope},SignedHeaders=${signedHeaders},Signature=${signature}`,
      ...(method === "PUT" || method === "POST" ? [`content-length:${body.length}`] : []),
      "\r\n",
    ];
    if (!this.#connection?.isOpen) this.#connection = new HttpConnection(this.#endpoint);
    return this.#connection.request(head.join("\r\n"), body, sink);
  }
}

function nameOf(header: string): string {
  return header.slice(0, header.indexOf(":"));
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}
