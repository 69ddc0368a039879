/** Tests versions and locks through the SDK, on a cluster that collects tombstones and chunks at once. */
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { type Cluster, same, sample, startCluster } from "@quorumfs/test-support";
import { chunkFiles } from "@quorumfs/test-support/disks";
import { Coordinator } from "../../src/vote/coordinator/coordinator.js";

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  const dataNode = { tombstoneGraceMs: 300, retireAfterMs: 100, ownersPerSecond: 1000 };
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 }, dataNode });
  client = await cluster.client();
  await client.buckets.create("docs", { versioning: "enabled" });
  await client.buckets.create("vault", { objectLock: {} });
});
afterAll(() => cluster.close());

const put = async (name, content, options = {}) => (await client.put(name, content, options)).file.versionId;
const text = async (name, options = {}) => Buffer.from((await client.get(name, options)).content).toString();
const purge = (name, versionId, options = {}) => client.delete(name, { versionId, ...options });

async function listed(bucket, options = {}) {
  const entries = [];
  for await (const entry of client.versions(bucket, options)) entries.push(entry);
  return entries;
}

async function idsOf(name) {
  const [bucket, prefix] = name.split("/");
  return (await listed(bucket, { prefix })).filter(({ path }) => path === prefix).map(({ versionId }) => versionId);
}

test("an overwrite and a delete keep every earlier version", async () => {
  const first = await put("docs/a", "one", { attributes: { n: "1" } });
  const second = await put("docs/a", "two");
  const { versionId: marker } = await client.delete("docs/a");

  await expect(client.get("docs/a")).rejects.toMatchObject({ code: "not_found", details: { deleteMarker: marker } });
  expect(await text("docs/a", { versionId: first })).toBe("one");
  expect((await client.stat("docs/a", { versionId: first })).file.attributes).toEqual({ n: "1" });
  expect(await listed("docs", { prefix: "a" })).toMatchObject([
    { versionId: marker, isLatest: true, isDeleteMarker: true },
    { versionId: second, isLatest: false, size: 3 },
    { versionId: first, isLatest: false, isDeleteMarker: false },
  ]);

  await client.undelete("docs/a");
  expect(await text("docs/a")).toBe("two");
  await expect(client.undelete("docs/a")).rejects.toMatchObject({ code: "precondition_failed" });
  for await (const file of client.list("docs", { prefix: "a" })) expect(file.attributes).toEqual({});
});

test("purging the current version makes the previous one current, even if that is a delete marker", async () => {
  const first = await put("docs/b", "one");
  const { versionId: marker } = await client.delete("docs/b");
  const second = await put("docs/b", "two");

  await purge("docs/b", second);
  await expect(client.stat("docs/b")).rejects.toMatchObject({ details: { deleteMarker: marker } });
  expect(await purge("docs/b", marker)).toMatchObject({ versionId: marker, deleteMarker: true });
  expect((await client.stat("docs/b")).file.versionId).toBe(first);
  await purge("docs/b", first);
  expect(await idsOf("docs/b")).toEqual([]);
  await expect(purge("docs/b", first)).rejects.toMatchObject({ code: "not_found" });
});

test("changing an older version does not fail a condition on the current one", async () => {
  const [first, second] = [await put("docs/c", "one"), await put("docs/c", "two")];
  const { file } = await client.put("docs/c", "three");
  await purge("docs/c", first);
  await client.setAttributes("docs/c", { tag: "old" }, { versionId: second });

  expect((await client.stat("docs/c", { versionId: second })).file.attributes).toEqual({ tag: "old" });
  const fourth = await put("docs/c", "four", { ifVersion: file.version });
  expect(await idsOf("docs/c")).toEqual([fourth, file.versionId, second]);
});

