/** The commands for versions and locks, and backups of them, against a cluster in this process. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { publicAccessBlock } from "@quorumfs/core";
import { startCluster } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { CliBench } from "@quorumfs/test-support/cli";

let cluster, fs, bench;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
  fs = await cluster.client();
  bench = new CliBench(fs);
});

afterAll(async () => {
  bench.close();
  await cluster.close();
});

function attempt(line: string, wallMs = () => Date.now()) {
  const clock = Object.assign(new VirtualClock({ wallMs: 0 }), { wallMs });
  return bench.run(line.split(" "), { clock, connectTo: () => cluster.client() });
}

async function run(line: string) {
  const { code, out, err } = await attempt(line);
  if (code !== 0) throw new Error(`${line} exited with ${code}: ${err}`);
  return out;
}

/** Each version as `path=content`, by path and newest first; a delete marker has no content. */
async function historyOf(bucket: string) {
  const lines = [];
  for await (const { name, path, versionId, isDeleteMarker } of fs.versions(bucket)) {
    lines.push(`${path}=${isDeleteMarker ? "" : String(Buffer.from((await fs.get(name, { versionId })).content))}`);
  }
  return lines;
}

/** A time after all earlier writes and before all later ones. */
function now() {
  const time = new Date();
  while (Date.now() <= time.getTime());
  return time.toISOString();
}

test("a version can be read, restored and purged, and a deleted file can be recovered", async () => {
  await run("bucket create docs --versioning on");
  const { versionId } = (await fs.put("docs/a", "one")).file;
  await fs.put("docs/a", "two");
  expect(await run(`stat docs/a --version-id ${versionId}`)).toContain(`version id    ${versionId}`);
  expect(await attempt("undelete docs/a")).toMatchObject({ code: 4 });
  await run("rm docs/a");
  expect(await run("ls docs --versions")).toMatch(/^ +deleted .* current \d+ +docs\/a\n/);
  await run("undelete docs/a");
  await run(`restore docs/a --version-id ${versionId}`);
  expect(await attempt("restore docs/a --version-id 999999")).toMatchObject({ code: 3 });
  await run(`rm docs/a --version-id ${versionId} --dry-run`);
  await run(`rm docs/a --version-id ${versionId}`);
  expect(await historyOf("docs")).toEqual(["a=one", "a=two", "a=", "a=two"]);
  const listed = JSON.parse(await run("ls -r docs --versions -o json"));
  expect(listed.map(({ isDeleteMarker }) => Boolean(isDeleteMarker))).toEqual([false, false, true, false]);
});

test("a directory can be read and restored as of a past time, and a second restore changes nothing", async () => {
  await run("bucket create site --versioning on");
  for (const path of ["changed", "deleted", "same"]) await fs.put(`site/${path}`, "old");
  const then = now();
  for (const path of ["changed", "new"]) await fs.put(`site/${path}`, "new");
  await fs.delete("site/deleted");
  await run(`get -r site ${bench.path("then")} --as-of ${then}`);
  expect(await bench.read("then")).toEqual({ changed: "old", deleted: "old", same: "old" });
  expect(await run(`restore -r site --as-of ${then} --dry-run`)).toMatch(/^(would restore .*\n){2}$/);
  await run(`restore -r site --as-of ${then}`);
  expect(await run("cat site/new")).toBe("new");
  for (let count = 0; count < 2; count += 1) await run(`restore -r site --as-of ${then} --delete`);
  const history = "changed=old changed=new changed=old deleted=old deleted= deleted=old new= new=new same=old";
  expect(await historyOf("site")).toEqual(history.split(" "));

  await fs.put("files/only", "copy");
  expect(await attempt(`restore -r files --as-of ${then} --delete`)).toMatchObject({ code: 4 });
});

