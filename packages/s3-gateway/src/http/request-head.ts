/** The request line and headers, parsed once: raw for signature checks, and decoded for everything else. */
import type { IncomingMessage } from "node:http";
import { S3Error } from "../s3-error.js";

export interface RequestHead {
  readonly method: string;
  /** The part before the `?`, still percent-encoded. Never normalised: `/b/a//c` and `/b/./a` are distinct keys. */
  readonly path: string;
  /** Decoded, in request order. */
  readonly query: readonly (readonly [name: string, value: string])[];
  /** The part after the `?`, as it was sent. */
  readonly rawQuery: string;
  /** Names in lower case; values in Latin-1, one character for each byte, as Node.js provides them. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Alternating names and values, as received. Signatures distinguish `a: 1` plus `a: 2` from `a: 1, 2`. */
  readonly rawHeaders: readonly string[];
}

/**
 * A client that takes the gateway for a proxy puts the whole URL into the request line. Its host then replaces the header
 * `Host`: RFC 9112, section 3.2.2.
 */
export function toOriginForm(request: Pick<IncomingMessage, "url" | "headers">): void {
  if (request.url?.startsWith("/")) return;
  const [, host, rest] = /^https?:\/\/([^/?@]+)(?=[/?]|$)\/?(.*)$/i.exec(request.url ?? "") ?? [];
  if (host === undefined) return;
  request.url = `/${rest}`;
  request.headers.host = host;
}

/** @param parsesQuery false if the query belongs to a web page, and so need not be valid */
export function requestHeadOf(
  { method = "", url = "", headers, rawHeaders }: IncomingMessage,
  parsesQuery = true,
): RequestHead {
  const mark = url.indexOf("?");
  const path = mark < 0 ? url : url.slice(0, mark);
  const rawQuery = mark < 0 ? "" : url.slice(mark + 1);
  const query = rawQuery === "" || !parsesQuery ? noQuery : queryOf(rawQuery);
  // Node.js gives a list only for set-cookie, which no client sends, so all values are strings.
  return {
    method,
    path,
    query,
    rawQuery,
    headers: headers as Readonly<Record<string, string | undefined>>,
    rawHeaders,
  };
}

const noQuery: RequestHead["query"] = [];

function queryOf(text: string): RequestHead["query"] {
  return text
    .split("&")
    .filter((pair) => pair !== "")
    .map((pair) => {
      const equals = pair.indexOf("=");
      return equals < 0 ? [decode(pair), ""] : [decode(pair.slice(0, equals)), decode(pair.slice(equals + 1))];
    });
}

/** The first value of a parameter; undefined if absent. `?acl` has the value "". */
export function parameterOf({ query }: Pick<RequestHead, "query">, name: string): string | undefined {
  return query.find(([key]) => key === name)?.[1];
}

function decode(text: string): string {
  return decodePercent(text.includes("+") ? text.replaceAll("+", " ") : text);
}

/** @throws S3Error `InvalidURI`: not UTF-8 */
export function decodePercent(text: string): string {
  if (!text.includes("%")) return text;
  try {
    return decodeURIComponent(text);
  } catch (cause) {
    throw new S3Error("InvalidURI", "The request URI is not valid percent-encoded UTF-8.", { cause });
  }
}
