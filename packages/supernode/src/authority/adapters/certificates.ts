/**
 * Creates X.509 certificates (RFC 5280), which Node.js can only read. Ours have two fixed shapes, so this only lays out
 * their fields; OpenSSL makes the keys and the signatures. A general library took a tenth of a new server's start.
 */
import { createHash, createPublicKey, generateKeyPairSync, randomBytes, sign, X509Certificate } from "node:crypto";
import { isIPv4, isIPv6 } from "node:net";
import { promisify } from "node:util";
import { type CertificateName, certificateLeewayMs, formatCertificateName, type OwnCertificate } from "@quorumfs/core";
import { childAt, childrenOf, contentOf, element, objectId, sequence, tags } from "../der.js";

const dayMs = 24 * 60 * 60 * 1000;
const authorityDays = 3650;
/** An authority cannot be replaced, so it must be valid even if the clock was ahead when it was created. */
const authorityFromMs = Date.UTC(2020, 0);

const ids = {
  ecdsaWithSha256: objectId(1, 2, 840, 10045, 4, 3, 2),
  serverAuth: objectId(1, 3, 6, 1, 5, 5, 7, 3, 1),
  clientAuth: objectId(1, 3, 6, 1, 5, 5, 7, 3, 2),
  commonName: objectId(2, 5, 4, 3),
  organization: objectId(2, 5, 4, 10),
  subjectKeyIdentifier: objectId(2, 5, 29, 14),
  keyUsage: objectId(2, 5, 29, 15),
  subjectAltName: objectId(2, 5, 29, 17),
  basicConstraints: objectId(2, 5, 29, 19),
  authorityKeyIdentifier: objectId(2, 5, 29, 35),
  extendedKeyUsage: objectId(2, 5, 29, 37),
};
/** A bit string begins with the number of bits that its last byte leaves unused. */
const keyUsages = {
  digitalSignature: element(tags.bitString, Buffer.of(7, 0b1000_0000)),
  keyCertSignAndCrlSign: element(tags.bitString, Buffer.of(1, 0b0000_0110)),
};
const fieldTags = { version: tags.explicit, extensions: tags.explicit + 3 };
const nameTags = { dns: tags.implicit + 2, url: tags.implicit + 6, ip: tags.implicit + 7 };
const version3 = element(tags.integer, Buffer.of(2));
const yes = element(tags.boolean, Buffer.of(0xff));
const spki = { type: "spki", format: "der" } as const;

