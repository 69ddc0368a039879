/** Writes `store.tar.gz` and `expected.json` for `machine-store.test.ts`: see compat/README.md. */
import { execFile, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect, logIn, type QuorumFs } from "@quorumfs/client";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { Program } from "@quorumfs/test-support";
import { quorumfs } from "./command-line.js";
import { packStore, told } from "./old-store.js";
import { writeRecorded } from "./recorded.js";
import { until } from "./until.js";
import { background, binaryScript } from "./clone.js";

export const root = { accessKey: "boss", secretKey: "boss-password" };
const rootVariables = { MINIO_ROOT_USER: root.accessKey, MINIO_ROOT_PASSWORD: root.secretKey };

/** Runs `quorumfs-server server DIRECTORY` on free ports, and logs in as its root user. */
export async function startMachine(directory: string) {
  const port = await freePorts({ host: "127.0.0.1", count: 200, random: systemRandom() });
  const s3Port = port + 181;
  const args = ["server", directory, "--address", `127.0.0.1:${s3Port}`, "--port", String(port)];
  const server = new Program(binaryScript("quorumfs-server"), args, { ...background, ...rootVariables });
  await server.said(/^ready .*\n/m);
  const login = await logIn(server.address, root);
  const client = await connect({ endpoints: login.endpoints, login, timeoutMs: 60_000 });
  const close = async () => {
    await client.close();
    await server.stop();
  };
  return { client, address: server.address, s3Port, sparePort: port + 190, close };
}

export async function contentsOf(client: QuorumFs) {
  const { clusterId, buckets } = await client.status();
  const settings = {};
  const versions = [];
  for (const { name: bucket } of buckets) {
    settings[bucket] = await client.buckets.settings(bucket);
    for await (const version of client.versions(bucket)) {
      const { name, versionId, isDeleteMarker } = version;
      const read = isDeleteMarker ? undefined : await client.get(name, { versionId });
      const sha256 = read && createHash("sha256").update(read.content).digest("hex");
      versions.push({ ...version, ...read?.file, sha256 });
    }
  }
  const keys = (await client.keys.list()).map((key) => ({ ...key, lastUsedAt: undefined }));
  const [groups, policies] = await Promise.all([client.access.groups(), client.access.policies()]);
  return told({ clusterId, buckets, settings, versions, keys, groups, policies });
}

const photos = {
  Version: "2012-10-17",
  Statement: [
    { Effect: "Allow", Action: ["s3:*"], Resource: ["arn:aws:s3:::photos/*"] },
    { Effect: "Deny", Action: ["s3:GetObject"], Resource: ["arn:aws:s3:::photos/private/*"] },
  ],
};

const beforeImport = `
  mc mb --with-versioning old/photos && mc mb --with-lock old/locked
  echo first | mc pipe old/photos/notes && echo second | mc pipe old/photos/notes --attr Author=Ada
  echo secret | mc pipe old/photos/private/diary
  echo gone | mc pipe old/photos/deleted && mc rm old/photos/deleted
  yes large | head -c 300000 > large && mc cp large old/photos/large --tags kind=large
  echo held | mc pipe old/locked/held && mc legalhold set old/locked/held
  mc admin policy create old photos photos.json
  mc admin user add old ann ann-password && mc admin policy attach old photos --user ann
  mc admin user add old left left-password && mc admin user disable old left
  mc admin user svcacct add old ann --access-key ann-laptop --secret-key laptop-password`;

const afterImport = `
  echo third | mc pipe ours/photos/notes
  mc mb ours/site && mc anonymous set download ours/site && echo Hello | mc pipe ours/site/index.html
  mc cp large ours/site/large
  mc admin user add ours bob bob-password && mc admin group add ours staff bob
  mc admin policy attach ours readonly --group staff`;

/** Needs `minio` and `mc`. */
export async function makeMachineStore(folder: string): Promise<void> {
  const [directory, scratch] = ["store", "minio"].map((name) => mkdtempSync(join(tmpdir(), `quorumfs-${name}-`)));
  const { client, address, s3Port, sparePort, close } = await startMachine(directory);
  const alias = (port: number) => `http://${root.accessKey}:${root.secretKey}@127.0.0.1:${port}`;
  const env = { ...process.env, HOME: scratch, MC_HOST_old: alias(sparePort), MC_HOST_ours: alias(s3Port) };
  const shell = (script: string) => promisify(execFile)("sh", ["-ec", script], { cwd: scratch, env });
  const minio = spawn("minio", ["server", join(scratch, "data"), "--address", `127.0.0.1:${sparePort}`], {
    env: { ...env, ...rootVariables, MINIO_UPDATE: "off", MINIO_BROWSER: "off" },
    stdio: "ignore",
  });
  try {
    writeFileSync(join(scratch, "photos.json"), JSON.stringify(photos));
    await until("MinIO answers", () => shell("mc ls old").then(Boolean));
    await shell(beforeImport);
    const environment = {
      ...{ QUORUMFS_ACCESS_KEY: root.accessKey, QUORUMFS_SECRET_KEY: root.secretKey },
      ...{ AWS_ACCESS_KEY_ID: root.accessKey, AWS_SECRET_ACCESS_KEY: root.secretKey },
    };
    for (const line of [`login ${address}`, `import http://127.0.0.1:${sparePort}`])
      await quorumfs(line, { directory: scratch, environment });
    await shell(afterImport);
    const trust = { issuer: "https://id.example", audience: "quorumfs", subjects: ["ci:*"] };
    await client.keys.create("builds", { allow: ["read:site"], trust });
    writeRecorded(folder, "expected.json", await contentsOf(client));
  } finally {
    minio.kill();
    await Promise.all([once(minio, "close"), close()]);
    rmSync(scratch, { recursive: true });
  }
  packStore(directory, folder);
}
