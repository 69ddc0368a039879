/** A further thread's copy of the access keys and certificates, which the main thread keeps up to date. */
import { isDeepStrictEqual } from "node:util";
import { AccessKeys, type TlsSource } from "@quorumfs/core";
import type { Certificate, Secrets } from "./contract.js";

export class CopiedSecrets {
  readonly keys = Object.assign(new AccessKeys(), { revision: 0 });
  readonly forCluster: CopiedCertificate | undefined;
  readonly forClients: CopiedCertificate | undefined;

  constructor(secrets: Secrets) {
    this.forCluster = secrets.forCluster && new CopiedCertificate(secrets.forCluster);
    this.forClients = secrets.forClients && new CopiedCertificate(secrets.forClients);
    this.install(secrets);
  }

  install({ keys, revokedAtMs, forCluster, forClients }: Secrets): void {
    this.keys.install(keys);
    this.keys.revision = keys.revision;
    for (const [name, atMs] of revokedAtMs) this.keys.revoke(name, atMs);
    if (forCluster) this.forCluster?.replace(forCluster);
    if (forClients) this.forClients?.replace(forClients);
  }
}

class CopiedCertificate implements TlsSource {
  readonly #listeners = new Set<() => void>();
  #certificate: Certificate;

  constructor(certificate: Certificate) {
    this.#certificate = certificate;
  }

  get authority(): string {
    return this.#certificate.authority;
  }

  get own(): TlsSource["own"] {
    return this.#certificate.own;
  }

  get further(): TlsSource["further"] {
    return this.#certificate.further;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  replace(certificate: Certificate): void {
    if (isDeepStrictEqual(certificate, this.#certificate)) return;
    this.#certificate = certificate;
    for (const listener of this.#listeners) listener();
  }
}
