import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { askJson } from "@quorumfs/test-support/console-requests";

let cluster, client;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, console: true, superNode: { partitions: 16 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

function send(line: string, body?: object) {
  const [method, path, query = ""] = line.split(" ");
  return askJson(
    cluster.consoleUrl,
    `/api/${path}?${query.includes("bucket=") ? "" : "bucket=files&"}${query}`,
    method,
    body,
  );
}

const json = async (line: string, body?: object) => (await send(line, body)).json;

test("takes a snapshot, and shows its files, its space and what has changed since", async () => {
  for (const path of ["a/changed", "b/deleted"]) await client.put(`files/${path}`, "old");
  expect(await json("POST snapshots", { name: "one" })).toMatchObject({ readAs: "files--one", lockedUntilMs: null });
  for (const path of ["a/changed", "a/added"]) await client.put(`files/${path}`, "newer");
  await client.delete("files/b/deleted");
  expect(await json("GET snapshots/space")).toEqual([{ name: "one", heldBytes: 6, exclusiveBytes: 6 }]);
  expect(await json("GET snapshots/diff name=one")).toMatchObject({ added: 1, changed: 1, deleted: 1 });
  expect((await json("GET snapshots/diff name=one&prefix=b/")).files).toEqual([{ kind: "deleted", path: "b/deleted" }]);
  expect((await json("GET files bucket=files--one&prefix=a/")).entries).toMatchObject([{ path: "a/changed", size: 3 }]);
  expect(await json("GET files/stat bucket=files--one&path=a/changed")).toMatchObject({ bucket: "files--one" });
  expect((await send("GET files/content bucket=files--one&path=a/changed")).text).toBe("old");
  const { id } = await json("POST files/archive", { bucket: "files--one", names: ["b/"] });
  expect((await send(`GET files/archive id=${id}`)).text).toMatch(/b\/deleted.*old/s);
});

test("restores a folder, and names the snapshot that undoes that", async () => {
  const result = await json("POST snapshots/restore name=one", { prefix: "a/" });
  expect(result).toEqual({ undo: "undo1-one", restored: 1, deleted: 1, skipped: 0 });
  expect((await json("GET snapshots/diff name=one")).files).toHaveLength(1);
  expect((await json("GET snapshots/diff name=one&to=undo1-one")).files).toHaveLength(3);
});

test("can bring back only the deleted files", async () => {
  await client.put("files/b/added", "newer");
  const result = await json("POST snapshots/restore name=one", { prefix: "b/", onlyDeleted: true });
  expect(result).toMatchObject({ restored: 1, deleted: 0 });
  await client.snapshots.delete("files", result.undo);
});

test("deletes a snapshot unless it is locked", async () => {
  const untilMs = Date.now() + 3_600_000;
  await send("POST snapshots/lock name=one", { untilMs });
  expect((await send("DELETE snapshots name=one")).status).toBe(403);
  expect((await send("DELETE snapshots name=undo1-one")).status).toBe(204);
  expect((await json("GET snapshots")).snapshots).toMatchObject([{ name: "one", lockedUntilMs: untilMs }]);
});

test.each([
  ["POST snapshots", { name: "No" }, 400],
  ["POST snapshots", { name: "one" }, 412],
  ["POST snapshots/lock name=one", { untilMs: 1e300 }, 400],
  ["POST snapshots/restore name=one", {}, 400],
  ["POST snapshots/restore name=none", { prefix: "" }, 404],
])("%s refuses %j", async (line, body, status) => {
  expect((await send(line, body)).status).toBe(status);
});
