import { X509Certificate } from "node:crypto";
import { createSecureContext, DEFAULT_CIPHERS, type SecureContext, type SecureContextOptions } from "node:tls";
import { certificateLeewayMs, parseCertificateName, type ProvedCaller, type TlsSource } from "@quorumfs/core";

/**
 * Trusts the given authority as the anchor, even if it is an intermediate one: a cluster whose authority is signed by a
 * company's CA must not trust all the other certificates of that company.
 */
const trustOptions = { allowPartialTrustChain: true };

/** Prefer AES-128, the cheapest cipher: nothing here needs a longer key. */
const ciphers = ["TLS_AES_128_GCM_SHA256", ...DEFAULT_CIPHERS.split(":")].join(":");

/** A source's TLS options and secure context for Node.js. The context is cached until the source changes. */
export class TlsContexts {
  readonly #source: TlsSource;
  readonly #unsubscribe: () => void;
  #context: SecureContext | undefined;
  #named: readonly { readonly certificate: X509Certificate; readonly context: SecureContext }[] | undefined;

  constructor(source: TlsSource) {
    this.#source = source;
    this.#unsubscribe = source.onChange(() => (this.#context = this.#named = undefined));
  }

  get options(): SecureContextOptions {
    const { authority, own } = this.#source;
    return { ...trustOptions, ciphers, ca: authority, ...(own && { cert: own.chain, key: own.privateKey }) };
  }

  get context(): SecureContext {
    return (this.#context ??= createSecureContext({ ...this.options, minVersion: "TLSv1.3" }));
  }

  /** For a client that asks for this host name; an exact name beats a wildcard. @returns undefined for the usual one */
  contextFor(hostName: string): SecureContext | undefined {
    const { own, further = [] } = this.#source;
    if (!own || further.length === 0) return undefined;
    const named = (this.#named ??= [own, ...further].map(({ chain, privateKey }) => ({
      certificate: new X509Certificate(chain),
      context: createSecureContext({ ciphers, cert: chain, key: privateKey }),
    })));
    const matching = (wildcards: boolean) =>
      named.find(({ certificate }) => certificate.checkHost(hostName, { wildcards }) !== undefined);
    return (matching(false) ?? matching(true))?.context;
  }

  /** Idempotent. */
  close(): void {
    this.#unsubscribe();
  }
}

/** The identity in a certificate that TLS has verified. */
export function provedBy(certificate: X509Certificate): ProvedCaller {
  const uris = (certificate.subjectAltName ?? "").split(", ").flatMap((name) => /^URI:(.*)$/.exec(name)?.[1] ?? []);
  const [name] = uris.flatMap((uri) => parseCertificateName(uri) ?? []);
  // Certificates are backdated by the leeway, so add it to get the real time of issue.
  return { name, issuedAtMs: Date.parse(certificate.validFrom) + certificateLeewayMs };
}

/**
 * Checks a caller's certificate. A Node.js TLS server trusts only self-signed authorities, and then everything below
 * them; we trust exactly this authority, whether or not it is self-signed.
 */
export function checkCaller(certificate: X509Certificate, authority: string): ProvedCaller {
  const issuer = new X509Certificate(authority);
  const nobody = { name: undefined, issuedAtMs: 0 };
  if (certificate.ca || !certificate.checkIssued(issuer) || !certificate.verify(issuer.publicKey)) {
    return { ...nobody, fault: "its certificate was not issued by this cluster" };
  }
  const nowMs = Date.now();
  const [fromMs, toMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  if (nowMs >= fromMs && nowMs < toMs) return provedBy(certificate);
  const fault = nowMs >= toMs ? "its certificate has expired" : "its certificate is not valid yet; check the clocks";
  return { ...nobody, fault, untimely: { ...provedBy(certificate), fromMs, toMs } };
}