test("a change to an older version is refused if its attributes are too large as JSON", async () => {
  const attributes = { text: "\u0001".repeat(7000) };
  const versionId = await put("vault/escaped", "one", { attributes });
  await put("vault/escaped", "two");

  const refusal = { code: "invalid_argument", message: expect.stringContaining("too large") };
  const options = { versionId };
  await expect(client.setAttributes("vault/escaped", attributes, options)).rejects.toMatchObject(refusal);
  await expect(client.lock("vault/escaped", { ...options, legalHold: true })).rejects.toMatchObject(refusal);
  expect((await client.setAttributes("vault/escaped", {}, options)).file.attributes).toEqual({});
});

test("a repeated request creates one version, and a repeated purge reports success", async () => {
  const requestId = "ab".repeat(16);
  const first = await put("docs/d", "one", { requestId });
  const second = await put("docs/d", "two");
  expect(await put("docs/d", "one", { requestId, mayHaveRun: true })).toBe(first);
  expect(await idsOf("docs/d")).toEqual([second, first]);

  await purge("docs/d", first, { requestId: "cd".repeat(16) });
  expect(await purge("docs/d", first, { requestId: "cd".repeat(16), mayHaveRun: true })).toMatchObject({
    versionId: first,
  });
});

test("a repeated lock of the current version does not name another version", async () => {
  const hold = { legalHold: true, requestId: "ef".repeat(16) };
  const repeat = async () => (await client.lock("vault/repeated", { ...hold, mayHaveRun: true })).file;
  await put("vault/repeated", "one");
  const locked = await put("vault/repeated", "two");
  await client.lock("vault/repeated", hold);
  expect(await repeat()).toMatchObject({ versionId: locked, lock: { legalHold: true } });

  const newer = await put("vault/repeated", "three");
  expect((await repeat()).versionId).toBeUndefined();
  await client.lock("vault/repeated", { versionId: locked, legalHold: false });
  for (const versionId of [newer, locked]) await purge("vault/repeated", versionId);
  expect((await repeat()).versionId).toBeUndefined();
});

test("a file that predates versioning is the null version, which is replaced only while versioning is suspended", async () => {
  await client.buckets.create("late");
  await client.put("late/a", "before");
  expect(await idsOf("late/a")).toEqual(["null"]);
  await client.buckets.setSettings("late", { versioning: "enabled" });
  const kept = await put("late/a", "kept");
  expect(await text("late/a", { versionId: "null" })).toBe("before");

  await client.buckets.setSettings("late", { versioning: "suspended" });
  expect([await put("late/a", "first"), await put("late/a", "second")]).toEqual(["null", "null"]);
  expect(await idsOf("late/a")).toEqual(["null", kept]);
  await client.delete("late/a");
  expect(await listed("late")).toMatchObject([{ versionId: "null", isDeleteMarker: true }, { versionId: kept }]);
});

test("a file can be read and restored as of a time", async () => {
  const { file } = await client.put("docs/e", "one");
  await cluster.waitUntil("the clock has advanced", () => Date.now() > file.modifiedAt.getTime() + 1);
  await client.put("docs/e", "two");

  expect(await text("docs/e", { asOf: file.modifiedAt })).toBe("one");
  await expect(client.stat("docs/e", { asOf: new Date(0) })).rejects.toMatchObject({ code: "not_found" });
  await client.restore("docs/e", { asOf: file.modifiedAt });
  expect([await text("docs/e"), (await idsOf("docs/e")).length]).toEqual(["one", 3]);
});