/** Creates a self-signed certificate authority for a cluster. */
export async function createAuthority(options: {
  readonly clusterId: string;
  readonly wallMs: number;
}): Promise<OwnCertificate> {
  const { clusterId, wallMs } = options;
  const { publicKey, privateKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: spki,
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const serialNumber = newSerialNumber();
  // Verifiers would confuse two authorities with the same name, and report their signatures as invalid.
  const name = distinguishedName(`Cluster ${clusterId}, authority ${serialNumber.toString("hex", 0, 4)}`);
  const authoritiesBelow = element(tags.integer, Buffer.of(0));
  const chain = await signed(privateKey, {
    serialNumber,
    issuer: name,
    subject: name,
    fromMs: Math.min(authorityFromMs, wallMs - certificateLeewayMs),
    untilMs: wallMs + authorityDays * dayMs,
    publicKey,
    extensions: [
      criticalExtension(ids.basicConstraints, sequence(yes, authoritiesBelow)),
      criticalExtension(ids.keyUsage, keyUsages.keyCertSignAndCrlSign),
      extension(ids.subjectKeyIdentifier, element(tags.octetString, keyIdOf(publicKey))),
    ],
  });
  return { chain, privateKey };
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
  const issuer = readIssuer(new X509Certificate(authority.chain));
  // Exported again, so that nothing but a key gets into what is signed.
  const subjectKey = createPublicKey({ key: Buffer.from(publicKey), ...spki }).export(spki);
  const certificate = await signed(authority.privateKey, {
    serialNumber: newSerialNumber(),
    issuer: issuer.name,
    subject: distinguishedName(`${name.role} ${name.id}`),
    fromMs: wallMs - certificateLeewayMs,
    untilMs: Math.min(wallMs + days * dayMs, issuer.untilMs),
    publicKey: subjectKey,
    extensions: [
      criticalExtension(ids.basicConstraints, sequence()),
      criticalExtension(ids.keyUsage, keyUsages.digitalSignature),
      extension(ids.extendedKeyUsage, sequence(ids.serverAuth, ids.clientAuth)),
      extension(ids.subjectAltName, sequence(...[formatCertificateName(name), ...hosts].map(generalName))),
      // RFC 5280 demands both identifiers, and so do `openssl verify -x509_strict` and Python 3.13.
      extension(ids.subjectKeyIdentifier, element(tags.octetString, keyIdOf(subjectKey))),
      extension(ids.authorityKeyIdentifier, sequence(element(tags.implicit, issuer.keyId))),
    ],
  });
  return `${certificate}${authority.chain}`;
}

/** Copies the name and the key identifier: verifiers compare their bytes, and a company's authority may have any. */
function readIssuer({ raw, publicKey, validTo }: X509Certificate) {
  const body = childAt(raw, 0);
  const [first, last] = [childAt(body, 0), childAt(body, -1)];
  const extensions = last[0] === fieldTags.extensions ? childrenOf(childAt(last, 0)) : [];
  const keyId = extensions.find((one) => childAt(one, 0).equals(ids.subjectKeyIdentifier));
  return {
    // The fields have the order of `signed`, but version 1 is left out.
    name: childAt(body, first[0] === fieldTags.version ? 5 : 4),
    keyId: keyId ? contentOf(contentOf(childAt(keyId, -1))) : keyIdOf(publicKey.export(spki)),
    untilMs: Date.parse(validTo),
  };
}

interface Fields {
  readonly serialNumber: Buffer;
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly publicKey: Buffer;
  readonly extensions: readonly Buffer[];
}

/** @returns the certificate in PEM */
async function signed(privateKey: string, fields: Fields): Promise<string> {
  const algorithm = sequence(ids.ecdsaWithSha256);
  const body = sequence(
    element(fieldTags.version, version3),
    element(tags.integer, fields.serialNumber),
    algorithm,
    fields.issuer,
    sequence(time(fields.fromMs), time(fields.untilMs)),
    fields.subject,
    fields.publicKey,
    element(fieldTags.extensions, sequence(...fields.extensions)),
  );
  const signature = element(tags.bitString, Buffer.of(0), await promisify(sign)("sha256", body, privateKey));
  const lines = sequence(body, algorithm, signature)
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
}

function extension(id: Buffer, value: Buffer): Buffer {
  return sequence(id, element(tags.octetString, value));
}

function criticalExtension(id: Buffer, value: Buffer): Buffer {
  return sequence(id, yes, element(tags.octetString, value));
}

function distinguishedName(commonName: string): Buffer {
  const part = (id: Buffer, text: string) =>
    element(tags.set, sequence(id, element(tags.utf8String, Buffer.from(text))));
  return sequence(part(ids.organization, "QuorumFS"), part(ids.commonName, commonName));
}

function generalName(name: string): Buffer {
  if (name.includes("://")) return element(nameTags.url, Buffer.from(name));
  if (isIPv4(name)) return element(nameTags.ip, Buffer.from(name.split(".").map(Number)));
  return isIPv6(name) ? element(nameTags.ip, ipv6Bytes(name)) : element(nameTags.dns, Buffer.from(name));
}

function ipv6Bytes(address: string): Buffer {
  // A URL has no zone, and turns an IPv4 address at the end into two groups.
  const groups = new URL(`http://[${address.replace(/%.*/, "")}]`).hostname.slice(1, -1);
  const [head = "", tail = ""] = groups
    .replace(/\w+/g, (group) => group.padStart(4, "0"))
    .split("::")
    .map((half) => half.replaceAll(":", ""));
  return Buffer.from(head + tail.padStart(32 - head.length, "0"), "hex");
}

/** The years from 1950 to 2049 must have two digits. */
function time(wallMs: number): Buffer {
  const text = new Date(wallMs).toISOString().replace(/[-T:]|\.\d+/g, "");
  const isShort = text >= "1950" && text < "2050";
  return element(isShort ? tags.utcTime : tags.generalizedTime, Buffer.from(isShort ? text.slice(2) : text));
}

/** The SHA-1 of the key's bits, as RFC 5280 suggests. */
function keyIdOf(publicKey: Buffer): Buffer {
  return createHash("sha1")
    .update(contentOf(childAt(publicKey, 1)).subarray(1))
    .digest();
}

/** A serial number must be positive and unique. */
function newSerialNumber(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = (bytes.readUInt8(0) & 0x7f) | 0x40;
  return bytes;
}
