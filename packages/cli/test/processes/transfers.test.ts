/** Runs the command line as users do: real processes, pipes, signals, and files large enough to be chunked. */
import { spawn } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import {
  binary,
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
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";

const seed = Number(process.env["SEED"] ?? 1);

let cluster: Cluster;
let client: QuorumFs;
let work: TemporaryDirectory;
let environment: Readonly<Record<string, string>>;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  client = await cluster.client();
});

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

test("a command without a terminal, as under nohup, outlives its session", async () => {
  await client.put("files/followed", "first\n");
  await using program = new Program(binary("client"), ["tail", "-f", "files/followed"], environment);
  await program.said("first");
  for (const line of ["second", "third"]) {
    program.signal("SIGHUP");
    await client.append("files/followed", `${line}\n`);
    await program.said(line);
  }
  expect(program.stdout).toBe("first\nsecond\nthird\n");
});

test("a failed condition, a missing file and a bad name have distinct exit codes", async () => {
  await writeFile(at("notes.txt"), "Bring milk.\n");
  expect(await inProcess("put", at("notes.txt"), "files/notes.txt", "-o", "jsonl")).toMatchObject({ code: 0 });
  expect(await inProcess("cat", "files/notes.txt")).toEqual({ code: 0, stdout: "Bring milk.\n", stderr: "" });
  expect(await quorumfs("put", at("notes.txt"), "files/notes.txt", "--if-absent")).toMatchObject({
    code: 4,
    stderr: expect.stringContaining("quorumfs: files/notes.txt already exists (version 1)\n"),
  });
  expect(await inProcess("cat", "files/../notes.txt")).toMatchObject({ code: 3, stdout: "" });
  expect(await inProcess("cat", "files/")).toMatchObject({ code: 2 });
});

describe("large files", () => {
  const content = sample(4 * mebibyte + 12_345, seed);

  test(`can be uploaded from standard input and read in a range across chunks (seed ${seed})`, async () => {
    await writeFile(at("in"), content);
    expect(await shell("cat in | $Q put - files/piped -o json")).toMatchObject({ code: 0, stderr: "" });
    expect(await inProcess("get", "files/piped", at("out"))).toMatchObject({ code: 0, stderr: "" });
    expect(same(await readFile(at("out")), content)).toBe("same");
    const edge = 4 * mebibyte;
    expect(await shell(`$Q get files/piped - --range=${edge - 1}-${edge} > part`)).toMatchObject({
      code: 0,
      stderr: "",
    });
    expect(same(await readFile(at("part")), content.subarray(edge - 1, edge + 1))).toBe("same");
  });

  test("the command exits quietly when its reader closes the pipe", async () => {
    await client.put("files/read", content);
    const { stdout, stderr } = await shell('( $Q cat files/read; echo "code $?" >&2 ) | head -c 10 | wc -c');
    expect(stdout.trim()).toBe("10");
    expect(stderr).toBe("code 0\n");
  });

  test("put --resume does not resend durable chunks after a kill", async () => {
    const chunkFiles = (): number =>
      readdirSync(cluster.dataDir, { recursive: true, encoding: "utf8" }).filter(
        (path) =>
          /chunks\/.*\/[0-9a-f]{64}/.test(path) &&
          statSync(join(cluster.dataDir, path), { throwIfNoEntry: false })?.size > 4 * mebibyte,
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
      if (signal !== "SIGKILL" && bytes < 256 * mebibyte) continue;
      expect(signal).toBe("SIGKILL");
      expect(await inProcess("stat", `files/killed-${bytes}`)).toMatchObject({ code: 3 });
      const resumed = await quorumfs("put", at("large"), `files/killed-${bytes}`, "--resume", "-o", "json");
      expect(resumed).toMatchObject({ code: 0 });
      expect(JSON.parse(resumed.stdout)).toMatchObject([{ etag: sha256(large), resumedBytes: expect.any(Number) }]);
      expect(same((await client.get(`files/killed-${bytes}`)).content, large)).toBe("same");
      expect(await readdir(at("state/quorumfs/uploads"))).toEqual([]);
      return;
    }
  }, 300_000);

  test("a get interrupted by a signal leaves no temporary file", async () => {
    const large = sample(64 * mebibyte, seed + 2);
    await client.put("files/interrupted", large);
    const directory = at("downloads");
    await mkdir(directory);
    const target = join(directory, "out");
    await using program = new Program(binary("client"), ["get", "files/interrupted", target], environment);
    let ended = false;
    void program.ended.then(() => (ended = true));
    await waitUntil("the download has started or ended", () => ended || readdirSync(directory).length > 0);
    program.signal("SIGQUIT");
    // After the signal, the command gets half a second in which it may still finish.
    expect([131, 0]).toContain((await program.ended).code);
    expect((await readdir(directory)).filter((name) => name !== "out")).toEqual([]);
    if (existsSync(target)) expect(same(await readFile(target), large)).toBe("same");
  });

  test("exits with code 5 when standard output is full, even for the last bytes only", async () => {
    await client.put("files/short", "x".repeat(5000));
    expect(await shell("$Q cat files/short > /dev/full")).toMatchObject({
      code: 5,
      stderr: "quorumfs: cannot write to standard output: the disk is full\n",
    });
    // Eight blocks of 512 bytes.
    expect(await shell("ulimit -f 8; $Q cat files/short > out")).toMatchObject({ code: 5 });
  });

  testOnVolume("a full destination disk is reported, and the old file stays intact", async () => {
    await client.put("files/full", content);
    const { path, remove } = smallVolume({ bytes: 2 * mebibyte });
    try {
      await writeFile(join(path, "out"), "old");
      const { code, stderr } = await inProcess("get", "files/full", join(path, "out"));
      expect(code).toBe(5);
      expect(stderr).toContain("the disk is full");
      expect(await readdir(path)).toEqual(["out"]);
      expect(await readFile(join(path, "out"), "utf8")).toBe("old");
    } finally {
      remove();
    }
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
