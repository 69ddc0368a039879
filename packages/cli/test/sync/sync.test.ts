import { once } from "node:events";
import { chmod, mkdir, readdir, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import * as fc from "fast-check";
import { CliBench, type Outcome } from "@quorumfs/test-support/cli";
import { pairsOf } from "../../src/sync/pairs.js";
import { sideOf } from "../../src/sync/side.js";
import type { TreeEntry } from "../../src/sync/tree.js";
import { asOrdinaryUser } from "../fakes/ordinary-user.js";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster: MemoryCluster;
let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

const summaryOf = ({ out }: Outcome): unknown => (JSON.parse(out) as { summary: unknown }).summary;

describe("sync to a bucket", () => {
  const up = (...flags: readonly string[]): Promise<Outcome> =>
    bench.run(["sync", bench.path("site"), "files/www", ...flags]);

  beforeEach(async () => {
    await bench.write({ "site/a": "a", "site/b/c": "c", "site/b.d": "d", "site/é": "e" });
  });

  it("uploads missing and changed files, skips equal ones, and keeps extra ones", async () => {
    cluster.seed({
      "files/www/a": "a",
      "files/www/b/c": "x",
      "files/www/b.d": "longer",
      "files/www/z": "z",
      "files/w": "w",
    });
    const before = cluster.files.get("files/www/a");
    const result = await up("-o", "json");
    expect(result.code).toBe(0);
    expect(summaryOf(result)).toEqual({ upload: 3, download: 0, copy: 0, delete: 0, skip: 1, bytes: 3, dryRun: false });
    expect(cluster.contents).toEqual({
      "files/www/a": "a",
      "files/www/b/c": "c",
      "files/www/b.d": "d",
      "files/www/é": "e",
      "files/www/z": "z",
      "files/w": "w",
    });
    expect(cluster.files.get("files/www/a")).toBe(before);
  });

  it("changes nothing when it is run a second time", async () => {
    await up();
    expect(await up()).toEqual({ code: 0, out: "delete 0, skip 4: 0 B\n", err: "" });
  });

  it("--delete removes extra files, but only under the prefix", async () => {
    cluster.seed({ "files/www/z": "z", "files/www/b/x": "x", "files/www2/q": "q", "files/www": "w" });
    expect(await up("--delete")).toMatchObject({ code: 0, err: "" });
    expect(Object.keys(cluster.contents).sort()).toEqual(
      ["files/www", "files/www/a", "files/www/b.d", "files/www/b/c", "files/www/é", "files/www2/q"].sort(),
    );
  });

  it("--dry-run reports the actions and changes nothing", async () => {
    cluster.seed({ "files/www/z": "z", "files/www/a": "x" });
    const before = cluster.contents;
    const { code, out } = await up("--delete", "--dry-run");
    expect(code).toBe(0);
    expect(out.split("\n").sort()).toEqual(
      [
        `would upload  ${bench.path("site/a")} -> files/www/a  1 B`,
        `would upload  ${bench.path("site/b.d")} -> files/www/b.d  1 B`,
        `would upload  ${bench.path("site/b/c")} -> files/www/b/c  1 B`,
        `would upload  ${bench.path("site/é")} -> files/www/é  1 B`,
        "would delete  files/www/z",
        "upload 4, delete 1, skip 0: 4 B (nothing was changed)",
        "",
      ].sort(),
    );
    expect(cluster.contents).toEqual(before);
  });

  it("deletes nothing and exits with 9 if a file fails", async () => {
    cluster.seed({ "files/www/z": "z" });
    cluster.onFragment = (name) => {
      if (name === "files/www/a") throw new QuorumError({ code: "quorum_unavailable", message: "too few answer" });
    };
    expect(await up("--delete")).toMatchObject({ code: 9, err: expect.stringContaining("nothing was deleted") });
    expect(cluster.contents).toMatchObject({ "files/www/z": "z", "files/www/b/c": "c" });
  });

  it("deletes nothing if the source has a symbolic link, unless links are skipped", async () => {
    cluster.seed({ "files/www/z": "z" });
    await symlink("a", bench.path("site/link"));
    expect(await up("--delete")).toMatchObject({ code: 9 });
    expect(cluster.contents).toHaveProperty(["files/www/z"]);
    expect(await up("--delete", "--links", "skip")).toMatchObject({ code: 0 });
    expect(cluster.contents).not.toHaveProperty(["files/www/z"]);
  });

  it("skips a socket with a note, and still copies and deletes the rest", async () => {
    cluster.seed({ "files/www/z": "z", "files/www/b.sock": "older" });
    const server = createServer().listen(bench.path("site/b.sock"));
    try {
      await once(server, "listening");
      expect(await up("--delete")).toMatchObject({
        code: 0,
        err: expect.stringMatching(/^quorumfs: .*b\.sock is not a regular file; skipped\n$/),
      });
    } finally {
      server.close();
    }
    expect(Object.keys(cluster.contents).sort()).toEqual(
      ["files/www/a", "files/www/b.d", "files/www/b.sock", "files/www/b/c", "files/www/é"].sort(),
    );
  });

  it("leaves alone a file that another client changes during the sync", async () => {
    cluster.seed({ "files/www/a": "old", "files/www/z": "z" });
    cluster.onFragment = (name) => {
      if (name !== "files/www/a") return;
      cluster.onFragment = () => undefined;
      cluster.seed({ "files/www/a": "theirs", "files/www/é": "theirs" });
    };
    const { code, err } = await up("--parallel", "1");
    expect(code).toBe(9);
    expect(err).toMatch(/files\/www\/a is at version/);
    expect(cluster.contents).toMatchObject({ "files/www/a": "theirs", "files/www/é": "theirs" });
  });

  it("stops trying when the cluster is unreachable, and says so", async () => {
    cluster.onFragment = () => {
      throw new QuorumError({ code: "unavailable", message: "nobody answers" });
    };
    const { code, err } = await up("--parallel", "1");
    expect(code).toBe(5);
    expect(err).toBe("quorumfs: nobody answers\nquorumfs: 1 file failed, 0 done; the rest were not tried\n");
  });

  it("still pairs up the other files after a name that is not UTF-8", async () => {
    await writeFile(Buffer.concat([Buffer.from(bench.path("site/")), Buffer.from([0x66, 0x80])]), "latin");
    cluster.seed({ "files/www/a": "a", "files/www/é": "e", "files/www/z": "z" });
    const result = await up("-o", "json");
    expect(result.code).toBe(9);
    expect(summaryOf(result)).toMatchObject({ upload: 2, skip: 2 });
  });

  it("resumes an interrupted upload automatically", async () => {
    await bench.write({ "site/large": Buffer.alloc(17 * 1024 * 1024) });
    cluster.onFragment = (name, bytes) => {
      if (name.endsWith("large") && bytes > 1_000_000)
        throw new QuorumError({ code: "unavailable", message: "nobody" });
    };
    await up();
    cluster.onFragment = () => undefined;
    expect(await up()).toMatchObject({ code: 0 });
    const [first, second] = cluster.puts.filter(({ name }) => name.endsWith("large")).map(({ options }) => options);
    expect(second).toMatchObject({ resume: true, requestId: first?.requestId });
  });

  it("uploads again if the interrupted upload had taken effect and was then overwritten", async () => {
    const large = Buffer.alloc(17 * 1024 * 1024, "mine");
    await bench.write({ "site/large": large });
    cluster.put = async (name, content, options) => {
      await MemoryCluster.prototype.put.call(cluster, name, content, options);
      if (name.endsWith("large")) throw new QuorumError({ code: "unknown_outcome", message: "lost the answer" });
      return cluster.stat(name);
    };
    expect(await up()).toMatchObject({ code: 9 });
    const { file: early } = await cluster.stat("files/www/large");
    cluster.seed({ "files/www/large": "theirs" });
    cluster.put = async (name, content, options) => {
      // Act as if the cluster had already applied this request id.
      if (options?.resume) return { ...(await cluster.stat(name)), file: early };
      return MemoryCluster.prototype.put.call(cluster, name, content, options);
    };
    expect(await up()).toMatchObject({ code: 0 });
    expect(cluster.files.get("files/www/large")?.content.equals(large)).toBe(true);
  });

  it("changes nothing if the source is missing or is not a directory", async () => {
    cluster.seed({ "files/www/z": "z" });
    expect(await bench.run(["sync", bench.path("none"), "files/www", "--delete"])).toMatchObject({ code: 3 });
    expect(await bench.run(["sync", bench.path("site/a"), "files/www", "--delete"])).toMatchObject({ code: 2 });
    expect(cluster.contents).toEqual({ "files/www/z": "z" });
  });

  it("--delete needs --allow-empty if the source is empty, as an unmounted disk would be", async () => {
    cluster.seed({ "files/www/z": "z" });
    await mkdir(bench.path("empty/below"), { recursive: true });
    const empty = ["sync", bench.path("empty"), "files/www"];
    expect(await bench.run(empty)).toMatchObject({ code: 0 });
    const { code, err } = await bench.run([...empty, "--delete"]);
    expect(code).toBe(3);
    expect(err).toContain("if you mean that, add --allow-empty");
    expect(cluster.contents).toEqual({ "files/www/z": "z" });
    expect(await bench.run([...empty, "--delete", "--allow-empty"])).toMatchObject({ code: 0 });
    expect(cluster.contents).toEqual({});
    expect(await bench.run([...empty, "--delete"])).toMatchObject({ code: 0 });
  });

  it("refuses --delete with a side that an unset variable may have left", async () => {
    cluster.seed({ "files/z": "z" });
    const site = bench.path("site");
    for (const sides of [
      [site, "files/"],
      ["files/", site],
      ["./", "files/www"],
      [".//", "files/www"],
      ["files", ".//"],
    ]) {
      const refusal = { code: 2, err: expect.stringMatching(/has no path.*add --yes/) };
      expect(await bench.run(["sync", ...sides, "--delete", "--include", "z"])).toMatchObject(refusal);
    }
    expect((await bench.run(["sync", site, "files/", "--delete"], { answer: false })).err).toMatch(
      /nothing was deleted/,
    );
    expect(cluster.contents).toEqual({ "files/z": "z" });
    expect(await bench.run(["sync", site, "files/"])).toMatchObject({ code: 0 });
  });

  it.each([["files"], ["files/", "--yes"]])("deletes in the whole bucket as %s", async (...target) => {
    cluster.seed({ "files/z": "z" });
    expect(await bench.run(["sync", bench.path("site"), ...target, "--delete"])).toMatchObject({ code: 0 });
    expect(cluster.contents).not.toHaveProperty(["files/z"]);
  });
});

describe("sync to a directory", () => {
  const down = (...flags: readonly string[]): Promise<Outcome> =>
    bench.run(["sync", "files/www", bench.path("mirror"), ...flags]);

  beforeEach(() => {
    cluster.seed({ "files/www/a": "a", "files/www/b/c": "c", "files/www/b.d": "d" });
  });

  it("downloads missing and changed files, skips equal ones, and keeps extra ones", async () => {
    await bench.write({ "mirror/a": "a", "mirror/b/c": "x", "mirror/z/z": "z" });
    const result = await down("-o", "json");
    expect(result.code).toBe(0);
    expect(summaryOf(result)).toMatchObject({ download: 2, skip: 1, delete: 0 });
    expect(await bench.read("mirror")).toEqual({ a: "a", "b/c": "c", "b.d": "d", "z/z": "z" });
  });

  it("--delete removes extra files and the directories that this empties", async () => {
    await bench.write({ "mirror/z/y/x": "x", "mirror/b/q": "q" });
    await mkdir(bench.path("mirror/kept"));
    const roundabout = `${bench.directory}/./mirror/../mirror/`;
    expect(await bench.run(["sync", "files/www", roundabout, "--delete"])).toMatchObject({ code: 0, err: "" });
    expect(await bench.read("mirror")).toEqual({ a: "a", "b/c": "c", "b.d": "d" });
    expect((await readdir(bench.path("mirror"))).sort()).toEqual(["a", "b", "b.d", "kept"]);
  });

  it("--delete replaces a directory with a file, and a file with a directory", async () => {
    await bench.write({ "mirror/a/x": "x", "mirror/b": "b" });
    expect(await down("--delete")).toMatchObject({ code: 0, err: "" });
    expect(await bench.read("mirror")).toEqual({ a: "a", "b/c": "c", "b.d": "d" });
  });

  it("without --delete, reports a directory that blocks a file and continues", async () => {
    await bench.write({ "mirror/a/x": "x" });
    expect(await down()).toMatchObject({ code: 9, err: expect.stringContaining("a directory with that name exists") });
    expect(await bench.read("mirror")).toEqual({ "a/x": "x", "b/c": "c", "b.d": "d" });
  });

  it("--delete --dry-run changes nothing", async () => {
    await bench.write({ "mirror/z": "z", "mirror/a": "x" });
    const before = await bench.read("mirror");
    const result = await down("--delete", "--dry-run", "-o", "json");
    expect(summaryOf(result)).toMatchObject({ download: 3, delete: 1, dryRun: true });
    expect(await bench.read("mirror")).toEqual(before);
  });

  it("deletes nothing if the source path has no files, which may be a typo", async () => {
    await bench.write({ "mirror/z": "z" });
    expect(await bench.run(["sync", "files/vvv", bench.path("mirror"), "--delete"])).toMatchObject({ code: 3 });
    expect(await bench.read("mirror")).toEqual({ z: "z" });
    const meant = ["sync", "files/vvv", bench.path("mirror"), "--delete", "--allow-empty"];
    expect(await bench.run(meant)).toMatchObject({ code: 0 });
    expect(await bench.read("mirror")).toEqual({});
  });

  it("leaves alone a local file that changes during the sync", async () => {
    await bench.write({ "mirror/a": "old" });
    cluster.read = async (name, options) => {
      if (name === "files/www/a") await bench.write({ "mirror/a": "theirs" });
      return MemoryCluster.prototype.read.call(cluster, name, options);
    };
    expect(await down()).toMatchObject({ code: 9, err: expect.stringContaining("changed by another process") });
    expect(await bench.read("mirror")).toEqual({ a: "theirs", "b/c": "c", "b.d": "d" });
  });

  it("does not replace a symbolic link with a file, and ignores unrelated links", async () => {
    await mkdir(bench.path("mirror"));
    await symlink("elsewhere", bench.path("mirror/a"));
    await symlink("elsewhere", bench.path("mirror/q"));
    const { code, err } = await down("--delete");
    expect(code).toBe(9);
    expect(err).toContain("mirror/a is a symbolic link");
    expect(err).not.toContain("mirror/q");
  });

  it("syncs into a directory that is itself reached through a symbolic link", async () => {
    await bench.write({ "real/b/old": "old" });
    await symlink("real", bench.path("mirror"));
    cluster.seed({ "files/www/z": "z" });
    expect(await down("--parallel", "1")).toMatchObject({ code: 0, err: "" });
    expect(await bench.read("real")).toMatchObject({ a: "a", "b/c": "c", z: "z" });
  });

  it("--links follow replaces or deletes the link itself, not its target", async () => {
    await bench.write({ "mirror/b.d": "d", elsewhere: "old" });
    await symlink("../elsewhere", bench.path("mirror/a"));
    await symlink("../elsewhere", bench.path("mirror/z"));
    expect(await down("--delete", "--links", "follow")).toMatchObject({ code: 0, err: "" });
    expect(await bench.read("mirror")).toEqual({ a: "a", "b/c": "c", "b.d": "d" });
    expect(await readdir(bench.path("mirror"))).not.toContain("z");
    expect(await bench.read(".")).toMatchObject({ elsewhere: "old" });
  });

  it("writes through a link to another directory only with --links follow", async () => {
    await mkdir(bench.path("mirror"));
    await mkdir(bench.path("elsewhere"));
    await symlink("../elsewhere", bench.path("mirror/b"));
    expect(await down()).toMatchObject({
      code: 9,
      err: expect.stringContaining("to write through it, add --links follow"),
    });
    expect(await bench.read("elsewhere")).toEqual({});
    expect(await down("--links", "follow")).toMatchObject({ code: 0 });
    expect(await bench.read("elsewhere")).toEqual({ c: "c" });
  });

  it("deletes nothing if a directory is unreadable", async () => {
    await bench.write({ "mirror/z": "z", "mirror/closed/x": "x" });
    await chmod(bench.path("mirror/closed"), 0);
    await asOrdinaryUser(bench.directory, async () => {
      expect(await down("--delete")).toMatchObject({ code: 9 });
    });
    expect(await bench.read("mirror")).toHaveProperty("z");
    await chmod(bench.path("mirror/closed"), 0o755);
  });
});

describe("sync of multipart uploads, which have no SHA-256", () => {
  const ofParts = `${"0".repeat(16)}${"ab".repeat(24)}`;
  const sync = async (from: string, to: string) => summaryOf(await bench.run(["sync", from, to, "-o", "json"]));

  beforeEach(async () => {
    await bench.write({ "site/a": "a" });
    cluster.seed({ "files/www/a": "a" });
    cluster.partsEtags.set("files/www/a", ofParts);
  });

  it("reads a multipart source file to compare its content", async () => {
    expect(await sync("files/www", bench.path("site"))).toMatchObject({ download: 0, skip: 1 });
    await bench.write({ "site/a": "b" });
    expect(await sync("files/www", bench.path("site"))).toMatchObject({ download: 1, skip: 0 });
  });

  it("overwrites a multipart target file once, and skips it afterwards", async () => {
    expect(await sync(bench.path("site"), "files/www")).toMatchObject({ upload: 1, skip: 0 });
    expect(await sync(bench.path("site"), "files/www")).toMatchObject({ upload: 0, skip: 1 });
  });

  it("treats files in two buckets as equal if their multipart etags are equal", async () => {
    cluster.seed({ "files/copy/a": "a" });
    cluster.partsEtags.set("files/copy/a", ofParts);
    expect(await sync("files/www", "files/copy")).toMatchObject({ copy: 0, skip: 1 });
  });
});

describe("sync between buckets", () => {
  it("copies missing files and deletes extra ones", async () => {
    cluster.seed({ "files/www/a": "a", "files/www/b": "b", "backups/b": "b", "backups/z": "z" });
    expect(await bench.run(["sync", "files/www", "backups", "--delete"])).toMatchObject({ code: 0, err: "" });
    expect(cluster.contents).toMatchObject({ "backups/a": "a", "backups/b": "b" });
    expect(cluster.contents).not.toHaveProperty(["backups/z"]);
  });

  it("rejects a target inside the source", async () => {
    expect(await bench.run(["sync", "files", "files/www"])).toMatchObject({ code: 2 });
  });
});

describe("sync of arbitrary trees", () => {
  // Names whose order differs between bytes, UTF-16 and "directories first", and names that are prefixes of each other.
  const segments = ["a", "a.b", "a-b", "a b", "ab", "B", "é", "\u{ff5e}", "\u{1f600}", ".hidden"];

  const path = fc.array(fc.constantFrom(...segments), { minLength: 1, maxLength: 3 }).map((some) => some.join("/"));
  const content = fc.constantFrom("", "x", "y", "longer");
  /** A valid local tree: no name is both a file and a directory. */
  const tree = fc
    .dictionary(path, content, { maxKeys: 12 })
    .map((files) =>
      Object.fromEntries(
        Object.entries(files).filter(([name]) => !Object.keys(files).some((other) => other.startsWith(`${name}/`))),
      ),
    );

  const below = (prefix: string, files: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(files).map(([name, text]) => [`${prefix}${name}`, text]));

  it("--delete makes the target equal to the source in both directions, and is idempotent", async () => {
    await fc.assert(
      fc.property(tree, tree, async (source, target) => {
        const round = new MemoryCluster();
        const own = new CliBench(round);
        try {
          await own.write(below("local/", source));
          await mkdir(own.path("local"), { recursive: true });
          round.seed(below("files/t/", target));
          const up = ["sync", own.path("local"), "files/t", "--delete", "--allow-empty"];
          expect(await own.run(up)).toMatchObject({ code: 0, err: "" });
          expect(round.contents).toEqual(below("files/t/", source));
          if (Object.keys(source).length === 0) return;

          await own.write(below("other/", target));
          const down = ["sync", "files/t", own.path("other"), "--delete"];
          expect(await own.run(down)).toMatchObject({ code: 0, err: "" });
          expect(await own.read("other")).toEqual(source);
          const again = await own.run([...down, "-o", "json"]);
          expect(summaryOf(again)).toMatchObject({ download: 0, delete: 0, skip: Object.keys(source).length });
        } finally {
          own.close();
        }
      }),
      { numRuns: 10 },
    );
  });
});

describe("sync arguments", () => {
  it.each(["./site", "../site", "/site", ".", "..", "./", "/"])("reads %s as a local directory", async (operand) => {
    expect(await sideOf(operand)).toEqual({ kind: "local", root: operand });
  });

  it.each([
    ["files", "files", ""],
    ["files/", "files", ""],
    ["files/.hidden", "files", ".hidden/"],
    ["files/a/b/", "files", "a/b/"],
  ])("treats %s as a path in the cluster", async (operand, bucket, prefix) => {
    expect(await sideOf(operand)).toEqual({ kind: "remote", bucket, prefix });
  });
});

describe("pairing of source and target files", () => {
  /** In batches of two, with an empty one before each. */
  async function* tree(...names: readonly string[]): AsyncGenerator<TreeEntry[]> {
    const entries = names.map((relative) => ({ kind: "file", file: { kind: "local", relative } }));
    while (entries.length > 0) yield* [[], entries.splice(0, 2)];
  }

  it.each([
    [[], [], ""],
    [["a", "b"], [], "+a +b"],
    [[], ["a", "b"], "-a -b"],
    [["a", "c"], ["b", "c"], "+a -b =c"],
    [["a", "b", "c", "e", "f"], ["b", "c", "d", "e"], "+a =b =c -d =e +f"],
    [["a.b", "a/b", "\u{ff5e}", "\u{1f600}"], ["a/b", "\u{1f600}"], "+a.b =a/b +\u{ff5e} =\u{1f600}"],
  ])("pairs %j with %j", async (source, target, expected) => {
    const found: string[] = [];
    for await (const pair of pairsOf(tree(...source), tree(...target))) {
      if (pair.kind === "pair") found.push(`${pair.target ? "=" : "+"}${pair.source.relative}`);
      if (pair.kind === "extra") found.push(`-${pair.target.relative}`);
    }
    expect(found.join(" ")).toBe(expected);
  });
});
