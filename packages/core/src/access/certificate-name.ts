/**
 * The identity in a cluster's certificate: the URI `quorumfs://CLUSTER/ROLE/ID` among its subject alternative names.
 * Host names say where a process can be reached; this says which process it is.
 */
import { invalidArgument } from "../errors/invalid-argument.js";

/**
 * `supernode`: keeps members, layout and keys. `datanode`: stores and votes. `gateway`: serves clients of other
 * protocols, and checks their signatures itself. `client`: has the rights of the access key with the same name.
 */
export const certificateRoles = ["supernode", "datanode", "gateway", "client"] as const;
export type CertificateRole = (typeof certificateRoles)[number];

export interface CertificateName {
  readonly clusterId: string;
  readonly role: CertificateRole;
  /** For a client, the name of its access key. Otherwise assigned by the SuperNode, and kept across renewals. */
  readonly id: string;
}

/** Certificates are backdated by this much, because the clocks of other machines may be behind. */
export const certificateLeewayMs = 60 * 60 * 1000;

/** A certificate states its times in whole seconds, rounded down. */
export const certificateTickMs = 1000;

const partPattern = /^[A-Za-z0-9][A-Za-z0-9._@+-]{0,63}$/;
const scheme = "quorumfs://";

/** @throws QuorumError `invalid_argument` */
export function formatCertificateName({ clusterId, role, id }: CertificateName): string {
  if (!partPattern.test(clusterId) || !partPattern.test(id)) {
    throw invalidArgument(`a certificate cannot name ${JSON.stringify(`${clusterId}/${id}`.slice(0, 160))}`);
  }
  return `${scheme}${clusterId}/${role}/${id}`;
}

/** @returns undefined if the URI is not a QuorumFS certificate name */
export function parseCertificateName(uri: string): CertificateName | undefined {
  if (!uri.startsWith(scheme)) return undefined;
  const [clusterId = "", roleName, id = "", ...more] = uri.slice(scheme.length).split("/");
  const role = certificateRoles.find((candidate) => candidate === roleName);
  if (role === undefined || more.length > 0 || !partPattern.test(clusterId) || !partPattern.test(id)) return undefined;
  return { clusterId, role, id };
}
