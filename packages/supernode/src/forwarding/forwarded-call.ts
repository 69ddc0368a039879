/** The wire form of a call that one SuperNode passes on to another (PROTOCOL.md, "Forwarding"). */
import { type CallContext, type CertificateName, formatCertificateName, parseCertificateName } from "@quorumfs/core";
import type { RelayedCall } from "@quorumfs/proto";
import { forwardHeader } from "@quorumfs/rpc";

/** @param follower the member id of the SuperNode that forwards */
export function describeCall(path: string, { peer, identity, proved }: CallContext, follower: number): RelayedCall {
  const uriOf = (name: CertificateName | undefined) => (name ? formatCertificateName(name) : "");
  const untimely = proved?.untimely && { ...proved.untimely, name: uriOf(proved.untimely.name) };
  return {
    path,
    peer,
    headers: new Map([...identity, [forwardHeader, String(follower)]]),
    handshake: proved && { ...proved, name: uriOf(proved.name), untimely },
  };
}

/** The call as if it had come straight from its caller. @param carrier the follower's own call */
export function contextOf({ peer, headers, handshake }: RelayedCall, carrier: CallContext): CallContext {
  const untimely = handshake?.untimely && {
    ...handshake.untimely,
    name: parseCertificateName(handshake.untimely.name),
  };
  const proved = handshake && { ...handshake, name: parseCertificateName(handshake.name), untimely };
  // A follower that has proved nothing itself cannot vouch for a certificate.
  return { peer, identity: headers, proved: carrier.proved && proved, signal: carrier.signal };
}

/** The member id of the follower that has forwarded a call; undefined for a direct one. */
export function forwarderOf({ identity }: CallContext): number | undefined {
  return Number(identity.get(forwardHeader)) || undefined;
}
