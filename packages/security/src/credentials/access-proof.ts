/**
 * A caller of the native protocol proves that it has an access key with this header, once per call or stream, and only
 * over TLS. The proof names the server, so a compromised node cannot replay it to another server.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { type AccessCredential, denied, type SigningKey } from "@quorumfs/core";
import { checkSkew, type ServerTime } from "./clock-skew.js";
import { dayKeyOf, dayOf, signingKeyFor } from "./day-keys.js";
import { sessionHeader } from "./session.js";

export const accessHeader = "quorumfs-access";

/** The format's version, the access key, the time in seconds since 1970, and the proof. */
const headerPattern = /^1 ([!-~]{3,128}) (\d{1,12}) ([0-9a-f]{64})$/;

/** @param server the identity in the server's verified certificate: `datanode/ID`, or `supernode` */
export function proveAccess(pair: SigningKey, server: string, wallMs: number): ReadonlyMap<string, string> {
  const seconds = Math.floor(wallMs / 1000);
  const proof = proofOf(dayKeyOf(pair.secretKey, dayOf(wallMs)), server, seconds);
  const headers = new Map([[accessHeader, `1 ${pair.accessKey} ${seconds} ${proof.toString("hex")}`]]);
  return pair.sessionToken === undefined ? headers : headers.set(sessionHeader, pair.sessionToken);
}

export interface AccessChecks extends ServerTime {
  readonly find: (accessKey: string) => AccessCredential | undefined;
  /** This server's identity, as in its certificate. */
  readonly server: string;
}

/**
 * @param text the header's value
 * @throws QuorumError `permission_denied`, with the same message for an unknown key and a wrong secret
 */
export function checkAccess(text: string, { find, server, ...time }: AccessChecks): AccessCredential {
  const [, accessKey = "", secondsText = "", proofHex = ""] = headerPattern.exec(text) ?? [];
  const seconds = Number(secondsText);
  // A malformed header has no time to check, and fails below like an unknown key.
  if (accessKey !== "") checkSkew(seconds, time);
  const credential = find(accessKey);
  const key = credential && signingKeyFor(credential, dayOf(seconds * 1000));
  if (credential && key && timingSafeEqual(proofOf(key, server, seconds), Buffer.from(proofHex, "hex")))
    return credential;
  throw denied("the access key or its secret is wrong, or the key was disabled, revoked or has expired");
}

function proofOf(dayKey: Uint8Array, server: string, seconds: number): Buffer {
  // An S3 region cannot contain line feeds, so nothing signed for S3 is a valid proof here.
  return createHmac("sha256", dayKey).update(`quorumfs-access\n${server}\n${seconds}`).digest();
}
