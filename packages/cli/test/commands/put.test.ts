import { statSync } from "node:fs";
import { open, readdir, symlink, truncate, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { CliBench } from "@quorumfs/test-support/cli";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { LocalFileReader } from "../../src/adapters/read-local.js";
import { MemoryCluster } from "../fakes/memory-cluster.js";

const large = Buffer.alloc(17 * 1024 * 1024, "large ");

const unavailable = (): QuorumError => new QuorumError({ code: "unavailable", message: "nobody answers" });

let cluster: MemoryCluster;

let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

describe("put", () => {
  it("does not overwrite a file with an empty pipe, unless --allow-empty is given", async () => {
    await bench.run(["put", "-", "files/b"], { input: ["precious"] });
    const { code, err } = await bench.run(["put", "-", "files/b"], { input: [] });
    expect([code, err]).toEqual([expect.any(Number), expect.stringContaining("add --allow-empty")]);
    expect(code).not.toBe(0);
    expect((await bench.run(["cat", "files/b"])).out).toBe("precious");
    expect(await bench.run(["put", "-", "files/new"], { input: [] })).toMatchObject({ code: 0 });
    expect(await bench.run(["put", "-", "files/b", "--allow-empty"], { input: [] })).toMatchObject({ code: 0 });
    expect((await bench.run(["cat", "files/b"])).out).toBe("");
  });

  it("streams a file to the given target name, and passes its size to the SDK", async () => {
    await bench.write({ "a.bin": large });
    const { code, out } = await bench.run(["put", bench.path("a.bin"), "files/a.bin", "-o", "json"]);
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject([{ name: "files/a.bin", size: large.length, local: bench.path("a.bin") }]);
    expect(cluster.files.get("files/a.bin")?.content.equals(large)).toBe(true);
    expect(cluster.puts[0]?.options.size).toBe(large.length);
  });

  it("uploads standard input of unknown length", async () => {
    const { code } = await bench.run(["put", "-", "files/a"], { input: ["one ", "two"] });
    expect(code).toBe(0);
    expect(cluster.contents).toEqual({ "files/a": "one two" });
    expect(cluster.puts[0]?.options.size).toBeUndefined();
  });

  it("an interrupted upload from standard input says how to continue it", async () => {
    const requestId = "ab".repeat(16);
    const input = Array.from({ length: 20 }, () => "x".repeat(1024 * 1024));
    cluster.onFragment = (_name, bytes) => {
      if (bytes > 17 * 1024 * 1024) {
        throw new QuorumError({ code: "unavailable", message: "nobody answers", details: { requestId } });
      }
    };
    const { code, err } = await bench.run(["put", "-", "files/a"], { input });
    expect(code).toBe(5);
    expect(err).toContain(`send the same data again with --repeat ${requestId}`);
    cluster.onFragment = () => undefined;
    expect(await bench.run(["put", "-", "files/a", "--repeat", requestId], { input })).toMatchObject({ code: 0 });
    expect(cluster.puts.at(-1)?.options).toMatchObject({ requestId, resume: true });
  });

  it("appends from standard input and from a file", async () => {
    cluster.seed({ "files/log": "1\n" });
    await bench.write({ more: "3\n" });
    expect(await bench.run(["put", "-", "files/log", "--append"], { input: ["2\n"] })).toMatchObject({ code: 0 });
    expect(await bench.run(["put", bench.path("more"), "files/log", "--append"])).toMatchObject({ code: 0 });
    expect(cluster.contents).toEqual({ "files/log": "1\n2\n3\n" });
  });

  it.each([[["--if-absent"]], [["--resume"]], [["--if-version", "3"]], [["--attribute", "a=b"]]])(
    "rejects --append with %j",
    async (flags) => {
      const { code, err } = await bench.run(["put", "-", "files/log", "--append", ...flags], { input: ["2\n"] });
      expect(code).toBe(2);
      expect(err).toBe("quorumfs: --append cannot be used with conditions, attributes, --repeat or --resume\n");
    },
  );

  it("uploads a directory that get -r restores exactly", async () => {
    await bench.write({ "site/index.html": "i", "site/css/main.css": "m", "site/.hidden": "h" });
    expect(await bench.run(["put", "-r", bench.path("site"), "files/www"])).toMatchObject({ code: 0 });
    expect(cluster.contents).toEqual({
      "files/www/index.html": "i",
      "files/www/css/main.css": "m",
      "files/www/.hidden": "h",
    });
    expect(await bench.run(["get", "-r", "files/www", bench.path("copy")])).toMatchObject({ code: 0 });
    expect(await bench.read("copy")).toEqual(await bench.read("site"));
  });

  it("reports each entry that cannot be uploaded, uploads the rest, and exits with 9", async () => {
    await bench.write({ "d/a": "a", "d/b\nc": "control", "d/z": "z" });
    await symlink("a", bench.path("d/link"));
    await writeFile(Buffer.concat([Buffer.from(bench.path("d/")), Buffer.from([0x66, 0xff])]), "latin");
    const { code, err } = await bench.run(["put", "-r", bench.path("d"), "files/d"]);
    expect(cluster.contents).toEqual({ "files/d/a": "a", "files/d/b\nc": "control", "files/d/z": "z" });
    expect(code).toBe(9);
    expect(err.split("\n")).toEqual([
      expect.stringMatching(/f\ufffd cannot be stored: its name is not UTF-8$/),
      expect.stringMatching(/d\/link is a symbolic link; add --links follow or --links skip$/),
      "quorumfs: 2 files failed, 3 done",
      "",
    ]);
  });

  it("follows or skips symbolic links as --links says", async () => {
    await bench.write({ "d/a": "a", "other/b": "b" });
    await symlink(bench.path("other"), bench.path("d/link"));
    await symlink("..", bench.path("d/up"));
    const followed = await bench.run(["put", "-r", bench.path("d"), "files/f", "--links", "follow"]);
    expect(followed).toMatchObject({
      code: 9,
      err: expect.stringContaining("is a symbolic link to a directory that contains it"),
    });
    expect(cluster.contents).toMatchObject({ "files/f/a": "a", "files/f/link/b": "b" });
    expect(await bench.run(["put", "-r", bench.path("d"), "files/s", "--links", "skip"])).toMatchObject({ code: 0 });
    expect([...cluster.files.keys()].filter((name) => name.startsWith("files/s"))).toEqual(["files/s/a"]);
  });

  it("exits with the first failure's code if all files fail", async () => {
    await bench.write({ "d/a": "a", "d/b": "b" });
    cluster.onFragment = () => {
      throw new QuorumError({ code: "quorum_unavailable", message: "too few answer" });
    };
    expect(await bench.run(["put", "-r", bench.path("d"), "files/d"])).toMatchObject({ code: 6 });
  });

  it("uploads the other sources if one does not exist", async () => {
    await bench.write({ a: "a", z: "z" });
    const { code, err } = await bench.run(["put", bench.path("a"), bench.path("nope"), bench.path("z"), "files/"]);
    expect({ code, err }).toMatchObject({
      code: 9,
      err: expect.stringMatching(/nope does not exist\n.*1 file failed, 2 done/),
    });
    expect(cluster.contents).toEqual({ "files/a": "a", "files/z": "z" });
  });

  it("rejects the second of two files with the same target name", async () => {
    await bench.write({ "x/a": "1", "y/a": "2" });
    const { code, err } = await bench.run(["put", bench.path("x/a"), bench.path("y/a"), "files/"]);
    expect(code).toBe(9);
    expect(cluster.contents).toEqual({ "files/a": "1" });
    expect(err).toContain("another source has already taken the name files/a");
  });

  /** Fragments are pulled one at a time, so the read pauses until the change is done. */
  function changeAfterFirstFragment(change: () => Promise<void>): void {
    cluster.put = async (name, content, options) => {
      let isFirst = true;
      const writeTo = (sink) =>
        content.writeTo(async (fragment) => {
          if (isFirst) await change();
          isFirst = false;
          await sink(fragment);
        });
      return MemoryCluster.prototype.put.call(cluster, name, { writeTo }, options);
    };
  }

  it("uploads a growing file as it was when opened", async () => {
    await bench.write({ log: "first line\n", "a.bin": large });
    for (const name of ["log", "a.bin"]) {
      changeAfterFirstFragment(() => writeFile(bench.path(name), "more", { flag: "a" }));
      expect(await bench.run(["put", bench.path(name), `files/${name}`])).toMatchObject({ code: 0, err: "" });
    }
    expect(cluster.contents["files/log"]).toBe("first line\n");
    expect(cluster.files.get("files/a.bin")?.content.equals(large)).toBe(true);
  });

  it("uploads a log that its program keeps open, but not a database that grows and changes", async () => {
    await bench.write({ "a.bin": large });
    await using writer = await open(bench.path("a.bin"), "r+");
    const append = async () => void (await writer.write("more", (await writer.stat()).size));
    changeAfterFirstFragment(append);
    expect(await bench.run(["put", bench.path("a.bin"), "files/log"])).toMatchObject({ code: 0, err: "" });
    changeAfterFirstFragment(() => writer.write("other", 100_000).then(append));
    expect(await bench.run(["put", bench.path("a.bin"), "files/database"])).toMatchObject({ code: 4 });
    expect([...cluster.files.keys()]).toEqual(["files/log"]);
  });

  testOnLinux("stores nothing if the file changes through a mapping, which leaves its times alone", async () => {
    await bench.write({ "a.bin": large });
    const { dlopen, setUint8 } = process.getBuiltinModule("node:ffi");
    const { mmap, munmap } = dlopen(null, {
      mmap: { arguments: ["pointer", "u64", "i32", "i32", "i32", "i64"], return: "pointer" },
      munmap: { arguments: ["pointer", "u64"], return: "i32" },
    }).functions;
    const [readAndWrite, shared] = [3, 1];
    await using writer = await open(bench.path("a.bin"), "r+");
    const page = mmap(null, 4096n, readAndWrite, shared, writer.fd, 0n);
    // Only the first write to a page sets the times.
    setUint8(page, 0, 1);
    changeAfterFirstFragment(async () => setUint8(page, 0, 2));
    const outcome = await bench.run(["put", bench.path("a.bin"), "files/a.bin"]);
    munmap(page, 4096n);
    expect(outcome).toMatchObject({ code: 4, err: expect.stringContaining("it was written to") });
    expect(cluster.files.size).toBe(0);
  });

  testOnLinux("waits for a long write that is under way", async () => {
    await bench.write({ image: "old" });
    const [path, content] = [bench.path("image"), Buffer.alloc(64 * 1024 * 1024, "new")];
    await using writer = await open(path, "r+");
    const writing = writer.write(content);
    while (statSync(path).size === "old".length);
    const reader = await LocalFileReader.open(path);
    await Promise.all([reader.close(), writing]);
    expect(reader.size).toBe(content.length);
  });

  // Only Linux has /proc, whose files report a size of 0.
  testOnLinux("uploads the whole content of a system file that reports a size of 0", async () => {
    expect(await bench.run(["put", "/proc/self/status", "files/status"])).toMatchObject({ code: 0 });
    expect(cluster.contents["files/status"]).toContain("Threads:");
  });

  it.each([
    ["shrinks", (path: string) => truncate(path, 1024 * 1024), "it shrank"],
    [
      "is rewritten with longer content",
      (path: string) => writeFile(path, `new ${large.toString()}`),
      "it was written to",
    ],
    ["is written to", (path: string) => writeFile(path, "x", { flag: "r+" }), "it was written to"],
  ])("stores nothing if the file %s during the read", async (_, change, how) => {
    await bench.write({ "a.bin": large });
    changeAfterFirstFragment(() => change(bench.path("a.bin")));
    const { code, err } = await bench.run(["put", bench.path("a.bin"), "files/a.bin"]);
    expect(code).toBe(4);
    expect(err).toContain(how);
    expect(cluster.files.size).toBe(0);
  });

  it("--resume reuses an interrupted upload's request id, then removes the checkpoint", async () => {
    await bench.write({ "a.bin": large });
    cluster.onFragment = (_, bytes) => {
      if (bytes > 5_000_000) throw unavailable();
    };
    const interrupted = await bench.run(["put", bench.path("a.bin"), "files/a.bin"]);
    expect(interrupted).toMatchObject({
      code: 5,
      err: expect.stringContaining("run the same command again with --resume"),
    });
    expect(await readdir(bench.path("state/quorumfs/uploads"))).toHaveLength(1);
    cluster.onFragment = () => undefined;
    expect(await bench.run(["put", bench.path("a.bin"), "files/a.bin", "--resume"])).toMatchObject({ code: 0 });
    const [first, second] = cluster.puts.map(({ options }) => options);
    expect(first).toMatchObject({ requestId: expect.stringMatching(/^[0-9a-f]{32}$/) });
    expect(first?.resume).toBeUndefined();
    expect(second).toMatchObject({ requestId: first?.requestId, resume: true });
    expect(await readdir(bench.path("state/quorumfs/uploads"))).toEqual([]);
  });

  it.each([
    ["without --resume", "files/a.bin", [], undefined],
    ["to another name", "files/b.bin", ["--resume"], undefined],
    ["of a changed file", "files/a.bin", ["--resume"], Buffer.alloc(large.length, "other")],
  ])("starts over after an interruption: %s", async (_, target, flags, changed) => {
    await bench.write({ "a.bin": large });
    cluster.onFragment = (_name, bytes) => {
      if (bytes > 5_000_000) throw unavailable();
    };
    await bench.run(["put", bench.path("a.bin"), "files/a.bin"]);
    cluster.onFragment = () => undefined;
    if (changed) await bench.write({ "a.bin": changed });
    expect(await bench.run(["put", bench.path("a.bin"), target, ...flags])).toMatchObject({ code: 0 });
    const [first, second] = cluster.puts.map(({ options }) => options);
    expect(second?.requestId).not.toBe(first?.requestId);
    expect(second?.resume).toBeUndefined();
  });

  it("discards a checkpoint that is more than a day old", async () => {
    await bench.write({ "a.bin": large, "b.bin": large });
    cluster.onFragment = (_name, bytes) => {
      if (bytes > 5_000_000) throw unavailable();
    };
    await bench.run(["put", bench.path("a.bin"), "files/a.bin"]);
    const notes = bench.path("state/quorumfs/uploads");
    const [note = ""] = await readdir(notes);
    const longAgo = Date.now() / 1000 - 25 * 60 * 60;
    await utimes(join(notes, note), longAgo, longAgo);
    cluster.onFragment = () => undefined;
    await bench.run(["put", bench.path("b.bin"), "files/b.bin"]);
    expect(await readdir(notes)).toEqual([]);
    await bench.run(["put", bench.path("a.bin"), "files/a.bin", "--resume"]);
    expect(cluster.puts.at(-1)?.options.resume).toBeUndefined();
  });

  it("--resume uploads a small file normally", async () => {
    await bench.write({ a: "a" });
    expect(await bench.run(["put", bench.path("a"), "files/a", "--resume"])).toMatchObject({ code: 0, err: "" });
  });

  it("leaves no checkpoint after a permanent error", async () => {
    await bench.write({ "a.bin": large });
    expect(await bench.run(["put", bench.path("a.bin"), "files/a.bin", "--if-version", "7"])).toMatchObject({
      code: 4,
    });
    expect(await readdir(bench.path("state/quorumfs/uploads"))).toEqual([]);
  });

  it("warns but still uploads if the state directory is not writable", async () => {
    await bench.write({ "a.bin": large, state: "a file" });
    const { code, err } = await bench.run(["put", bench.path("a.bin"), "files/a.bin"]);
    expect(code).toBe(0);
    expect(err).toMatch(/if this upload is interrupted, it cannot be resumed/);
  });

  it("--dry-run lists what would be uploaded and replaced, and sends nothing", async () => {
    await bench.write({ "d/a": "1", "d/b": "22" });
    cluster.seed({ "files/d/b": "old" });
    expect(await bench.run(["put", "-r", bench.path("d"), "files/d", "--dry-run", "--parallel", "1"])).toEqual({
      code: 0,
      out: `would upload  ${bench.path("d/a")} -> files/d/a  1 B\nwould upload  ${bench.path("d/b")} -> files/d/b  2 B  replaces version 1\n`,
      err: "",
    });
    expect(await bench.run(["put", "-", "files/x", "-n"], { input: ["1"] })).toMatchObject({
      code: 0,
      out: "would upload  - -> files/x\n",
    });
    expect(await bench.run(["put", bench.path("d/a"), "files/d/b", "-n", "--if-absent"])).toMatchObject({
      code: 4,
      err: "quorumfs: files/d/b already exists (version 1)\n",
    });
    expect(await bench.run(["put", bench.path("none"), "files/x", "-n"])).toMatchObject({ code: 3 });
    expect(cluster.contents).toEqual({ "files/d/b": "old" });
  });
});
