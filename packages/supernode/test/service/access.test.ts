import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import type { Log, LogFields } from "@quorumfs/core";
import {
  AccessKeySecrets,
  AccessServiceService,
  AdminServiceService,
  SetAccessKeyRequest,
  type WatchAccessKeysResponse,
} from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { settle } from "@quorumfs/test-support/fakes";
import { Fixture } from "./fixture.js";

const hourMs = 3_600_000;

let fixture: Fixture;
let logged: string[];

beforeEach(async () => {
  logged = [];
  fixture = new Fixture({ partitions: 24 });
  await fixture.start(listening());
});

afterEach(() => fixture.stop());

function listening(): Log {
  const add = (event: string, fields?: LogFields): void => void logged.push(JSON.stringify({ event, ...fields }));
  const log: Log = { debug: add, info: add, warn: add, error: add, child: () => log };
  return log;
}

async function create(
  name: string,
  rules: readonly string[] = ["read:builds"],
  pair = { accessKey: "", secretKey: "" },
) {
  const { key, secretKey } = await fixture.channel.unary(
    AccessServiceService.createAccessKey,
    { name, rules: [...rules], ...pair },
    {},
  );
  return { accessKey: key?.pairs[0]?.accessKey ?? "", secretKey, rules: key?.rules };
}

async function rotate(name: string, graceMs: number) {
  const { key, secretKey } = await fixture.channel.unary(AccessServiceService.rotateAccessKey, { name, graceMs }, {});
  return { accessKey: key?.pairs[0]?.accessKey ?? "", secretKey };
}

const remove = (name: string) => fixture.channel.unary(AccessServiceService.deleteAccessKey, { name }, {});
const enable = (name: string, enabled: boolean) =>
  fixture.channel.unary(AccessServiceService.setAccessKeyEnabled, { name, enabled }, {});
const list = async () => (await fixture.channel.unary(AccessServiceService.listAccessKeys, {}, {})).keys;

/** The keys that a gateway would receive now. */
async function watchedKeys(): Promise<WatchAccessKeysResponse> {
  for await (const keys of fixture.channel.serverStream(
    AccessServiceService.watchAccessKeys,
    { knowsPolicies: true },
    {},
  ))
    return keys;
  throw new Error("the watch ended");
}

async function secrets(): Promise<Readonly<Record<string, string>>> {
  return Object.fromEntries((await watchedKeys()).keys.flatMap((one) => [...one.secrets]));
}

test("a key can be created, listed, disabled, enabled and deleted", async () => {
  const { accessKey, secretKey, rules } = await create("ci", ["write,read:builds/ci/", "list:builds", "list:builds/"]);
  expect(rules).toEqual(["read,write:builds/ci/", "list:builds"]);
  expect(await list()).toMatchObject([{ name: "ci", enabled: true, pairs: [{ accessKey, expiresAtMs: 0 }] }]);
  expect(await secrets()).toEqual({ [accessKey]: secretKey });
  await enable("ci", false);
  expect(await list()).toMatchObject([{ name: "ci", enabled: false }]);
  expect((await watchedKeys()).keys).toMatchObject([{ key: { enabled: false } }]);
  await enable("ci", true);
  expect(await list()).toMatchObject([{ name: "ci", enabled: true }]);
  await remove("ci");
  expect(await list()).toEqual([]);
  expect(await secrets()).toEqual({});
});

test("after a rotation, the old pair works exactly until its grace period ends", async () => {
  const first = await create("ci");
  const second = await rotate("ci", hourMs);
  expect(await secrets()).toEqual({ [first.accessKey]: first.secretKey, [second.accessKey]: second.secretKey });
  const third = await rotate("ci", 10 * hourMs);
  await fixture.clock.advance(hourMs);
  expect(await secrets()).toEqual({ [second.accessKey]: second.secretKey, [third.accessKey]: third.secretKey });
  const last = await rotate("ci", 0);
  expect(await secrets()).toEqual({ [last.accessKey]: last.secretKey });
});

const set = (change) =>
  fixture.channel.unary(AccessServiceService.setAccessKey, SetAccessKeyRequest.fromPartial(change), {});

test("no key pair outlives its key, and an expired key keeps its newest secret so that it can be extended", async () => {
  await create("ci");
  const expiresAtMs = fixture.clock.wallMs() + hourMs;
  await set({ name: "ci", expiresAtMs });
  const { accessKey, secretKey } = await rotate("ci", 10 * hourMs);
  expect(await list()).toMatchObject([{ expiresAtMs, pairs: [{ expiresAtMs }, { expiresAtMs }] }]);
  await fixture.clock.advance(hourMs);
  await expect(rotate("ci", 0)).rejects.toThrow("has expired");
  await set({ name: "ci", expiresAtMs: 0 });
  expect(await list()).toMatchObject([{ pairs: [{ accessKey, expiresAtMs: 0 }] }]);
  expect(await secrets()).toEqual({ [accessKey]: secretKey });
});

