/** What a new user tries first must do what it says, or say what went wrong. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { formatAccessRule, publicRules } from "@quorumfs/core";
import { startCluster } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

let cluster, fs, bench;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  fs = await cluster.client();
  bench = new CliBench(fs);
  await fs.put("files/photos/a.jpg", "a");
});

afterAll(async () => {
  bench.close();
  await cluster.close();
});

const run = (line: string) => bench.run(line.split(" "), { connectTo: () => cluster.client() });
const open = async () => publicRules((await fs.buckets.settings("files")).settings, "files").map(formatAccessRule);

test("public folders are added and removed one at a time, and --public names those that it closes", async () => {
  expect(await run("bucket set files --public list --prefix a/")).toMatchObject({ code: 0, err: "" });
  await run("bucket set files --add-public read --prefix b/ --prefix c/");
  await run("bucket set files --remove-public --prefix b/");
  expect(await open()).toEqual(["read,list:files/a/", "read:files/c/"]);
  const { err } = await run("bucket set files --public read --prefix a/");
  expect(err).toContain("No longer public: list:files/a/ read:files/c/.");
});

test.each([
  ["--add-public read", "needs --prefix"],
  ["--public read --prefix ", "--prefix is empty"],
  ["--remove-public --public read --prefix a/", "neither together"],
  ["--remove-public --prefix a/inner/", "would stay public, since other rules open files/a/*"],
])("bucket set %s is refused", async (flags, reason) => {
  expect(await run(`bucket set files ${flags}`)).toMatchObject({ code: 2, err: expect.stringContaining(reason) });
});

test("--remove-public names what stays open within the folder", async () => {
  await run("bucket set files --public read --prefix d/ --prefix d/inner/");
  await fs.keys.create("anonymous", { allow: ["read:files/d/key/"] });
  const { err } = await run("bucket set files --remove-public --prefix d/");
  expect(err).toContain("Still public: read:files/d/inner/ read:files/d/key/.");
});

test("a rule for a bucket that does not exist gets a warning", async () => {
  const { code, err } = await run("key create app --allow all:fotos --allow read:files --allow list:*");
  expect([code, err.match(/no bucket \S+/g)]).toEqual([0, ["no bucket fotos;"]]);
  expect((await run("key set app --allow read:flies/a")).err).toContain("no bucket flies;");
});

test("a folder's name does not reach its neighbor in lifecycle rules, watches and public access", async () => {
  await fs.buckets.create("work");
  const since = (await run("feed cursor work/team")).out.trim();
  for (const path of ["team", "team/a", "team-secret/a"]) await fs.put(`work/${path}`, "x");
  const named = async (line: string) => (await run(line)).out.match(/work\/\S+/g)?.sort();
  expect(await named(`watch work/team --once --since ${since}`)).toEqual(["work/team", "work/team/a"]);
  expect(await named(`watch work/team* --once --since ${since}`)).toHaveLength(3);
  expect(await named("lifecycle add work/team --expire 2020-01-01 --dry-run")).toEqual(["work/team", "work/team/a"]);
  expect(await named("lifecycle add work/team* --expire 2020-01-01 --dry-run")).toHaveLength(3);
  expect(await named("lifecycle add work/team --expire 2020-01-01")).toEqual(["work/team"]);
  expect(await named("lifecycle run work")).toEqual(["work/team", "work/team/a"]);
  await run("lifecycle remove work rule-1");
  expect((await fs.buckets.settings("work")).settings).toEqual({});
  await run("bucket set work --public read --prefix team*");
  expect((await run("bucket set work --public read --prefix team")).err).toContain(
    "No longer public: read:work/team*.",
  );
});

test("a lifecycle rule for BUCKET/ needs --yes, since a variable may be unset, and one for BUCKET does not", async () => {
  await fs.buckets.create("aging");
  const rules = async () => (await fs.buckets.settings("aging")).settings.lifecycle?.length;
  expect((await run("lifecycle add aging/ --expire 30d")).err).toContain("write aging or add --yes");
  expect(await rules()).toBeUndefined();
  for (const line of ["aging/ --dry-run", "aging/ --yes", "aging"])
    expect((await run(`lifecycle add ${line} --expire 30d`)).code).toBe(0);
  expect(await rules()).toBe(2);
});

test("restore points to snapshots and backups where there are no versions", async () => {
  expect((await run("restore files/photos/a.jpg --version-id 1")).err).toMatch(/snapshot list files.*backup restore/);
});

test("a link needs a certificate only if its note says so", async () => {
  const report = (address: string) =>
    fs.gateways.report({ address, url: `https://${address}`, version: "1", stopping: false, usedKeys: [] });
  await report("127.0.0.1:9000");
  const local = await run("share files/photos/a.jpg");
  expect(local.out).toMatch(/^http:\/\/127\.0\.0\.1:9000\//);
  expect(local.err).toContain("only on the server's machine");
  expect(local.err).not.toMatch(/certificate|\\u000a/);
  await report("box.test:9000");
  const remote = await run("share files/photos/a.jpg");
  expect(remote).toMatchObject({
    out: expect.stringMatching(/^https:/),
    err: expect.stringContaining("cert authority"),
  });
});

test("share tells a folder from a missing file", async () => {
  for (const name of ["photos", "photos/"]) expect((await run(`share files/${name}`)).err).toContain("is a folder");
  expect((await run("share files/photo")).err).not.toContain("is a folder");
});