test("a bucket cannot be deleted while it has a locked version, or only a delete marker", async () => {
  await run("bucket create vault --lock governance:1d");
  const { versionId } = (await fs.put("vault/a", "kept")).file;
  await run("rm vault/a");
  const isRefused = async () => expect((await attempt("bucket delete vault")).err).toContain("--all-versions");
  await isRefused();
  const purge = `rm vault/a --version-id ${versionId}`;
  expect(await attempt(purge)).toMatchObject({ code: 8 });
  expect(await run(`lock vault/a --version-id ${versionId} --hold on --until 2d`)).toMatch(/governance .* legal hold/);
  expect(await attempt(`${purge} --bypass-governance`)).toMatchObject({ code: 8 });
  await run(`lock vault/a --version-id ${versionId} --hold off`);
  await run(`${purge} --bypass-governance`);
  await isRefused();
  await run("rm -r vault --all-versions");
  await run("bucket delete vault");
});

test("--all-versions purges the current version only after all older ones are gone", async () => {
  await run("bucket create purged --versioning on");
  for (const content of ["1", "2"]) await fs.put("purged/a", content);
  const { versionId } = (await fs.put("purged/a", "3")).file;
  const steps = [];
  const client = await cluster.client();
  const purge = client.delete.bind(client);
  client.delete = async (name, options) => {
    steps.push(`begin ${options.versionId}`);
    return purge(name, options).finally(() => steps.push(`end ${options.versionId}`));
  };
  await bench.run(["rm", "purged/a", "--all-versions"], { connectTo: async () => client });
  expect(steps.slice(4)).toEqual([`begin ${versionId}`, `end ${versionId}`]);
});

test("a backup restores versions, markers, locks and settings, also into a partly restored bucket", async () => {
  await run("bucket create kept --lock on");
  for (const content of ["1", "2", "3"]) await fs.put("kept/a", content);
  await run("lock kept/a --until 9d --mode compliance --hold on");
  await fs.put("kept/b", "gone");
  for (let count = 0; count < 2; count += 1) await fs.delete("kept/b", { evenIfAbsent: true });
  await run("bucket set kept --lock governance:1d --quota 1");
  const place = bench.path("backup");
  const create = async () => JSON.parse(await run(`backup create ${place} kept -o json`));
  expect([await create(), await create()]).toMatchObject([{ files: 6, copied: 4 }, { copied: 0 }]);
  await run(`backup verify ${place}`);

  await run("bucket create resumed --lock on");
  await fs.put("resumed/a", "1");
  const history = await historyOf("kept");
  for (const to of ["copy", "copy", "resumed", "kept"]) {
    await run(`backup restore ${place} kept --to ${to}${to === "resumed" ? " --allow-loss version-ids,settings" : ""}`);
    expect(await historyOf(to)).toEqual(history);
  }
  const locksOf = async (bucket) => JSON.parse(await run(`ls ${bucket} --versions -o json`)).map(({ lock }) => lock);
  expect(await locksOf("copy")).toEqual(await locksOf("kept"));
  expect((await fs.buckets.settings("copy")).settings).toEqual({
    ...(await fs.buckets.settings("kept")).settings,
    publicAccessBlock: { ...publicAccessBlock(false), ignorePublicAcls: true },
  });
  expect((await fs.buckets.settings("resumed")).settings.publicAccessBlock).toBeUndefined();

  await run("bucket create plain");
  expect(await attempt(`backup restore ${place} kept --to plain`)).toMatchObject({
    code: 9,
    err: expect.stringMatching(/plain\/a is left out: it has a lock[^]*only current versions/),
  });
  expect(await historyOf("plain")).toEqual([]);
});

