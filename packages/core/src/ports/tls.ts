import type { CertificateName, CertificateRole } from "../access/certificate-name.js";

/** A certificate with its key, in PEM. */
export interface OwnCertificate {
  /** The certificate, followed by any intermediate authorities. */
  readonly chain: string;
  readonly privateKey: string;
}

/**
 * A process's certificate and the authority that it trusts. Both may change at any time: new connections use the new
 * ones, and open connections stay open.
 */
export interface TlsSource {
  /** The authority that signs trusted certificates, in PEM. */
  readonly authority: string;
  /** Undefined if the process is only a client and has no certificate. */
  readonly own: OwnCertificate | undefined;
  /** A server presents one of these instead to a client that asks for one of its host names (SNI). */
  readonly further?: readonly OwnCertificate[] | undefined;
  /** @returns a function that unsubscribes */
  onChange(listener: () => void): () => void;
}

/** The identity that a server's certificate must have. */
export interface ExpectedServer {
  readonly role: CertificateRole;
  /** If undefined, any cluster that the authority has signed for is accepted. */
  readonly clusterId?: string | undefined;
  /** If undefined, any server with this role is accepted. */
  readonly id?: string | undefined;
}

/** A caller's identity, as established by TLS. */
export interface ProvedCaller {
  /** Undefined if the caller presented no certificate. */
  readonly name: CertificateName | undefined;
  /** When its certificate was issued, by the wall clock; 0 without one. */
  readonly issuedAtMs: number;
  /** Why the peer's certificate is not trusted; a server should refuse the peer with this reason. */
  readonly fault?: string | undefined;
  /** Set if the only fault is the certificate's dates, by this machine's clock, which may be wrong. */
  readonly untimely?: UntimelyCertificate | undefined;
}

export interface UntimelyCertificate extends Pick<ProvedCaller, "name" | "issuedAtMs"> {
  readonly fromMs: number;
  readonly toMs: number;
}
