import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { CliBench } from "@quorumfs/test-support/cli";

const large = "x".repeat(400_000);
let cluster, fs, bench;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  fs = await cluster.client();
  bench = new CliBench(fs);
  await fs.buckets.create("docs");
  for (const path of ["site/changed", "site/same", "site2"]) await fs.put(`docs/${path}`, "old");
  await fs.put("docs/site/large", large);
  await run("snapshot create docs one");
  for (const path of ["site/changed", "site/added", "site2"]) await fs.put(`docs/${path}`, "new");
  await fs.delete("docs/site/large");
});

afterAll(async () => {
  bench.close();
  await cluster.close();
});

function attempt(line: string) {
  const clock = new VirtualClock({ wallMs: Date.now() });
  return bench.run(line.split(" "), { clock, connectTo: () => cluster.client() });
}

async function run(line: string) {
  const { code, out, err } = await attempt(line);
  if (code !== 0) throw new Error(`${line} exited with ${code}: ${err}`);
  return out;
}

const json = async (line: string) => JSON.parse(await run(`${line} -o json`));

test("commands read a snapshot as a bucket, and cannot change it", async () => {
  expect(await json("ls -r docs--one")).toHaveLength(4);
  expect(await run("stat docs--one/site/large")).toContain("400000 bytes");
  await run(`get -r docs--one/site ${bench.path("then")}`);
  expect(readFileSync(bench.path("then/large"), "utf8")).toBe(large);
  await run("cp -r docs--one/site files/copy");
  expect(await run("diff docs--one/site files/copy")).toContain("3 the same");
  for (const line of ["rm docs--one/site2", "cp docs/site2 docs--one/a", `put ${bench.path("then/large")} docs--one/a`])
    await expect(run(line)).rejects.toThrow("read-only");
  await expect(run("ls docs--two")).rejects.toThrow("has no snapshot two");
  await expect(run("bucket info docs--one")).rejects.toThrow("is a snapshot, which has only files; use bucket docs");
});

test("list shows the space that a snapshot holds, and diff what has changed", async () => {
  const { name } = await json("snapshot create docs");
  expect(await json("snapshot list docs")).toMatchObject([
    { name: "one", readAs: "docs--one", heldBytes: 400_006, exclusiveBytes: 400_006 },
    { name: expect.stringMatching(/^\d{8}-\d{6}$/), heldBytes: 0 },
  ]);
  expect(await run("snapshot list docs --no-space")).toMatch(/^one .*Z +- +- +- +docs--one$/m);
  expect(await run("snapshot diff docs/site one")).toBe(
    "added    site/added\nchanged  site/changed\ndeleted  site/large\n",
  );
  expect(await json(`snapshot diff docs/site/large ${name} one`)).toMatchObject([{ kind: "added" }]);
  await run(`snapshot delete docs ${name}`);
  expect(await attempt(`snapshot diff docs ${name}`)).toMatchObject({ code: 3 });
});

test("a restore asks first, stays within its directory, and says how to undo it", async () => {
  await expect(run("snapshot restore docs/site one")).rejects.toThrow(/brings back 1 and deletes 1.*--yes/);
  expect(await attempt("snapshot restore docs/ one --yes")).toMatchObject({ code: 2 });
  const { out, err } = await attempt("snapshot restore docs/site one --yes");
  expect(out).toBe("2 files restored, 1 deleted\n");
  expect(await run("snapshot diff docs one")).toBe("changed  site2\n");
  expect(await json("snapshot restore docs/site one")).toMatchObject({ restored: 0, deleted: 0 });
  await run(`${/to undo this: quorumfs (.*)/.exec(err)[1]} --yes`);
  expect(await run("cat docs/site/added")).toBe("new");
});