test("a restore keeps times and ids, also when it continues, unless a lifecycle rule would remove the file", async () => {
  await run("bucket create dated --versioning on");
  const longAgo = { origin: { modifiedAt: new Date("2020-01-01") } };
  for (const content of ["1", "2", "3"]) await fs.put("dated/a", content);
  for (let count = 0; count < 2; count += 1) await fs.delete("dated/b", { evenIfAbsent: true });
  await fs.put("dated/old", "old", longAgo);
  const place = bench.path("dated-backup");
  await run(`backup create ${place} dated`);
  const namesOf = async (bucket) =>
    JSON.parse(await run(`ls ${bucket} --versions -o json`)).map(({ versionId, modifiedAt }) => [
      versionId,
      Date.parse(modifiedAt),
    ]);
  const names = await namesOf("dated");

  await run(`backup restore ${place} dated --to dated-copy`);
  expect(await namesOf("dated-copy")).toEqual(names);
  for (const [id] of names.slice(0, 2)) await run(`rm dated-copy/a --version-id ${id}`);
  await run(`backup restore ${place} dated --to dated-copy`);
  expect(await namesOf("dated-copy")).toEqual(names);
  expect(await run(`cat dated-copy/a --version-id ${names[1][0]}`)).toBe("2");

  await run("bucket create unversioned");
  await run(`backup restore ${place} dated --to unversioned --allow-loss versions,version-ids,settings`);
  expect(await historyOf("unversioned")).toEqual(["a=3", "old=old"]);

  await run("bucket create expiring --versioning on");
  await fs.buckets.setSettings("expiring", { lifecycle: [{ id: "year", expireDays: 365 }] });
  expect((await attempt(`backup restore ${place} dated --to expiring`)).err).toContain("would remove at once");
  const [[oldId, oldMs]] = (await namesOf("expiring")).slice(-1);
  expect((await namesOf("expiring")).slice(0, -1)).toEqual(names.slice(0, -1));
  expect(oldId).toBe(names.at(-1)[0]);
  expect(oldMs).toBeGreaterThanOrEqual(names[0][1]);
});

test("a restore gives new times to a history that a rule could remove at any step, whatever its own clock says", async () => {
  await run("bucket create aged --versioning on");
  const longAgo = { origin: { modifiedAt: new Date("2020-01-01") } };
  for (const path of ["deleted", "rewritten", "expired"]) await fs.put(`aged/${path}`, "old", longAgo);
  await fs.delete("aged/deleted", longAgo);
  await fs.put("aged/rewritten", "new");
  const place = bench.path("aged-backup");
  await run(`backup create ${place} aged`);
  const lifecycle = [
    { id: "deleted", prefix: "deleted", expireDeletedDays: 30 },
    ...["rewritten", "expired"].map((prefix) => ({ id: prefix, prefix, expireDays: 30 })),
  ];
  for (const [bucket, wallMs] of Object.entries({ "aged-a": Date.now(), "aged-b": Date.UTC(2020, 0, 2) })) {
    await run(`bucket create ${bucket} --versioning on`);
    await fs.buckets.setSettings(bucket, { lifecycle });
    expect(await attempt(`backup restore ${place} aged --to ${bucket}`, () => wallMs)).toMatchObject({ code: 0 });
    const versions = JSON.parse(await run(`ls ${bucket} --versions -o json`));
    expect(versions).toHaveLength(5);
    expect(versions.filter(({ modifiedAt }) => modifiedAt < "2021").map(({ name }) => name)).toEqual([]);
  }
});

test("a backup needs --overwrite to replace a file that was uploaded again and equals its oldest version", async () => {
  await run("bucket create again --versioning on");
  for (const path of ["changed", "deleted"]) await fs.put(`again/${path}`, "A");
  await fs.put("again/changed", "B");
  await fs.delete("again/deleted");
  const place = bench.path("again-backup");
  await run(`backup create ${place} again`);
  await run("rm -r again --all-versions");
  for (const path of ["changed", "deleted"]) await fs.put(`again/${path}`, "A");

  const { code, err } = await attempt(`backup restore ${place} again`);
  expect(await historyOf("again")).toEqual(["changed=A", "deleted=A"]);
  expect(code).toBe(9);
  expect(err).toMatch(/again\/deleted: .* may be partly restored/);
  await run(`backup restore ${place} again --overwrite --allow-loss version-ids`);
  expect(await historyOf("again")).toEqual(["changed=B", "changed=A", "deleted=", "deleted=A"]);
});

test("a restored bucket still asks for encryption, with a warning if the DataNodes do not encrypt", async () => {
  await run("bucket create secret");
  await fs.buckets.setSettings("secret", { encryption: "AES256" });
  const place = bench.path("secret-backup");
  await run(`backup create ${place} secret`);
  expect((await attempt(`backup restore ${place} secret --to restored`)).err).toContain("SuperNodes need its key");
  expect((await fs.buckets.settings("restored")).settings).toMatchObject({ encryption: "AES256" });
});
