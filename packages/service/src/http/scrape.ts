/**
 * Answers a scrape of `/metrics`, for every process. Only programs on this machine and holders of an access key learn
 * the buckets' names; all others get the sums over all buckets.
 *
 * The key comes as Basic authentication, because Prometheus can send only fixed credentials.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { type KeyPair, QuorumError } from "@quorumfs/core";
import { withoutBucketNames } from "../metrics/bucket-names.js";
import { claimedClientsOf, isDirectFromLoopback } from "./own-host.js";
import { isEncrypted } from "./plaintext.js";
import { sendError } from "./replies.js";

export interface Scraper {
  /** Undefined if it has sent no credential. */
  readonly key: KeyPair | undefined;
  /** Its IP address. */
  readonly peer: string;
  /** If it is a proxy: the clients that it forwards for. */
  readonly claimedAddresses?: readonly string[];
  readonly isEncrypted: boolean;
}

/** `unchecked`: the scraper has sent no key, or this process has none to compare it with. */
export type ScraperVerdict = "admitted" | "wrong key" | "lacks right" | "unchecked";

export type ScraperCheck = (scraper: Scraper) => ScraperVerdict;

const refusals = {
  "wrong key": [401, "the access key or its secret is wrong, or the key was disabled, revoked or has expired"],
  "lacks right": [403, "this access key needs the right observe, or the action admin:Prometheus"],
  unchecked: [401, "this process has no access keys to check, as in a cluster without TLS; scrape without a key"],
} as const;

/** @param check needed only by a process whose metrics name buckets */
export function answerScrape(
  request: IncomingMessage,
  response: ServerResponse,
  { page, check }: { readonly page: string; readonly check?: ScraperCheck | undefined },
): void {
  const { headers, socket } = request;
  const key = headers.authorization === undefined ? undefined : keyIn(headers.authorization);
  const origin = { peer: socket.remoteAddress ?? "", claimedAddresses: claimedClientsOf(request) };
  const verdict = check?.({ key, ...origin, isEncrypted: isEncrypted(request) }) ?? "unchecked";
  if (verdict === "wrong key" || verdict === "lacks right") return refuse(response, verdict);
  const shown = verdict === "admitted" || isDirectFromLoopback(request) ? page : withoutBucketNames(page);
  // A scraper that sends a key expects the whole page, and would not notice a smaller one.
  if (key && shown !== page) return refuse(response, "unchecked");
  response.writeHead(200, { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" });
  response.end(shown);
}

/** Any other kind of credential gives an empty pair, which matches no key. */
function keyIn(authorization: string): KeyPair {
  const [, encoded = ""] = /^Basic +(\S+)$/i.exec(authorization) ?? [];
  const [accessKey = "", ...secret] = Buffer.from(encoded, "base64").toString().split(":");
  return { accessKey, secretKey: secret.join(":") };
}

function refuse(response: ServerResponse, verdict: keyof typeof refusals): void {
  const [status, message] = refusals[verdict];
  if (status === 401) response.setHeader("WWW-Authenticate", 'Basic realm="QuorumFS metrics", charset="UTF-8"');
  sendError(response, new QuorumError({ code: "permission_denied", message }), status);
}
