/**
 * How machines ask each other whether there is a cluster. There are no certificates before there is one, so this is
 * plain HTTP. The answer is signed with the secret, together with the caller's challenge, so it cannot be replayed.
 */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { get, type IncomingMessage } from "node:http";
import { readSmallStream } from "@quorumfs/platform";
import type { ClusterSecret } from "@quorumfs/security";
import { type HttpHandler, Query, sendJson } from "@quorumfs/service/http";
import { addressAt, type Peer } from "../config.js";
import type { PeerAnswer, PeerState } from "../founding.js";

export const handshakePath = "/peer";

const timeoutMs = 3000;
/** Enough for a thousand peers with long names. */
const answerBytesMax = 512 * 1024;

export function handshakeRoute(secret: ClusterSecret, state: () => PeerState): HttpHandler {
  return (_request, response, url) => {
    const text = JSON.stringify(state());
    sendJson(response, { state: text, signature: secret.sign("peer", new Query(url).required("challenge"), text) });
  };
}

/** Never rejects. */
export async function askPeer(peer: Peer, secret: ClusterSecret): Promise<PeerAnswer> {
  const address = addressAt(peer);
  const challenge = randomBytes(16).toString("hex");
  let body: string;
  try {
    body = await fetchText(`http://${addressAt(peer, "server")}${handshakePath}?challenge=${challenge}`);
  } catch {
    return { address, failure: `does not answer at ${addressAt(peer, "server")}` };
  }
  const state = verifyAnswer(body, (text) => secret.sign("peer", challenge, text));
  if (!state) return { address, failure: "has another secret" };
  // Two names may lead to one machine, which must not answer for both.
  return state.address === address ? state : { address, failure: `is answered by ${state.address}` };
}

export async function fetchText(url: string): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(url, { agent: false, signal: AbortSignal.timeout(timeoutMs) }, resolve).on("error", reject);
  });
  const body = await readSmallStream(response, { name: url, bytesMax: answerBytesMax });
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
  return body.toString("utf8");
}

function verifyAnswer(body: string, sign: (text: string) => string): PeerState | undefined {
  try {
    const { state, signature } = JSON.parse(body) as { state: string; signature: string };
    return timingSafeEqual(Buffer.from(signature), Buffer.from(sign(state)))
      ? (JSON.parse(state) as PeerState)
      : undefined;
  } catch {
    return undefined;
  }
}
