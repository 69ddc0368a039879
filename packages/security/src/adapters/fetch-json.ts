import { isRecord, QuorumError } from "@quorumfs/core";
import { HttpClient, proxyFor, readSmallStream } from "@quorumfs/platform";

/** Somebody is waiting for a login, and the caller's own timeout is about ten seconds. */
const timeoutMs = 4000;
/** The largest providers have 30 KiB of keys. */
const bytesMax = 1024 * 1024;

/**
 * Like `fetch`, whose errors `openid-client` expects, but through the proxy that the environment names. Follows no
 * redirect, which could lead away from TLS.
 */
export async function fetchFromIssuer(address: string, options: RequestInit = {}): Promise<Response> {
  const signal = options.signal ?? AbortSignal.timeout(timeoutMs);
  // Requests are rare, so no connection is kept.
  using client = new HttpClient({ tunnelTimeoutMs: timeoutMs });
  try {
    const url = new URL(address);
    const request = new Request(url, options);
    const response = await client.send(url, {
      proxy: proxyFor(url, process.env),
      method: request.method,
      headers: { "user-agent": "quorumfs", ...Object.fromEntries(request.headers) },
      body: request.body ? await request.bytes() : undefined,
      signal,
    });
    const body = await readSmallStream(response, { name: "the answer", bytesMax });
    const headers = Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]);
    return new Response(body.length > 0 ? body : null, { status: response.statusCode ?? 0, headers });
  } catch (cause) {
    throw signal.aborted ? signal.reason : new TypeError("the request failed", { cause });
  }
}

/** Gets a JSON object. @throws QuorumError `unavailable` */
export async function fetchJson(url: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    const response = await fetchFromIssuer(url);
    if (!response.ok) throw new Error(`the answer has status ${response.status}`);
    const value: unknown = await response.json();
    if (isRecord(value)) return value;
    throw new Error("the answer is not a JSON object");
  } catch (cause) {
    throw new QuorumError({ code: "unavailable", message: `cannot get ${url}: ${reasonOf(cause)}`, cause });
  }
}

/** `fetchFromIssuer` only says that it has failed, and has the reason in its cause. */
export function reasonOf(thrown: unknown): string {
  const { message, cause } = thrown instanceof Error ? thrown : new Error(String(thrown));
  return cause instanceof Error ? `${message} (${cause.message})` : message;
}
