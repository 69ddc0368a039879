import { generateKeyPairSync } from "node:crypto";
import type { CertificateName, OwnCertificate, TlsSource } from "@quorumfs/core";
import { createAuthority, issueCertificate } from "../../supernode/src/authority/adapters/certificates.js";

export const clusterId = "c1";

/** A certificate authority for tests. */
export class TestAuthority {
  readonly #own: OwnCertificate;

  private constructor(own: OwnCertificate) {
    this.#own = own;
  }

  static async create(): Promise<TestAuthority> {
    return new TestAuthority(await createAuthority({ clusterId, wallMs: Date.now() }));
  }

  async issue(
    name: Pick<CertificateName, "role" | "id"> & Partial<CertificateName>,
    { days = 30, wallMs = Date.now() } = {},
  ): Promise<OwnCertificate> {
    const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const chain = await issueCertificate(this.#own, {
      name: { clusterId, ...name },
      hosts: ["localhost", "127.0.0.1"],
      publicKey: publicKey.export({ type: "spki", format: "der" }),
      days,
      wallMs,
    });
    return { chain, privateKey: privateKey.export({ type: "pkcs8", format: "pem" }).toString() };
  }

  source(own?: OwnCertificate): TestTlsSource {
    return new TestTlsSource(this.#own.chain, own);
  }
}

export class TestTlsSource implements TlsSource {
  readonly authority: string;
  own: OwnCertificate | undefined;
  readonly #listeners = new Set<() => void>();

  constructor(authority: string, own: OwnCertificate | undefined) {
    this.authority = authority;
    this.own = own;
  }

  renew(own: OwnCertificate): void {
    this.own = own;
    for (const listener of this.#listeners) listener();
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
