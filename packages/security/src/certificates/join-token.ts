/**
 * A join token admits a new node to a cluster. It is `qfs1-` followed by, in base64url: the expiry time, a MAC that
 * only the cluster can compute, and the fingerprint of the cluster's authority, which lets the node verify that it has
 * reached the right cluster. Servers do not have to store tokens.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { denied, invalidArgument, parseEndpoint } from "@quorumfs/core";

const prefix = "qfs1-";
const macBytes = 16;
const fingerprintBytes = 32;
const offsets = { mac: 4, fingerprint: 4 + macBytes, end: 4 + macBytes + fingerprintBytes } as const;

export interface JoinToken {
  readonly expiresAtMs: number;
  readonly fingerprint: Uint8Array;
}

/**
 * A SuperNode receives the authority's private key, so it needs a different kind of token than DataNodes and gateways.
 */
export type TokenKind = "node" | "supernode";

export interface TokenAuthority {
  /** Default: `node`. */
  readonly kind?: TokenKind;
  /** The authority's private key, which is also the key of the MAC. */
  readonly privateKey: string;
  readonly fingerprint: Uint8Array;
  /** All tokens end when this changes. Default: empty. */
  readonly epoch?: string;
}

/** @param expiresAtMs rounded up to seconds */
export function makeJoinToken(authority: TokenAuthority, expiresAtMs: number): string {
  const bytes = Buffer.alloc(offsets.end);
  bytes.writeUInt32BE(Math.ceil(expiresAtMs / 1000));
  bytes.set(macOf(authority, bytes.subarray(0, offsets.mac)), offsets.mac);
  bytes.set(authority.fingerprint, offsets.fingerprint);
  return prefix + bytes.toString("base64url");
}

/**
 * Reads a token's expiry and fingerprint without verifying it.
 *
 * @throws QuorumError `invalid_argument`
 */
export function readJoinToken(token: string): JoinToken {
  const bytes = decode(token);
  return { expiresAtMs: bytes.readUInt32BE() * 1000, fingerprint: bytes.subarray(offsets.fingerprint) };
}

/** @throws QuorumError `permission_denied`; `invalid_argument` if the token is malformed */
export function checkJoinToken(authority: TokenAuthority, token: string, wallMs: number): void {
  const bytes = decode(token);
  const command = authority.kind === "supernode" ? "`quorumfs supernode token`" : "`quorumfs token`";
  const expected = macOf(authority, bytes.subarray(0, offsets.mac));
  if (!timingSafeEqual(expected, bytes.subarray(offsets.mac, offsets.fingerprint))) {
    throw denied(
      `the join token is for another cluster or another kind of node, or was revoked; create the right one with ${command}`,
    );
  }
  if (wallMs >= bytes.readUInt32BE() * 1000) {
    throw denied(`the join token has expired; create a new one with ${command}`);
  }
}

/**
 * Splits `TOKEN@HOST:PORT`. Several addresses may follow the token, separated by commas.
 *
 * @throws QuorumError `invalid_argument`, without the token
 */
export function parseJoin(text: string): { readonly token: string; readonly address: string } {
  const separator = text.indexOf("@");
  if (separator <= 0)
    throw invalidArgument("a join token is written as TOKEN@HOST:PORT, with the address of the SuperNode");
  const token = text.slice(0, separator);
  decode(token);
  return {
    token,
    address: text
      .slice(separator + 1)
      .split(",")
      .map(parseEndpoint)
      .join(","),
  };
}

function macOf({ privateKey, kind, epoch = "" }: TokenAuthority, expiry: Uint8Array): Buffer {
  return createHmac("sha256", privateKey)
    .update(kind === "supernode" ? "quorumfs supernode token\n" : "quorumfs join token\n")
    .update(expiry)
    .update(epoch)
    .digest()
    .subarray(0, macBytes);
}

function decode(token: string): Buffer {
  const bytes = Buffer.from(token.startsWith(prefix) ? token.slice(prefix.length) : "", "base64url");
  if (bytes.length === offsets.end) return bytes;
  throw invalidArgument("the join token is incomplete or mistyped; copy the whole token");
}
