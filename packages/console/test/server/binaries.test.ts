import { readdir, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { KeyPair } from "@quorumfs/core";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  localPorts,
  Program,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import type { About, BucketList, ClusterView, WorkloadView } from "../../src/api/index.js";
import { EventStream } from "../support/event-stream.js";

const token = "a-token-of-some-length";
let directory: TemporaryDirectory;

beforeAll(async () => {
  buildOnce();
  directory = await temporaryDirectory("quorumfs-console-");
}, buildTimeoutMs);

afterAll(() => directory.remove());

let runs = 0;

function superNode(args: readonly string[], environment: Readonly<Record<string, string>> = {}): Program {
  runs += 1;
  const own = join(directory.path, `run-${runs}`);
  const where = ["--port", "0", "--data-dir", own, "--log-dir", join(own, "logs"), "--log-format", "none"];
  return new Program(binary("supernode"), [...where, ...args], environment);
}

const urlIn = ({ stdout }: Program) => /^console +(http:\S+)$/m.exec(stdout)?.[1] ?? "";

describe("quorumfs-supernode", () => {
  test("serves the console and metrics, prints the URL, and shuts down cleanly with tabs open", async () => {
    await using program = superNode(["--console-port", "0"]);
    await program.said(/^ready /m);
    const url = urlIn(program);
    expect((await ask(url, "/api/about")).json as About).toMatchObject({ tokenNeeded: false, authorised: true });
    expect((await ask(url, "/")).text).toContain("<!doctype html>");
    const { text } = await ask(url, "/metrics");
    expect(text).toMatch(/^quorumfs_build_info\{process="quorumfs-supernode"/m);
    expect(text).toMatch(/^# HELP quorumfs_supernode_/m);
    const cluster = (await ask(url, "/api/cluster")).json as ClusterView;
    expect(cluster).toMatchObject({ connected: true, ready: false, layout: null });
    const streams = [1, 2, 3].map(() => ask(url, "/api/stream").catch(() => undefined));
    program.signal("SIGTERM");
    expect(await program.ended).toEqual({ code: 0, signal: null });
    await Promise.all(streams);
  });

  test("the console's checks show which machine reaches which", async () => {
    await using program = superNode(["--console-port", "0", "--replicas", "2"]);
    await program.said(/^ready /m);
    const dataNode = (host: string) => {
      const own = join(directory.path, host);
      return new Program(binary("datanode"), [
        ...["--supernode", /^ready (\S+)/m.exec(program.stdout)[1], "--host", host, "--machine", host],
        ...["--port", "0", "--metrics-port", "off", "--data-dir", own, "--log-dir", join(own, "logs")],
      ]);
    };
    await using first = dataNode("127.0.0.1");
    await using second = dataNode("127.0.0.2");
    await Promise.all([first, second].map((node) => node.said(/^ready /m)));
    const says = async (words: string) =>
      (await askJson(urlIn(program), "/api/doctor", "POST", {})).text.includes(words);
    await waitUntil("the links work", () => says("2 machines reach each other"));
    second.signal("SIGKILL");
    await waitUntil("the broken link is named", () => says("127.0.0.1 cannot reach 127.0.0.2"));
  });

  test("starts no console with --console-port off", async () => {
    await using program = superNode(["--console-port", "off"]);
    await program.said(/^ready /m);
    expect(urlIn(program)).toBe("");
  });

  test("requires a token on a non-loopback address", async () => {
    await using without = superNode(["--console-host", "0.0.0.0", "--console-port", "0"]);
    expect(await without.ended).toEqual({ code: 2, signal: null });
    expect(without.stderr).toMatch(/^quorumfs-supernode: the console on 0\.0\.0\.0 .* token/);
    const file = join(directory.path, "token");
    await writeFile(file, `${token}\n`);
    await using with_ = superNode(["--console-host", "0.0.0.0", "--console-port", "0", "--console-token-file", file]);
    await with_.said(/^ready /m);
    expect((await ask(urlIn(with_), "/api/cluster")).status).toBe(401);
    const headers = { Authorization: `Bearer ${token}` };
    expect((await ask(urlIn(with_), "/api/cluster", { headers })).status).toBe(200);
  });

  test("hides the token in --print-config", async () => {
    await using program = superNode(["--print-config"], { QUORUMFS_CONSOLE_TOKEN: token });
    expect(await program.ended).toEqual({ code: 0, signal: null });
    expect(program.stdout).toContain('"token": "(secret)"');
    expect(program.stdout + program.stderr).not.toContain(token);
  });

  test("exits with 2 and a one-line error if the token file is missing", async () => {
    await using program = superNode(["--console-token-file", "/nowhere/token"]);
    expect(await program.ended).toEqual({ code: 2, signal: null });
    expect(program.stderr.trimEnd().split("\n")).toHaveLength(1);
  });

  test("serves HTTPS with a certificate from files, and rejects an invalid key file", async () => {
    const authority = await TestAuthority.create();
    const { chain, privateKey } = await authority.issue({ role: "gateway", id: "page" });
    const files = { cert: join(directory.path, "fullchain.pem"), key: join(directory.path, "privkey.pem") };
    await writeFile(files.cert, chain);
    await writeFile(files.key, privateKey);
    const args = ["--console-port", "0", "--console-cert", files.cert, "--console-key"];
    await using program = superNode([...args, files.key]);
    await program.said(/^ready /m);
    const secure = urlIn(program).replace("http:", "https:");
    const about = (await ask(secure, "/api/about", { ca: authority.source().authority })).json;
    expect(about).toMatchObject({ tokenNeeded: false, authorised: true });
    await using wrong = superNode([...args, files.cert]);
    expect(await wrong.ended).toEqual({ code: 2, signal: null });
    expect(wrong.stderr).toMatch(/fullchain\.pem does not contain a private key/);
  });
});

describe("quorumfs-local", () => {
  test("prints the console's URL, and lists every DataNode as a metrics target", async () => {
    const port = await localPorts(2);
    const args = [
      "--nodes",
      "1",
      "--port",
      String(port),
      "--console-port",
      "0",
      "--data-dir",
      directory.path,
      "--ephemeral",
    ];
    await using program = new Program(binary("local"), args);
    await program.said(/^ready /m);
    const url = urlIn(program);
    expect((await ask(url, "/api/cluster")).json as ClusterView).toMatchObject({ connected: true, ready: true });
    const targets = (await ask(url, "/metrics/targets")).json as {
      targets: string[];
      labels: Record<string, string>;
    }[];
    expect(targets.map(({ labels }) => labels["process"])).toEqual(["supernode", "datanode"]);
    for (const { targets: addresses } of targets) {
      expect((await ask(`http://${addresses[0]}`, "/metrics")).text).toMatch(/^quorumfs_build_info\{/m);
    }
  });
});

describe("a cluster with TLS", () => {
  let cluster: Cluster<"secure">;
  let url: string;
  let ci: KeyPair;

  beforeAll(async () => {
    cluster = await startCluster({ kind: "secure", nodes: 1, console: true });
    ({ consoleUrl: url } = cluster);
    for (const bucket of ["builds", "secrets"]) {
      await cluster.admin.buckets.create(bucket);
      await cluster.admin.put(`${bucket}/a`, bucket);
    }
    ci = await cluster.keyFor("ci", "read,write,list:builds");
  });
  afterAll(async () => cluster[Symbol.asyncDispose]());

  /** @returns the headers that a browser sends afterwards */
  async function logIn(key: KeyPair): Promise<Readonly<Record<string, string>>> {
    const answer = await askJson(url, "/api/login", "POST", key);
    expect(answer.status).toBe(204);
    return { Cookie: String(answer.headers["set-cookie"]?.[0]).split(";")[0] ?? "" };
  }

  test("requires a login even on loopback", async () => {
    const about = { version: null, clusterId: null, tokenNeeded: false, keyNeeded: true, authorised: false };
    expect((await ask(url, "/api/about")).json).toEqual(about);
    for (const path of ["/api/cluster", "/api/buckets", "/api/files/content?bucket=builds&path=a", "/api/workload"]) {
      expect([path, (await ask(url, path)).status]).toEqual([path, 401]);
    }
    const wrong = { ...ci, secretKey: `${ci.secretKey}x` };
    const refused = await askJson(url, "/api/login", "POST", wrong);
    expect([refused.status, refused.headers["set-cookie"]]).toEqual([403, undefined]);
  });

  test("gives concurrent keys only their own rights", async () => {
    const [limited, all] = [await logIn(ci), await logIn(cluster.adminKey)];
    const statusOf = async (path: string, headers: Readonly<Record<string, string>>, method = "GET") =>
      (await ask(url, path, { headers, method })).status;
    const buckets = async (headers: Readonly<Record<string, string>>) =>
      ((await ask(url, "/api/buckets", { headers })).json as BucketList).buckets.map(({ name }) => name);
    expect(await buckets(limited)).toEqual(["builds"]);
    expect(await buckets(all)).toEqual(expect.arrayContaining(["builds", "secrets"]));
    const file = (bucket: string) => `/api/files/content?bucket=${bucket}&path=a`;
    expect((await ask(url, file("builds"), { headers: limited })).text).toBe("builds");
    expect((await ask(url, file("secrets"), { headers: all })).text).toBe("secrets");
    expect(await statusOf(file("secrets"), limited)).toBe(403);
    expect(await statusOf(file("builds"), limited, "DELETE")).toBe(403);
    expect([await statusOf("/api/events", limited), await statusOf("/api/events", all)]).toEqual([403, 200]);
    await using own = await EventStream.open(url, limited);
    await using others = await EventStream.open(url, all);
    await waitUntil("the smaller key was told what is hidden", () => own.last("hidden")?.length === 3);
    await waitUntil("the other one was told everything", () => (others.last("layout")?.number ?? 0) > 0);
    expect([own.all("layout"), own.all("events"), others.last("hidden")]).toEqual([[], [], []]);
    expect(own.last("nodes")).toMatchObject({ connected: true });
  });

  test("lets a key that may only write upload a large file, but not replace it unasked", async () => {
    const headers = { ...(await logIn(await cluster.keyFor("dropper", "write:builds"))), "If-None-Match": "*" };
    const request = { method: "PUT", headers, body: "x".repeat(2_000_000) };
    const upload = async () => (await ask(url, "/api/files/content?bucket=builds&path=dropped", request)).status;
    expect([await upload(), await upload()]).toEqual([201, 412]);
  });

  test("does not end a session by rotating its own key", async () => {
    const headers = { ...(await logIn(cluster.adminKey)), "Content-Type": "application/json" };
    const body = JSON.stringify({ name: "admin", graceMs: 0 });
    expect((await ask(url, "/api/keys/rotate", { method: "POST", headers, body })).text).toContain("would log you out");
  });

  test("closes open streams on logout and when the key is revoked", async () => {
    const key = await cluster.keyFor("leaver", "read:builds");
    const [first, second] = [await logIn(key), await logIn(key)];
    await using leaving = await EventStream.open(url, first);
    await using staying = await EventStream.open(url, second);
    expect((await ask(url, "/api/logout", { method: "POST", headers: first })).status).toBe(204);
    await waitUntil("the stream of the browser that logged out ended", () => leaving.ended);
    expect((await ask(url, "/api/cluster", { headers: first })).status).toBe(401);
    expect([staying.ended, (await ask(url, "/api/cluster", { headers: second })).status]).toEqual([false, 200]);
    await cluster.admin.keys.revoke("leaver");
    await waitUntil("the stream of the revoked key ended", () => staying.ended);
    expect((await ask(url, "/api/cluster", { headers: second })).status).toBe(401);
  });

  test("a workload runs with the key of the user who starts it, and leaves no login behind", async () => {
    const headers = await logIn(ci);
    const logins = async () => (await readdir(tmpdir())).filter((name) => name.startsWith("quorumfs-login-"));
    const before = await logins();
    const body = JSON.stringify({ mode: "balanced", operations: 50, files: 5, bucket: "builds" });
    // This key may not delete the run's files. The generator reports that, but only after its results.
    const started = await ask(url, "/api/workload", {
      method: "POST",
      headers: { ...headers, "Content-Type": "application/json" },
      body,
    });
    expect(started.status).toBe(202);
    const view = async () => (await ask(url, "/api/workload", { headers })).json as WorkloadView;
    await waitUntil("it has ended", async () => (await view()).current === null);
    expect((await view()).finished[0]?.result?.complete).toBe(true);
    expect(await logins()).toEqual(before);
  });

  test("serves the page, a Secure cookie and metrics over TLS", async () => {
    const ca = cluster.authority;
    const secure = url.replace("http:", "https:");
    expect((await ask(secure, "/", { ca })).text).toContain("<!doctype html>");
    const headers = { "Content-Type": "application/json" };
    const login = await ask(secure, "/api/login", { method: "POST", headers, body: JSON.stringify(ci), ca });
    expect(login.headers["set-cookie"]?.[0]).toMatch(/^__Host-quorumfs-console=.*; Secure/);
    for (const from of [secure, cluster.metricsUrl.replace("http:", "https:")]) {
      expect((await ask(from, "/metrics", { ca })).text).toMatch(/^quorumfs_build_info\{/m);
    }
  });

  test("keeps secrets out of the logs", async () => {
    const logs = join(cluster.directory, "logs");
    const names = (await readdir(logs, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile());
    const texts = await Promise.all(names.map(({ parentPath, name }) => readFile(join(parentPath, name), "utf8")));
    const all = [...texts, cluster.program("supernode").stdout, cluster.program("supernode").stderr].join("\n");
    expect(all).toContain("console.login");
    for (const { secretKey } of [ci, cluster.adminKey]) expect(all).not.toContain(secretKey);
  });
});
