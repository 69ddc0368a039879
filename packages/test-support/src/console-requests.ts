/** Raw HTTP requests to a console, with full control over the headers. */
import { type IncomingMessage, request } from "node:http";
import { request as requestTls, type RequestOptions } from "node:https";
import { connect, type Socket } from "node:net";
import { brotliDecompressSync, gunzipSync } from "node:zlib";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly text: string;
  /** The parsed body, if it is JSON. */
  readonly json: unknown;
}

export interface AskOptions {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  /** With `https`: the CA to trust, as PEM. */
  readonly ca?: string;
  /** The loopback address to send from. */
  readonly localAddress?: string;
}

const ownPage = { "X-QuorumFS-Console": "1" };

/** Sends a request as the page does, with the header that changes require. */
export function ask(url: string, path: string, options: AskOptions = {}): Promise<Answer> {
  return askRaw(url, path, { ...options, headers: { ...ownPage, ...options.headers } });
}

export function askJson(url: string, path: string, method: string, body: unknown): Promise<Answer> {
  return ask(url, path, { method, headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
}

/** Sends a request with only the given headers. */
export function askRaw(url: string, path: string, options: AskOptions = {}): Promise<Answer> {
  const { hostname, port, protocol } = new URL(url);
  const { method = "GET", headers = {}, body, ca, localAddress } = options;
  const how: RequestOptions = { hostname, port, path, method, headers: { ...headers }, agent: false, ca, localAddress };
  return new Promise((resolve, reject) => {
    const asked = (protocol === "https:" ? requestTls : request)(how, (response) => {
      const fragments: Buffer[] = [];
      response.on("data", (fragment: Buffer) => fragments.push(fragment));
      response.on("error", reject);
      response.on("end", () => {
        const text = decoded(Buffer.concat(fragments), response.headers["content-encoding"]).toString("utf8");
        const isJson = response.headers["content-type"]?.startsWith("application/json") === true;
        const json: unknown = isJson && text !== "" && method !== "HEAD" ? JSON.parse(text) : undefined;
        resolve({ status: response.statusCode ?? 0, headers: response.headers, text, json });
      });
    });
    asked.on("error", reject);
    asked.end(body);
  });
}

function decoded(body: Buffer, encoding: string | undefined): Buffer {
  if (encoding === "gzip") return gunzipSync(body);
  return encoding === "br" ? brotliDecompressSync(body) : body;
}

/** Opens a raw TCP connection. */
export function openSocket(url: string): Promise<Socket> {
  const { hostname, port } = new URL(url);
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port), hostname, () => resolve(socket));
    socket.once("error", reject);
  });
}
