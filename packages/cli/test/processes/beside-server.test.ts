/** Commands on the server's own machine, with its variables in place of a login. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { binary, buildTimeoutMs, startCluster, waitUntil } from "@quorumfs/test-support";

const observer = `
  const vm = process.getBuiltinModule("node:vm");
  const seen = { ports: [], sources: "", tunedBeforeHttp2: false };
  vm.Script = class extends vm.Script {
    constructor(source, options) {
      super(source, options);
      seen.sources += source;
    }
  };
  const v8 = process.getBuiltinModule("node:v8");
  const { setFlagsFromString } = v8;
  v8.setFlagsFromString = (flag) => {
    if (flag.includes("heap") && !process.moduleLoadList.includes("NativeModule http2")) seen.tunedBeforeHttp2 = true;
    setFlagsFromString(flag);
  };
  // Longer time limits let a busy machine take the same way as an idle one.
  const { setTimeout } = globalThis;
  globalThis.setTimeout = (action, ms, ...rest) => setTimeout(action, process.env.PATIENT && ms >= 500 ? 60_000 : ms, ...rest);
  process.getBuiltinModule("node:diagnostics_channel").subscribe("net.client.socket", ({ socket }) =>
    socket.once("connect", () => seen.ports.push(socket.remotePort ?? "local")));
  process.on("exit", () => process.getBuiltinModule("node:fs").writeFileSync("seen.json", JSON.stringify(seen)));`;

let machine: Awaited<ReturnType<typeof startCluster<"machine">>>;
let admin: Awaited<ReturnType<typeof machine.client>>;

beforeAll(async () => {
  machine = await startCluster({ kind: "machine" });
  admin = await machine.client();
  await admin.buckets.create("near");
  await admin.put("near/small", "content");
  writeFileSync(join(machine.directory, "observer.cjs"), observer);
}, buildTimeoutMs);

afterAll(() => machine?.close());

/** @param home a folder's name */
async function run(line: string, home: string, variables = {}) {
  const { directory, endpoints } = machine;
  const env = {
    HOME: join(directory, home),
    QUORUMFS_ENDPOINT: endpoints[0],
    QUORUMFS_SECRET_FILE: join(directory, "data/secret"),
    ...variables,
  };
  const args = ["--require", "./observer.cjs", binary("client"), ...line.split(" ")];
  const result = await promisify(execFile)(process.execPath, args, { env, cwd: directory }).catch((error) => error);
  const seen = JSON.parse(readFileSync(join(directory, "seen.json"), "utf8"));
  return { code: result.code ?? 0, stdout: result.stdout, stderr: result.stderr, ...seen };
}

function rememberedIn(home: string): string[] {
  const cache = join(machine.directory, home, ".cache/quorumfs");
  return readdirSync(cache).flatMap((name) => (name.startsWith("authority-") ? join(cache, name) : []));
}

async function newKey(name: string, rights: object = { allow: ["read:near"] }) {
  const { accessKey, secretKey } = await admin.keys.create(name, rights);
  return { MINIO_ROOT_USER: accessKey, MINIO_ROOT_PASSWORD: secretKey };
}

test("a later command opens one connection to the SuperNode and one to the DataNode, and loads little", async () => {
  expect((await run("cat near/small", "twice")).stdout).toBe("content");
  const { stdout, ports, sources, tunedBeforeHttp2 } = await run("cat near/small", "twice", { PATIENT: "1" });
  const port = Number(machine.endpoints[0].split(":")[1]);
  expect({ stdout, ports, tunedBeforeHttp2 }).toEqual({
    stdout: "content",
    ports: [port, port + 1],
    tunedBeforeHttp2: false,
  });
  const parts = [
    'FileService/Session",requestStream',
    ...["AdminService/GetStatus", "AccessService/ListRevocations", "MaintenanceService/CheckHealth"].map(
      (method) => `${method}",requestStream`,
    ),
    '"quorumfs.v1.IdentityService"',
    ...["grpc-js/build/src/server.js", "cli-progress.js", "cli-table3/index.js", "json5/dist"],
  ];
  const unbroken = sources.replaceAll(/\\?\n/g, "");
  expect(parts.filter((part) => unbroken.includes(part))).toEqual([parts[0]]);
}, 120_000);

test("what one key has proven does not count for another, and has no secret", async () => {
  const key = await newKey("first");
  expect((await run("cat near/small", "keys", key)).stdout).toBe("content");
  expect(readFileSync(rememberedIn("keys")[0], "utf8")).not.toContain(key.MINIO_ROOT_PASSWORD);
  const other = await run("cat near/small", "keys", { ...(await newKey("second")), PATIENT: "1" });
  expect(other.stdout).toBe("content");
  expect(other.sources).toMatch(/"quorumfs.v1.TrustService"/);
}, 120_000);

test("a revoked key is refused as at its first use, and its proof is forgotten", async () => {
  const key = await newKey("revoked");
  expect((await run("cat near/small", "revoked", key)).stdout).toBe("content");
  await admin.keys.revoke("revoked");
  expect(await run("cat near/small", "revoked", key)).toMatchObject({
    code: 8,
    stderr: expect.stringMatching(/quorumfs login.*MINIO_/),
  });
  expect(rememberedIn("revoked")).toEqual([]);
}, 120_000);

test("chunks travel over the DataNode's socket, under the key's own rights and address", async () => {
  const content = randomBytes(40 * 2 ** 20);
  writeFileSync(join(machine.directory, "large"), content);
  const put = await run("put large near/large", "chunks", { PATIENT: "1" });
  expect(put).toMatchObject({ code: 0, ports: expect.arrayContaining(["local"]) });

  const condition = { IpAddress: { "aws:SourceIp": "127.0.0.1/32" } };
  const statement = { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::near/*", Condition: condition };
  await admin.access.setPolicy("from-here", JSON.stringify({ Version: "2012-10-17", Statement: [statement] }));
  const key = await newKey("from-here", { policies: ["from-here"] });
  const login = await machine.login({ accessKey: key.MINIO_ROOT_USER, secretKey: key.MINIO_ROOT_PASSWORD });
  const client = await machine.client(login);
  const localSockets = new Set<Socket>();
  const onSocket = ({ socket }) => socket.once("connect", () => socket.remotePort ?? localSockets.add(socket));
  subscribe("net.client.socket", onSocket);
  try {
    await waitUntil("a whole file has come over the socket", async () => {
      expect(content.equals((await client.get("near/large")).content)).toBe(true);
      return [...localSockets].reduce((sum, { bytesRead }) => sum + bytesRead, 0) > content.length;
    });
  } finally {
    unsubscribe("net.client.socket", onSocket);
  }
  await expect(client.put("near/large", content)).rejects.toMatchObject({ code: "permission_denied" });

  using handle = await client.open("near/large");
  await admin.keys.revoke("from-here");
  await expect(handle.read({ offset: 0, length: 2 ** 20 })).rejects.toThrow(/revoked/);
}, 240_000);
