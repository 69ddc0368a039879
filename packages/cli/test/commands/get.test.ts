import { appendFileSync, readdirSync } from "node:fs";
import { chmod, mkdir, readdir, readFile, readlink, symlink, truncate, writeFile } from "node:fs/promises";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { asOrdinaryUser } from "../fakes/ordinary-user.js";

const unavailable = (): QuorumError => new QuorumError({ code: "unavailable", message: "nobody answers" });

let cluster: MemoryCluster;

let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

describe("get", () => {
  it("replaces a file, keeps its mode, and leaves no temporary file", async () => {
    cluster.seed({ "files/a": "new" });
    await bench.write({ "d/a": "old" });
    await chmod(bench.path("d/a"), 0o640);
    expect(await bench.run(["get", "files/a", bench.path("d/a")])).toMatchObject({ code: 0 });
    expect(await bench.read("d")).toEqual({ a: "new" });
  });

  it("keeps the old file and leaves no temporary file if the download fails", async () => {
    cluster.seed({ "files/a": "n".repeat(1_000_000) });
    await bench.write({ "d/a": "old" });
    cluster.onFragment = (_, bytes) => {
      if (bytes > 300_000) throw new QuorumError({ code: "corrupt", message: "damaged" });
    };
    expect(await bench.run(["get", "files/a", bench.path("d/a")])).toMatchObject({ code: 7 });
    expect(await bench.read("d")).toEqual({ a: "old" });
  });

  it.each([[[]], [["--resume"]]])("with %j, writes to a symbolic link's target and keeps the link", async (flags) => {
    cluster.seed({ "files/a": "new" });
    await bench.write({ "real/a": "old", "links/x": "" });
    await symlink("../real/a", bench.path("links/a"));
    await symlink("../links/b", bench.path("real/b"));
    await symlink("../real/c", bench.path("links/b"));
    for (const link of ["links/a", "real/b"]) {
      expect(await bench.run(["get", "files/a", bench.path(link), ...flags])).toMatchObject({ code: 0 });
    }
    expect(await bench.read("real")).toEqual({ a: "new", c: "new" });
    expect(await readlink(bench.path("links/a"))).toBe("../real/a");
    expect(await readlink(bench.path("real/b"))).toBe("../links/b");
  });

  it("rejects a symbolic link loop", async () => {
    cluster.seed({ "files/a": "new" });
    await symlink("a", bench.path("a"));
    expect(await bench.run(["get", "files/a", bench.path("a")])).toMatchObject({
      code: 2,
      err: expect.stringContaining("too many levels of symbolic links"),
    });
  });

  it("writes in place if the directory is read-only", async () => {
    cluster.seed({ "files/a": "new" });
    await bench.write({ "closed/a": "older" });
    await chmod(bench.path("closed"), 0o555);
    await asOrdinaryUser(bench.directory, async () => {
      expect(await bench.run(["get", "files/a", bench.path("closed/a")])).toMatchObject({ code: 0, err: "" });
      expect(await bench.run(["get", "files/a", bench.path("closed/b")])).toMatchObject({ code: 8 });
    });
    await chmod(bench.path("closed"), 0o755);
    expect(await bench.read("closed")).toEqual({ a: "new" });
  });

  it("rejects --resume to a device, which it would replace", async () => {
    cluster.seed({ "files/a": "new" });
    await symlink("/dev/null", bench.path("null"));
    expect(await bench.run(["get", "files/a", bench.path("null"), "--resume"])).toMatchObject({ code: 2 });
    expect(await bench.run(["get", "files/a", bench.path("null")])).toMatchObject({ code: 0 });
  });

  it.each([
    ["0-3", "0123"],
    ["8-", "89"],
    ["8-100", "89"],
    ["-3", "789"],
    ["-100", "0123456789"],
    ["4-4", "4"],
  ])("downloads --range %s", async (range, expected) => {
    cluster.seed({ "files/a": "0123456789" });
    expect(await bench.run(["get", "files/a", "-", "--range", range])).toEqual({ code: 0, out: expected, err: "" });
    expect(await bench.run(["get", "files/a", bench.path("a"), `--range=${range}`])).toMatchObject({ code: 0 });
    expect(await readFile(bench.path("a"), "utf8")).toBe(expected);
  });

  it.each(["5", "-", "a-b", "5-3", "-0", "10-", "10-20"])("rejects --range %s", async (range) => {
    cluster.seed({ "files/a": "0123456789" });
    expect(await bench.run(["get", "files/a", "-", `--range=${range}`])).toMatchObject({ code: 2, out: "" });
  });

  it("--resume continues from the part file and verifies the whole file", async () => {
    const content = Array.from({ length: 200_000 }, (_, index) => index).join(" ");
    cluster.seed({ "files/a": content });
    cluster.onFragment = (_, bytes) => {
      if (bytes > 500_000) throw unavailable();
    };
    const first = await bench.run(["get", "files/a", bench.path("d/a"), "--resume"]);
    expect(first).toMatchObject({ code: 5, err: expect.stringContaining("run the same command again to continue") });
    expect(await readdir(bench.path("d"))).toEqual([expect.stringMatching(/^\.a\.[0-9a-f]{16}\.part$/)]);
    const asked: number[] = [];
    cluster.onFragment = (_, bytes) => void asked.push(bytes);
    expect(await bench.run(["get", "files/a", bench.path("d/a"), "--resume"])).toMatchObject({ code: 0 });
    expect(asked[0]).toBeGreaterThan(400_000);
    expect(await bench.read("d")).toEqual({ a: content });
  });

  it("--resume works for a multipart upload, which has no SHA-256", async () => {
    const content = "c".repeat(1_000_000);
    cluster.seed({ "files/a": content });
    cluster.partsEtags.set("files/a", `${"0".repeat(16)}${"ab".repeat(24)}`);
    cluster.onFragment = (_, bytes) => {
      if (bytes > 500_000) throw unavailable();
    };
    await bench.run(["get", "files/a", bench.path("d/a"), "--resume"]);
    // The part file's name identifies the content of such files too.
    expect(await readdir(bench.path("d"))).toEqual([`.a.${"ab".repeat(8)}.part`]);
    cluster.onFragment = () => undefined;
    expect(await bench.run(["get", "files/a", bench.path("d/a"), "--resume"])).toMatchObject({ code: 0 });
    expect(await bench.read("d")).toEqual({ a: content });
  });

  it.each([
    ["is of another version", async () => void cluster.seed({ "files/a": "b".repeat(1_000_000) })],
    [
      "was damaged",
      async () => {
        const [part = ""] = await readdir(bench.path("d"));
        await writeFile(bench.path(`d/${part}`), "x", { flag: "r+" });
      },
    ],
    [
      "is too long",
      async () => {
        const [part = ""] = await readdir(bench.path("d"));
        await truncate(bench.path(`d/${part}`), 2_000_000);
      },
    ],
  ])("--resume starts over if the part file %s", async (_, spoil) => {
    cluster.seed({ "files/a": "a".repeat(1_000_000) });
    cluster.onFragment = (_name, bytes) => {
      if (bytes > 500_000) throw unavailable();
    };
    await bench.run(["get", "files/a", bench.path("d/a"), "--resume"]);
    cluster.onFragment = () => undefined;
    await spoil();
    expect(await bench.run(["get", "files/a", bench.path("d/a"), "--resume"])).toMatchObject({ code: 0 });
    expect((await bench.read("d")).a).toBe(cluster.contents["files/a"]);
  });

  it("--resume keeps identical files apart if their names share the first 200 bytes", async () => {
    const long = "n".repeat(200);
    const content = "c".repeat(300_000);
    cluster.seed({ [`files/d/${long}1`]: content, [`files/d/${long}2`]: content });
    expect(await bench.run(["get", "-r", "files/d", bench.path("d"), "--resume"])).toMatchObject({ code: 0 });
    expect(await bench.read("d")).toEqual({ [`${long}1`]: content, [`${long}2`]: content });
  });

  it("--resume rejects a second concurrent download and completes the first", async () => {
    const content = "c".repeat(1_000_000);
    cluster.seed({ "files/a": content });
    const args = ["get", "files/a", bench.path("d/a"), "--resume"];
    let second: ReturnType<CliBench["run"]> | undefined;
    cluster.onFragment = () => void (second ??= bench.run(args));
    expect(await bench.run(args)).toMatchObject({ code: 0 });
    expect(await second).toMatchObject({ code: 5, err: expect.stringContaining("is already downloading") });
    expect(await bench.read("d")).toEqual({ a: content });
  });

  it("--resume discards a part file that another process wrote to", async () => {
    const content = "c".repeat(1_000_000);
    cluster.seed({ "files/a": content });
    cluster.onFragment = (_name, bytes) => {
      if (bytes < 500_000) return;
      cluster.onFragment = () => undefined;
      const [part = ""] = readdirSync(bench.path("d")).filter((name) => name.endsWith(".part"));
      appendFileSync(bench.path(`d/${part}`), "x");
    };
    const { code, err } = await bench.run(["get", "files/a", bench.path("d/a"), "--resume"]);
    expect({ code, err }).toEqual({ code: 7, err: "quorumfs: the download of files/a does not match its SHA-256\n" });
    expect(await bench.read("d")).toEqual({});
  });

  it("exits with 9 if one of several files cannot be written", async () => {
    cluster.seed({ "files/d/a": "1", "files/d/a/b": "2", "files/d/c": "3" });
    const { code, err } = await bench.run(["get", "-r", "files/d", bench.path("d"), "--parallel", "1"]);
    expect(code).toBe(9);
    expect(err).toContain("part of the path is a file, not a directory");
    expect(await bench.read("d")).toEqual({ a: "1", c: "3" });
  });

  it("reports a directory that has the target's name", async () => {
    cluster.seed({ "files/a": "1" });
    await mkdir(bench.path("d/a"), { recursive: true });
    const { code, err } = await bench.run(["get", "files/a", bench.path("d")]);
    expect(code).toBe(2);
    expect(err).toContain("a directory with that name exists");
  });

  it("--dry-run lists the downloads and writes nothing", async () => {
    cluster.seed({ "files/d/a": "1", "files/d/b/c": "22" });
    const told = await bench.run(["get", "-r", "files/d", bench.path("d"), "--dry-run", "--parallel", "1"]);
    expect(told).toEqual({
      code: 0,
      out: `would download  files/d/a -> ${bench.path("d/a")}  1 B\nwould download  files/d/b/c -> ${bench.path("d/b/c")}  2 B\n`,
      err: "",
    });
    expect(await bench.run(["get", "files/d/a", "-", "-n"])).toMatchObject({
      out: "would download  files/d/a -> -  1 B\n",
    });
    expect(await bench.run(["get", "files/none", bench.path("d"), "-n"])).toMatchObject({ code: 3, out: "" });
    expect(await bench.read("d")).toEqual({});
  });
});
