import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { Login, QuorumFs } from "@quorumfs/client";
import { type Channel, type ConnectOptions, type Method, QuorumError, silentLog } from "@quorumfs/core";
import { grpcNetwork } from "@quorumfs/rpc";
import { enrol, knownAuthority, proveAccess } from "@quorumfs/security";
import { buildOnce, buildTimeoutMs, changesSince, type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { ChunkCaller } from "@quorumfs/test-support/chunk-caller";
import * as proto from "@quorumfs/proto";

type AnyMethod = Method<unknown, unknown>;

/** Every route that any of our servers may offer. */
const methods: readonly AnyMethod[] = Object.entries(proto)
  .filter(([name]) => name.endsWith("ServiceService"))
  .flatMap(([, service]) => Object.values(service as unknown as Record<string, AnyMethod>));

let cluster: Cluster<"secure">;
let admin: QuorumFs;
let login: Login;
let reader: Login;
let certificateIds: ReadonlyMap<string, string>;

beforeAll(async () => {
  buildOnce();
  cluster = await startCluster({ kind: "secure", nodes: 1 });
  login = await cluster.login();
  admin = await cluster.client(login);
  await admin.buckets.create("secret");
  await admin.put("secret/plans", "of the year");
  const { accessKey, secretKey } = await admin.keys.create("reader", { allow: ["read,list:files/public/"] });
  reader = { ...login, key: { accessKey, secretKey } };
  const channel = open({ address: cluster.endpoint, server: { role: "supernode" } }, login);
  const { cluster: told } = await channel.unary(proto.AdminServiceService.getStatus, {}, { timeoutMs: 5_000 });
  channel.close();
  certificateIds = new Map(told?.nodes.map(({ address, certificateId }) => [address, certificateId]));
}, buildTimeoutMs);

afterAll(() => cluster[Symbol.asyncDispose]());

type Where = Pick<ConnectOptions, "address" | "server">;

function open(where: Where, who: Login, identity: Readonly<Record<string, string>> = {}): Channel {
  const { authority, certificate, key } = who;
  const { server } = where;
  const name = server?.role === "supernode" ? "supernode" : `datanode/${server?.id}`;
  return grpcNetwork({ log: silentLog, tls: knownAuthority(authority, certificate) }).connect({
    ...where,
    purpose: "control",
    identity: new Map(Object.entries(identity)),
    credentials: key && (() => proveAccess(key, name, Date.now())),
  });
}

const places = (): readonly Where[] => {
  const address = cluster.addressOf(1);
  return [
    { address: cluster.endpoint, server: { role: "supernode" } },
    { address, server: { role: "datanode", id: certificateIds.get(address) } },
  ];
};

/** Resources that only the administrator may access, keyed by the request fields that name them. */
const wanted: Readonly<Record<string, unknown>> = { bucket: "secret", path: "plans", name: "secret" };
const stateFilter = { bucket: "secret", prefix: "", sizeMin: 0, health: 0, node: 0, internal: false };
const owner = { bucket: 2, path: "plans" };

/** An otherwise empty request that names the protected resources. */
function requestFor(method: AnyMethod): Readonly<Record<string, unknown>> {
  const empty = Object.entries(method.requestDeserialize(new Uint8Array(0)) as object);
  const filled = empty.map(([name, value]: [string, unknown]): [string, unknown] => [
    name,
    typeof value === typeof wanted[name] ? wanted[name] : value,
  ]);
  const message: Record<string, unknown> = Object.fromEntries(filled);
  if ("owner" in message) message["owner"] = owner;
  if ("upload" in message) message["upload"] = new Uint8Array(16);
  if ("filter" in message && method.path.includes("ClusterService")) message["filter"] = stateFilter;
  return message;
}

const get = { $case: "get", value: proto.GetRequest.fromPartial({ bucket: "secret", path: "plans" }) } as const;

/** The first message that each stream needs before its route does any work. */
const firstMessages: Readonly<Record<string, object>> = {
  [proto.FileServiceService.session.path]: { requests: [proto.FileRequest.fromPartial({ id: 1, operation: get })] },
  [proto.ReplicaServiceService.exchange.path]: {
    requests: [proto.ReplicaRequest.fromPartial({ id: 1, bucket: 2, path: "plans", layout: 1 })],
  },
  [proto.ChunkServiceService.exchangeCalls.path]: { calls: [] },
  [proto.ChunkServiceService.writeChunk.path]: {
    part: { $case: "header", value: proto.ChunkHeader.fromPartial({ owner, upload: new Uint8Array(16), size: 1 }) },
  },
};

/** The response's error code, or the message itself. */
async function answerOf(channel: Channel, method: AnyMethod): Promise<string> {
  const request = firstMessages[method.path] ?? requestFor(method);
  try {
    // ReadChunk is a duplex on the wire, too.
    if (method.requestStream || method.path === proto.ChunkServiceService.readChunk.path) {
      return await new Promise<string>((resolve, reject) => {
        const stream = channel.duplex(method, { timeoutMs: 5_000 });
        stream.onMessage((message) => resolve(JSON.stringify(message)));
        stream.onEnd((error) => (error ? reject(error) : resolve("ended")));
        stream.write(request);
        stream.end();
      });
    }
    if (!method.responseStream) return JSON.stringify(await channel.unary(method, request, { timeoutMs: 5_000 }));
    for await (const message of channel.serverStream(method, request, { timeoutMs: 5_000 }))
      return JSON.stringify(message);
    return "ended";
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    return message.includes("does not implement the method") ? "not offered" : `${code}: ${message}`;
  }
}

/** Calls the matching routes of every server, and returns the answers. Unimplemented routes are omitted. */
async function callAllRoutes(who: Login, { identity = {}, matching = /./ } = {}): Promise<ReadonlyMap<string, string>> {
  const answers = new Map<string, string>();
  for (const where of places()) {
    const channel = open(where, who, identity);
    for (const method of methods.filter(({ path }) => matching.test(path))) {
      const answer = await answerOf(channel, method);
      if (answer !== "not offered")
        answers.set(`${where.server?.role} ${method.path.replace("/quorumfs.v1.", "")}`, answer);
    }
    channel.close();
  }
  return answers;
}

const isRefused = (answer: string): boolean => answer.startsWith("permission_denied") || answer.includes('"code":8');

/** The routes that were not refused. */
const admittedRoutes = (answers: ReadonlyMap<string, string>): readonly string[] =>
  [...answers].flatMap(([route, answer]) => (isRefused(answer) ? [] : [route])).sort();

/** A caller without credentials needs these routes to get started. They check a token or a key themselves. */
const publicRoutes = ["supernode TrustService/IssueCertificate", "supernode TrustService/ProveAuthority"];

describe("every route of every service", () => {
  test("reveals nothing but the SuperNodes' addresses and the roles for logins to a caller without a key", async () => {
    const answers = await callAllRoutes({ ...login, key: undefined });
    expect(answers.size).toBeGreaterThan(50);
    expect(admittedRoutes(answers)).toEqual([
      "supernode ControlService/FindLeader",
      "supernode IdentityService/ListLoginRoles",
    ]);
    for (const route of publicRoutes) expect(answers.get(route)).toContain("permission_denied");
  });

  test.each([
    [{ bucket: 1, path: "public/a" }, "to write"],
    [owner, "to read"],
  ])("copying a chunk of %j needs the right %s", async (source, right) => {
    const [, node = { address: "" }] = places();
    const channel = open(node, reader);
    const chunk = { upload: new Uint8Array(16), index: 0 };
    const request = { ...chunk, owner: source, target: { ...chunk, owner, size: 1, crc32c: 0 } };
    const copying = channel.unary(proto.ChunkServiceService.copyChunk, request, { timeoutMs: 30_000 });
    await expect(copying.finally(() => channel.close())).rejects.toThrow(`${right} these chunks`);
  });

  test("refuses plaintext", async () => {
    const answers = new Map<string, string>();
    for (const { address } of places()) {
      const channel = grpcNetwork({ log: silentLog }).connect({ address, purpose: "control", identity: new Map() });
      for (const method of methods) answers.set(`${address} ${method.path}`, await answerOf(channel, method));
      channel.close();
    }
    expect(admittedRoutes(new Map([...answers].filter(([, answer]) => answer !== "not offered")))).toEqual([]);
  });

  test("lets a key for another prefix see the cluster, but no names outside that prefix", async () => {
    const answers = await callAllRoutes(reader);
    expect(admittedRoutes(answers)).toEqual([
      "datanode ChunkService/AnnounceReads",
      "datanode MaintenanceService/CheckHealth",
      "supernode AccessService/ListGateways",
      "supernode AdminService/GetStatus",
      "supernode AdminService/ListBuckets",
      "supernode AdminService/ListNodes",
      "supernode AdminService/ListNotificationTargets",
      "supernode ClusterService/WatchLayout",
      "supernode ControlService/FindLeader",
      "supernode IdentityService/ListAppliedFiles",
      "supernode IdentityService/ListLoginRoles",
      "supernode IdentityService/SetAppliedFile",
      "supernode SuperNodeService/ListSuperNodes",
    ]);
    for (const route of admittedRoutes(answers)) expect(answers.get(route)).not.toContain("secret");
  });

  test.each([
    ["with no credentials", async () => ({ ...login, key: undefined })],
    ["with an access key that has all rights", async () => login],
    ["with the certificate of a client", async () => admin.security.createCertificate("admin")],
    [
      "with the certificate of a node that has not joined",
      async () => {
        const networkFor = (tls: ReturnType<typeof knownAuthority>) => grpcNetwork({ log: silentLog, tls });
        const { token } = await admin.security.createJoinToken();
        const joining = { join: `${token}@${cluster.endpoint}`, kind: "datanode", hosts: [], networkFor } as const;
        return { ...login, key: undefined, certificate: await enrol({ ...joining, log: silentLog }) };
      },
    ],
  ])(
    "refuses a fake DataNode: %s",
    async (_what, whoOf) => {
      const identity = { "quorumfs-cluster": login.clusterId, "quorumfs-node": "1", "quorumfs-incarnation": "1" };
      const matching =
        /ReplicaService|SyncService|KeepChunks|ExchangeCalls|Heartbeat|GetMemory|WatchAccessKeys|ControlVote|Relay|JoinGroup/;
      const forNodes = await callAllRoutes(await whoOf(), { identity, matching });
      expect(forNodes.size).toBeGreaterThan(10);
      for (const [route, answer] of forNodes) {
        expect(`${route} ${answer}`).toMatch(
          /permission_denied|unavailable: the calling DataNode is not known here yet/,
        );
      }
    },
    60_000,
  );
});

test("missing and forbidden resources are indistinguishable", async () => {
  const client = await cluster.client(reader);
  const refusal = async (name: string): Promise<string> =>
    client.get(name).then(
      () => "read",
      (error: unknown) => `${QuorumError.from(error).code} ${QuorumError.from(error).message.replace(name, "NAME")}`,
    );
  expect(await refusal("secret/plans")).toBe(await refusal("secret/nothing"));
  expect(await refusal("secret/plans")).toBe(await refusal("nothing/plans"));
  expect(await refusal("files/private")).toContain("permission_denied");
});

test("a reader can watch its own prefix, and sees no other names", async () => {
  const client = await cluster.client(reader);
  const since = await client.watchCursor("files", { prefix: "public/" });
  for (const path of ["private", "public/news"]) await admin.put(`files/${path}`, "x");
  expect((await changesSince(client, "files", { since, prefix: "public/" })).lines).toEqual(["put public/news"]);
  await expect(changesSince(client, "files", { since })).rejects.toMatchObject({ code: "permission_denied" });
  await expect(client.buckets.setFeed("files", 0)).rejects.toMatchObject({ code: "permission_denied" });
});

test.each(["key", "certificate"])("a revoked %s is refused on a bulk connection that is already open", async (kind) => {
  const name = `bulk-${kind}`;
  const { accessKey, secretKey } = await admin.keys.create(name, { allow: ["write:files"] });
  const who =
    kind === "key" ? { ...login, key: { accessKey, secretKey } } : await admin.security.createCertificate(name);
  const [, node = { address: "" }] = places();
  const caller = new ChunkCaller({ channel: open(node, who), bucket: 1, path: name });
  const content = randomBytes(100);
  const header = () => caller.header(randomBytes(16), 0, content);
  try {
    await waitUntil("the DataNode knows the key", async () => (await caller.write(header(), [content])) === "stored");
    const running = caller.begin(header());
    expect(await running.next()).toBe("proceed");

    await admin.keys.revoke(name);

    const refusal = { code: "permission_denied", message: expect.stringContaining("revoked") };
    await expect(running.next()).rejects.toMatchObject(refusal);
    // This call reuses the connection of the call that was cut off.
    const later = caller.begin(header());
    await expect(later.next()).rejects.toMatchObject(refusal);
    expect([running.isBulk, later.isBulk]).toEqual([true, true]);
  } finally {
    caller.channel.close();
  }
});

test("a key's open connections are closed when it expires, and it works again once it is extended", async () => {
  await admin.buckets.create("lent");
  await admin.put("lent/plans", "for a while");
  const { accessKey, secretKey } = await admin.keys.create("brief", { allow: ["read:lent"] });
  const brief = await cluster.client({ ...login, key: { accessKey, secretKey } });
  const until = async (wanted) => {
    const outcome = () =>
      brief.stat("lent/plans").then(
        () => "read",
        ({ code }) => code,
      );
    await waitUntil(`the outcome is ${wanted}`, async () => (await outcome()) === wanted);
  };
  await until("read");
  const { lastUsedAt } = await admin.keys.set("brief", { expiresAt: new Date(Date.now() + 2_500) });
  expect(lastUsedAt).toBeDefined();
  await until("permission_denied");
  await admin.keys.set("brief", { expiresAt: "never" });
  await until("read");
});

test("a link is signed with the caller's key, within its rights and its lifetime", async () => {
  const expiresAt = new Date(Math.ceil(Date.now() / 1000) * 1000 + 3_600_000);
  await admin.buckets.create("drop");
  await admin.keys.create("sharer", { allow: ["write:drop/inbox/"], expiresAt });
  const sharer = await cluster.client(await admin.security.createCertificate("sharer"));
  const options = { upload: true, gatewayUrl: "https://s3.example.com" };
  expect(await sharer.share("drop/inbox/a", options)).toMatchObject({ key: "sharer", method: "PUT", expiresAt });
  await expect(sharer.share("drop/plans", options)).rejects.toMatchObject({ code: "permission_denied" });
});
