/** The image's entrypoint with what Compose files for MinIO give it, run as processes without a container. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import {
  DeleteBucketCommand,
  GetBucketLocationCommand,
  ListBucketsCommand,
  PutObjectCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { silentLog } from "@quorumfs/core";
import { freePorts } from "@quorumfs/local-cluster";
import { outerAddress, systemRandom } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { Secret } from "@quorumfs/service/settings";
import { binary, buildOnce, buildTimeoutMs, clone, connectAs, fastStart, waitUntil } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { describeWith, testIf } from "@quorumfs/test-support/needs";
import { systemFiles } from "../../src/minio/adapters/system-files.js";
import { openIdRolesOf, setOpenIdRoles } from "../../src/minio/openid.js";
import { rootUserOf, setRootUser } from "../../src/minio/root-user.js";
import { Variables } from "../../src/minio/variables.js";

const imageBin = `${clone}deploy/docker/bin`;
const root = { accessKey: "team/admin", secretKey: "first password" };
const startMs = 180_000;
/** A request to this machine's own outer address is treated like one from another container. */
const outerHost =
  Object.values(networkInterfaces())
    .flat()
    .find((one) => one?.family === "IPv4" && !one.internal)?.address ?? "127.0.0.1";
const events: { readonly request: IncomingMessage; readonly body: unknown }[] = [];
const receiver = createServer((request, response) => {
  void json(request).then((body) => (events.push({ request, body }), response.end()));
});
let directory: string;
let port: number;
let container: ReturnType<typeof startContainer>;

const s3Url = () => `http://${outerHost}:${port + 181}`;
/** The receiver speaks no TLS, so it stands for an identity provider that cannot be reached. */
const issuer = () => `https://127.0.0.1:${(receiver.address() as AddressInfo).port}/realm`;

/** The variables of the image, and its commands on the path. */
function imageEnvironment(variables: Readonly<Record<string, string>> = {}) {
  const PATH = `${imageBin}:${directory}/bin:${process.env["PATH"]}`;
  const defaults = { QUORUMFS_DATA_DIR: "/var/lib/quorumfs", QUORUMFS_LOG_DIR: "/var/lib/quorumfs/logs" };
  return {
    ...fastStart,
    PATH,
    HOME: directory,
    TMPDIR: directory,
    ...defaults,
    QUORUMFS_LISTEN: "0.0.0.0",
    ...variables,
  };
}

function inImage(command: string, variables = {}) {
  return promisify(execFile)("sh", ["-c", command], { env: imageEnvironment(variables), cwd: directory });
}

/** Runs a command that has nothing but the server's variables. */
function besideServer(line: string, variables: Readonly<Record<string, string>>) {
  return runInProcess(line.split(" "), imageEnvironment({ QUORUMFS_PORT: String(port), ...variables }));
}

function startContainer(command: readonly string[], variables: Readonly<Record<string, string>>) {
  const env = imageEnvironment({ QUORUMFS_PORT: String(port), ...variables });
  const child = spawn(`${imageBin}/docker-entrypoint.sh`, command, { env, cwd: directory });
  const ended = once(child, "close");
  let [output, errors] = ["", ""];
  child.stderr.on("data", (text) => (errors += text));
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  return {
    output: () => output,
    errors: () => errors,
    /** Waits as `depends_on` does. */
    healthy: async () => {
      const check = `curl -f http://localhost:${port + 181}/minio/health/live`;
      const condition = () => inImage(check).then(Boolean, () => child.exitCode !== null);
      await waitUntil("the health check passes", condition, startMs);
      if (child.exitCode !== null) throw new Error(output);
    },
    stop: async () => (child.kill("SIGTERM"), (await ended)[0] as number),
  };
}

async function send(command, { accessKey, secretKey } = root) {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const options = { endpoint: s3Url(), region: "eu-west-1", forcePathStyle: true, maxAttempts: 1 };
  const client = new S3Client({ ...options, credentials });
  return client.send(command).finally(() => client.destroy());
}

function clientOf(pair = root) {
  return connectAs(`127.0.0.1:${port}`, pair);
}

const groupByClaim = { employees: "staff" };
const roleIn = async ({ keys }) => (await keys.list()).find(({ name }) => name === "minio-openid");