test("every page size and delimiter lists the same versions, also for the longest paths", async () => {
  await client.buckets.create("pages", { versioning: "enabled" });
  const paths = ["a", "a/1", "a/2", "a0", "b/gone", "c", "z".repeat(1023) + "/", "z".repeat(1024)];
  const all = [];
  for (const path of paths) {
    const ids = [await put(`pages/${path}`, "1"), await put(`pages/${path}`, "2"), await put(`pages/${path}`, "3")];
    if (path === "b/gone") ids.push((await client.delete(`pages/${path}`)).versionId);
    // After this purge, an older version is current again. It is then stored twice, and must be listed only once.
    if (path === "c") await purge("pages/c", ids.pop());
    all.push(...ids.reverse().map((id) => [path, id]));
  }
  for (const delimiter of ["", "/", "f"]) {
    const rolledUp = all.map(([path, id]) =>
      delimiter && path.includes(delimiter) ? path.slice(0, path.indexOf(delimiter) + 1) : `${path} ${id}`,
    );
    for (const pageSize of [1, 2, 1000]) {
      const entries = await listed("pages", { delimiter, pageSize });
      const lines = entries.map(({ path, versionId }) => (versionId ? `${path} ${versionId}` : path));
      expect(lines).toEqual([...new Set(rolledUp)]);
    }
  }
  const [[, newest], [, middle], [, oldest]] = all;
  await purge("pages/a", middle);
  expect((await listed("pages", { after: "a", afterVersionId: middle }))[0].versionId).toBe(oldest);
  expect(await idsOf("pages/a")).toEqual([newest, oldest]);
});

test("a purge whose coordinator stopped after the vote is hidden at once, and completed by the next listing", async () => {
  await client.buckets.create("crash", { versioning: "enabled" });
  const versionId = await put("crash/a", "one");
  await client.put("crash/a", "two").then(({ file }) => purge("crash/a", file.versionId));
  const update = Reflect.get(Coordinator.prototype, "update");
  const onlyHeads = jest.spyOn(Coordinator.prototype, "update").mockImplementation(function (request, done) {
    if (!request.path.includes("\0")) return update.call(this, request, done);
    done(new QuorumError({ code: "unavailable", message: "stopped" }), undefined);
    return () => undefined;
  });
  await purge("crash/a", versionId).finally(() => onlyHeads.mockRestore());

  await expect(client.get("crash/a", { versionId })).rejects.toMatchObject({ code: "not_found" });
  expect(await listed("crash")).toEqual([]);
  await client.buckets.delete("crash");
});

test("concurrent writes and purges neither lose nor resurrect a version", async () => {
  const clients = [client, await cluster.client(), await cluster.client()];
  const kept = [];
  await Promise.all(
    clients.map(async (writer) => {
      for (let round = 0; round < 6; round += 1) {
        const { versionId } = (await writer.put("docs/hot", `${round}`)).file;
        if (round % 2 === 0) kept.push(versionId);
        else await writer.delete("docs/hot", { versionId });
      }
    }),
  );
  expect(await idsOf("docs/hot")).toEqual(kept.sort((a, b) => b - a));
});

test("chunks are kept while any version references them, and deleted with the last one", async () => {
  const stored = (count) =>
    cluster.waitUntil(`each node has ${count} chunks`, async () => {
      const files = await Promise.all(cluster.nodes.map(({ dataDir }) => chunkFiles(dataDir).catch(() => undefined)));
      return files.every((names) => names?.length === count);
    });
  const [one, two] = [sample(200_000, 1), sample(200_000, 2)];
  const [first, second] = [await put("docs/large", one), await put("docs/large", two)];
  const restored = (await client.restore("docs/large", { versionId: first })).file.versionId;
  await client.delete("docs/large");
  await stored(2);

  await purge("docs/large", first);
  await purge("docs/large", second);
  await stored(1);
  expect(same((await client.get("docs/large", { versionId: restored })).content, one)).toBe("same");
  for (const versionId of await idsOf("docs/large")) await purge("docs/large", versionId);
  await stored(0);
});