test("a key is changed in place, but a revoked secret cannot be restored", async () => {
  const { accessKey, secretKey } = await create("ci");
  const change = { name: "ci", rules: ["list:logs"], accessKey, secretKey };
  expect(await set(change)).toMatchObject({ key: { rules: ["list:logs"] }, rulesChanged: true, pairChanged: false });
  expect(await set(change)).toMatchObject({ rulesChanged: false });
  await fixture.channel.unary(AccessServiceService.revokeAccessKey, { name: "ci", revokedAtMs: 0 }, {});
  await expect(set(change)).rejects.toThrow("was revoked");
});

test("a silent gateway is listed as down and later dropped, and the key usage that it reported survives a restart", async () => {
  await create("ci");
  const gateways = async () => (await fixture.channel.unary(AccessServiceService.listGateways, {}, {})).gateways;
  const report = { address: "g:9000", url: "http://g:9000", version: "1", usedKeys: ["ci"], stopping: false };
  await fixture.channel.unary(AccessServiceService.reportGateway, report, {});
  const lastUsedAtMs = fixture.clock.wallMs();
  await fixture.clock.advance(10_000);
  expect(await gateways()).toMatchObject([{ address: "g:9000", up: false }]);
  await fixture.clock.advance(hourMs);
  expect(await gateways()).toEqual([]);
  await fixture.restart();
  expect(await list()).toMatchObject([{ lastUsedAtMs }]);
});

test("refuses a rotation while five pairs are still valid, unless it has no grace period", async () => {
  await create("ci");
  for (let count = 1; count < 5; count += 1) await rotate("ci", hourMs);
  await expect(rotate("ci", hourMs)).rejects.toMatchObject({ code: "precondition_failed" });
  await rotate("ci", 0);
});

test("a restart of the SuperNode keeps keys and revision", async () => {
  const { accessKey, secretKey } = await create("ci");
  await create("gone");
  await remove("gone");
  const before = await watchedKeys();
  await fixture.restart();
  expect(await watchedKeys()).toEqual(before);
  expect(await secrets()).toEqual({ [accessKey]: secretKey });
  await remove("ci");
  expect((await watchedKeys()).revision).toBeGreaterThan(before.revision);
});

test("a watch sends the keys at once, and then those that change", async () => {
  const revisions: number[] = [];
  const names: string[] = [];
  const watch = (async () => {
    for await (const { revision, keys, clusterId } of fixture.channel.serverStream(
      AccessServiceService.watchAccessKeys,
      { knowsPolicies: true },
      {},
    )) {
      expect(clusterId).toBe(fixture.superNode.clusterId);
      revisions.push(revision);
      names.push(keys.map(({ key }) => key?.name).join());
      if (names.length === 3) return;
    }
  })();
  await settle();
  await create("b");
  await settle();
  await create("a");
  await watch;
  expect(names).toEqual(["", "b", "a"]);
  expect(revisions[0]).toBe(0);
  expect(revisions[2]).toBeGreaterThan(revisions[1] ?? 0);
});

test("an existing pair can be imported, but into only one key", async () => {
  const pair = { accessKey: "minio-admin", secretKey: "a secret from before" };
  expect(await create("old", ["all:*"], pair)).toMatchObject(pair);
  await expect(create("other", ["all:*"], pair)).rejects.toMatchObject({
    code: "precondition_failed",
    message: "minio-admin already belongs to access key old",
  });
});

test("the anonymous key has rules but no key pair", async () => {
  expect(await create("anonymous", ["read:site"])).toMatchObject({ accessKey: "", secretKey: "" });
  expect((await watchedKeys()).keys).toMatchObject([{ key: { name: "anonymous", pairs: [] }, secrets: new Map() }]);
  await expect(rotate("anonymous", 0)).rejects.toMatchObject({ code: "invalid_argument" });
});

describe("refuses", () => {
  test.each([
    ["a b", ["read:builds"], {}, "key name"],
    ["ci", [], {}, "needs a rule"],
    ["ci", ["raed:builds"], {}, "unknown right"],
    ["ci", ["read:builds"], { accessKey: "only-one" }, "secret key is not valid"],
    ["anonymous", ["write:site"], {}, "only be allowed to read and list"],
    ["anonymous", ["read:site"], { accessKey: "abc", secretKey: "12345678" }, "cannot have one"],
  ])("to create %s with %j and %j", async (name, rules, pair, message) => {
    await expect(create(name, rules, { accessKey: "", secretKey: "", ...pair })).rejects.toMatchObject({
      code: "invalid_argument",
      message: expect.stringContaining(message),
    });
    expect(await list()).toEqual([]);
  });

  test("to create a key whose name is taken", async () => {
    await create("ci");
    await expect(create("ci")).rejects.toMatchObject({ code: "precondition_failed" });
  });

  test("to change a key that does not exist", async () => {
    for (const call of [remove("ci"), enable("ci", true), rotate("ci", 0)]) {
      await expect(call).rejects.toMatchObject({ code: "not_found", message: expect.stringContaining("key list") });
    }
  });

  test("more keys than fit into a message", async () => {
    const rule = (index: number): string => `read:builds/${String(index).padStart(1000, "x")}`;
    const rules = Array.from({ length: 1000 }, (_, index) => rule(index));
    for (const name of ["a", "b", "c"]) await create(name, rules);
    await expect(create("d", rules)).rejects.toMatchObject({ code: "resource_exhausted" });
  });
});

