/** What happens to `quorumfs-server` on a home server: its clock steps, and its drive is a pool of disks. */
import { execFileSync, execSync } from "node:child_process";
import { randomBytes, X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeAll, beforeEach, expect, jest } from "@jest/globals";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { binary, buildOnce, buildTimeoutMs, connectAs, isInstalled, Program, waitUpTo } from "@quorumfs/test-support";
import { testIf } from "@quorumfs/test-support/needs";

jest.setTimeout(600_000);

const until = waitUpTo(300_000);
const clockTest = testIf(process.platform === "linux" && isInstalled("faketime"), "Linux and faketime");
const canMountPool = process.getuid?.() === 0 && existsSync("/dev/fuse") && isInstalled("mergerfs");
const poolTest = testIf(canMountPool, "root, /dev/fuse and mergerfs");
let directory: string;
let port: number;

const pathOf = (name: string) => join(directory, name);

beforeAll(() => void buildOnce(), buildTimeoutMs);

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorumfs-home-server-"));
  port = await freePorts({ host: "127.0.0.1", count: 182, random: systemRandom() });
});

afterEach(() => rm(directory, { recursive: true, force: true }));

function launch(environment = {}): Program {
  const args = ["server", pathOf("drive"), "--address", `127.0.0.1:${port + 181}`, `--port=${port}`];
  return new Program(binary("server"), args, { HOME: directory, MINIO_DEFAULT_BUCKETS: "data", ...environment });
}

async function expectToServe(): Promise<void> {
  const credentials = { accessKeyId: "minioadmin", secretAccessKey: "minioadmin" };
  const endpoint = `http://127.0.0.1:${port + 181}`;
  const s3 = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials });
  const [object, content] = [{ Bucket: "data", Key: "a" }, randomBytes(300_000)];
  await until("the gateway takes an object", () => s3.send(new PutObjectCommand({ ...object, Body: content })));
  const { Body } = await s3.send(new GetObjectCommand(object));
  expect(content.equals(await Body.transformToByteArray())).toBe(true);
  s3.destroy();
  await until("the server is ready", async () => (await fetch(`http://127.0.0.1:${port + 90}/readyz`)).ok);
}

async function mountPool(options: string): Promise<Disposable> {
  for (const name of ["a", "b", "drive"]) await mkdir(pathOf(name), { recursive: true });
  execFileSync("mergerfs", ["-o", `minfreespace=1M,${options}`, `${pathOf("a")}:${pathOf("b")}`, pathOf("drive")]);
  return { [Symbol.dispose]: () => void execFileSync("umount", ["--lazy", pathOf("drive")]) };
}

const setClock = (offset: string) =>
  writeFile(pathOf("next"), offset).then(() => rename(pathOf("next"), pathOf("clock")));

async function launchAt(offset: string): Promise<Program> {
  await setClock(offset);
  return launch({
    LD_PRELOAD: execFileSync("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).trim(),
    FAKETIME_TIMESTAMP_FILE: pathOf("clock"),
    FAKETIME_CACHE_DURATION: "1",
    FAKETIME_DONT_FAKE_MONOTONIC: "1",
    FAKETIME_FORCE_MONOTONIC_FIX: "0",
    NO_FAKE_STAT: "1",
  });
}

clockTest(
  "a server whose clock steps 40 days forward renews its certificates, and serves without a restart",
  async () => {
    await using server = await launchAt("-40d");
    await server.said(/^ready /m);
    await setClock("+0");
    for (const role of ["datanode", "s3"])
      await until(`${role} has a new certificate`, () =>
        new RegExp(`${role}.*certificate-renewed`).test(server.stderr),
      );
    await expectToServe();
    expect(server.stderr).not.toContain("process-exited");
  },
);

clockTest("after ten years, a server says that its authority has ended, and serves once that is renewed", async () => {
  {
    await using first = await launchAt("-3700d");
    await first.said(/^ready /m);
  }
  {
    await using refused = launch();
    await refused.said("the certificate authority has expired; renew it");
  }
  const cwd = pathOf("drive/_quorumfs/supernode/authority");
  execSync("openssl x509 -in certificate.pem -signkey private-key.pem -days 60 -out new; cp new certificate.pem", {
    cwd,
  });
  await using server = launch();
  await expectToServe();
  expect(server.stderr).toContain("the certificate authority expires within 60 days");

  const expiresAtMs = Date.parse(new X509Certificate(await readFile(join(cwd, "new"))).validTo);
  await using admin = await connectAs(`127.0.0.1:${port}`, { accessKey: "minioadmin", secretKey: "minioadmin" });
  expect((await admin.status()).authorityExpiresAt?.getTime()).toBe(expiresAtMs);
  const metrics = await (await fetch(`http://127.0.0.1:${port + 80}/metrics`)).text();
  expect(metrics).toContain(`quorumfs_supernode_authority_expiry_time_seconds ${expiresAtMs / 1000}`);
});

poolTest("on mergerfs without shared mappings, the server names the option with which it then serves", async () => {
  {
    using _pool = await mountPool("cache.files=off");
    await using server = launch();
    await server.said(/^ready |no shared memory mappings .* cache\.files=partial/m);
    // Later releases of mergerfs and Linux have such mappings in any case.
    if (server.address === "") expect(await server.ended).toEqual({ code: 2, signal: null });
  }
  using _pool = await mountPool("cache.files=partial");
  await using server = launch();
  await server.said(/^ready /m);
  await expectToServe();
});
