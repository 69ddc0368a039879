/** Two Vault nodes that do not forward requests, so that the standby redirects them. Both listen on HTTP and HTTPS. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "@jest/globals";
import { localPorts, waitUntil } from "@quorumfs/test-support";
import { askRaw } from "@quorumfs/test-support/console-requests";
import { testWith } from "@quorumfs/test-support/needs";
import { S3Program, send, startInProcessGateway } from "@quorumfs/test-support/s3";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

const programs: ChildProcess[] = [];
const gateways = [];
let cluster: GatewayCluster;
let token = "";
const at = (name: string) => join(cluster.directory, name);

afterAll(async () => {
  for (const gateway of gateways) await gateway.close();
  for (const program of programs) if (program.kill("SIGKILL")) await once(program, "exit");
  await cluster?.close();
});

function launch(name: string, ...args: string[]): void {
  const env = { PATH: process.env["PATH"], HOME: cluster.directory };
  programs.push(spawn(name, args, { cwd: cluster.directory, env, stdio: "ignore" }));
}

async function startVault({ port, etcd, advertises }: { port: number; etcd: string; advertises: "http" | "https" }) {
  const urls = { http: `http://127.0.0.1:${port}`, https: `https://127.0.0.1:${port + 1}` };
  const config = `api_addr = "${urls[advertises]}"
    disable_clustering = true
    disable_mlock = true
    storage "etcd" { address = "${etcd}", ha_enabled = "true", request_timeout = "60s" }
    listener "tcp" { address = "127.0.0.1:${port}", tls_disable = true }
    listener "tcp" { address = "127.0.0.1:${port + 1}", tls_cert_file = "cert.pem", tls_key_file = "key.pem" }`;
  writeFileSync(at(`${port}.hcl`), config);
  launch("vault", "server", `-config=${port}.hcl`);
  const ask = (path: string, body?: object) =>
    askRaw(urls.https, `/v1/${path}`, {
      ca: readFileSync(at("cert.pem"), "utf8"),
      headers: { "X-Vault-Token": token },
      ...(body && { method: "POST", body: JSON.stringify(body) }),
    });
  const untilAnswers = (path: string, status: number) =>
    waitUntil(
      `${path} answers ${status}`,
      async () => (await ask(path).catch(() => undefined))?.status === status,
      90_000,
    );
  await untilAnswers("sys/seal-status", 200);
  return { urls, ask, untilAnswers };
}

async function gatewayOf(url: string) {
  const settings = { token: { file: at("token") }, caFile: url.startsWith("https:") ? at("cert.pem") : undefined };
  const kms = { kind: "vault", url: `${url}/v1/transit`, ...settings, timeoutMs: 60_000, defaultKeyName: "main" };
  gateways.push(await startInProcessGateway(cluster.admin, { kms }));
  return gateways.at(-1).client(cluster.adminKey);
}

testWith("vault", "etcd")("a gateway follows a standby's redirect, but not from HTTPS to HTTP", async () => {
  cluster = await startGatewayCluster();
  await new S3Program(cluster, "openssl").run(
    ..."req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=vault".split(" "),
    ...["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", at("key.pem"), "-out", at("cert.pem")],
  );
  const port = await localPorts(6);
  const etcd = `http://127.0.0.1:${port}`;
  const listeners = [`--listen-client-urls=${etcd}`, `--listen-peer-urls=http://127.0.0.1:${port + 1}`];
  launch("etcd", "--unsafe-no-fsync", ...listeners, `--advertise-client-urls=${etcd}`);
  const [secure, plain] = await Promise.all([
    startVault({ port: port + 2, etcd, advertises: "https" }),
    startVault({ port: port + 4, etcd, advertises: "http" }),
  ]);
  const secrets = JSON.parse((await secure.ask("sys/init", { secret_shares: 1, secret_threshold: 1 })).text);
  token = secrets.root_token;
  writeFileSync(at("token"), token);
  await secure.ask("sys/unseal", { key: secrets.keys[0] });
  await secure.untilAnswers("sys/mounts", 200);
  await secure.ask("sys/mounts/transit", { type: "transit" });
  await secure.ask("transit/keys/main", {});
  await plain.ask("sys/unseal", { key: secrets.keys[0] });
  await plain.untilAnswers("transit/keys/main", 307);

  const object = { Bucket: "files", Key: "a" };
  const read = async (s3) => (await send(s3, "GetObject", object)).Body.transformToString();
  await send(await gatewayOf(plain.urls.https), "PutObject", {
    ...object,
    Body: "hidden",
    ServerSideEncryption: "aws:kms",
  });

  await secure.ask("sys/step-down", {});
  await plain.untilAnswers("transit/keys/main", 200);
  await secure.untilAnswers("transit/keys/main", 307);
  await expect(read(await gatewayOf(secure.urls.https))).rejects.toThrow("without HTTPS, which gets no token");
  expect(await read(await gatewayOf(secure.urls.http))).toBe("hidden");
});
