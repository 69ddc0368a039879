import { X509Certificate } from "node:crypto";
import type { PeerCertificate } from "node:tls";
import type { ExpectedServer } from "@quorumfs/core";
import { provedBy } from "@quorumfs/platform";

/**
 * Replaces the host name check: nodes are identified by their certificates, whatever their address.
 *
 * @returns the error, if verification fails
 */
export function checkServer(expected: ExpectedServer, { raw }: PeerCertificate): Error | undefined {
  const { name } = provedBy(new X509Certificate(raw));
  const { role, clusterId, id } = expected;
  const isExpected =
    name?.role === role && (clusterId ?? name.clusterId) === name.clusterId && (id ?? name.id) === name.id;
  if (isExpected) return undefined;
  const actualName = name ? `the ${name.role} ${name.id} of cluster ${name.clusterId}` : "no cluster member";
  return new Error(`its certificate names ${actualName}, not the ${role} ${id ?? ""} that was expected`);
}