test("changes are recorded as events, and no event, log line or listing contains a secret", async () => {
  const made: { readonly secretKey: string }[] = [
    await create("ci"),
    await create("old", ["all:*"], { accessKey: "OLD", secretKey: "given-secret" }),
  ];
  made.push(await rotate("ci", hourMs));
  await enable("ci", false);
  await enable("ci", false);
  await enable("ci", true);
  await remove("ci");
  await settle();
  const { events } = await fixture.channel.unary(
    AdminServiceService.listEvents,
    { filter: undefined, beforeId: 0, limit: 0 },
    {},
  );
  const kinds = events.map(({ kind }) => kind).filter((kind) => kind.startsWith("key."));
  expect(kinds.toReversed()).toEqual([
    "key.created",
    "key.created",
    "key.rotated",
    "key.disabled",
    "key.enabled",
    "key.deleted",
  ]);
  const cluster = await fixture.channel.unary(AdminServiceService.getStatus, {}, {});
  const keys = await list();
  const allOutput = JSON.stringify([events.map(({ fields, ...event }) => [event, [...fields]]), cluster, keys, logged]);
  expect(allOutput).toContain("key.rotated");
  for (const { secretKey } of made) expect(allOutput).not.toContain(secretKey);
});

describe("export and import", () => {
  const exported = async () => (await fixture.channel.unary(AccessServiceService.exportAccessKeys, {}, {})).keys;
  const imported = (key?: AccessKeySecrets) => fixture.channel.unary(AccessServiceService.importAccessKey, { key }, {});

  test("brings a deleted key back as it was, and logs no secret", async () => {
    const first = await create("ci");
    await rotate("ci", hourMs);
    await enable("ci", false);
    const before = await exported();
    await remove("ci");
    await imported(before[0]);
    expect(before[0]?.secrets.get(first.accessKey)).toBe(first.secretKey);
    expect((await watchedKeys()).keys).toEqual(before);
    expect(logged.join()).toContain("key.exported");
    expect(logged.join()).not.toContain(first.secretKey);
  });

  test("refuses a name or key pair that is taken, a pair without its secret, and a pair for the anonymous key", async () => {
    await create("ci");
    const [{ key, secrets } = { secrets: new Map() }] = await exported();
    const named = (name: string) => key && { ...key, name };
    await expect(imported({ key, secrets })).rejects.toThrow("already exists");
    await expect(imported({ key: named("other"), secrets })).rejects.toThrow("already belongs");
    await expect(imported({ key: named("other"), secrets: new Map() })).rejects.toThrow("secret key is not valid");
    await expect(imported({ key: named("anonymous"), secrets })).rejects.toThrow("at most 0");
    await expect(imported()).rejects.toMatchObject({ code: "invalid_argument" });
    expect(await list()).toHaveLength(1);
  });
});

describe("MinIO's default pair", () => {
  const pair = { accessKey: "minioadmin", secretKey: "minioadmin" };
  const exported = (loopbackOnly?: boolean) =>
    AccessKeySecrets.fromPartial({
      key: { name: "old", rules: ["all:*"], enabled: true, pairs: [{ ...pair, createdAtMs: 1, loopbackOnly }] },
      secrets: new Map([[pair.accessKey, pair.secretKey]]),
    });
  const set = (fields) =>
    fixture.channel.unary(AccessServiceService.setAccessKey, SetAccessKeyRequest.fromPartial(fields), {});
  const importKey = (key) => fixture.channel.unary(AccessServiceService.importAccessKey, { key }, {});
  const loopbackOnly = async () => (await watchedKeys()).keys[0].key.pairs[0].loopbackOnly;

  test.each([
    ["created", () => create("old", ["all:*"], pair)],
    ["set", () => create("old").then(() => set({ name: "old", ...pair }))],
    ["imported", () => importKey(exported())],
    ["imported from a cluster that had opened it", () => importKey(exported(false))],
  ])("works only on loopback if it is %s", async (_, arrive) => {
    await arrive();
    expect(await loopbackOnly()).toBe(true);
  });

  test("is closed, with a new revision, if 0.8.0 has stored it open", async () => {
    await create("old");
    const { revision } = await watchedKeys();
    const row = AccessKeySecrets.encode(exported()).finish();
    await fixture.disk.commit([new SealedTable(fixture.disk.table("access-keys")).write(Buffer.from("old"), row)]);
    await fixture.restart();
    await settle();
    expect(await loopbackOnly()).toBe(true);
    expect((await watchedKeys()).revision).toBeGreaterThan(revision);
  });

  test("works everywhere if the server's settings name it, as does that user with another password", async () => {
    await create("old");
    await set({ name: "old", ...pair, loopbackOnly: false });
    await fixture.restart();
    await settle();
    expect(await loopbackOnly()).toBe(false);
    await set({ name: "old", ...pair, secretKey: "a real password" });
    expect(await loopbackOnly()).toBeUndefined();
  });
});
