import {
  type Channel,
  type Log,
  type Network,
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
/** Long enough for a busy SuperNode or one that is starting, short enough for a person who mistyped the address. */
const retryForMs = 30_000;

/** Creates a network that trusts the given authority. */
export type NetworkFor = (tls: TlsSource) => Network;

export interface EnrolOptions {
  /** `TOKEN@HOST:PORT` */
  readonly join: string;
  readonly kind: "datanode" | "gateway";
  /** DNS names and IP addresses for clients that check them. */
  readonly hosts: readonly string[];
  /** For a gateway: its host name and address. The key of an earlier gateway with the same value is disabled. */
  readonly place?: string | undefined;
  readonly networkFor: NetworkFor;
  readonly log: Log;
}

/**
 * Gets a node's first certificate from the SuperNode. The token pins the cluster's authority, so nobody can impersonate
 * the SuperNode.
 *
 * @throws QuorumError `unavailable` after 30 s without an answer; `permission_denied` if the token has expired or is
 *   for another cluster
 */
export async function enrol(options: EnrolOptions): Promise<StoredCertificate> {
  const { join, kind, hosts, place, log } = options;
  const { privateKey, publicKey } = newCertificateKeys();
  const nodeKind = kind === "datanode" ? NodeKind.NODE_KIND_DATANODE : NodeKind.NODE_KIND_GATEWAY;
  const request = { publicKey, hosts: [...hosts], kind: nodeKind, place };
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

type TokenOptions = Pick<EnrolOptions, "join" | "networkFor" | "log">;

/** Calls the SuperNode that the token names, and repeats the call if no answer arrives. */
async function callWithToken<Result>(
  options: TokenOptions,
  call: (channel: Channel, token: string) => Promise<Result>,
): Promise<Result> {
  const clock = systemClock();
  const deadlineMs = clock.nowMs() + retryForMs;
  for (let attempt = 1; ; attempt += 1) {
    try {
      const { token, ...way } = await trustByToken(options);
      return await withSuperNode(way, (channel) => call(channel, token));
    } catch (thrown) {
      const { code, message: reason } = QuorumError.from(thrown);
      if ((code !== "unavailable" && code !== "unknown_outcome") || clock.nowMs() >= deadlineMs) throw thrown;
      if (attempt === 1) options.log.warn("tls.enrolment-delayed", { reason });
    }
    await pause(clock, retryMs);
  }
}

/** Creates a network that trusts only the authority that the token pins. */
async function trustByToken({ join, networkFor }: TokenOptions) {
  const { token, address } = parseJoin(join);
  const { fingerprint } = readJoinToken(token);
  const authority = (await fetchAuthorities(address)).find((pem) => fingerprintOf(pem).equals(fingerprint));
  if (authority === undefined) {
    const message = `${address} does not belong to the cluster that the join token is for`;
    throw new QuorumError({ code: "permission_denied", message });
  }
  return { token, address, network: networkFor(knownAuthority(authority)) };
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