describe("Object Lock", () => {
  const inDays = (days) => new Date(Date.now() + days * 86_400_000);
  const locked = { code: "permission_denied", details: { locked: true } };
  const bypassGovernance = true;

  test("a retention in compliance mode can only be extended, and does not block new versions", async () => {
    const name = "vault/compliance";
    const versionId = await put(name, "one", { lock: { retention: { mode: "compliance", until: inDays(1) } } });
    await client.put(name, "two");
    await client.delete(name);

    await expect(purge(name, versionId, { bypassGovernance })).rejects.toMatchObject(locked);
    for (const retention of [
      null,
      { mode: "compliance", until: inDays(0.5) },
      { mode: "governance", until: inDays(2) },
    ]) {
      await expect(client.lock(name, { versionId, retention, bypassGovernance })).rejects.toMatchObject(locked);
    }
    const retention = { mode: "compliance", until: inDays(2) };
    await client.lock(name, { versionId, retention });
    expect((await client.stat(name, { versionId })).file.lock).toEqual({ retention, legalHold: false });
  });

  test("governance mode can be bypassed, but a legal hold must be lifted", async () => {
    const name = "vault/governance";
    const versionId = await put(name, "one", { lock: { retention: { mode: "governance", until: inDays(1) } } });
    await expect(purge(name, versionId)).rejects.toMatchObject(locked);
    await client.lock(name, { legalHold: true });
    await expect(purge(name, versionId, { bypassGovernance })).rejects.toMatchObject(locked);
    await client.lock(name, { legalHold: false });
    await purge(name, versionId, { bypassGovernance });
  });

  test("an expired retention does not prevent a purge", async () => {
    const lock = { retention: { mode: "compliance", until: inDays(-1) } };
    await purge("vault/ended", await put("vault/ended", "one", { lock }));
    expect(await idsOf("vault/ended")).toEqual([]);
  });

  test("the bucket's default retention applies to every writer", async () => {
    await client.buckets.create("preset", { objectLock: { defaultRetention: { mode: "governance", days: 3 } } });
    const { file } = await client.append("preset/log", sample(200_000, 3));
    expect(Math.abs(file.lock.retention.until - inDays(3))).toBeLessThan(600_000);
  });

  test("a bucket without Object Lock refuses a lock", async () => {
    const invalid = { code: "invalid_argument" };
    await expect(client.put("docs/f", "one", { lock: { legalHold: true } })).rejects.toMatchObject(invalid);
    await expect(client.lock("docs/a", { legalHold: true })).rejects.toMatchObject(invalid);
  });
});

