/** Signed requests to one S3 bucket. */
import { createHash } from "node:crypto";
import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { assert, invalidArgument, QuorumError } from "@quorumfs/core";
import { HttpClient } from "@quorumfs/platform";
import { parseXml, XmlElement } from "../xml.js";
import aws4 from "aws4";
import { percentEncoded } from "../percent-encoded.js";
import { S3Refusal } from "../s3-refusal.js";
import type { S3Retries } from "../s3-retries.js";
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
  /** Without it, each request is sent once. */
  readonly retries?: S3Retries;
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
  /** Gets an object with `Content-Encoding: gzip` as it is stored. A CDN may then also compress other objects. */
  readonly acceptsGzip?: boolean;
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

/** All methods fail with a QuorumError, which is retryable if the store is down or busy. */
export class S3Connection {
  readonly #options: S3ConnectionOptions;
  readonly #client: HttpClient;
  /** Follows the bucket to its region. */
  #store: S3Store;

  constructor(options: S3ConnectionOptions) {
    this.#options = options;
    this.#store = options;
    const tls = options.isInsecure ? { rejectUnauthorized: false } : {};
    this.#client = new HttpClient({ tls, tunnelTimeoutMs: options.timeoutMs, isBulk: true });
  }

  call(request: S3Request): Promise<S3Response> {
    return this.#exchange(request, async (response) => {
      const body = await this.#smallBodyOf(response);
      const document = documentIn(body);
      // CompleteMultipartUpload can report an error in the body after it has sent the status 200.
      if (document?.name === "Error") throw this.#responseError(response, body);
      return { header: (name) => Buffer.from(String(response.headers[name] ?? ""), "latin1").toString(), document };
    });
  }

  /** A GET that streams an object's content instead of parsing an XML response. */
  download(request: Pick<S3Request, "key" | "headers">): Promise<AsyncIterable<Uint8Array>> {
    return this.#exchange({ ...request, method: "GET" }, (response) => {
      if (response.statusCode === (request.headers?.["range"] ? 206 : 200)) return this.#bodyOf(response);
      response.destroy();
      throw invalidArgument(`${this.#options.endpoint.origin} does not support ranges`);
    });
  }

  /** A GET of a whole body, which begins again if it breaks off. */
  read(
    request: Omit<S3Request, "method">,
    bytesMax = Infinity,
  ): Promise<Pick<S3Stream, "headers"> & { bytes: Buffer }> {
    return this.#exchange({ ...request, method: "GET" }, async (response) => {
      const bytes = await this.#wholeBodyOf(response, bytesMax);
      if (!bytes) throw invalidArgument(`${this.#options.endpoint.origin} sends a document that is too large`);
      return { headers: headersOf(response), bytes };
    });
  }

  /** Sends a request, and leaves the body of a successful response to the caller. */
  open(request: S3Request): Promise<S3Stream> {
    return this.#exchange(request, (response) => {
      const discard = () => void (request.method === "HEAD" ? response.resume() : response.destroy());
      return { status: response.statusCode ?? 0, headers: headersOf(response), body: this.#bodyOf(response), discard };
    });
  }

  close(): void {
    this.#client.close();
  }

  /** @param use gets a successful response; if it fails, the request is retried too */
  #exchange<Result>(request: S3Request, use: (response: IncomingMessage) => Result | Promise<Result>): Promise<Result> {
    const sendAndUse = async (store: S3Store): Promise<Result> => {
      // No compression, since a compressed response has no content length.
      let response = await this.#send(store, request, request.acceptsGzip ? "gzip" : "identity");
      // Google unpacks an object that was stored with gzip, unless the request accepts that.
      if (response.headers["x-goog-stored-content-encoding"] === "gzip" && !response.headers["content-encoding"]) {
        response.destroy();
        response = await this.#send(store, request, "gzip");
      }
      if ((response.statusCode ?? 0) >= 300) throw this.#responseError(response, await this.#smallBodyOf(response));
      return use(response);
    };
    const attempt = (): Promise<Result> => {
      const asked = this.#store;
      return sendAndUse(asked).catch(async (thrown: unknown) => {
        const other = S3Refusal.of(thrown)?.redirect(asked);
        if (!other) throw thrown;
        this.#store = other;
        return sendAndUse(other);
      });
    };
    return this.#options.retries?.run(attempt) ?? attempt();
  }

  async #send({ endpoint, region }: S3Store, what: S3Request, encoding: "identity" | "gzip"): Promise<IncomingMessage> {
    const { method, key = "", query = {}, headers, body } = what;
    const { bucket, credentials, proxy, timeoutMs, signal, isReadOnly } = this.#options;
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
    try {
      return await this.#client.send(endpoint, {
        proxy,
        method,
        path: signed.path,
        // This header is not signed, because a CDN may rewrite it.
        headers: { ...asBytes(signed.headers), "accept-encoding": encoding },
        body,
        stallMsMax: timeoutMs,
        signal,
      });
    } catch (error) {
      throw this.#connectionError(error);
    }
  }

  async *#bodyOf(response: IncomingMessage): AsyncGenerator<Uint8Array> {
    try {
      yield* response;
    } catch (error) {
      throw this.#connectionError(error);
    }
  }

  /** Empty if it is too large for a document. */
  async #smallBodyOf(response: IncomingMessage): Promise<Buffer> {
    return (await this.#wholeBodyOf(response, documentBytesMax)) ?? Buffer.alloc(0);
  }

  async #wholeBodyOf(response: IncomingMessage, bytesMax: number): Promise<Buffer | undefined> {
    const fragments: Uint8Array[] = [];
    let bytes = 0;
    for await (const fragment of this.#bodyOf(response)) {
      bytes += fragment.length;
      if (bytes > bytesMax) return undefined;
      fragments.push(fragment);
    }
    return Buffer.concat(fragments);
  }

  #responseError(response: IncomingMessage, body: Buffer): QuorumError {
    const document = documentIn(body);
    const { statusCode: status = 0, statusMessage, headers } = response;
    const code = textOf(document, "Code");
    const cause = new S3Refusal({ status, code, headers, text: body.toString("utf8", 0, refusalBytesMax) });
    // Google has the reason in the details, beside a message such as "Invalid argument."
    const explanation = `${textOf(document, "Message")} ${textOf(document, "Details")}`.trim();
    const reason = code === "" ? `${status} ${statusMessage}` : `${code}: ${explanation}`;
    const advice = cause.isOfToken ? " (run it again with a new AWS_SESSION_TOKEN and its key)" : "";
    const message = `${this.#options.endpoint.origin} answered ${reason}${advice}`;
    return new QuorumError({ code: cause.errorCode, message, cause });
  }

  #connectionError(cause: unknown): QuorumError {
    const { endpoint, proxy } = this.#options;
    const message = `cannot reach ${endpoint.origin}${proxy ? " through its proxy" : ""}: ${QuorumError.from(cause).message || "the connection failed"}`;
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
  return parent?.children.filter((child) => isElement(child, name)) ?? [];
}

export function textOf(parent: XmlElement | undefined, name: string): string {
  return parent?.children.find((child) => isElement(child, name))?.text ?? "";
}

function isElement(node: unknown, name: string): node is XmlElement {
  return node instanceof XmlElement && node.name === name;
}

/** Node.js sends each character of a header as one byte. */
function asBytes(headers: OutgoingHttpHeaders = {}): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, Buffer.from(String(value)).toString("latin1")]),
  );
}

function headersOf(response: IncomingMessage): S3Stream["headers"] {
  // Only `set-cookie` can be a list.
  return response.headers as S3Stream["headers"];
}
