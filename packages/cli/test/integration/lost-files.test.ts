/** The commands that walk through a bucket, on a single node with a bad sector. */
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { destroyRecord } from "@quorumfs/test-support/disks";

const names = Array.from({ length: 12 }, (_, index) => `${10 + index}`);
const incomplete = { code: 9, stderr: expect.stringMatching(/files from "dir\/1\d" to "dir\/1\d"/) };
let cluster: Cluster;
let fs: QuorumFs;
let intact: string[];
let earlierBackup: string;

const run = (...args: string[]) => runInProcess([...args, "-e", cluster.endpoints[0]]);
const local = (name: string) => join(cluster.dataDir, name);

async function readableIn(directory: string): Promise<string[]> {
  const reads = await Promise.allSettled(names.map((name) => fs.get(`${directory}/${name}`)));
  return names.filter((_, index) => reads[index].status === "fulfilled");
}

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
  fs = await cluster.client();
  await fs.buckets.create("docs");
  await fs.put("files/healthy", "x");
  for (const name of names) await fs.put(`docs/dir/${name}`, name.padEnd(300));
  await fs.snapshots.create("docs", { name: "before" });
  earlierBackup = JSON.parse((await run("backup", "create", local("backup"), "-o", "json")).stdout).id;
  await run("sync", "docs/dir", local("mirror"));
  await destroyRecord(cluster, "docs/dir/13");
  // The sector has also taken the content of the next file, which is a loss of another kind.
  await fs.put("docs/dir/14", "14".padEnd(300));
  intact = await readableIn("docs/dir");
  expect(intact).not.toContain("13");
  expect(intact).toContain("21");
});

afterAll(() => cluster.close());

test("a backup has all other files, names the gap, and does not displace a complete one", async () => {
  const created = await run("backup", "create", local("backup"));
  expect(created).toMatchObject({ ...incomplete, stdout: expect.stringContaining(`${intact.length + 1} files`) });
  expect(await run("backup", "verify", local("backup"))).toMatchObject({ ...incomplete, code: 0 });
  expect(await run("backup", "restore", local("backup"), "docs", "--to", "restored")).toMatchObject(incomplete);
  expect(await readableIn("restored/dir")).toEqual(intact);
  expect(await run("backup", "get", local("backup"), "docs/dir/13", local("13"))).toMatchObject({ code: 7 });
  const restoreOne = (name: string) => run("backup", "restore", local("backup"), `docs/dir/${name}`, "--to", "one");
  expect(await restoreOne("13")).toMatchObject(incomplete);
  expect(await restoreOne(intact.find((name) => name > "13"))).toMatchObject({ code: 0 });
  expect((await run("backup", "prune", local("backup"), "--keep-last", "1")).stdout).toContain("2 snapshots kept");
});

test("ls, cp and get reach the files behind the gap", async () => {
  const listed = { ...incomplete, code: 7, stdout: expect.stringContaining("dir/21") };
  expect(await run("ls", "docs--before/dir")).toMatchObject(listed);
  expect(await run("ls", "docs/dir/13")).toMatchObject({ code: 7 });
  expect(await run("cp", "-r", "docs/dir", "files/copy")).toMatchObject(incomplete);
  expect(await readableIn("files/copy")).toEqual(intact);
  expect(await run("get", "-r", "docs/dir", local("got"))).toMatchObject(incomplete);
  expect(readdirSync(local("got"))).toEqual(intact);
});

test("sync copies the other files in either direction, and deletes nothing", async () => {
  await fs.put("docs/dir/down", "x");
  expect(await run("sync", "docs/dir", local("mirror"), "--delete")).toMatchObject(incomplete);
  expect(["13", "down"].map((name) => existsSync(local(`mirror/${name}`)))).toEqual([true, true]);
  writeFileSync(local("mirror/up"), "x");
  expect(await run("sync", local("mirror"), "docs/dir")).toMatchObject(incomplete);
  expect((await fs.stat("docs/dir/up")).file.size).toBe(1);
});

test("a lifecycle pass counts as incomplete", async () => {
  await fs.buckets.setSettings("docs", { lifecycle: [{ id: "old", expireDays: 30 }] });
  expect(await run("lifecycle", "run", "docs")).toMatchObject(incomplete);
});

test("a snapshot's restore brings back the other files", async () => {
  await fs.delete("docs/dir/21");
  expect(await run("snapshot", "restore", "docs", "before", "--yes")).toMatchObject(incomplete);
  expect(await readableIn("docs/dir")).toEqual(intact);
});

test("an earlier backup replaces the lost files, but only with --overwrite", async () => {
  const restore = ["backup", "restore", local("backup"), "docs", "--snapshot", earlierBackup];
  expect(await run(...restore)).toMatchObject({ code: 9, stderr: expect.stringContaining("has lost its record") });
  expect(await run(...restore, "--overwrite")).toMatchObject({ code: 0 });
  expect(await readableIn("docs/dir")).toEqual(names);
});
