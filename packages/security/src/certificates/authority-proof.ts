/**
 * Lets a client that has only an access key verify that a server belongs to its cluster. Both sides prove that they
 * know the secret, and bind the proof to the certificate authority that they see. A man in the middle would have to
 * present a different authority.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { type AccessCredential, denied, type Network, type SigningKey } from "@quorumfs/core";
import { type ProveAuthorityRequest, type ProveAuthorityResponse, TrustServiceService } from "@quorumfs/proto";
import { fetchAuthorities } from "../adapters/fetch-authorities.js";
import { checkSkew } from "../credentials/clock-skew.js";
import { dayKeyOf, dayOf, signingKeyFor } from "../credentials/day-keys.js";
import { firstAnswer, knownAuthority, type NetworkFor, withSuperNode } from "./enrol.js";
import { fingerprintOf } from "./key-pair.js";

const timeoutMs = 10_000;

export interface ProvedAuthority {
  /** PEM */
  readonly authority: string;
  readonly clusterId: string;
}

/**
 * @throws QuorumError `unavailable`; `permission_denied` if the key is wrong, or if the server does not know it and so
 *   may be an impostor
 */
export async function proveAuthority(options: {
  readonly address: string;
  readonly pair: SigningKey;
  readonly wallMs: number;
  readonly networkFor: NetworkFor;
}): Promise<ProvedAuthority> {
  const { address, pair, wallMs, networkFor } = options;
  const [authority] = await firstAnswer(address.split(","), fetchAuthorities);
  if (authority === undefined)
    throw denied(`${address} presents no certificate authority, so its cluster cannot be identified`);
  const fingerprint = fingerprintOf(authority);
  const atSeconds = Math.floor(wallMs / 1000);
  const dayKey = dayKeyOf(pair.secretKey, dayOf(wallMs));
  const proof = proofOf(dayKey, "client", fingerprint, atSeconds);
  const network: Network = networkFor(knownAuthority(authority));
  const request = { accessKey: pair.accessKey, atSeconds, proof, sessionToken: pair.sessionToken };
  const response = await withSuperNode({ address, network }, (channel) =>
    channel.unary(TrustServiceService.proveAuthority, request, { timeoutMs }),
  );
  if (isEqualProof(response.proof, proofOf(dayKey, "server", fingerprint, atSeconds))) {
    return { authority, clusterId: response.clusterId };
  }
  throw denied(`${address} does not know this access key, so it may not be the cluster that it says it is`);
}

/** The server's side of {@link proveAuthority}. @throws QuorumError `permission_denied` */
export function answerProof(
  { accessKey, atSeconds, proof }: ProveAuthorityRequest,
  server: {
    readonly find: (accessKey: string) => AccessCredential | undefined;
    /** Called once the proof has held, and may still refuse. */
    readonly admit?: (credential: AccessCredential) => void;
    readonly fingerprint: Uint8Array;
    readonly clusterId: string;
    readonly wallMs: number;
  },
): ProveAuthorityResponse {
  const { find, fingerprint, clusterId, wallMs } = server;
  checkSkew(atSeconds, { wallMs });
  const credential = find(accessKey);
  const dayKey = credential && signingKeyFor(credential, dayOf(atSeconds * 1000));
  if (!dayKey || !isEqualProof(proof, proofOf(dayKey, "client", fingerprint, atSeconds))) {
    throw denied("the access key or its secret is wrong, or the key was disabled, revoked or has expired");
  }
  server.admit?.(credential);
  return { proof: proofOf(dayKey, "server", fingerprint, atSeconds), clusterId };
}

function proofOf(dayKey: Uint8Array, side: "client" | "server", fingerprint: Uint8Array, seconds: number): Buffer {
  return createHmac("sha256", dayKey).update(`quorumfs-authority\n${side}\n${seconds}\n`).update(fingerprint).digest();
}

function isEqualProof(actual: Uint8Array, expected: Buffer): boolean {
  return actual.length === expected.length && timingSafeEqual(actual, expected);
}
