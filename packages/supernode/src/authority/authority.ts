import { createHmac } from "node:crypto";
import {
  type CertificateName,
  type CertificateRole,
  type Clock,
  type OwnCertificate,
  type Random,
} from "@quorumfs/core";
import {
  checkJoinToken,
  fingerprintOf,
  type IssuedCertificate,
  makeJoinToken,
  type TokenKind,
  validityOf,
} from "@quorumfs/security";

export interface AuthorityOptions {
  /** The certificate and key that sign the cluster's certificates. */
  readonly own: OwnCertificate;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly random: Random;
}

export interface IssueOptions {
  readonly role: CertificateRole;
  /** Default: a random id. */
  readonly id?: string;
  readonly hosts: readonly string[];
  /** In DER. */
  readonly publicKey: Uint8Array;
  readonly days?: number;
}

/** How long the certificate of a node is valid. */
export const nodeCertificateDays = 30;
const idBytes = 8;

/** Issues the certificates of a cluster's processes. */
export class Authority {
  /** The SHA-256 of the authority's certificate. */
  readonly fingerprint: Uint8Array;
  readonly #options: AuthorityOptions;

  constructor(options: AuthorityOptions) {
    this.#options = options;
    this.fingerprint = fingerprintOf(options.own.chain);
  }

  /** The authority's certificate, in PEM. */
  get certificate(): string {
    return this.#options.own.chain;
  }

  /** No certificate that it issues outlasts this. */
  get expiresAtMs(): number {
    return validityOf(this.certificate).toMs;
  }

  async issue({ role, id, hosts, publicKey, days = nodeCertificateDays }: IssueOptions): Promise<IssuedCertificate> {
    const { own, clusterId, clock, random } = this.#options;
    const name: CertificateName = { clusterId, role, id: id ?? random.bytes(idBytes).toHex() };
    // This module takes 200 ms to load, so it is loaded only in clusters with TLS.
    const { issueCertificate } = await import("./adapters/certificates.js");
    const chain = await issueCertificate(own, { name, hosts, publicKey, days, wallMs: clock.wallMs() });
    return { chain, authority: own.chain };
  }

  /**
   * Derives a node's id from its public key. A repeated request gets the same id, and no caller can choose another
   * node's.
   */
  idFor(publicKey: Uint8Array): string {
    const code = createHmac("sha256", this.#options.own.privateKey).update("quorumfs certificate id\n");
    return code.update(publicKey).digest().toString("hex", 0, idBytes);
  }

  /** @param epoch the token is valid only while `tokenEpochOf` stays at this */
  joinToken(
    validMs: number,
    { kind = "node", epoch }: { readonly kind?: TokenKind; readonly epoch: string },
  ): { readonly joinToken: string; readonly expiresAtMs: number } {
    const expiresAtMs = this.#options.clock.wallMs() + validMs;
    return { joinToken: makeJoinToken({ ...this.#secrets, kind, epoch }, expiresAtMs), expiresAtMs };
  }

  /** @throws QuorumError `permission_denied`, `invalid_argument` */
  checkJoinToken(token: string, epoch: string): void {
    checkJoinToken({ ...this.#secrets, epoch }, token, this.#options.clock.wallMs());
  }

  /**
   * The authority's certificate and private key, for a new SuperNode. @throws QuorumError `permission_denied`,
   * `invalid_argument`
   */
  share(token: string, epoch: string): OwnCertificate {
    checkJoinToken({ ...this.#secrets, kind: "supernode", epoch }, token, this.#options.clock.wallMs());
    return this.#options.own;
  }

  get #secrets() {
    return { privateKey: this.#options.own.privateKey, fingerprint: this.fingerprint };
  }
}