describe("a version with an origin", () => {
  const uuid = (digit) => `${digit.repeat(8)}-0000-4000-8000-000000000000`;
  const from = (versionId, year = 2020, more = {}) => ({
    origin: { versionId, modifiedAt: new Date(Date.UTC(year, 0, 1)), ...more },
  });

  test("is listed, read, amended, restored and purged by its old id, and keeps its time", async () => {
    await put("docs/imported", "null", from("null", 2019));
    expect(await put("docs/imported", "one", from(uuid("1")))).toBe(uuid("1"));
    await client.delete("docs/imported", { evenIfAbsent: true, ...from(uuid("2"), 2021) });
    await client.delete("docs/imported", { evenIfAbsent: true, ifAbsent: true, ...from(uuid("3"), 2022) });
    const own = await put("docs/imported", "own");
    const history = await listed("docs", { prefix: "imported", pageSize: 1 });
    expect(history.map(({ versionId }) => versionId)).toEqual([own, uuid("3"), uuid("2"), uuid("1"), "null"]);
    expect(history.slice(1).map(({ modifiedAt }) => modifiedAt.getUTCFullYear())).toEqual([2022, 2021, 2020, 2019]);
    const rest = await listed("docs", { prefix: "imported", after: "imported", afterVersionId: uuid("2") });
    expect(rest.map(({ versionId }) => versionId)).toEqual([uuid("1"), "null"]);
    expect(await text("docs/imported", { asOf: new Date("2020-06-01") })).toBe("one");
    await expect(text("docs/imported", { versionId: uuid("2") })).rejects.toMatchObject({
      details: { deleteMarker: uuid("2") },
    });
    await expect(purge("docs/imported", uuid("9"))).rejects.toMatchObject({ code: "not_found" });

    await client.setAttributes("docs/imported", { tag: "old" }, { versionId: uuid("1") });
    const { file: copy } = await client.restore("docs/imported", { versionId: uuid("1") });
    expect(copy).toMatchObject({ versionId: expect.stringMatching(/^\d+$/), attributes: { tag: "old" } });
    for (const id of [uuid("2"), copy.versionId, own, uuid("3")]) await purge("docs/imported", id);
    expect((await client.stat("docs/imported")).file).toMatchObject(from(uuid("1")).origin);
    expect(await text("docs/imported", { versionId: uuid("1") })).toBe("one");
  });

  test("is found among many newer ones", async () => {
    for (let count = 0; count < 12; count += 1) await put("docs/long", `${count}`, from(`${uuid("0")}-${count}`));
    expect(await text("docs/long", { versionId: `${uuid("0")}-0` })).toBe("0");
  });

  test("keeps a number as its id only if the first version has reserved it, so that no two ids are equal", async () => {
    await put("docs/numbered", "1", from("1", 2020, { reservedIds: 3 }));
    for (const id of ["2", "3"]) await put("docs/numbered", id, from(id));
    const [, , { sequence }] = await listed("docs", { prefix: "numbered" });
    await expect(put("docs/numbered", "", from(`${sequence}`))).rejects.toMatchObject({ code: "precondition_failed" });
    expect(Number(await put("docs/numbered", "own"))).toBeGreaterThan(3);
    for (const versionId of ["1", "2", "3"]) expect(await text("docs/numbered", { versionId })).toBe(versionId);

    await put("docs/unreserved", "own");
    await expect(put("docs/unreserved", "", from("1"))).rejects.toMatchObject({ code: "precondition_failed" });
  });

  test.each(["docs", "files"])(
    "can be large, although replicas refuse a manifest that is old, in %s",
    async (bucket) => {
      const content = sample(300_000);
      await client.put(`${bucket}/old-and-large`, content, from("null"));
      const stored = await client.get(`${bucket}/old-and-large`);
      expect(stored.file.modifiedAt).toEqual(from("null").origin.modifiedAt);
      expect(same(stored.content, content)).toBe("same");
    },
  );

  test("has its own lock in place of the default, and a locked null version is never replaced", async () => {
    await client.buckets.create("archive", { objectLock: { defaultRetention: { mode: "compliance", days: 1 } } });
    expect((await client.put("archive/a", "free", from(uuid("1")))).file.lock).toBeUndefined();
    await put("archive/a", "held", { ...from("null"), lock: { legalHold: true } });
    await put("archive/a", "other", from("null"));
    expect(await text("archive/a", { versionId: "null" })).toBe("held");
  });

  test("is refused, and changes nothing, where it cannot be honored", async () => {
    const kept = await put("docs/refused", "kept");
    const invalid = { code: "invalid_argument" };
    for (const origin of [from("short"), from(`${2 ** 31}`), from("null", 1969)]) {
      await expect(put("docs/refused", "", origin)).rejects.toMatchObject(invalid);
    }
    await expect(purge("docs/refused", kept, from("null"))).rejects.toMatchObject(invalid);
    await expect(
      client.delete("docs/refused", { evenIfAbsent: true, ifAbsent: true, ...from(uuid("1")) }),
    ).rejects.toMatchObject({ code: "precondition_failed" });
    expect(await idsOf("docs/refused")).toEqual([kept]);

    await put("files/refused", "kept");
    await expect(put("files/refused", "", { ...from(uuid("1")), timeoutMs: 300 })).rejects.toThrow();
    await expect(client.delete("files/refused", { ...from("null"), timeoutMs: 300 })).rejects.toThrow();
    await expect(purge("files/refused", uuid("1"))).rejects.toMatchObject({ code: "not_found" });
    expect(await text("files/refused")).toBe("kept");
  });
});
