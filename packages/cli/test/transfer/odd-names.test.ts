import { mkdir, readdir } from "node:fs/promises";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster: MemoryCluster;
let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

/** Names that cannot be mapped to a path below a directory. */
const odd = ["/top", "a//b", "a/./b", "a/../../../out", "..", "../out", ".", "x//", "full/"];
const long = "l".repeat(300);
const stored = Object.fromEntries([
  ...odd.map((path) => [`files/t/${path}`, "odd"]),
  [`files/t/${long}`, "long"],
  ["files/t/", ""],
  ["files/t/dir/", ""],
  ["files/t/dir/deep/", ""],
  ["files/t/a/b", "b"],
  ["files/t/line\n\u001b[2J\u009b", "control"],
  ["files/t/...", "dots"],
  ["files/t/~root", "tilde"],
  ["files/t/back\\slash", "backslash"],
  ["files/t/z", "z"],
]) as Record<string, string>;

const arrived = {
  "a/b": "b",
  "line\n\u001b[2J\u009b": "control",
  "...": "dots",
  "~root": "tilde",
  "back\\slash": "backslash",
  z: "z",
};

describe("names that no local file can have", () => {
  it.each([
    ["get -r", (target: string) => ["get", "-r", "files/t", target]],
    ["get -r --resume", (target: string) => ["get", "-r", "files/t/", target, "--resume"]],
    ["get of a pattern", (target: string) => ["get", "files/t/**", target]],
    ["sync", (target: string) => ["sync", "files/t", target]],
    ["sync --delete", (target: string) => ["sync", "files/t", target, "--delete"]],
  ])("%s reports each one, downloads the rest, and writes nothing outside the target", async (_, args) => {
    cluster.seed(stored);
    await mkdir(bench.path("deep/er/target"), { recursive: true });
    const { code, out, err } = await bench.run(args(bench.path("deep/er/target")));
    expect(code).toBe(9);
    expect(await bench.read("deep/er/target")).toEqual(arrived);
    expect(await readdir(bench.directory)).toEqual(["deep"]);
    expect(await readdir(bench.path("deep"))).toEqual(["er"]);
    expect(await readdir(bench.path("deep/er"))).toEqual(["target"]);
    expect(await readdir(bench.path("deep/er/target/dir"))).toEqual(["deep"]);
    for (const path of odd) expect(err).toContain(`files/t/${path} cannot be stored`);
    expect(err).toContain("the name is too long for this file system");
    expect(out + err).not.toMatch(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f]/u);
    expect(err).toMatch(/\n[^\n]*: 10 files failed, \d+ done/);
  });

  it("--dry-run reports the same names and creates nothing", async () => {
    cluster.seed(stored);
    const { code, err } = await bench.run(["get", "-r", "files/t", bench.path("target"), "--dry-run"]);
    expect(code).toBe(9);
    for (const path of odd) expect(err).toContain(`files/t/${path} cannot be stored`);
    expect(await readdir(bench.directory)).toEqual([]);
  });

  it.each(["..", "a/..", ".", "a//", "a/", "/"])("get of %j requires an explicit local name", async (path) => {
    cluster.seed({ [`files/${path}`]: "content" });
    await mkdir(bench.path("target"));
    const name = `files/${path}`;
    expect(await bench.run(["get", name])).toMatchObject({ code: 2, err: expect.stringMatching(/local name/) });
    expect(await bench.run(["get", name, bench.path("target")])).toMatchObject({ code: 2 });
    expect(await bench.run(["get", name, bench.path("target/x")])).toMatchObject({ code: 0 });
    expect(await bench.read("target")).toEqual({ x: "content" });
  });

  it.each(["files/..", "files/a/..", "files/.", "files//"])(
    "get -r %s requires an explicit local directory",
    async (name) => {
      cluster.seed({ "files/../x": "", "files/a/../x": "", "files/./x": "", "files//x": "" });
      expect(await bench.run(["get", "-r", name])).toMatchObject({
        code: 2,
        err: expect.stringContaining("quorumfs get -r BUCKET/PATH DIRECTORY"),
      });
    },
  );
});

