/** One bad sector in the store of a DataNode (PROTOCOL.md, "Lost records"). */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { bucketId, entryPath, noop, twinBucketId } from "@quorumfs/core";
import { readDamagedStore } from "@quorumfs/storage";
import { startCluster } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import { salvage } from "../../src/salvage/adapters/salvage.js";
import { recordKey } from "../../src/store/records/record-key.js";
import { all, codeOf, destroyRow, isReported, lostFiles, noise, overwriteSector } from "../support/bad-sectors.js";

const root = mkdtempSync(join(tmpdir(), "quorumfs-"));
const settings = { nodes: 1, superNode: { partitions: 16 } };
const sizeOf = (index: number): number => (index % 20 === 10 ? 140_000 : index % 20 === 5 ? 3000 : 40);
const files = new Map(
  Array.from({ length: 60 }, (_, index) => [
    `files/${index < 40 ? "a" : "b"}/${100 + index}`,
    noise(`${index}`, sizeOf(index)),
  ]),
);
const ids = { files: bucketId(1), docs: bucketId(1) };
const versionIds: string[] = [];
let copies = 0;

beforeAll(async () => {
  await using cluster = await startCluster({ ...settings, dataDir: join(root, "intact") });
  const client = await cluster.client();
  await client.buckets.create("docs", { versioning: "enabled" });
  for (const [name, content] of files) await client.put(name, content);
  // Each version fills more than a sector, so that one can be lost alone.
  for (const text of ["first", "second", "third"])
    versionIds.push((await client.put("docs/plan", text.padEnd(1200))).file.versionId ?? "");
  await client.put("docs/zebra", "z".repeat(1200));
  await client.buckets.create("vault", { objectLock: {} });
  await client.put("vault/deed", "deed", { attributes: { owner: "ada" }, lock: { legalHold: true } });
  for (const name of ["files", "docs"] as const) ids[name] = bucketId((await client.buckets.info(name)).id);
});

afterAll(() => rmSync(root, { recursive: true, force: true }));

/** Starts a copy of the cluster after `damage` has changed its DataNode's directory. */
async function startDamaged(damage: (directory: string) => void) {
  const dataDir = join(root, `copy-${(copies += 1)}`);
  cpSync(join(root, "intact"), dataDir, { recursive: true });
  const directory = join(dataDir, "datanode-1");
  damage(directory);
  const cluster = await startCluster({ ...settings, dataDir });
  return { cluster, directory, client: await cluster.client(), [Symbol.asyncDispose]: () => cluster.close() };
}

/** It still has a copy of each record of so small a store. */
function removeJournal(directory: string): void {
  for (const name of ["journal-0", "journal-1"]) rmSync(join(directory, "records", name));
}

const loseFile = (path: string) => (directory: string) =>
  destroyRow(directory, "records", recordKey(ids.files, path).bytes);

test("a bad sector in any page costs a few files at most, and each of them is reported", async () => {
  const pages = statSync(join(root, "intact/datanode-1/records/data.mdb")).size / 4096;
  const seed = Number(process.env["SEED"] ?? 1);
  for (let page = 0; page < pages; page += 1) {
    const [chance = 0, sector = 0, kind = 0] = noise(`${seed} ${page}`, 3);
    if (!isSoak && page > 1 && chance >= 8) continue;
    // The rows of a page fill it from its end.
    const position = page * 4096 + (page < 2 ? 0 : ([0, 7, 7, 6, 5, 3][sector % 6] ?? 0)) * 512;
    try {
      await using damaged = await startDamaged((directory) =>
        overwriteSector(join(directory, "records/data.mdb"), position, kind % 2 ? noise("x", 512) : undefined),
      );
      expect((await lostFiles(damaged.client, files)).length).toBeLessThanOrEqual(4);
      await damaged.client.put("files/new", "new");
    } catch (cause) {
      throw new Error(`seed ${seed}, byte ${position}: ${String(cause)}`, { cause });
    }
  }
}, 900_000);

test("a lost file is not taken for one that never existed, until it is written or deleted", async () => {
  await using damaged = await startDamaged(loseFile("a/122"));
  const { client, cluster } = damaged;
  const [first = "", second = ""] = await lostFiles(client, files);
  expect(await codeOf(client.stat(first))).toBe("corrupt");
  expect(await codeOf(client.put(first, "x", { ifAbsent: true }))).toBe("corrupt");
  expect(await codeOf(all(client.list("files")))).toBe("corrupt");
  expect(await all(client.list("files", { prefix: "b/" }))).toHaveLength(20);
  expect(await all(client.list("files", { delimiter: "/" }))).toHaveLength(2);
  expect(await codeOf(client.stat("files/b/never"))).toBe("not_found");

  const large = noise("again", 200_000);
  await client.put(first, large);
  await client.put(`${first}.new`, "new");
  await client.delete(second);
  await cluster.restart(1);
  expect(large.equals((await client.get(first)).content)).toBe(true);
  expect(await codeOf(client.stat(`${first}.new`))).toBe("ok");
  expect(await codeOf(client.stat(second))).toBe("not_found");
  expect(await codeOf(client.stat(`${first}.never`))).toBe("corrupt");
});

