/** Runs applications with the settings of docs/guides/RECIPES.md, and a key that has only the rights which it names. */
import { execFile, spawn, type SpawnOptions } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect } from "@jest/globals";
import type { KeyPair } from "@quorumfs/core";
import { clone, localPorts, pathOf, waitUntil } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const page = readFileSync(`${clone}docs/guides/RECIPES.md`, "utf8");
const home = mkdtempSync(join(tmpdir(), "quorumfs-recipes-"));
const inHome = { cwd: home, env: { PATH: process.env["PATH"], HOME: home, AWS_EC2_METADATA_DISABLED: "true" } };
/** Large enough for an upload in parts. */
const content = randomBytes(12 * 2 ** 20);
let cluster: GatewayCluster;
let key: KeyPair;

beforeAll(async () => {
  cluster = await startGatewayCluster({ hasProcesses: false });
  await cluster.admin.buckets.create("app");
  key = await cluster.admin.keys.create("app", { allow: page.match(/(?<=--allow )\S+/g) ?? [] });
  await cluster.admin.keys.confirm();
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(home, { recursive: true });
});

/** The first block under a heading, with its placeholders filled in. */
function recipe(heading: string): string {
  const [, block = ""] = /```\w*\n(.*?)```/s.exec(page.split(`## ${heading}\n`)[1] ?? "") ?? [];
  return block
    .replaceAll("127.0.0.1:9000", new URL(cluster.s3Url).host)
    .replaceAll(/\bACCESS_KEY\b/g, key.accessKey)
    .replaceAll(/\bSECRET_KEY\b/g, key.secretKey);
}

async function shell(script: string, options: { uid?: number } = {}): Promise<string> {
  return (await promisify(execFile)("sh", ["-ec", script], { ...inHome, ...options })).stdout;
}

function serve(command: string, options: SpawnOptions = {}): AsyncDisposable {
  const child = spawn("sh", ["-c", `exec ${command}`], { ...inHome, stdio: "ignore", ...options });
  const ended = once(child, "exit");
  return {
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await ended;
    },
  };
}

const answering = (url: string) =>
  waitUntil(`${url} answers`, () =>
    fetch(url).then(
      ({ ok }) => ok,
      () => false,
    ),
  );

async function expectServedFromBucket(url: string, prefix: string): Promise<void> {
  expect(content.equals(Buffer.from(await (await fetch(url)).arrayBuffer()))).toBe(true);
  const stored = [];
  for await (const entry of cluster.admin.list("app", { prefix })) stored.push(entry);
  expect(stored).toContainEqual(expect.objectContaining({ size: content.length }));
}

testWith("restic")("restic gets back what it has saved", async () => {
  const output = await shell(`export RESTIC_PASSWORD=test; echo Bring milk. > notes
    ${recipe("restic").replace("/home", "notes")}
    restic --repo s3:${cluster.s3Url}/app dump latest notes`);
  expect(output).toMatch(/Bring milk.\n$/);
});

testWith("litestream", "sqlite3")("Litestream restores a database", async () => {
  writeFileSync(join(home, "litestream.yml"), recipe("Litestream").replace("/var/lib/app", home));
  const output = await shell(`sqlite3 app.db 'create table t as select 4711'
    litestream replicate -config litestream.yml -once >&2
    litestream restore -config litestream.yml -o restored.db ${home}/app.db >&2
    sqlite3 restored.db 'select * from t'`);
  expect(output).toBe("4711\n");
});

testWith("docker-registry")("a container registry stores and serves a layer", async () => {
  const address = `127.0.0.1:${await localPorts(1)}`;
  writeFileSync(
    join(home, "registry.yml"),
    `version: 0.1\nhttp: { addr: "${address}" }\n${recipe("Container registry")}`,
  );
  await using _registry = serve("docker-registry serve registry.yml");
  await answering(`http://${address}/v2/`);
  const digest = `sha256:${createHash("sha256").update(content).digest("hex")}`;
  const { headers } = await fetch(`http://${address}/v2/image/blobs/uploads/`, { method: "POST" });
  const { status } = await fetch(`${headers.get("location")}&digest=${digest}`, { method: "PUT", body: content });
  expect(status).toBe(201);
  await expectServedFromBucket(`http://${address}/v2/image/blobs/${digest}`, "docker/");
});

testWith("gitea")("Gitea stores and serves a package", async () => {
  const port = await localPorts(1);
  const settings = `[server]\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = ${port}\nDISABLE_SSH = true\n[database]\nDB_TYPE = sqlite3
    [security]\nINSTALL_LOCK = true\n[cron.update_checker]\nENABLED = false\n${recipe("Gitea")}`;
  // Gitea does not run as root, and another user may not reach the clone.
  const user = process.getuid?.() === 0 ? { uid: 65534 } : {};
  chmodSync(home, 0o777);
  copyFileSync(pathOf("gitea") ?? "", join(home, "gitea"));
  const gitea = `./gitea --work-path ${home} --config ${home}/app.ini`;
  await shell(
    `echo '${settings}' > app.ini; ${gitea} migrate
    ${gitea} admin user create --username ada --password test-password --email ada@example.com`,
    user,
  );
  await using _gitea = serve(`${gitea} web`, user);
  await answering(`http://127.0.0.1:${port}/api/healthz`);
  const url = `http://127.0.0.1:${port}/api/packages/ada/generic/app/1.0/app.bin`;
  const headers = { authorization: `Basic ${btoa("ada:test-password")}` };
  expect((await fetch(url, { method: "PUT", headers, body: content })).status).toBe(201);
  await expectServedFromBucket(url, "packages/");
});
