/**
 * A join token admits a new node to a cluster. It is `qfs1-` followed by, in base64url: the expiry time, a MAC that
 * only the cluster can compute, and the fingerprint of the cluster's authority, which lets the node verify that it has
 * reached the right cluster. Servers do not have to store tokens.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { invalidArgument, parseEndpoint, QuorumError } from "@quorumfs/core";

const prefix = "qfs1-";
const codeBytes = 16;
const fingerprintBytes = 32;
const at = { code: 4, fingerprint: 4 + codeBytes, end: 4 + codeBytes + fingerprintBytes } as const;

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
  /** Secret. */
  readonly privateKey: string;
  readonly fingerprint: Uint8Array;
}

/** @param expiresAtMs rounded up to seconds */
export function makeJoinToken(authority: TokenAuthority, expiresAtMs: number): string {
  const bytes = Buffer.alloc(at.end);
  bytes.writeUInt32BE(Math.ceil(expiresAtMs / 1000));
  bytes.set(codeOf(authority, bytes.subarray(0, at.code)), at.code);
  bytes.set(authority.fingerprint, at.fingerprint);
  return prefix + bytes.toString("base64url");
}

/**
 * Reads a token's expiry and fingerprint without verifying it.
 *
 * @throws QuorumError `invalid_argument`
 */
export function readJoinToken(token: string): JoinToken {
  const bytes = decode(token);
  return { expiresAtMs: bytes.readUInt32BE() * 1000, fingerprint: bytes.subarray(at.fingerprint) };
}

/** @throws QuorumError `permission_denied`; `invalid_argument` if the token is malformed */
export function checkJoinToken(authority: TokenAuthority, token: string, wallMs: number): void {
  const bytes = decode(token);
  const command = authority.kind === "supernode" ? "`quorumfs supernode token`" : "`quorumfs token`";
  const expected = codeOf(authority, bytes.subarray(0, at.code));
  if (!timingSafeEqual(expected, bytes.subarray(at.code, at.fingerprint))) {
    throw denied(`the join token is of another cluster, or for another kind of node; ${command} makes the right one`);
  }
  if (wallMs >= bytes.readUInt32BE() * 1000) {
    throw denied(`the join token has expired; ${command} makes a new one`);
  }
}

/**
 * Splits `TOKEN@HOST:PORT`. Several addresses may follow the token, separated by commas.
 *
 * @throws QuorumError `invalid_argument`, without the token
 */
export function parseJoin(text: string): { readonly token: string; readonly address: string } {
  const sign = text.indexOf("@");
  if (sign <= 0) throw invalidArgument("a join token is written as TOKEN@HOST:PORT, with the address of the SuperNode");
  const token = text.slice(0, sign);
  decode(token);
  return {
    token,
    address: text
      .slice(sign + 1)
      .split(",")
      .map(parseEndpoint)
      .join(","),
  };
}

function codeOf({ privateKey, kind }: TokenAuthority, expiry: Uint8Array): Buffer {
  return createHmac("sha256", privateKey)
    .update(kind === "supernode" ? "quorumfs supernode token\n" : "quorumfs join token\n")
    .update(expiry)
    .digest()
    .subarray(0, codeBytes);
}

function decode(token: string): Buffer {
  const bytes = Buffer.from(token.startsWith(prefix) ? token.slice(prefix.length) : "", "base64url");
  if (bytes.length === at.end) return bytes;
  throw invalidArgument("the join token is incomplete or mistyped; copy it as a whole");
}

function denied(message: string): QuorumError {
  return new QuorumError({ code: "permission_denied", message });
}