test("the chunks of a lost file and the damaged store stay until the loss is accepted", async () => {
  await using damaged = await startDamaged((at) => {
    loseFile("a/130")(at);
    removeJournal(at);
  });
  const { client, cluster, directory } = damaged;
  const lost = await lostFiles(client, files);
  expect(await all(client.recovery.report())).toContainEqual({ kind: "missing", name: "files/a/130" });
  await cluster.waitUntil("the status shows the loss", async () => !!(await client.nodes())[0]?.load?.damage.lost);
  await cluster.waitUntil("the event has arrived", async () =>
    (await client.events()).events.some(({ kind }) => kind === "records.lost"),
  );
  expect((await client.nodes())[0]?.load?.chunks).toBe(3);
  expect(readdirSync(join(directory, "set-aside-1"))).toContain("data.mdb");

  await client.recovery.finish();
  expect(await all(client.recovery.report())).toEqual([]);
  expect(await all(client.list("files"))).toHaveLength(files.size - lost.length);
  expect(await codeOf(client.stat("files/a/130"))).toBe("not_found");
  // The lost file had version 1, which a client may still name in a condition.
  expect((await client.put("files/a/130", "x", { ifAbsent: true })).file.version).toBeGreaterThan(1);
  await cluster.waitUntil("the status shows no loss", async () => !(await client.nodes())[0]?.load?.damage.lost);
});

/** Without the lists of tables and of free pages, nothing proves that a record is the newest. */
function loseAllRoots(directory: string): void {
  const path = join(directory, "records/data.mdb");
  const file = readFileSync(path);
  for (const at of [88, 136, 4096 + 88, 4096 + 136]) overwriteSector(path, 4096 * file.readUInt32LE(at));
  removeJournal(directory);
}

test("unproven files are named, and come back with attributes and locks once the loss is accepted", async () => {
  await using damaged = await startDamaged(loseAllRoots);
  const { client, cluster } = damaged;
  expect(await lostFiles(client, files)).toHaveLength(files.size);
  expect(await all(client.recovery.report())).toContainEqual(
    expect.objectContaining({ kind: "possibly_old", name: "vault/deed", size: 4, isUnproven: true }),
  );
  await client.put("files/a/100", "newer");
  await cluster.waitUntil("the status shows the loss", async () => !!(await client.nodes())[0]?.load?.damage.lost);
  await client.recovery.finish();
  expect(await lostFiles(client, new Map([...files, ["files/a/100", Buffer.from("newer")]]))).toEqual([]);
  expect(await all(client.versions("docs", { prefix: "plan" }))).toHaveLength(3);
  expect((await client.stat("vault/deed")).file).toMatchObject({
    attributes: { owner: "ada" },
    lock: { legalHold: true },
  });
  expect(await all(client.recovery.report())).toEqual([]);
});

test("an unproven file outlives the original store and further damage, for salvage and for the cluster", async () => {
  const { cluster, directory } = await startDamaged(loseAllRoots);
  await cluster.close();
  rmSync(join(directory, "set-aside-1"), { recursive: true });
  const path = join(directory, "records/data.mdb");
  {
    using store = readDamagedStore({ directory: dirname(path) });
    const [{ location }] = store.table("records").rows((key) => key.equals(recordKey(ids.files, "a/122").bytes));
    writeFileSync(path, readFileSync(path).fill(0, location.leaf * 4096, (location.leaf + 1) * 4096));
  }
  const output = join(root, "salvaged");
  const { signal } = new AbortController();
  const callbacks = { onFinding: () => Promise.resolve(), onProgress: noop };
  const sources = { directories: [directory], metadataDirectories: [], keySources: [] };
  await salvage({ ...sources, output, withVersions: false, signal, ...callbacks });
  expect(readFileSync(join(output, "files/a/122"))).toEqual(files.get("files/a/122"));

  await using again = await startCluster({ ...settings, dataDir: dirname(directory) });
  const client = await again.client();
  await again.waitUntil("the status shows the loss", async () => !!(await client.nodes())[0]?.load?.damage.lost);
  await client.recovery.finish();
  expect(await lostFiles(client, files)).toEqual([]);
});

