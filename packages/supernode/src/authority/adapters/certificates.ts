/**
 * Creates X.509 certificates, which Node.js can only read. This module takes 200 ms to load, so only clusters with TLS
 * load it.
 */
import "reflect-metadata";
import { createPrivateKey, createPublicKey, KeyObject, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  GeneralName,
  KeyUsageFlags,
  KeyUsagesExtension,
  PublicKey,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";
import { type CertificateName, certificateLeewayMs, formatCertificateName, type OwnCertificate } from "@quorumfs/core";

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const dayMs = 24 * 60 * 60 * 1000;
const authorityDays = 3650;
/** An authority is hard to replace, so it must be valid even if the clock was ahead when it was created. */
const authorityFromMs = Date.UTC(2020, 0);

/** Creates a self-signed certificate authority for a cluster. */
export async function createAuthority(options: {
  readonly clusterId: string;
  readonly wallMs: number;
}): Promise<OwnCertificate> {
  const { clusterId, wallMs } = options;
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const serialNumber = newSerialNumber();
  const certificate = await X509CertificateGenerator.createSelfSigned({
    serialNumber,
    // Verifiers would confuse two authorities with the same name, and report their signatures as invalid.
    name: [{ O: ["QuorumFS"] }, { CN: [`Cluster ${clusterId}, authority ${serialNumber.slice(0, 8)}`] }],
    notBefore: new Date(Math.min(authorityFromMs, wallMs - certificateLeewayMs)),
    notAfter: new Date(wallMs + authorityDays * dayMs),
    signingAlgorithm: algorithm,
    keys,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  const privateKey = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" }).toString();
  return { chain: `${certificate.toString("pem")}\n`, privateKey };
}

export interface CertificateRequest {
  readonly name: CertificateName;
  /** DNS names and IP addresses for clients that check them, such as browsers. */
  readonly hosts: readonly string[];
  /** The public key, as SubjectPublicKeyInfo in DER. */
  readonly publicKey: Uint8Array;
  readonly days: number;
  readonly wallMs: number;
}

/**
 * @param authority a chain that begins with the authority's own certificate
 * @returns the chain: the new certificate, then that of the authority
 */
export async function issueCertificate(authority: OwnCertificate, request: CertificateRequest): Promise<string> {
  const { name, hosts, publicKey, days, wallMs } = request;
  const issuer = new X509Certificate(authority.chain);
  const signingKey = await webcrypto.subtle.importKey(
    "pkcs8",
    createPrivateKey(authority.privateKey).export({ type: "pkcs8", format: "der" }),
    algorithm,
    false,
    ["sign"],
  );
  const spki = createPublicKey({ key: Buffer.from(publicKey), type: "spki", format: "der" });
  const subjectKey = new PublicKey(spki.export({ type: "spki", format: "der" }));
  // Copy the issuer's own key identifier: verifiers compare the two, and a company's authority may compute it in any
  // way.
  const issuerKeyId = issuer.getExtension(SubjectKeyIdentifierExtension)?.keyId;
  const names = [formatCertificateName(name), ...hosts];
  const extensions: Extension[] = [
    new BasicConstraintsExtension(false, undefined, true),
    new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
    new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
    new SubjectAlternativeNameExtension(names.map((one) => new GeneralName(kindOf(one), one))),
    // RFC 5280 demands both identifiers, and so do `openssl verify -x509_strict` and Python 3.13.
    await SubjectKeyIdentifierExtension.create(subjectKey),
    issuerKeyId === undefined
      ? await AuthorityKeyIdentifierExtension.create(issuer.publicKey)
      : new AuthorityKeyIdentifierExtension(issuerKeyId),
  ];
  const certificate = await X509CertificateGenerator.create({
    serialNumber: newSerialNumber(),
    subject: [{ O: ["QuorumFS"] }, { CN: [`${name.role} ${name.id}`] }],
    issuer: issuer.subjectName,
    notBefore: new Date(wallMs - certificateLeewayMs),
    notAfter: new Date(Math.min(wallMs + days * dayMs, issuer.notAfter.getTime())),
    signingAlgorithm: algorithm,
    publicKey: subjectKey,
    signingKey,
    extensions,
  });
  return `${certificate.toString("pem")}\n${authority.chain}`;
}

function kindOf(name: string): "url" | "ip" | "dns" {
  if (name.includes("://")) return "url";
  return isIP(name) === 0 ? "dns" : "ip";
}

/** A serial number must be positive and unique. */
function newSerialNumber(): string {
  const bytes = webcrypto.getRandomValues(new Uint8Array(16));
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes.toHex();
}
