/** Runs the command line as users do: real processes, pipes, signals, and files large enough to be chunked. */
import { spawn, spawnSync } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import { mkdir, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import {
  binary,
  buildTimeoutMs,
  type Cluster,
  mebibyte,
  Program,
  same,
  sample,
  sha256,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";

const seed = Number(process.env["SEED"] ?? 1);

let cluster: Cluster<"processes">;
let work: TemporaryDirectory;
let environment: Readonly<Record<string, string>>;

beforeAll(async () => {
  cluster = await startCluster({ kind: "processes", nodes: 1 });
}, buildTimeoutMs);

afterAll(() => cluster.close());

beforeEach(async () => {
  work = await temporaryDirectory("quorumfs-test-");
  environment = { QUORUMFS_ENDPOINT: cluster.endpoints.join(","), XDG_STATE_HOME: join(work.path, "state") };
});

afterEach(() => work.remove());

const at = (name: string): string => join(work.path, name);

async function quorumfs(...args: readonly string[]) {
  const program = new Program(binary("client"), args, environment);
  const { code } = await program.ended;
  return { code, stdout: program.stdout, stderr: program.stderr };
}

const inProcess = (...args: readonly string[]) => runInProcess(args, environment);

/** Runs a line of shell in which `$Q` is the command. */
async function shell(line: string) {
  const child = spawn("sh", ["-c", line], {
    cwd: work.path,
    env: { ...process.env, ...environment, Q: `${process.execPath} ${binary("client")}` },
  });
  let [stdout, stderr] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  const code = await new Promise<number | null>((resolve) => child.on("close", resolve));
  return { code, stdout, stderr };
}

/** Text of all files below a directory, by path. */
async function tree(name: string): Promise<Readonly<Record<string, string>>> {
  const found = await readdir(at(name), { recursive: true, withFileTypes: true });
  const files = found.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  const contents = files.map(async (path) => [path.slice(at(name).length + 1), await readFile(path, "utf8")] as const);
  return Object.fromEntries(await Promise.all(contents));
}

async function write(files: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    await mkdir(join(at(name), ".."), { recursive: true });
    await writeFile(at(name), content);
  }
}

describe("large files", () => {
  const content = sample(9 * mebibyte + 12_345, seed);

  test(`can be uploaded from standard input and read in ranges across chunks (seed ${seed})`, async () => {
    await writeFile(at("in"), content);
    expect(await shell("cat in | $Q put - files/piped -o json")).toMatchObject({ code: 0, stderr: "" });
    expect(await quorumfs("get", "files/piped", at("out"))).toMatchObject({ code: 0, stderr: "" });
    expect(same(await readFile(at("out")), content)).toBe("same");
    const edge = 4 * mebibyte;
    const ranges = [
      [`${edge - 1}-${edge}`, edge - 1, edge + 1],
      [`${2 * edge - 70_000}-`, 2 * edge - 70_000, content.length],
      ["-100", content.length - 100, content.length],
      ["0-0", 0, 1],
    ] as const;
    for (const [range, from, to] of isSoak ? ranges : ranges.slice(0, 1)) {
      expect(await shell(`$Q get files/piped - --range=${range} > part`)).toMatchObject({ code: 0, stderr: "" });
      expect([range, same(await readFile(at("part")), content.subarray(from, to))]).toEqual([range, "same"]);
    }
  });

  // commands/put.test.ts checks both in process.
  soakTest("can be appended to from standard input and from a file", async () => {
    await writeFile(at("in"), content);
    expect(await quorumfs("put", at("in"), "files/log")).toMatchObject({ code: 0 });
    expect(await shell("echo more | $Q put - files/log --append")).toMatchObject({ code: 0 });
    expect(await quorumfs("put", at("in"), "files/log", "--append")).toMatchObject({ code: 0 });
    expect(await shell("$Q cat files/log > out")).toMatchObject({ code: 0, stderr: "" });
    const expected = Buffer.concat([content, Buffer.from("more\n"), content]);
    expect(same(await readFile(at("out")), expected)).toBe("same");
  });

  test("the command exits quietly when its reader closes the pipe", async () => {
    await cluster.admin.put("files/read", content);
    const { stdout, stderr } = await shell('( $Q cat files/read; echo "code $?" >&2 ) | head -c 10 | wc -c');
    expect(stdout.trim()).toBe("10");
    expect(stderr).toBe("code 0\n");
  });

  // commands/get.test.ts checks this in process.
  soakTest("get --resume verifies the partial file and continues from it", async () => {
    await writeFile(at("in"), content);
    await quorumfs("put", at("in"), "files/resumed");
    const part = at(`.out.${sha256(content).slice(0, 16)}.part`);
    await writeFile(part, content.subarray(0, 5_000_000));
    const resumed = await quorumfs("get", "files/resumed", at("out"), "--resume");
    expect(resumed).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("4.8 MiB (5000000 bytes) had already been downloaded"),
    });
    expect(same(await readFile(at("out")), content)).toBe("same");
    await writeFile(part, Buffer.alloc(5_000_000));
    expect(await quorumfs("get", "files/resumed", at("out"), "--resume")).toMatchObject({ code: 0 });
    expect(same(await readFile(at("out")), content)).toBe("same");
    expect((await readdir(work.path)).sort()).toEqual(["in", "out"]);
  });

  test("put --resume does not resend durable chunks after a kill", async () => {
    const chunkFiles = (): number =>
      readdirSync(cluster.directory, { recursive: true, encoding: "utf8" }).filter(
        (path) =>
          /chunks\/.*\/[0-9a-f]{64}/.test(path) &&
          statSync(join(cluster.directory, path), { throwIfNoEntry: false })?.size > 4 * mebibyte,
      ).length;
    // A larger file leaves more time to interrupt the put.
    for (let bytes = 64 * mebibyte; ; bytes *= 2) {
      const large = sample(bytes, seed + 1);
      await writeFile(at("large"), large);
      const before = chunkFiles();
      await using program = new Program(binary("client"), ["put", at("large"), `files/killed-${bytes}`], environment);
      let ended = false;
      void program.ended.then(() => (ended = true));
      // Up to six chunks can be stored before the client knows that any is durable, so wait for more.
      await waitUntil("seven chunks are stored, or the put has ended", () => ended || chunkFiles() >= before + 7);
      program.signal("SIGKILL");
      const { signal } = await program.ended;
      if (signal !== "SIGKILL" && bytes < 512 * mebibyte) continue;
      expect(signal).toBe("SIGKILL");
      expect(await inProcess("stat", `files/killed-${bytes}`)).toMatchObject({ code: 3 });
      const resumed = await quorumfs("put", at("large"), `files/killed-${bytes}`, "--resume", "-o", "json");
      expect(resumed).toMatchObject({ code: 0 });
      expect(JSON.parse(resumed.stdout)).toMatchObject([{ etag: sha256(large), resumedBytes: expect.any(Number) }]);
      expect(await inProcess("get", `files/killed-${bytes}`, at("out"))).toMatchObject({ code: 0 });
      expect(same(await readFile(at("out")), large)).toBe("same");
      expect(await readdir(at("state/quorumfs/uploads"))).toEqual([]);
      return;
    }
  }, 300_000);

  test("a get interrupted by a signal leaves no temporary file", async () => {
    const large = sample(64 * mebibyte, seed + 2);
    await cluster.admin.put("files/interrupted", large);
    const signals = [
      ["SIGINT", 130],
      ["SIGHUP", 129],
      ["SIGQUIT", 131],
      ["SIGTERM", 143],
    ] as const;
    for (const [signal, exitCode] of isSoak ? signals : signals.slice(0, 1)) {
      const directory = at(signal);
      await mkdir(directory);
      const target = join(directory, "out");
      await using program = new Program(binary("client"), ["get", "files/interrupted", target], environment);
      let ended = false;
      void program.ended.then(() => (ended = true));
      await waitUntil("the download has started or ended", () => ended || readdirSync(directory).length > 0);
      program.signal(signal);
      const { code } = await program.ended;
      // After the signal, the command gets half a second in which it may still finish.
      expect([exitCode, 0]).toContain(code);
      expect((await readdir(directory)).filter((name) => name !== "out")).toEqual([]);
      if (existsSync(target)) expect(same(await readFile(target), large)).toBe("same");
    }
  });

  test("exits with code 5 when standard output is full, even for the last bytes only", async () => {
    await cluster.admin.put("files/short", "x".repeat(5000));
    expect(await shell("$Q cat files/short > /dev/full")).toMatchObject({
      code: 5,
      stderr: "quorumfs: cannot write to standard output: the disk is full\n",
    });
    // Eight blocks of 512 bytes.
    expect(await shell("ulimit -f 8; $Q cat files/short > out")).toMatchObject({ code: 5 });
  });

  test("a full destination disk is reported, and the old file stays intact", async () => {
    await cluster.admin.put("files/full", content);
    const mountPoint = at("small");
    await mkdir(mountPoint);
    const mount = spawnSync("mount", ["-t", "tmpfs", "-o", "size=6m", "tmpfs", mountPoint]);
    if (mount.status !== 0) {
      console.warn("SKIPPED: no tmpfs can be mounted here, so a full disk at the destination is not tested");
      return;
    }
    try {
      await writeFile(join(mountPoint, "out"), "old");
      const { code, stderr } = await quorumfs("get", "files/full", join(mountPoint, "out"));
      expect(code).toBe(5);
      expect(stderr).toContain("the disk is full");
      expect(await readdir(mountPoint)).toEqual(["out"]);
      expect(await readFile(join(mountPoint, "out"), "utf8")).toBe("old");
    } finally {
      spawnSync("umount", [mountPoint]);
    }
  });
});

