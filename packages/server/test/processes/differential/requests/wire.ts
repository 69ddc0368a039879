/** Sends a request in a given manner. */
import { type Agent, type IncomingHttpHeaders, request as httpRequest } from "node:http";
import { buffer } from "node:stream/consumers";
import { host } from "../stores.js";
import { formOf, formType } from "./form.js";
import type { Headers, Manner } from "./manners.js";
import { escape, escapePath, type Pairs, sign } from "./signing.js";

/** Only headers have this name. All connections go to loopback. */
export const domain = "s3.test";

export interface Request {
  readonly method: string;
  readonly bucket?: string | undefined;
  readonly key?: string | undefined;
  readonly query?: Headers | undefined;
  readonly headers?: Headers | undefined;
  readonly body?: Buffer | undefined;
  /** Makes the body the file of a form. */
  readonly fields?: Headers | undefined;
  readonly manner?: Manner | undefined;
}

export interface Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

const unescaping = (pattern: RegExp) => (text: string) => text.replaceAll(pattern, decodeURIComponent);
/** Each changes a path that is escaped as the signature has it. */
const escapings = {
  "lower case": (path: string) => path.replaceAll(/%../g, (code) => code.toLowerCase()),
  "only what URLs must": unescaping(/%(2[146-9A-C]|3[ABD]|40)/g),
  "plain UTF-8": unescaping(/(%[89A-F].)+/g),
  "slashes too": (path: string) => path.replaceAll("/", "%2F"),
};

export function send(request: Request, { port, agent }: { port: number; agent: Agent }): Promise<Response> {
  if (request.fields) {
    const { bucket, fields, body: content, manner } = request;
    const body = formOf({ bucket, fields: pairsOf(fields), content }, manner);
    const plain = { headers: { "content-type": formType }, body, manner: { ...manner, signature: "none", signed: {} } };
    return send({ ...request, ...plain, fields: undefined }, { port, agent });
  }
  const { method, bucket, key, body = Buffer.alloc(0), manner = {} } = request;
  const isInHost = manner.address === "bucket in host" && bucket !== undefined;
  const authority = `${isInHost ? `${bucket}.` : ""}${domain}:${port}`;
  const hasSlash = key !== undefined || manner.address === "slash after bucket";
  const start = isInHost || bucket === undefined ? "/" : `/${bucket}${hasSlash ? "/" : ""}`;
  const path = start + (escapings[manner.escaping] ?? String)(escapePath(key ?? ""));
  const headers = pairsOf({ host: authority, ...manner.signed, ...request.headers });
  const message = { method, path: start + (key ?? ""), query: pairsOf(request.query), headers, body };
  const signed = sign(message, manner, (isInHost ? `/${bucket}` : "") + path);
  const query = signed.query.map(([name, value]) => `${name}=${escape(value)}`).join("&");
  // Browsers and Java write a space as a plus, and a parameter without a value without its equals sign.
  const sentQuery =
    manner.escaping === "only what URLs must" ? query.replaceAll("%20", "+").replaceAll(/=(?=&|$)/g, "") : query;
  const target = (manner.address === "whole URL" ? `http://${authority}` : "") + path + (query && `?${sentQuery}`);
  const added = {
    ...manner.added,
    // A proxy does not replace a signature.
    ...(signed.headers.some(([name]) => name === "authorization") && { authorization: undefined }),
    ...(/^(PUT|POST)$/.test(method) && framingOf(signed.body, manner)),
  };
  const sent = [...signed.headers.filter(([name]) => added[name] === undefined), ...pairsOf(added)];
  const options = { host, port, agent, method, path: latin1Of(target), headers: sent.flat().map(latin1Of) };
  return exchange(options, signed.body, added["expect"] !== undefined);
}

function framingOf({ length }: Buffer, { transfer }: Manner): Headers {
  if (transfer === "chunked" && length > 0) return { "transfer-encoding": "chunked" };
  return { "content-length": `${length}`, expect: transfer && length > 0 ? "100-continue" : undefined };
}

async function exchange(options, body: Buffer, waits: boolean): Promise<Response> {
  const request = httpRequest(options);
  // Otherwise Node.js sends a head that has `Expect` as UTF-8.
  request.on("socket", (socket) => socket.setDefaultEncoding("latin1"));
  const answered = Promise.withResolvers();
  // A store that has refused a request may close the connection while the body is still being sent.
  request.on("response", answered.resolve).on("error", answered.reject);
  if (waits) request.on("continue", () => request.end(body));
  else request.end(body);
  const response = await answered.promise;
  // After a refusal, the store may not have read the body, so the connection is of no further use.
  const { socket } = response;
  const received = await buffer(response);
  if (body.length > 0 && response.statusCode >= 300) socket.destroy();
  return { status: response.statusCode, headers: response.headers, body: received };
}

function pairsOf(values: Headers = {}): Pairs {
  return Object.entries(values).flatMap(([name, all = []]) => [all].flat().map((value) => [name, value] as const));
}

/** Node.js sends each character of a request's head as one byte. */
function latin1Of(text: string): string {
  return Buffer.from(text).toString("latin1");
}
