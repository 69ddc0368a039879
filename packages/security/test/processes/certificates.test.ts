import { execFileSync, spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "node:tls";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { certificateFiles } from "@quorumfs/security";
import { binary, buildOnce, buildTimeoutMs, Program, waitUntil } from "@quorumfs/test-support";
import { type Kind, type LossySuperNode, ready, startLossySuperNode } from "./lossy-supernode.js";

let cluster: LossySuperNode;

beforeAll(async () => {
  buildOnce();
  cluster = await startLossySuperNode();
}, buildTimeoutMs);

afterAll(() => cluster.close());

const authorityPath = () => join(cluster.directory, "authority/certificate.pem");
const start = (kind: Kind, name: string, ...args: readonly string[]) =>
  cluster.start(kind, name, "--join", cluster.token(kind), ...args);

async function certificateAt(address: string): Promise<X509Certificate> {
  const [host, port] = address.split(":");
  const socket = connect({ host, port: Number(port), rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const certificate = new X509Certificate(socket.getPeerCertificate().raw);
  socket.destroy();
  return certificate;
}

/** OpenSSL's verdict on a certificate. */
function strictVerdict(pem: string): string {
  const args = ["verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", authorityPath()];
  const { stdout, stderr } = spawnSync("openssl", args, { input: pem, encoding: "utf8" });
  return `${stdout}${stderr}`.trim();
}

/** Replaces a stopped process's certificate by one without key identifiers, as earlier releases issued them. */
async function downgradeCertificate(name: string): Promise<string> {
  const files = certificateFiles(join(cluster.directory, name, "tls"));
  const { chain = "", privateKey = "", authority = "" } = (await files.read()) ?? {};
  const [key, extensions] = [join(files.directory, "key.pem"), join(files.directory, "extensions.txt")];
  const uri = new X509Certificate(chain).subjectAltName?.split(", ")[0];
  await writeFile(key, privateKey);
  await writeFile(
    extensions,
    `subjectAltName=${uri},DNS:localhost\nsubjectKeyIdentifier=none\nauthorityKeyIdentifier=none\n`,
  );
  const input = execFileSync("openssl", ["req", "-new", "-key", key, "-subj", "/CN=old"]);
  const signing = ["-CA", authorityPath(), "-CAkey", join(cluster.directory, "authority/private-key.pem")];
  const old = execFileSync("openssl", ["x509", "-req", ...signing, "-extfile", extensions], {
    input,
    encoding: "utf8",
    stdio: "pipe",
  });
  await files.write({ chain: `${old}${authority}`, privateKey, authority });
  return old;
}

test("after an upgrade, a gateway replaces a certificate that OpenSSL's strict check rejects", async () => {
  await using first = start("gateway", "old-gateway");
  expect(strictVerdict((await certificateAt(await ready(first))).toString())).toBe("stdin: OK");
  await first.stop();
  expect(strictVerdict(await downgradeCertificate("old-gateway"))).toContain("Missing Authority Key Identifier");
  await using second = start("gateway", "old-gateway");
  expect(strictVerdict((await certificateAt(await ready(second))).toString())).toBe("stdin: OK");
});

test("the certificates of the authority, the SuperNode and clients pass OpenSSL's strict check", async () => {
  const { certificate, authority } = await cluster.admin.security.createCertificate("admin");
  expect(strictVerdict(certificate?.chain ?? "")).toBe("stdin: OK");
  expect(strictVerdict((await certificateAt(cluster.address)).toString())).toBe("stdin: OK");
  const { stdout } = spawnSync("openssl", ["verify", "-x509_strict", "-CAfile", authorityPath()], { input: authority });
  expect(String(stdout).trim()).toBe("stdin: OK");
});

test("a DataNode that is restarted with a different host name serves a certificate for that", async () => {
  await using first = start("datanode", "moved", "--host", "127.0.0.3");
  await ready(first);
  await first.stop();
  await using second = start("datanode", "moved", "--host", "127.0.0.2");
  const { subjectAltName } = await certificateAt(await ready(second));
  expect(subjectAltName).toContain("127.0.0.2");
  expect(subjectAltName).not.toContain("127.0.0.3");
});

test("a gateway that cannot get a new certificate reports it, keeps serving the old one, and retries", async () => {
  cluster.refused.add("IssueCertificate");
  // The first test has left its certificate in this directory.
  await using gateway = start("gateway", "old-gateway", "--tls-name", "later.example");
  const address = await ready(gateway);
  await gateway.said("tls.certificate-not-renewed");
  expect(gateway.stderr).toContain("tls.certificate-outdated");
  cluster.refused.clear();
  const condition = async () => (await certificateAt(address)).checkHost("later.example") !== undefined;
  await waitUntil("the certificate has the new name", condition);
}, 90_000);

test("a SuperNode's certificate names its --advertise and --tls-name", async () => {
  const args = ["--tls", "required", "--advertise", "s1.example:7000", "--tls-name", "a.example,b.example"];
  await using superNode = new Program(binary("supernode"), [
    ...args,
    "--port",
    "0",
    "--console-port",
    "off",
    "--data-dir",
    join(cluster.directory, "named"),
    "--log-dir",
    join(cluster.directory, "logs"),
  ]);
  expect((await certificateAt(await ready(superNode))).subjectAltName).toMatch(/s1\.example.*a\.example.*b\.example/);
}, 60_000);

test("a gateway refuses a --tls-name that is not a host name", async () => {
  await using program = start("gateway", "misnamed", "--tls-name", "https://s3.example");
  expect((await program.ended).code).toBe(2);
  expect(program.stderr).toContain("is neither a host name nor an IP address");
});
