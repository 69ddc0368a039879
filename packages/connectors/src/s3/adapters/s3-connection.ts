/** Signed requests to one S3 bucket. They use `node:http`, because `fetch` would turn the key `a/../b` into `b`. */
import { createHash } from "node:crypto";
import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import { assert, type ErrorCode, invalidArgument, QuorumError } from "@quorumfs/core";
import { parseXml, XmlElement } from "@rgrove/parse-xml";
import aws4 from "aws4";
import { percentEncoded } from "../percent-encoded.js";
import type { S3Credentials, S3Store } from "../s3-settings.js";

// The largest XML response. It fits a page of 1,000 keys of 1,024 bytes, each byte escaped, with room to spare.
const documentBytesMax = 8 * 1024 * 1024;
const refusalBytesMax = 4096;

export interface S3ConnectionOptions extends S3Store {
  /** Empty for requests to the store itself. */
  readonly bucket: string;
  /** Refuses to send anything but GET and HEAD. */
  readonly isReadOnly?: boolean;
  /** Accepts any certificate. */
  readonly isInsecure?: boolean;
  /** With an empty access key, requests are not signed. */
  readonly credentials: S3Credentials;
  /** The longest time without progress. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export interface S3Request {
  readonly method: "GET" | "HEAD" | "PUT" | "POST" | "DELETE";
  /** Default: the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  /** Values are sent as UTF-8. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent with its SHA-256 and its MD5, for the store to check. */
  readonly body?: Buffer;
}

export interface S3Response {
  readonly header: (name: string) => string;
  readonly document: XmlElement | undefined;
}

/** A response whose body has not been read. The caller must read it to its end, or call `discard`. */
export interface S3Stream {
  readonly status: number;
  /** By lower-case name, with one character for each byte. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: AsyncIterable<Uint8Array>;
  readonly discard: () => void;
}

/** The `cause` of an error with which the store has answered. */
export class S3Refusal {
  readonly status: number;
  /** S3's name for the error, such as `NoSuchKey`. Empty if the answer has none. */
  readonly code: string;
  readonly headers: http.IncomingHttpHeaders;
  /** The start of the body. MinIO's admin API has its errors in JSON. */
  readonly text: string;

  constructor({ statusCode = 0, headers }: IncomingMessage, code: string, text: string) {
    this.text = text;
    this.status = statusCode;
    this.code = code;
    this.headers = headers;
  }

  static of(thrown: unknown): S3Refusal | undefined {
    return thrown instanceof QuorumError && thrown.cause instanceof S3Refusal ? thrown.cause : undefined;
  }
}

/** All methods fail with a QuorumError, which is retryable if the store is down or busy. */
export class S3Connection {
  readonly #options: S3ConnectionOptions;
  readonly #agent: http.Agent;

  constructor(options: S3ConnectionOptions) {
    this.#options = options;
    const agentOptions = { keepAlive: true, ...(options.isInsecure && { rejectUnauthorized: false }) };
    this.#agent = new (options.endpoint.protocol === "https:" ? https : http).Agent(agentOptions);
  }

  async call(request: S3Request): Promise<S3Response> {
    const response = await this.#send(request);
    const body = await this.#smallBodyOf(response);
    const document = documentIn(body);
    // CompleteMultipartUpload can report an error in the body after it has sent the status 200.
    if ((response.statusCode ?? 0) >= 300 || document?.name === "Error") throw this.#responseError(response, body);
    return { header: (name) => Buffer.from(String(response.headers[name] ?? ""), "latin1").toString(), document };
  }

  /** A GET that streams an object's content instead of parsing an XML response. */
  async download(request: Pick<S3Request, "key" | "headers">): Promise<AsyncIterable<Uint8Array>> {
    const response = await this.#send({ ...request, method: "GET" });
    if (response.statusCode === (request.headers?.["range"] ? 206 : 200)) return this.#bodyOf(response);
    if (response.statusCode !== 200) throw this.#responseError(response, await this.#smallBodyOf(response));
    response.destroy();
    throw invalidArgument(`${this.#options.endpoint.origin} does not support ranges`);
  }