async function anonymous(method: string, path: string): Promise<number> {
  return (await fetch(`${s3Url()}/${path}`, { method, ...(method === "PUT" && { body: "x" }) })).status;
}

beforeAll(async () => {
  buildOnce();
  directory = await mkdtemp(join(tmpdir(), "quorumfs-image-"));
  for (const name of ["bin", "data/made"]) await mkdir(join(directory, name), { recursive: true });
  await symlink(binary("server"), `${directory}/bin/quorumfs-server`);
  await symlink(`${clone}packages/cli/bin/quorumfs.js`, `${directory}/bin/quorumfs`);
  await writeFile(`${directory}/password`, `${root.secretKey}\n`);
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  port = await freePorts({ host: "127.0.0.1", count: 183, random: systemRandom() });
  const addresses = ["--address", `:${port + 181}`, "--console-address", `:${port + 182}`];
  container = startContainer(["server", `${directory}/data`, ...addresses], {
    MINIO_ROOT_USER: root.accessKey,
    MINIO_ROOT_PASSWORD_FILE: `${directory}/password`,
    MINIO_DEFAULT_BUCKETS: "closed,site:download,inbox:upload,open:public",
    MINIO_SITE_REGION: "eu-west-1",
    MINIO_COMPRESSION_ENABLE: "on",
    MINIO_NOTIFY_WEBHOOK_ENABLE_PRIMARY: "on",
    MINIO_NOTIFY_WEBHOOK_ENDPOINT_PRIMARY: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`,
    MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_PRIMARY: "token",
    MINIO_IDENTITY_OPENID_CONFIG_URL: `${issuer()}/.well-known/openid-configuration`,
    MINIO_IDENTITY_OPENID_CLIENT_ID: "storage",
    MINIO_IDENTITY_OPENID_ROLE_POLICY: "readonly",
    QUORUMFS_ACCESS_KEY: "app",
    QUORUMFS_SECRET_KEY: "app-secret",
  });
  await container.healthy();
}, buildTimeoutMs + startMs);

afterAll(async () => {
  await container.stop();
  receiver.close();
  await rm(directory, { recursive: true, force: true });
});

test("after the health check, the root user has the buckets over plain HTTP", async () => {
  await send(new PutObjectCommand({ Bucket: "site", Key: "a", Body: "x" }));
  const { Buckets } = await send(new ListBucketsCommand({}));
  expect(Buckets.map(({ Name }) => Name)).toEqual(["closed", "inbox", "made", "open", "site"]);
  expect(await send(new GetBucketLocationCommand({ Bucket: "site" }))).toHaveProperty(
    "LocationConstraint",
    "eu-west-1",
  );
  expect(container.output()).toContain("MINIO_COMPRESSION_ENABLE is ignored");
});

test("as in MinIO, any page may send credentials", async () => {
  const origin = "https://app.example";
  const { headers } = await fetch(`${s3Url()}/site/a`, { headers: { origin } });
  expect(Object.fromEntries(headers)).toMatchObject({
    "access-control-allow-origin": origin,
    "access-control-allow-credentials": "true",
  });
});

test.each([
  ["closed", 403, 403],
  ["site", 403, 200],
  ["inbox", 200, 403],
  ["open", 200, 200],
])("without a key, %s answers a write with %d and a read with %d", async (bucket, write, read) => {
  expect([await anonymous("PUT", `${bucket}/a`), await anonymous("GET", `${bucket}/a`)]).toEqual([write, read]);
});

test("the health checks with mc pass, and what it lacks fails with nothing done", async () => {
  const local = {
    MINIO_API_PORT_NUMBER: port + 181,
    MINIO_ROOT_USER: root.accessKey,
    MINIO_ROOT_PASSWORD: root.secretKey,
  };
  const { stdout } = await inImage("mc ready local --insecure && mc ping local --count 1 && mc ls local", local);
  expect(stdout).toMatch(/^The cluster 'local' is ready\n.*status=ok\n.* closed\/$/m);
  const withoutNode = await inImage("mc ready local", { ...local, NODE_OPTIONS: "--does-not-start" });
  expect(withoutNode.stdout).toBe("The cluster 'local' is ready\n");
  await expect(inImage("mc ready other")).rejects.toThrow("no alias other");
  await expect(inImage("mc mb other/bucket")).rejects.toThrow("no alias other");
  await expect(inImage("mc rm -r --force data")).rejects.toThrow("take a local path");
  await expect(inImage("mc admin heal local")).rejects.toThrow("lacks this form of `admin heal`");
  await expect(inImage("mc rm -r --force --older-than 7d local/site", local)).rejects.toThrow("lacks --older-than");
  expect(await anonymous("GET", "site/a")).toBe(200);
}, 60_000);

test("mc mirror removes neither its source nor what it has copied, and nothing for a page that is no list", async () => {
  await using page = createServer((_request, response) => response.end("<!doctype html><p>Log in"));
  await once(page.listen(0, "127.0.0.1"), "listening");
  const variables = {
    MC_HOST_s: `http://${root.accessKey}:${root.secretKey}@127.0.0.1:${port + 181}`,
    MC_HOST_page: `http://127.0.0.1:${(page.address() as AddressInfo).port}`,
  };
  const mc = (line: string) => inImage(`mc ${line}`, variables);
  await send(new PutObjectCommand({ Bucket: "made", Key: "in//b", Body: "x" }));
  await inImage("mkdir -p copy/in && echo old > copy/in/b && mkfifo pipe");
  await mc("mirror --overwrite --remove s/made copy");
  await expect(mc("mirror --remove page/made copy")).rejects.toThrow("does not answer like S3");
  await expect(mc("mirror --remove s/made/in s/made")).rejects.toThrow("do not overlap");
  const { stdout } = await mc("cp s/made/in//b pipe > /dev/null & timeout 60 cat pipe copy/in/b && test -p pipe");
  expect(stdout).toBe("xx");
}, 120_000);

test(
  "a directory that is made after the start becomes a bucket, once",
  async () => {
    const has = (name: string) => async () =>
      (await send(new ListBucketsCommand({}))).Buckets.some(({ Name }) => Name === name);
    const until = (name: string) => waitUntil(name, has(name), startMs);
    await inImage("mkdir data/late && touch data/late/.gitkeep && cd data && mc mb -p plain");
    for (const Bucket of ["late", "plain"]) {
      await until(Bucket);
      await send(new DeleteBucketCommand({ Bucket }));
    }
    await inImage("mkdir data/later");
    await until("later");
    expect(await has("late")()).toBe(false);

    await inImage("touch data/later/file");
    const condition = async () =>
      container.output().includes("data/later are not served") && !existsSync(`${directory}/data/plain`);
    const what = "late files are named, and the deleted bucket's directory is gone";
    await waitUntil(what, condition, startMs);
    await inImage("test -e data/late/.gitkeep && test -d data/made");
  },
  startMs,
);

test("the root user administers the cluster, and --access-key does not", async () => {
  await using cluster = await clientOf();
  const role = (await cluster.keys.list()).find(({ name }) => name === "minio-openid");
  expect(role?.trust).toMatchObject({ issuer: issuer(), audience: "storage", login: true });
  expect(role?.policies).toEqual(["readonly"]);
  await using app = await clientOf({ accessKey: "app", secretKey: "app-secret" });
  await expect(app.keys.list()).rejects.toMatchObject({ code: "permission_denied" });
});

test("the root user logs in to the console over plain HTTP", async () => {
  const api = `http://${outerHost}:${port + 182}/api`;
  const headers = { "x-quorumfs-console": "1", "content-type": "application/json" };
  const login = await fetch(`${api}/login`, { method: "POST", headers, body: JSON.stringify(root) });
  const [cookie = ""] = login.headers.get("set-cookie")?.split(";") ?? [];
  expect(await (await fetch(`${api}/keys`, { headers: { cookie } })).text()).toContain('"root"');
  const about = await (await fetch(`${api}/about`, { headers: { cookie } })).json();
  expect(about).toMatchObject({ login: "root-user", userName: root.accessKey });
  const request = { method: "POST", headers: { ...headers, cookie }, body: JSON.stringify({ validMs: 600_000 }) };
  const { url } = (await (await fetch(`${api}/files/share?bucket=site&path=a`, request)).json()) as { url: string };
  expect([new URL(url).hostname, await (await fetch(url)).text()]).toEqual([outerHost, "x"]);

  const read = async (path: string, init = {}) =>
    (await fetch(`${api}/${path}`, { headers: { cookie }, ...init })).json();
  expect(await read("clients")).toMatchObject({ endpoints: [{ url: s3Url() }] });
  expect((await read("join", request)).command).toMatch(/^quorumfs-server server DIRECTORY .* --region=eu-west-1/);
  const owned = (await read("keys")).keys.flatMap(({ name, setBy }) => (setBy ? `${name}: ${setBy}` : []));
  expect(owned).toEqual(["admin: the cluster secret", "root: MINIO_ROOT_PASSWORD"]);
  for (const [path, fields] of Object.entries({ rotate: { graceMs: 600_000 }, change: { password: "another one" } })) {
    const refusal = await read(`keys/${path}`, { ...request, body: JSON.stringify({ name: "root", ...fields }) });
    expect(JSON.stringify(refusal)).toContain("change MINIO_ROOT_PASSWORD");
  }
});

test("a browser that opens the S3 port is sent to the console, and nobody else", async () => {
  const answerTo = async (flags: string, path = "") =>
    (await inImage(`curl -s -o /dev/null -w '%{http_code} %{redirect_url}' ${flags} ${s3Url()}/${path}`)).stdout.trim();
  const browser = "-A Mozilla/5.0 -H 'Accept: text/html'";
  expect(await answerTo(browser)).toBe(`307 http://${outerHost}:${port + 182}/`);
  expect(await answerTo(browser, "site/a")).toBe("200");
  for (const flags of ["", `${browser} -H 'Host: proxy.example'`]) expect(await answerTo(flags)).not.toContain("307");
});

test(
  "beside the server, commands need only its variables, and what it prints works",
  async () => {
    await waitUntil(
      "the server is ready",
      () => /^ready /m.test(container.output()) && /^API: /m.test(container.errors()),
      startMs,
    );
    const url = `http://${outerAddress() ?? "127.0.0.1"}:${port + 181}`;
    expect(container.output()).toContain(`s3 ${url}\n`);
    const variables = { MINIO_ROOT_USER: root.accessKey, MINIO_ROOT_PASSWORD_FILE: `${directory}/password` };
    expect((await besideServer("doctor --no-disk", variables)).stdout).toMatch(/^warning +tls .*plain HTTP/m);
    const link = new URL((await besideServer("share site/a", variables)).stdout);
    expect([link.origin, await (await fetch(link)).text()]).toEqual([url, "x"]);
    expect((await besideServer("cert authority -", variables)).stdout).toContain("BEGIN CERTIFICATE");
    const foreign = await besideServer("status", { ...variables, MINIO_ROOT_USER: "of-another-server" });
    expect(foreign).toMatchObject({ code: 8, stderr: expect.stringMatching(/quorumfs login.*MINIO_/) });
    const login = /^login (.*)/m.exec(container.output())[1];
    expect((await inImage(`${login} && quorumfs status`, { HOME: `${directory}/home` })).stdout).toContain("N = 1");
  },
  startMs,
);

describeWith("mc")("the real mc", () => {
  const mc = async (...args: readonly string[]) => {
    const env = { PATH: process.env["PATH"], HOME: directory, MC_UPDATE: "off" };
    return (await promisify(execFile)("mc", args, { env })).stdout;
  };

  test("knows the policies by their names, and gets events sent to a webhook of the settings", async () => {
    await mc("alias", "set", "q", s3Url(), root.accessKey, root.secretKey);
    expect(await mc("ready", "q")).toContain("is ready");
    for (const [bucket, policy] of Object.entries({ site: "download", inbox: "upload", open: "public" })) {
      expect(await mc("anonymous", "get", `q/${bucket}`)).toContain(`\`${policy}\``);
    }
    await mc("event", "add", "q/closed", "arn:minio:sqs::PRIMARY:webhook", "--event", "put");
    await mc("cp", `${directory}/password`, "q/closed/b");
    const condition = async () => events.length > 0;
    await waitUntil("the event arrives", condition);
    expect(events[0]?.request.headers.authorization).toBe("Bearer token");
    expect(events[0]?.body).toMatchObject({ Key: "closed/b", Records: [{ s3: { object: { key: "b" } } }] });
  }, 120_000);

  // `minio-room.test.ts` has the reserve for operators.
  test("a user without rights has only a share of the room for keys, and of the console's logins", async () => {
    await using cluster = await clientOf();
    const guest = { accessKey: "guest", secretKey: "guest-secret" };
    await cluster.keys.create("guest", { pair: guest, groups: [] });
    const Statement = [{ Sid: "x".repeat(19_000), Effect: "Allow", Action: "s3:*", Resource: "arn:aws:s3:::a/*" }];
    const limit = JSON.stringify({ Version: "2012-10-17", Statement });
    const accounts = [];
    for (let count = 0; count < 6; count += 1)
      accounts.push(await cluster.keys.create(`guest-${count}`, { parent: "guest", limit }));
    await writeFile(`${directory}/long.json`, limit);
    await mc("alias", "set", "g", s3Url(), guest.accessKey, guest.secretKey, "--api", "s3v4");
    const addAccount = (...flags: string[]) => mc("admin", "user", "svcacct", "add", "g", "guest", ...flags);
    await expect(addAccount("--policy", `${directory}/long.json`)).rejects.toThrow("can have 128");
    await addAccount();

    const api = `http://127.0.0.1:${port + 182}/api`;
    const headers = { "x-quorumfs-console": "1", "content-type": "application/json" };
    const cookies = [];
    for (const { accessKey, secretKey } of [root, ...accounts]) {
      const body = JSON.stringify({ accessKey, secretKey });
      const login = await fetch(`${api}/login`, { method: "POST", headers, body });
      cookies.push(login.headers.get("set-cookie")?.split(";")[0]);
    }
    const isLoggedIn = async (cookie) =>
      (await (await fetch(`${api}/about`, { headers: { cookie } })).json()).authorised;
    expect(await Promise.all(cookies.map(isLoggedIn))).toEqual([true, false, true, true, true, true, true]);
  });
});

test(
  "a start without a command takes a new password, refuses the old one, and keeps a closed bucket closed",
  async () => {
    {
      await using cluster = await clientOf();
      await cluster.buckets.setSettings("site", { policy: null });
      await cluster.access.setGroup("staff", { policies: ["readonly"] });
      await cluster.keys.set("minio-openid", { trust: { ...(await roleIn(cluster)).trust, groupByClaim } });
    }
    expect(await container.stop()).toBe(0);
    expect(container.output()).not.toContain("server.webhook-failed");
    const changed = { ...root, secretKey: "second password" };
    container = startContainer(["quorumfs-server"], {
      MINIO_ROOT_USER: changed.accessKey,
      MINIO_ROOT_PASSWORD: changed.secretKey,
      MINIO_DEFAULT_BUCKETS: "site:download",
      MINIO_DATA_DIR: `${directory}/data`,
      MINIO_API_PORT_NUMBER: String(port + 181),
      MINIO_CONSOLE_PORT_NUMBER: String(port + 182),
    });
    await container.healthy();
    // On a slow machine, the gateway opens with the keys that it knows before the server has changed them.
    const condition = () => send(new ListBucketsCommand({}), changed).then(Boolean, () => false);
    await waitUntil("the new password works", condition, startMs);
    await expect(send(new ListBucketsCommand({}))).rejects.toHaveProperty("name", "SignatureDoesNotMatch");
    await send(new PutObjectCommand({ Bucket: "site", Key: "a", Body: "y" }), changed);
    await expect(clientOf()).rejects.toMatchObject({ code: "permission_denied" });
    expect(await anonymous("GET", "site/a")).toBe(403);
    await using cluster = await clientOf(changed);
    const isReady = async () => /^ready /m.test(container.output());
    await waitUntil("the server is ready", isReady, startMs);
    expect(await roleIn(cluster)).toMatchObject({ enabled: false, trust: { groupByClaim } });
  },
  2 * startMs,
);

test("a role returns with its settings and keeps its map, unless an operator has disabled it", async () => {
  await using cluster = await clientOf(ClusterSecret.read(`${directory}/data/_quorumfs/secret`).key);
  const MINIO_IDENTITY_OPENID_CONFIG_URL = `${issuer()}/.well-known/openid-configuration`;
  const variables = { MINIO_IDENTITY_OPENID_CONFIG_URL, MINIO_IDENTITY_OPENID_CLIENT_ID: "storage" };
  const withRole = { roles: openIdRolesOf(new Variables(variables, systemFiles)), keepsRoles: false };
  const roleAfter = (settings) => setOpenIdRoles(cluster, settings, silentLog).then(() => roleIn(cluster));
  const working = { enabled: true, trust: { login: true, groupByClaim } };
  expect(await roleAfter(withRole)).toMatchObject(working);
  expect(await roleAfter({ roles: [], keepsRoles: true })).toMatchObject(working);
  await cluster.keys.disable("minio-openid");
  await roleAfter({ roles: [], keepsRoles: false });
  expect(await roleAfter(withRole)).toMatchObject({ enabled: false });
});

test("one machine of several that has no root user in its settings leaves the cluster's alone", async () => {
  await using cluster = await clientOf(ClusterSecret.read(`${directory}/data/_quorumfs/secret`).key);
  await setRootUser(cluster, rootUserOf(new Variables({}, systemFiles), { hasPeers: true }), silentLog);
  const key = (await cluster.keys.list()).find(({ name }) => name === "root");
  expect(key?.pairs.map(({ accessKey }) => accessKey)).toEqual([root.accessKey]);
});

test(
  "the root user's service accounts outlive a new password, but not a new name or the default password, of which doctor warns",
  async () => {
    await using cluster = await clientOf(ClusterSecret.read(`${directory}/data/_quorumfs/secret`).key);
    await cluster.keys.create("deputy", { parent: "root" });
    const warn = jest.fn();
    const survives = async (accessKey: string, password: string) => {
      await cluster.keys.enable("deputy");
      await setRootUser(
        cluster,
        { accessKey, secretKey: new Secret(password), isEnabled: true, isDefault: false },
        { ...silentLog, warn },
      );
      return (await cluster.keys.list()).find(({ name }) => name === "deputy")?.enabled;
    };
    expect(await survives(root.accessKey, "third password")).toBe(true);
    expect(await survives("minioadmin", "minioadmin")).toBe(false);
    expect(await survives("minioadmin", "minioadmin")).toBe(true);
    const passwordWarnings = async (MINIO_ROOT_PASSWORD: string) => {
      const { stdout } = await besideServer("doctor --no-disk", { MINIO_ROOT_USER: "minioadmin", MINIO_ROOT_PASSWORD });
      expect(stdout).toMatch(/ tls /);
      return stdout.match(/^warning +password .*\n.*/gm);
    };
    expect(await passwordWarnings("minioadmin")).toEqual([expect.stringContaining("default password")]);
    expect(await survives("minioadmin", "a real password")).toBe(false);
    expect(warn).toHaveBeenLastCalledWith(
      "server.accounts-disabled",
      expect.objectContaining({ advice: expect.stringContaining("key enable") }),
    );
    expect(await passwordWarnings("a real password")).toEqual([expect.stringMatching(/deputy\n.*key enable/)]);
    expect(await survives("minioadmin", "another password")).toBe(true);

    await survives(root.accessKey, root.secretKey);
    await cluster.keys.delete("deputy");
    await cluster.keys.create("old", { allow: ["all:*"], pair: { accessKey: "minioadmin", secretKey: "minioadmin" } });
    const { stdout } = await besideServer("doctor --no-disk", {
      MINIO_ROOT_USER: root.accessKey,
      MINIO_ROOT_PASSWORD: root.secretKey,
    });
    expect(stdout).toMatch(/^warning +password .*\n.*key rotate old /m);
    await cluster.keys.delete("old");
  },
  startMs,
);

test("a machine without the variables keeps the default pair on loopback, unless another has set it", async () => {
  await using cluster = await clientOf(ClusterSecret.read(`${directory}/data/_quorumfs/secret`).key);
  const loopbackOnlyWith = async (variables: Record<string, string>) => {
    await setRootUser(cluster, rootUserOf(new Variables(variables, systemFiles), { hasPeers: true }), silentLog);
    return (await cluster.keys.list()).find(({ name }) => name === "root").pairs[0].loopbackOnly;
  };
  await cluster.keys.set("root", { pair: { accessKey: "minioadmin", secretKey: "minioadmin" } });
  expect(await loopbackOnlyWith({})).toBe(true);
  expect((await cluster.keys.export()).find(({ name }) => name === "root").pairs).toMatchObject([
    { loopbackOnly: true },
  ]);
  expect(await loopbackOnlyWith({ MINIO_ROOT_USER: "minioadmin", MINIO_ROOT_PASSWORD: "minioadmin" })).toBe(false);
  expect(await loopbackOnlyWith({})).toBe(false);
});

test("the root user is disabled if the settings say so, or if the cluster refuses its name or password", async () => {
  await using cluster = await clientOf(ClusterSecret.read(`${directory}/data/_quorumfs/secret`).key);
  const isEnabledWith = async (accessKey: string, isEnabled = true) => {
    await setRootUser(
      cluster,
      { accessKey, secretKey: new Secret("password"), isEnabled, isDefault: false },
      silentLog,
    );
    return (await cluster.keys.list()).find(({ name }) => name === "root")?.enabled;
  };
  expect(await isEnabledWith("admin", false)).toBe(false);
  expect(await isEnabledWith("renamed")).toBe(true);
  expect(await isEnabledWith("app")).toBe(false);
  expect(await isEnabledWith("renamed")).toBe(true);
  await cluster.keys.revoke("root");
  expect(await isEnabledWith("renamed")).toBe(false);
});

test.each(["docker-entrypoint.sh minio server old", "quorumfs-server --data-dir old"])(
  "%s leaves MinIO's data untouched, and points to the import",
  async (command) => {
    const old = `${directory}/old`;
    await mkdir(`${old}/.minio.sys`, { recursive: true });
    await writeFile(`${old}/.minio.sys/format.json`, "{}");
    const state = async () => [
      await readdir(old, { recursive: true }),
      (await stat(old)).ctimeMs,
      await readFile(`${old}/.minio.sys/format.json`, "utf8"),
    ];
    const before = await state();
    const refusal = { code: 2, stderr: expect.stringContaining("quorumfs import URL") };
    await expect(inImage(command, { QUORUMFS_PORT: String(port) })).rejects.toMatchObject(refusal);
    expect(await state()).toEqual(before);
  },
  60_000,
);

test("MinIO's variables do not turn a container that has a store into a new, empty one", async () => {
  // The entrypoint may change to a user who cannot read the real program, so a script shows what it would get.
  await chmod(directory, 0o755);
  await mkdir(`${directory}/echo`);
  await writeFile(`${directory}/echo/quorumfs-server`, '#!/bin/sh\necho "[$*]"\n', { mode: 0o755 });
  const argumentsWith = async (QUORUMFS_DATA_DIR: string) => {
    const command = `PATH=${directory}/echo:$PATH docker-entrypoint.sh quorumfs-server`;
    return (await inImage(command, { MINIO_ROOT_USER: "admin", QUORUMFS_DATA_DIR })).stdout;
  };
  expect(await argumentsWith(`${directory}/empty`)).toBe("[server]\n");
  expect(await argumentsWith(`${directory}/data/_quorumfs`)).toBe("[]\n");
});

// Root ignores file modes, so only a real mount is read-only for every user.
const mayMount = spawnSync("unshare", ["--mount", "true"]).status === 0;

testIf(mayMount, "the right to make a mount namespace")("a start on a read-only volume says so", async () => {
  const command = "mkdir ro && unshare --mount sh -c 'mount -t tmpfs -o ro none ro && minio server ro'";
  await expect(inImage(command, { QUORUMFS_PORT: port })).rejects.toThrow(/cannot use .*read-only/);
});

test("a command that is not MinIO's does not run as root", async () => {
  const own = process.getuid?.();
  expect(Number((await inImage("docker-entrypoint.sh id -u")).stdout)).toBe(own === 0 ? 1000 : own);
});
