import {
  type Channel,
  type Log,
  type Network,
  noop,
  type OwnCertificate,
  pause,
  QuorumError,
  type TlsSource,
} from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { NodeKind, type ShareAuthorityResponse, TrustServiceService } from "@quorumfs/proto";
import { LeaderChannel } from "@quorumfs/rpc";
import { fetchAuthorities } from "../adapters/fetch-authorities.js";
import type { IssuedCertificate, StoredCertificate } from "./certificate-keeper.js";
import { parseJoin, readJoinToken } from "./join-token.js";
import { fingerprintOf, newCertificateKeys } from "./key-pair.js";

const timeoutMs = 10_000;
const retryMs = 500;
const warnEveryMs = 30_000;

/** Creates a network that trusts the given authority. */
export type NetworkFor = (tls: TlsSource) => Network;

export interface EnrolOptions {
  /** `TOKEN@HOST:PORT,...` */
  readonly join: string;
  readonly kind: "datanode" | "gateway";
  /** DNS names and IP addresses for clients that check them. */
  readonly hosts: readonly string[];
  /** For a gateway: its host name and address. The key of a former gateway with the same value is disabled. */
  readonly place?: string | undefined;
  /** For a gateway that is locked out: the id in its certificate. It has one to start with, so it tries only once. */
  readonly displacedId?: string | undefined;
  readonly networkFor: NetworkFor;
  readonly log: Log;
}

/**
 * Gets a node's first certificate from the SuperNode. The token pins the cluster's authority, so nobody can impersonate
 * the SuperNode.
 *
 * @throws QuorumError `unavailable` if no SuperNode answers before the token expires; `permission_denied` if the token
 *   has expired or is for another cluster
 */
export async function enrol(options: EnrolOptions): Promise<StoredCertificate> {
  const { join, kind, hosts, place, displacedId, log } = options;
  const { privateKey, publicKey } = newCertificateKeys();
  const nodeKind = kind === "datanode" ? NodeKind.NODE_KIND_DATANODE : NodeKind.NODE_KIND_GATEWAY;
  const request = { publicKey, hosts: [...hosts], kind: nodeKind, place, displacedId };
  const issued = await callWithToken(options, (channel, joinToken) =>
    channel.unary(TrustServiceService.issueCertificate, { ...request, joinToken }, { timeoutMs }),
  );
  log.info("tls.enrolled", { supernode: parseJoin(join).address, kind });
  return { ...issued, privateKey };
}

/** Gets the cluster's authority with its private key, for a new SuperNode. @throws QuorumError as {@link enrol} */
export function fetchSharedAuthority(options: TokenOptions): Promise<ShareAuthorityResponse> {
  return callWithToken(options, (channel, joinToken) =>
    channel.unary(TrustServiceService.shareAuthority, { joinToken }, { timeoutMs }),
  );
}

type TokenOptions = Pick<EnrolOptions, "join" | "displacedId" | "networkFor" | "log">;

/** Calls the SuperNodes that the token names, and repeats the call until one answers or the token has expired. */
async function callWithToken<Result>(
  { join, displacedId, networkFor, log }: TokenOptions,
  call: (channel: Channel, token: string) => Promise<Result>,
): Promise<Result> {
  const clock = systemClock();
  const { token, address } = parseJoin(join);
  const { fingerprint, expiresAtMs } = readJoinToken(token);
  let warnedAtMs = -Infinity;
  for (;;) {
    try {
      const network = networkFor(knownAuthority(await fetchPinnedAuthority(address.split(","), fingerprint)));
      return await withSuperNode({ address, network }, (channel) => call(channel, token));
    } catch (thrown) {
      const { code, message: reason } = QuorumError.from(thrown);
      const isTemporary = code === "unavailable" || code === "unknown_outcome";
      if (!isTemporary || displacedId !== undefined || clock.wallMs() >= expiresAtMs) throw thrown;
      if (clock.nowMs() - warnedAtMs >= warnEveryMs) {
        log.warn("tls.enrolment-delayed", { reason });
        warnedAtMs = clock.nowMs();
      }
    }
    await pause(clock, retryMs);
  }
}

/** The authority with this fingerprint, from whichever SuperNode presents it first. */
function fetchPinnedAuthority(addresses: readonly string[], fingerprint: Uint8Array): Promise<string> {
  return firstAnswer(addresses, async (address) => {
    const authority = (await fetchAuthorities(address)).find((pem) => fingerprintOf(pem).equals(fingerprint));
    if (authority !== undefined) return authority;
    const message = `${address} does not belong to the cluster that the join token is for`;
    throw new QuorumError({ code: "permission_denied", message });
  });
}

/**
 * Sends a request to all addresses at once, and returns the first successful response.
 *
 * @throws QuorumError if all fail; a refusal takes precedence over `unavailable`, since it is more informative
 */
export async function firstAnswer<Answer>(
  addresses: readonly string[],
  request: (address: string) => Promise<Answer>,
): Promise<Answer> {
  const attempts = addresses.map(request);
  try {
    return await Promise.any(attempts);
  } catch {
    const errors = await Promise.all(
      attempts.map((attempt) => attempt.then(noop, (thrown) => QuorumError.from(thrown))),
    );
    throw errors.find((error) => error?.code !== "unavailable") ?? QuorumError.from(errors[0]);
  }
}

/** Requests a replacement for the certificate that the network presents. */
export function renewCertificate(options: {
  readonly address: string;
  readonly network: Network;
  readonly hosts: readonly string[];
  readonly place?: string | undefined;
  readonly publicKey: Uint8Array;
}): Promise<IssuedCertificate> {
  const { publicKey, hosts, place } = options;
  // An empty token asks for a renewal. The kind of node then comes from the current certificate.
  const request = { joinToken: "", publicKey, hosts: [...hosts], kind: NodeKind.NODE_KIND_UNSPECIFIED, place };
  return withSuperNode(options, (channel) =>
    channel.unary(TrustServiceService.issueCertificate, request, { timeoutMs }),
  );
}

/** A fixed TLS source, for a process that only makes calls. */
export function knownAuthority(authority: string, own?: OwnCertificate): TlsSource {
  return { authority, own, onChange: () => () => undefined };
}

/** Runs `work` on a channel to the leader. `address` may name several SuperNodes, separated by commas. */
export async function withSuperNode<Result>(
  { address, network }: { readonly address: string; readonly network: Network },
  work: (channel: Channel) => Promise<Result>,
): Promise<Result> {
  const connection = {
    purpose: "control",
    identity: new Map<string, string>(),
    server: { role: "supernode" },
  } as const;
  const channel = new LeaderChannel({ addresses: address.split(","), connection, network, clock: systemClock() });
  try {
    return await work(channel);
  } finally {
    channel.close();
  }
}
