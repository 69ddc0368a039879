import { isRecord, QuorumError } from "@quorumfs/core";

/** Somebody is waiting for a login, and the caller's own timeout is about ten seconds. */
const timeoutMs = 4000;
/** The largest providers have 30 KiB of keys. */
const bytesMax = 1024 * 1024;

/** Gets a JSON object. Follows no redirect, which could lead away from TLS. @throws QuorumError `unavailable` */
export async function fetchJson(url: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    const response = await fetch(url, { redirect: "error", signal: AbortSignal.timeout(timeoutMs) });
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
