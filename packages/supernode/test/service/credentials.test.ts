import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { type KeyPair, Semaphore, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { AccessKey, AdministerRequest, CreateAccessKeyRequest } from "@quorumfs/proto";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { AccessKeys } from "../../src/access/access-keys.js";
import { GatewayKeys } from "../../src/access/gateway-keys.js";
import { KeyStore } from "../../src/access/key-store.js";
import { authorityFiles } from "../../src/authority/adapters/authority-files.js";
import { createAuthority } from "../../src/authority/adapters/certificates.js";
import { userTasks } from "../../src/minio/users.js";

function keysOn(disk: MemoryDisk): AccessKeys {
  const changes = new Semaphore({ unitsMax: 1, waitingMax: 10, refusal: { message: "too many" } });
  const ports = { clock: new VirtualClock(), random: systemRandom(), log: silentLog };
  return new AccessKeys({ ...ports, disk, changes, notice: () => undefined });
}

test("a crash before the administrator's login is written leaves no key with a lost secret", async () => {
  const disk = new MemoryDisk();
  await expect(keysOn(disk).createOperator(() => Promise.reject(new Error("crash")))).rejects.toThrow("crash");
  const kept: KeyPair[] = [];
  const pair = await keysOn(disk).createOperator(async (one) => void kept.push(one));
  expect(kept).toEqual([pair]);
  expect(keysOn(disk).list()).toMatchObject([{ name: "admin", pairs: [{ accessKey: pair?.accessKey }] }]);
});

test("a user that is disabled while it changes its password stays disabled", async () => {
  const name = "anna";
  const user = { name, accessKey: name, secretKey: "first password", identity: {} };
  const request = AdministerRequest.fromPartial({ name, secretKey: "second password" });
  const outcomes = new Set<string>();
  for (let ticks = -1; ticks < 20; ticks += 1) {
    const keys = keysOn(new MemoryDisk());
    await keys.create(CreateAccessKeyRequest.fromPartial(user), "an operator");
    const disable = () => keys.setEnabled({ name, enabled: false }, "an operator");
    const queuedFirst = ticks < 0 ? disable() : undefined;
    const changing = userTasks["add-user"]({ keys, request, caller: { kind: "key", name, rules: [] }, by: name }).then(
      () => "changed",
      ({ code }) => code,
    );
    for (let tick = 0; tick < ticks; tick += 1) await Promise.resolve();
    await (queuedFirst ?? disable());
    outcomes.add(await changing);
    expect(keys.get(name).key.enabled).toBe(false);
  }
  expect([...outcomes]).toEqual(["permission_denied", "changed"]);
});

test("a partly written authority is ignored, but a complete one whose key is missing is an error", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-authority-"));
  const files = authorityFiles(directory);
  await files.write({ own: await createAuthority({ clusterId: "c1", wallMs: Date.now() }), clusterId: "c1" });
  const removeBoth = (name: string) => Promise.all([name, `${name}.copy`].map((one) => rm(join(directory, one))));
  await removeBoth("private-key.pem");
  await expect(files.read()).rejects.toThrow("private-key.pem is missing");
  await removeBoth("cluster-id");
  expect(await files.read()).toBeUndefined();
  await rm(directory, { recursive: true });
});

test("a rule that an earlier release stored as `all` with a prefix is shown with its four rights", async () => {
  const disk = new MemoryDisk();
  const key = AccessKey.fromPartial({ name: "ci", rules: ["all:builds/ci/", "all:logs"] });
  const keys = new Map([["ci", { key, secrets: new Map() }]]);
  await disk.commit(new KeyStore({ disk, log: silentLog }).writesFor({ keys }, 1));
  expect(keysOn(disk).list()[0]?.rules).toEqual(["read,write,delete,list:builds/ci/", "purge:builds/ci/", "all:logs"]);
});

test("a gateway that joins deletes the keys of gateways whose certificates have expired", async () => {
  const keys = keysOn(new MemoryDisk());
  const gateways = new GatewayKeys(keys);
  await gateways.add("expired", { place: "a", certificateExpiresAtMs: 100 }, { by: "test", wallMs: 0 });
  await gateways.add("renewed", { place: "b", certificateExpiresAtMs: 100 }, { by: "test", wallMs: 0 });
  await gateways.recordRenewal("renewed", { place: "b", certificateExpiresAtMs: 200 });
  await gateways.add("new", { place: "c", certificateExpiresAtMs: 300 }, { by: "test", wallMs: 150 });
  expect(keys.list().map(({ name, enabled }) => [name, enabled])).toEqual([
    ["gateway-new", true],
    ["gateway-renewed", true],
  ]);
});

test("a gateway that keeps losing its data directory leaves only one disabled key behind", async () => {
  const keys = keysOn(new MemoryDisk());
  const gateways = new GatewayKeys(keys);
  for (const id of ["1", "2", "3", "4", "4"]) {
    await gateways.add(id, { place: "a", certificateExpiresAtMs: 100 }, { by: "test", wallMs: 0 });
  }
  expect(keys.list().map(({ name, enabled }) => [name, enabled])).toEqual([
    ["gateway-3", false],
    ["gateway-4", true],
  ]);
});

test("a gateway that replaces a copy of another one leaves the key of the original alone", async () => {
  const keys = keysOn(new MemoryDisk());
  const gateways = new GatewayKeys(keys);
  await gateways.add("original", { place: "a", certificateExpiresAtMs: 100 }, { by: "test", wallMs: 0 });
  await gateways.recordRenewal("original", { place: "drill", certificateExpiresAtMs: 100 });
  await gateways.add("new", { place: "drill", certificateExpiresAtMs: 100 }, { by: "test", wallMs: 0 });
  expect(keys.list().map(({ name, enabled }) => [name, enabled])).toEqual([
    ["gateway-new", true],
    ["gateway-original", true],
  ]);
});
