import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { expect, jest } from "@jest/globals";
import { noop, silentLog } from "@quorumfs/core";
import { waitUntil } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { testWith } from "@quorumfs/test-support/needs";
import { servedCertificates } from "../src/adapters/served-certificates.js";
import { TlsPort } from "../src/adapters/tls-port.js";

function certify(folder: string, subject: string, name: string): void {
  mkdirSync(folder, { recursive: true });
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout private.key";
  const args = `req -x509 ${key} -out public.crt -subj /CN=${subject} -addext subjectAltName=DNS:${name}`;
  execFileSync("openssl", args.split(" "), { cwd: folder, stdio: "ignore" });
}

async function subjectAt(port: number, servername: string | undefined): Promise<string> {
  const socket = connect({ host: "127.0.0.1", port, servername, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  return subject.CN;
}

testWith("openssl")("a client gets the certificate for the name that it asks for, also after a renewal", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "quorumfs-"));
  const at = (name: string) => join(directory.path, name);
  certify(at(""), "main", "main.shop.test");
  certify(at("a-wildcard"), "wildcard", "*.shop.test");
  certify(at("..data"), "exact", "s3.shop.test");
  symlinkSync("..data", at("linked"));
  certify(at("CAs"), "authority", "ca.test");
  certify(at("broken"), "broken", "broken.test");
  writeFileSync(at("broken/private.key"), "");
  const [clock, warn] = [new VirtualClock(), jest.fn()];
  const files = { certificateFile: at("public.crt"), keyFile: at("private.key"), directory: directory.path };
  const source = await servedCertificates({ ...files, clock, log: { ...silentLog, warn } });
  expect(warn.mock.calls).toEqual([["tls.certificate-not-read", { reason: expect.stringContaining("broken") }]]);
  const onTls = (socket) => socket.on("error", noop).resume();
  const tls = new TlsPort({ source, protocols: ["http/1.1"], onPlaintext: noop, onTls, log: silentLog });
  await using server = createServer((socket) => tls.take(socket.on("error", noop)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address();

  for (const [name, subject] of [
    ["S3.shop.test", "exact"],
    ["files.shop.test", "wildcard"],
    ["main.shop.test", "main"],
    ["ca.test", "main"],
    ["broken.test", "main"],
    ["not a name!", "main"],
    [undefined, "main"],
  ])
    expect([name, await subjectAt(port, name)]).toEqual([name, subject]);

  certify(at("..data"), "renewed", "s3.shop.test");
  clock.advanceSync(10_000);
  await waitUntil("the new one is served", async () => (await subjectAt(port, "s3.shop.test")) === "renewed");
  source.close();
  tls.close();
  expect(clock.timers).toBe(0);
});
