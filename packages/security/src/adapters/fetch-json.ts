import { isRecord, QuorumError } from "@quorumfs/core";
import type { Dispatcher } from "undici";

/** Somebody is waiting for a login, and the caller's own timeout is about ten seconds. */
const timeoutMs = 4000;
/** The largest providers have 30 KiB of keys. */
const bytesMax = 1024 * 1024;

let proxyAgent: Dispatcher | undefined;

export function isOnThisMachine(url: string): boolean {
  return /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(new URL(url).hostname);
}

/** Like `fetch`, but follows `HTTPS_PROXY` and `NO_PROXY`. As in MinIO, this machine is always reached directly. */
export async function fetchFromIssuer(url: string, options: RequestInit): Promise<Response> {
  const httpsProxy = process.env["https_proxy"] || process.env["HTTPS_PROXY"];
  if (!httpsProxy || isOnThisMachine(url)) return fetch(url, options);
  const { default: undici } = await import("undici");
  proxyAgent ??= new undici.EnvHttpProxyAgent({
    httpProxy: "",
    httpsProxy: httpsProxy.includes("://") ? httpsProxy : `http://${httpsProxy}`,
  });
  // An agent fits only the `fetch` of its own release, whose classes are not the global ones.
  const answer = await undici.fetch(url, { ...(options as object), dispatcher: proxyAgent });
  return new Response(answer.body as ReadableStream | null, { status: answer.status, headers: [...answer.headers] });
}

/** Gets a JSON object. Follows no redirect, which could lead away from TLS. @throws QuorumError `unavailable` */
export async function fetchJson(url: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    const response = await fetchFromIssuer(url, { redirect: "error", signal: AbortSignal.timeout(timeoutMs) });
    const pieces: Uint8Array[] = [];
    let bytes = 0;
    for await (const piece of (response.body ?? []) as AsyncIterable<Uint8Array>) {
      if ((bytes += piece.length) > bytesMax) throw new Error("the answer is too large");
      pieces.push(piece);
    }
    if (!response.ok) throw new Error(`the answer has status ${response.status}`);
    const value: unknown = JSON.parse(Buffer.concat(pieces).toString());
    if (isRecord(value)) return value;
    throw new Error("the answer is not a JSON object");
  } catch (cause) {
    throw new QuorumError({ code: "unavailable", message: `cannot get ${url}: ${reasonOf(cause)}`, cause });
  }
}

/** `fetch` only says that it has failed, and has the reason in its cause. */
export function reasonOf(thrown: unknown): string {
  const { message, cause } = thrown instanceof Error ? thrown : new Error(String(thrown));
  return cause instanceof Error ? `${message} (${cause.message})` : message;
}