test("a file whose content is destroyed is reported before anyone reads it, and can be replaced", async () => {
  await using damaged = await startDamaged((directory) => {
    const path = join(directory, "records/data.mdb");
    overwriteSector(path, readFileSync(path).indexOf(files.get("files/a/105") ?? "") + 1024);
  });
  const { client } = damaged;
  expect(await all(client.recovery.report())).toMatchObject([{ kind: "unreadable", name: "files/a/105", size: 3000 }]);
  expect(await codeOf(client.get("files/a/105"))).toBe("corrupt");
  await client.put("files/a/105", "x");
  expect(await all(client.recovery.report())).toEqual([]);
});

test.each([
  { version: "the journal's copy", dropUnproven: false, content: /^third/ },
  { version: "an older version", dropUnproven: true, content: /^second/ },
])("$version comes back only when the loss of the current one is accepted", async ({ dropUnproven, content }) => {
  await using damaged = await startDamaged((at) => destroyRow(at, "records", recordKey(ids.docs, "plan").bytes));
  const { client, cluster } = damaged;
  expect(await codeOf(client.get("docs/plan"))).toBe("corrupt");
  expect(isReported("docs/plan", await all(client.recovery.report()))).toBe(true);
  await cluster.waitUntil("the status shows the loss", async () => !!(await client.nodes())[0]?.load?.damage.lost);
  await client.recovery.finish({ dropUnproven });
  expect(Buffer.from((await client.get("docs/plan")).content).toString()).toMatch(content);
});

test("a new version replaces a lost one, and the older ones stay", async () => {
  await using damaged = await startDamaged((at) => destroyRow(at, "records", recordKey(ids.docs, "plan").bytes));
  const { client } = damaged;
  await client.put("docs/plan", "fourth");
  await client.put("docs/plan", "fifth");
  const { content } = await client.get("docs/plan", { versionId: versionIds[1] ?? "" });
  expect(Buffer.from(content).toString()).toMatch(/^second/);
});

test("a lost older version is not taken for one that never existed", async () => {
  const versionId = versionIds[0] ?? "";
  const entry = recordKey(twinBucketId(ids.docs), entryPath("plan", Number(versionId)));
  await using damaged = await startDamaged((directory) => destroyRow(directory, "records", entry.bytes));
  const { client } = damaged;
  expect(await codeOf(client.get("docs/plan", { versionId }))).toBe("corrupt");
  expect(await codeOf(all(client.versions("docs")))).toBe("corrupt");
  expect(isReported("docs/plan", await all(client.recovery.report()))).toBe(true);
});

test.each([
  ["its identity", "node", Buffer.from("member")],
  ["its view of the cluster", "node", Buffer.from("cluster")],
  ["its partitions", "holdings", Buffer.alloc(4)],
  ["its ceiling", "replica", Buffer.from("ceiling")],
  ["the rows of its chunks", "chunks", Buffer.alloc(1)],
  ["the rows that keep its chunks", "chunk-kept", Buffer.alloc(1)],
])(
  "a store that loses %s loses no file",
  async (_, table, key) => {
    await using damaged = await startDamaged((directory) => destroyRow(directory, table, key));
    const { client, cluster, directory } = damaged;
    expect(existsSync(join(directory, "set-aside-1"))).toBe(true);
    expect(await lostFiles(client, files)).toEqual([]);
    await client.put("files/new", "new");
    expect(cluster.nodes[0]?.nodeId).toBe(1);
  },
  120_000,
);

test("a store needs neither its journal nor its lock file after a clean stop", async () => {
  await using damaged = await startDamaged((directory) => {
    for (const name of ["journal-0", "journal-1", "lock.mdb"]) rmSync(join(directory, "records", name));
  });
  expect(await lostFiles(damaged.client, files)).toEqual([]);
});

test("a replica that has lost records never votes again, and its node starts anew", async () => {
  await using cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 } });
  const client = await cluster.client();
  const bucket = bucketId((await client.buckets.info("files")).id);
  const small = new Map([...files].slice(0, 10));
  for (const [name, content] of small) await client.put(name, content);
  await cluster.waitUntil("node 2 has the files", async () => (await client.nodes())[1]?.load?.records === small.size);
  await cluster.stop(2);
  destroyRow(cluster.nodes[1]?.dataDir ?? "", "records", recordKey(bucket, "a/103").bytes);
  await cluster.restart(2);
  expect(cluster.nodes[1]?.nodeId).toBe(4);
  for (const [name, content] of small) expect(content.equals((await client.get(name)).content)).toBe(true);
});