test("a dry run lists what a restore would do, and takes no snapshot", async () => {
  const before = await fs.snapshots.list("docs");
  expect(await run("snapshot restore docs/site one --dry-run")).toBe(
    "would delete site/added\nwould restore site/changed\nwould restore site/large\n",
  );
  expect(await json("snapshot restore docs one --dry-run --only-deleted")).toEqual([
    { path: "site/large", action: "restore", dryRun: true },
  ]);
  expect(await fs.snapshots.list("docs")).toEqual(before);
});

test("undelete points to a restore that brings back deleted files and changes nothing else", async () => {
  const { err } = await attempt("undelete -r docs/site");
  const advised = /run quorumfs (.*)/.exec(err)[1].replace("NAME", "one");
  expect(await run(advised)).toBe("1 file restored, 0 deleted\n");
  expect(await run("snapshot diff docs/site one")).toBe("added    site/added\nchanged  site/changed\n");
});

test("undelete also points to snapshots if a file's versions are gone", async () => {
  await fs.buckets.create("purged", { versioning: "enabled" });
  await fs.snapshots.create("purged");
  expect(await attempt("undelete purged/a")).toMatchObject({
    code: 3,
    err: expect.stringContaining("snapshot restore purged/a"),
  });
});

test("a restore tells a mistyped path from one that has not changed", async () => {
  expect((await attempt("snapshot restore docs/sit one --yes")).err).toContain("docs/sit has no files");
  expect((await attempt("snapshot restore docs/site/same one --yes")).err).toBe("");
});

test("a locked snapshot survives its deletion, and that of its bucket", async () => {
  await run("snapshot create docs vault --lock-until 1d");
  await run("snapshot lock docs vault --until 2d");
  await expect(run("snapshot lock docs vault --until 1h")).rejects.toThrow("lock");
  await expect(run("snapshot create docs --lock-until 2001-01-01")).rejects.toThrow("future");
  await expect(run("snapshot delete docs vault")).rejects.toThrow("locked");
  await run("rm -r docs --yes");
  await expect(run("bucket delete docs")).rejects.toThrow("snapshot");
  expect(await run("cat docs--vault/site2")).toBe("new");
});

test("a schedule is set, changed field by field and removed, and apply and a backup carry it", async () => {
  await fs.buckets.create("timed");
  const scheduleAfter = async (flags = "") => (await json(`snapshot schedule timed${flags}`)).schedule;
  expect(await scheduleAfter(" --every 1h --keep 3 --lock 2h")).toEqual({ every: "1h", keep: 3, lock: "2h" });
  await cluster.waitUntil("the first is taken", async () => (await fs.snapshots.list("timed")).length > 0);
  expect(await fs.snapshots.list("timed")).toMatchObject([{ scheduled: true, lockedUntil: expect.anything() }]);
  expect(await scheduleAfter(" --lock none")).toEqual({ every: "1h", keep: 3 });
  expect(await run("bucket settings timed")).toContain("every 1h, keeping 3");
  await bench.write({ "all.yaml": await run("export") });
  await run(`backup create ${bench.path("timed")} timed`);
  expect(await scheduleAfter(" --off")).toBeNull();
  await run(`apply ${bench.path("all.yaml")}`);
  expect(await scheduleAfter()).toEqual({ every: "1h", keep: 3 });

  const { err } = await attempt(`backup restore ${bench.path("timed")} timed --to timed-copy`);
  expect(err).toContain("timed-copy: it lacks the saved snapshot schedule");
});

test.each([
  ["--every 1h", "needs --every and --keep"],
  ["--every 5s --keep 1", "from 1min"],
  ["--every 1d --keep 1 --lock 1m", "write 1min, or 30d"],
  ["--every 1h --keep 0", "1 to 200"],
  ["--every 1h --keep 1 --lock 30d", "locked at once"],
  ["--off --keep 1", "excludes"],
])("a schedule with %s is refused", async (flags, reason) => {
  expect(await attempt(`snapshot schedule files ${flags}`)).toMatchObject({
    code: 2,
    err: expect.stringContaining(reason),
  });
});