describe("directories", () => {
  // commands/put.test.ts checks this in process.
  soakTest("if some files cannot be sent, the rest are, and the exit code is 9", async () => {
    await write({ "d/a": "a", "d/b/c": "c" });
    await symlink("a", at("d/link"));
    expect(await quorumfs("put", "-r", at("d"), "files/partial")).toMatchObject({
      code: 9,
      stderr: expect.stringContaining("link is a symbolic link"),
    });
    expect(await quorumfs("get", "-r", "files/partial", at("back"))).toMatchObject({ code: 0 });
    expect(await tree("back")).toEqual({ a: "a", "b/c": "c" });
  });

  // sync/sync.test.ts checks these rules, and terminal.test.ts runs sync as a process.
  soakTest("sync uploads and downloads a tree, and honors --delete and --dry-run", async () => {
    await write({ "site/a": "1", "site/b/c": "2", "site/b.d": "3", "site/large": "l".repeat(300_000) });
    const first = await quorumfs("sync", at("site"), "files/site", "-o", "json");
    expect(first.code).toBe(0);
    expect(JSON.parse(first.stdout)).toMatchObject({ summary: { upload: 4, skip: 0, delete: 0 } });

    await write({ "site/a": "changed", "site/new": "n" });
    await rm(at("site/b.d"));
    const trial = await quorumfs("sync", at("site"), "files/site", "--delete", "--dry-run");
    expect(trial.stdout).toContain("upload 2, delete 1, skip 2");
    expect(await quorumfs("cat", "files/site/a")).toMatchObject({ stdout: "1" });
    const second = await quorumfs("sync", at("site"), "files/site", "--delete");
    expect(second.stdout).toContain("upload 2, delete 1, skip 2");

    await write({ "mirror/a": "old", "mirror/z/z": "z" });
    const before = await tree("mirror");
    expect(await quorumfs("sync", "files/site", at("mirror"), "--delete", "-n")).toMatchObject({ code: 0 });
    expect(await tree("mirror")).toEqual(before);
    expect(await quorumfs("sync", "files/site", at("mirror"), "--delete")).toMatchObject({ code: 0, stderr: "" });
    expect(await tree("mirror")).toEqual(await tree("site"));
    const again = await quorumfs("sync", "files/site", at("mirror"), "--delete");
    expect(again.stdout).toBe("delete 0, skip 4: 0 B\n");
  });
});

describe("maintenance", () => {
  test("a scrub can be paused, queried and started, and status shows disk space", async () => {
    for (const [command, state] of [
      ["pause", "paused"],
      ["status", "paused"],
      ["start", "running"],
    ] as const) {
      const { code, stdout } = await inProcess("scrub", command, "-o", "json");
      expect(code).toBe(0);
      expect([command, JSON.parse(stdout)]).toMatchObject([command, [{ node: 1, scrub: { state } }]]);
    }
    const { stdout } = await inProcess("status");
    expect(stdout).toMatch(/RECLAIMABLE +UPLOADING/);
  });
});
