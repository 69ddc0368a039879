/** OpenSSL reads and verifies what we have encoded. */
import { execFileSync } from "node:child_process";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { formatCertificateName, type OwnCertificate } from "@quorumfs/core";
import { createAuthority, issueCertificate } from "../../src/authority/adapters/certificates.js";

const directory = mkdtempSync(join(tmpdir(), "quorumfs-certificates-"));
afterAll(() => rmSync(directory, { recursive: true }));

const name = { clusterId: "c1", role: "datanode", id: "7" } as const;
const publicKey = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "der" });
const newAuthority = (wallMs = Date.now()) => createAuthority({ clusterId: "c1", wallMs });
const issue = (authority: OwnCertificate, request = {}) =>
  issueCertificate(authority, { name, hosts: [], publicKey, days: 30, wallMs: Date.now(), ...request });
const openssl = (command: string, input = "") =>
  execFileSync("openssl", command.split(" "), { cwd: directory, input, encoding: "utf8", stdio: "pipe" });

test("only the authority may sign, and what it issues passes strict checks for servers and clients", async () => {
  const authority = await newAuthority();
  const chain = await issue(authority);
  writeFileSync(join(directory, "ours.pem"), authority.chain);
  for (const purpose of ["sslserver", "sslclient"])
    expect(openssl(`verify -x509_strict -check_ss_sig -purpose ${purpose} -CAfile ours.pem`, chain)).toContain("OK");
  expect(openssl("x509 -text", authority.chain)).toMatch(
    /critical\s+CA:TRUE, pathlen:0\n.*critical\s+Certificate Sign, CRL Sign\n/,
  );
  expect(openssl("x509 -text", chain)).toMatch(/critical\s+CA:FALSE\n.*critical\s+Digital Signature\n/);
});

test.each([
  ["files.example.com", "DNS:files.example.com"],
  ["10.0.200.255", "IP Address:10.0.200.255"],
  ["::", "IP Address:0:0:0:0:0:0:0:0"],
  ["::1", "IP Address:0:0:0:0:0:0:0:1"],
  ["2001:DB8::", "IP Address:2001:DB8:0:0:0:0:0:0"],
  ["1:2:3:4:5:6:7:8", "IP Address:1:2:3:4:5:6:7:8"],
  ["fe80::a:1%eth0", "IP Address:FE80:0:0:0:0:0:A:1"],
  ["::ffff:10.0.0.1", "IP Address:0:0:0:0:0:FFFF:A00:1"],
])("a certificate names the host %s", async (host, shown) => {
  const { subjectAltName } = new X509Certificate(await issue(await newAuthority(), { hosts: [host] }));
  expect(subjectAltName).toBe(`URI:${formatCertificateName(name)}, ${shown}`);
});

test("names of every length are kept", async () => {
  const hosts = Array.from({ length: 400 }, (_, index) => "a".repeat(index + 1));
  const { subjectAltName } = new X509Certificate(await issue(await newAuthority(), { hosts }));
  expect(subjectAltName.split(", DNS:").slice(1)).toEqual(hosts);
});

test("a certificate may end on either side of 2050, but not after its authority", async () => {
  const wallMs = Date.UTC(2049, 11, 30, 1, 2, 3, 456);
  const authority = await newAuthority(wallMs);
  const endOf = async (days: number) => new X509Certificate(await issue(authority, { wallMs, days })).validTo;
  expect(await endOf(1)).toBe("Dec 31 01:02:03 2049 GMT");
  expect(await endOf(2)).toBe("Jan  1 01:02:03 2050 GMT");
  expect(await endOf(9999)).toBe(new X509Certificate(authority.chain).validTo);
});

test.each(["hash", "01:02:03", "none"])("a company's authority with the key identifier %s can issue", async (keyId) => {
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem";
  const extensions = `-addext subjectKeyIdentifier=${keyId} -addext authorityKeyIdentifier=none`;
  openssl(`req -x509 ${key} -utf8 -subj /C=DE/O=Müller/CN=Files ${extensions} -out theirs.pem`);
  const [chain, privateKey] = ["theirs.pem", "key.pem"].map((file) => readFileSync(join(directory, file), "utf8"));
  expect(openssl("verify -CAfile theirs.pem", await issue({ chain, privateKey }))).toContain("OK");
});