describe("directory markers", () => {
  it("sync --delete keeps the markers of existing directories and deletes the others", async () => {
    await bench.write({ "site/dir/x": "x" });
    cluster.seed({ "files/www/": "", "files/www/dir/": "", "files/www/gone/": "", "files/www/dir//": "" });
    expect(await bench.run(["sync", bench.path("site"), "files/www", "--delete"])).toMatchObject({ code: 0, err: "" });
    expect(Object.keys(cluster.contents).sort()).toEqual(["files/www/", "files/www/dir/", "files/www/dir/x"]);
  });

  it("sync --delete treats a source with only a marker as empty, and deletes nothing", async () => {
    await bench.write({ "mirror/x": "x" });
    cluster.seed({ "files/www/": "" });
    const args = ["sync", "files/www", bench.path("mirror"), "--delete"];
    expect(await bench.run(args)).toMatchObject({ code: 3, err: expect.stringContaining("--allow-empty") });
    expect(await bench.read("mirror")).toEqual({ x: "x" });
  });

  it("sync between buckets copies every name as it is", async () => {
    cluster.seed(stored);
    expect(await bench.run(["sync", "files/t", "backups"])).toMatchObject({ code: 0, err: "" });
    const copies = Object.keys(cluster.contents).filter((name) => name.startsWith("backups/"));
    expect(copies).toHaveLength(Object.keys(stored).length - 1);
    expect(copies).toContain("backups/a/../../../out");
  });
});

describe("a name that ends with a slash", () => {
  beforeEach(() => bench.write({ x: "x" }));

  it("is a directory for put, unless --literal is given", async () => {
    expect(await bench.run(["put", bench.path("x"), "files/a/"])).toMatchObject({ code: 0 });
    expect(await bench.run(["put", bench.path("x"), "files/b/", "--literal"])).toMatchObject({ code: 0 });
    expect(await bench.run(["put", "-", "files/c/", "--literal"], { input: ["c"] })).toMatchObject({ code: 0 });
    expect(cluster.contents).toEqual({ "files/a/x": "x", "files/b/": "x", "files/c/": "c" });
    const several = ["put", bench.path("x"), bench.path("x"), "files/b/", "--literal"];
    expect(await bench.run(several)).toMatchObject({ code: 2 });
  });

  it("is a directory for cp, unless --literal is given", async () => {
    cluster.seed({ "files/x": "x", "files/a/": "marker" });
    expect(await bench.run(["cp", "files/x", "files/b/"])).toMatchObject({ code: 0 });
    expect(await bench.run(["cp", "files/a/", "files/b/"])).toMatchObject({ code: 2 });
    expect(await bench.run(["cp", "files/a/", "files/b/", "--literal"])).toMatchObject({ code: 0 });
    expect(cluster.contents).toMatchObject({ "files/b/x": "x", "files/b/": "marker" });
  });

  it("is a single file for stat, cat and rm, and a directory with -r", async () => {
    cluster.seed({ "files/a": "a", "files/a/": "marker", "files/a/b": "b" });
    expect(await bench.run(["cat", "files/a/"])).toMatchObject({ code: 0, out: "marker" });
    expect(await bench.run(["stat", "files/a/", "-o", "json"])).toMatchObject({
      out: expect.stringContaining('"name":"files/a/"'),
    });
    expect(await bench.run(["rm", "files/a/"])).toMatchObject({ code: 0 });
    expect(Object.keys(cluster.contents)).toEqual(["files/a", "files/a/b"]);
    expect(await bench.run(["rm", "-r", "files/a/"])).toMatchObject({ code: 0 });
    expect(Object.keys(cluster.contents)).toEqual(["files/a"]);
  });
});

testOnLinux("get -r keeps names that differ only in case or Unicode form, where the file system can", async () => {
  const names = ["README", "Readme", "e\u0301", "\u00e9"];
  for (const name of names) cluster.seed({ [`files/alike/${name}`]: name });
  for (const _run of ["first", "repeated"])
    expect(await bench.run(["get", "-r", "files/alike", bench.path("alike")])).toMatchObject({ code: 0 });
  expect((await readdir(bench.path("alike"))).sort()).toEqual(names);
});