  /** Sends a request, and leaves the body of a successful response to the caller. */
  async open(request: S3Request): Promise<S3Stream> {
    const response = await this.#send(request);
    const { statusCode: status = 0 } = response;
    if (status >= 300) throw this.#responseError(response, await this.#smallBodyOf(response));
    // Only `set-cookie` can be a list.
    const headers = response.headers as S3Stream["headers"];
    const discard = () => void (request.method === "HEAD" ? response.resume() : response.destroy());
    return { status, headers, body: this.#bodyOf(response), discard };
  }

  close(): void {
    this.#agent.destroy();
  }

  #send({ method, key = "", query = {}, headers, body }: S3Request): Promise<IncomingMessage> {
    const { endpoint, region, bucket, credentials, timeoutMs, signal, isReadOnly } = this.#options;
    assert(!isReadOnly || method === "GET" || method === "HEAD", "a read-only connection sends only GET and HEAD");
    const search = Object.entries(query)
      .map(([name, value]) => `${name}=${encodeURIComponent(value)}`)
      .join("&");
    const path = `${bucket && `/${bucket}`}/${key.split("/").map(percentEncoded).join("/")}${search && `?${search}`}`;
    const headersWithMd5 = {
      ...headers,
      ...(body && { "content-md5": createHash("md5").update(body).digest("base64") }),
    };
    const unsigned = { service: "s3", region, host: endpoint.host, method, path, headers: headersWithMd5 };
    const signed = credentials.accessKeyId ? aws4.sign({ ...unsigned, ...(body && { body }) }, credentials) : unsigned;
    return new Promise((resolve, reject) => {
      const options = {
        method,
        path: signed.path,
        // Turn off compression, since a compressed response has no content length. This header is not signed, because a
        // CDN may rewrite it.
        headers: { ...asBytes(signed.headers), "accept-encoding": "identity" },
        agent: this.#agent,
        timeout: timeoutMs,
        signal,
      };
      // The agent decides whether the connection has TLS.
      const request = http.request(endpoint, options, resolve);
      request.on("timeout", () => request.destroy(new Error(`no progress for ${timeoutMs} ms`)));
      request.on("error", (error) => reject(this.#connectionError(error)));
      // With `end(body)`, Node.js would convert Content-Disposition from UTF-8 to Latin-1.
      if (body) request.write(body);
      request.end();
    });
  }

  async *#bodyOf(response: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      yield* response;
    } catch (error) {
      throw this.#connectionError(error);
    }
  }

  /** Empty if it is too large for a document. */
  async #smallBodyOf(response: IncomingMessage): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    let bytes = 0;
    for await (const piece of this.#bodyOf(response)) {
      bytes += piece.length;
      if (bytes > documentBytesMax) return Buffer.alloc(0);
      pieces.push(piece);
    }
    return Buffer.concat(pieces);
  }

  #responseError(response: IncomingMessage, body: Buffer): QuorumError {
    const document = documentIn(body);
    const { statusCode = 0, statusMessage } = response;
    const name = textOf(document, "Code");
    const reason = name === "" ? `${statusCode} ${statusMessage}` : `${name}: ${textOf(document, "Message")}`;
    return new QuorumError({
      code: codeOf(statusCode, name),
      message: `${this.#options.endpoint.origin} answered ${reason}`,
      cause: new S3Refusal(response, name, body.toString("utf8", 0, refusalBytesMax)),
    });
  }

  #connectionError(cause: unknown): QuorumError {
    const message = `cannot reach ${this.#options.endpoint.origin}: ${QuorumError.from(cause).message || "the connection failed"}`;
    return new QuorumError({ code: "unavailable", message, cause });
  }
}

/** @returns undefined if it is not XML */
export function documentIn(body: Buffer): XmlElement | undefined {
  if (body.length === 0) return undefined;
  try {
    // Stores echo keys with control characters, which XML 1.0 forbids. The keys that matter here are URL-encoded.
    const text = body.toString().replace(/&#(x0*1?[\da-f]|0*([12]?\d|3[01]));/gi, "?");
    return parseXml(text.trimStart()).root ?? undefined;
  } catch {
    return undefined;
  }
}

export function childrenOf(parent: XmlElement | undefined, name: string): XmlElement[] {
  return (parent?.children ?? []).filter((child) => child instanceof XmlElement).filter((child) => child.name === name);
}

export function textOf(parent: XmlElement | undefined, name: string): string {
  return childrenOf(parent, name)[0]?.text ?? "";
}

/** Node.js sends each character of a header as one byte. */
function asBytes(headers: http.OutgoingHttpHeaders = {}): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, Buffer.from(String(value)).toString("latin1")]),
  );
}

function codeOf(status: number, name: string): ErrorCode {
  if (status === 404) return "not_found";
  if (status === 401 || status === 403) return "permission_denied";
  // The status is 200 if the store reported the error in the body, after it had begun to answer.
  const isTransient =
    [200, 408, 409, 429].includes(status) || (status >= 500 && status !== 501) || name === "RequestTimeout";
  return isTransient ? "unavailable" : "invalid_argument";
}
