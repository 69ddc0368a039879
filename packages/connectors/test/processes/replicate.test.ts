import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { formatLogin, type QuorumFs } from "@quorumfs/client";
import { mix32, pause } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { binary, type Cluster, Program, startCluster, waitUpTo } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { isSoak } from "@quorumfs/test-support/suite";

/** How long the target stays down. Set it to 600 for an outage of ten minutes. */
const outageSeconds = Number(process.env["QUORUMFS_TEST_OUTAGE_SECONDS"] ?? 2);
const patienceMs = 120_000;
const until = waitUpTo(patienceMs);
jest.setTimeout(3 * patienceMs + outageSeconds * 1000);

const mebibyte = 1024 * 1024;
const oddPaths = ["a b+c%20&?#", "/lead", "a//b", "a/../b", "dir/", "line\n\u0001", "ü😀", "\uffee", "<'\"*>\\"];
const kinds = ["cluster", "s3"] as const;
type Kind = (typeof kinds)[number];

let source: Cluster;
let fs: QuorumFs;
/** The target, reached directly or through its gateway. */
let remote: Cluster;
let remoteFs: QuorumFs;

beforeAll(async () => {
  remote = await startCluster({ s3: true, nodes: 1, superNode: { partitions: 4 } });
  remoteFs = await remote.client();
  source = await startCluster({ nodes: 3, superNode: { partitions: isSoak ? 64 : 4 } });
  fs = await source.client();
});

afterAll(() => Promise.all([source.close(), remote.close()]));

function environment(): Record<string, string> {
  return {
    QUORUMFS_ENDPOINT: source.endpoints.join(","),
    XDG_STATE_HOME: remote.dataDir,
    XDG_CONFIG_HOME: remote.dataDir,
    AWS_ENDPOINT_URL_S3: remote.s3.endpoint,
    AWS_ACCESS_KEY_ID: remote.s3.credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: remote.s3.credentials.secretAccessKey,
    AWS_SESSION_TOKEN: "",
  };
}

/** The arguments that replicate a bucket to `files/KIND/BUCKET/` of the target. */
function argumentsFor(kind: Kind, bucket: string, flags: readonly string[]): string[] {
  const server = kind === "s3" ? "s3:/" : `quorumfs://${remote.endpoints.join(",")}`;
  const interval = flags.includes("--interval") ? [] : ["--interval", "100ms"];
  return ["replicate", bucket, `${server}/files/${kind}/${bucket}`, "-o", "json", ...interval, ...flags];
}

const replicate = (kind: Kind, bucket: string, ...flags: string[]) =>
  new Program(binary("client"), argumentsFor(kind, bucket, flags), environment());

function statusOf({ stdout }: { stdout: string }): { state?: string; lagSeconds?: number; failing?: number } {
  return JSON.parse(stdout.split("\n").at(-2) ?? "{}") as object;
}

async function catchUp(kind: Kind, bucket: string, ...flags: string[]) {
  const { code, stdout, stderr } = await runInProcess(argumentsFor(kind, bucket, ["--once", ...flags]), environment());
  return { code, stderr, ...statusOf({ stdout }) };
}

/** Path, hash of the content as it is read, and the attribute `owner` of each file. */
async function contentsOf(client: QuorumFs, bucket: string, prefix = ""): Promise<string[]> {
  const lines: string[] = [];
  for await (const { name, path } of client.list(bucket, { prefix })) {
    const { content, file } = await client.get(name);
    lines.push(
      `${path.slice(prefix.length)} ${createHash("sha256").update(content).digest("hex")} ${file.attributes["owner"]}`,
    );
  }
  return lines;
}

async function expectEqual(kind: Kind, bucket: string): Promise<void> {
  expect(await contentsOf(remoteFs, "files", `${kind}/${bucket}/`)).toEqual(await contentsOf(fs, bucket));
}

async function createBucket(bucket: string, paths: readonly string[]): Promise<void> {
  await fs.buckets.create(bucket);
  for (const path of paths) await fs.put(`${bucket}/${path}`, path, { attributes: { owner: "one" } });
}

describe.each(kinds)("replication to %s", (kind) => {
  const bucket = `odd-${kind}`;
  const copy = `files/${kind}/${bucket}`;

  test("copies files with odd names, empty files and multipart files, and a second run copies only changes", async () => {
    await createBucket(bucket, oddPaths);
    await fs.put(`${bucket}/empty`, "");
    const uploadId = "12".repeat(16);
    const part = (number: number) =>
      fs.uploads.part(`${bucket}/parts`, { uploadId, number, content: Buffer.alloc(200_000, number) });
    await fs.uploads.complete(`${bucket}/parts`, { uploadId, parts: [await part(1), await part(2)] });
    expect(await catchUp(kind, bucket)).toMatchObject({ code: 0, stderr: "", copied: oddPaths.length + 2 });
    await fs.delete(`${bucket}/a//b`);
    await fs.setAttributes(`${bucket}/ü😀`, { owner: "two" });
    expect(await catchUp(kind, bucket)).toMatchObject({ code: 0, copied: 1, deleted: 1 });
    await expectEqual(kind, bucket);
  });

  test("--verify repairs wrong and missing files, and only --resync deletes extra ones", async () => {
    const { attributes } = (await remoteFs.stat(`${copy}/a/../b`)).file;
    await remoteFs.put(`${copy}/a/../b`, "forged", { attributes });
    await remoteFs.delete(`${copy}/empty`);
    await remoteFs.put(`${copy}/extra +\u0002`, "");
    expect(await catchUp(kind, bucket, "--verify")).toMatchObject({ code: 9, copied: 2, deleted: 0, kept: 1 });
    expect(await catchUp(kind, bucket, "--resync")).toMatchObject({ code: 0, copied: 0, deleted: 1 });
    await expectEqual(kind, bucket);
  });
});

test("text in attributes comes back intact through the gateway", async () => {
  const attributes = { "content-disposition": 'attachment; filename="é.pdf"', owner: "José", note: " two\nlines " };
  await createBucket("text", []);
  await fs.put("text/file", "content", { attributes });
  expect(await catchUp("s3", "text", "--verify")).toMatchObject({ code: 0, copied: 1 });
  expect((await remoteFs.stat("files/s3/text/file")).file.attributes).toMatchObject(attributes);
});

test("an expired cursor leads to a full pass that deletes nothing, and the advice copies back", async () => {
  await createBucket("expired", ["a", "b"]);
  await catchUp("cluster", "expired");
  await fs.buckets.setFeed("expired", 0);
  await fs.delete("expired/a");
  await fs.put("expired/c", "c");
  await fs.buckets.setFeed("expired", 3_600_000);
  const diverged = await catchUp("cluster", "expired");
  expect(diverged).toMatchObject({ code: 9, state: "diverged", copied: 1, deleted: 0, kept: 1 });
  const [, copyBack] = /`quorumfs (.*?)`/.exec(diverged.stderr);
  expect(await runInProcess(copyBack.split(" "), environment())).toMatchObject({ code: 0 });
  expect(await catchUp("cluster", "expired")).toMatchObject({ code: 0, state: "in sync", deleted: 0 });
  await expectEqual("cluster", "expired");
});

test("a file that the target rejects does not block others, and shows in the metrics", async () => {
  const tooLong = "a".repeat(1024);
  await createBucket("rejected", [tooLong, "b"]);
  expect(await catchUp("s3", "rejected")).toMatchObject({ code: 9, copied: 1, failing: 1 });
  await using running = replicate("s3", "rejected", "--metrics-port", "0", "--compare-every", "1s", "-v");
  await until("the file fails again", () => statusOf(running).failing === 1);
  const metrics = await fetch(/http:\S+\/metrics/.exec(running.stderr)?.[0] ?? "");
  expect(await metrics.text()).toContain("\nquorumfs_replicate_failing_files 1\n");
  expect(await catchUp("s3", "rejected")).toMatchObject({
    code: 5,
    stderr: expect.stringContaining("already running"),
  });
  await fs.delete(`rejected/${tooLong}`);
  await remoteFs.delete("files/s3/rejected/b");
  await running.said("copied rejected/b");
  await until("no file is failing", () => statusOf(running).failing === 0);
});

test("does not touch a target that has other files, or whose source was replaced", async () => {
  const refused = (text: string) => ({ code: 4, stderr: expect.stringContaining(text) });
  await createBucket("guarded", []);
  await remoteFs.put("files/cluster/guarded/theirs", "");
  expect(await catchUp("cluster", "guarded", "--overwrite")).toMatchObject(refused("the source is empty"));
  await fs.put("guarded/a", "a");
  expect(await catchUp("cluster", "guarded")).toMatchObject(refused("add --overwrite"));
  expect(await catchUp("cluster", "guarded", "--overwrite", "--no-delete")).toMatchObject({ code: 0, copied: 1 });
  await fs.delete("guarded/a");
  await fs.buckets.delete("guarded");
  await createBucket("guarded", ["new"]);
  expect(await catchUp("cluster", "guarded", "--overwrite")).toMatchObject(
    refused("not the bucket that was replicated"),
  );
  expect(await contentsOf(remoteFs, "files", "cluster/guarded/")).toHaveLength(2);
  expect(await runInProcess(["replicate", "guarded", "guarded/inside", "--once"], environment())).toMatchObject({
    code: 2,
  });
});

test("a new process continues a large upload to S3 after its last whole part", async () => {
  await createBucket("large", []);
  await fs.put("large/file", Buffer.alloc(17 * mebibyte, "0123456789a"));
  let [sent, limit] = [0, 16.5 * mebibyte];
  const proxy = createServer((socket) => {
    const gateway = connect(Number(new URL(remote.s3.endpoint).port), "127.0.0.1");
    socket.on("data", (bytes) => void ((sent += bytes.length) < limit && gateway.write(bytes)));
    socket.on("close", () => gateway.destroy());
    for (const side of [socket, gateway]) side.on("error", () => socket.destroy());
    gateway.pipe(socket);
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const stateFile = join(remote.dataDir, "large.json");
  const flags = [
    "--state-file",
    stateFile,
    "--s3-endpoint",
    `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  ];
  try {
    await using first = replicate("s3", "large", ...flags);
    await until("the third part hangs", () => sent >= limit && readFileSync(stateFile, "utf8").includes('"upload"'));
    first.signal("SIGKILL");
    await first.ended;
    [sent, limit] = [0, Infinity];
    expect(await catchUp("s3", "large", ...flags)).toMatchObject({ code: 0, copied: 1 });
  } finally {
    proxy.close();
  }
  expect(sent).toBeLessThan(2 * mebibyte);
  await expectEqual("s3", "large");
});

test("replicates to and from a cluster with TLS, using a key for one prefix", async () => {
  await using secure = await startCluster({ kind: "secure", nodes: 1 });
  const login = await secure.login();
  const admin = await secure.client(login);
  const { accessKey, secretKey } = await admin.keys.create("copier", { allow: ["read,write,delete,list:files/copy/"] });
  const loginFile = join(remote.dataDir, "copier.json");
  writeFileSync(loginFile, formatLogin({ ...login, key: { accessKey, secretKey } }));
  await createBucket("plain", ["a"]);
  await fs.put("plain/large", Buffer.alloc(300_000, "large"));
  for (const args of [
    ["context", "add", "secure", "--login", loginFile],
    ["replicate", "plain", "secure:files/copy", "--once"],
    ["replicate", "--context", "secure", "files/copy", "s3://files/s3/plain", "--once"],
  ]) {
    expect(await runInProcess([...args, "--quiet"], environment())).toMatchObject({ code: 0 });
  }
  await expectEqual("s3", "plain");
});

test("both copies equal the source after DataNodes and the replicators have been killed under load", async () => {
  await createBucket("busy", oddPaths);
  const start = () => kinds.map((kind) => replicate(kind, "busy", "--interval", isSoak ? "100ms" : "500ms"));
  let programs = start();
  const allLag = (fits: (seconds: number) => boolean) => () =>
    programs.every((program) => fits(statusOf(program).lagSeconds ?? NaN));
  let [writes, isWriting] = [0, true];
  const writing = (async () => {
    // The range of names keeps advancing, so that a later write cannot mask a lost change.
    for (; isWriting; writes += 1) {
      const name = `busy/${(writes >> 2) + (mix32(writes) & 7)}`;
      const content = Buffer.alloc(writes % 23 === 0 ? 200_000 : 100, `${writes} `);
      await (writes % 5 === 0 ? fs.delete(name) : fs.put(name, content)).catch(() => undefined);
      await pause(systemClock(), isSoak ? 20 : 250);
    }
  })();
  const moreWrites = (goal = writes + (isSoak ? 30 : 8)) => until("more writes have completed", () => writes >= goal);
  try {
    await Promise.all(programs.map((program) => program.said(/"copied":[1-9]/)));
    await source.kill(2);
    await moreWrites();
    await source.restart(2);

    await remote.kill(1);
    await until(
      "the lag shows the outage",
      allLag((seconds) => seconds > outageSeconds),
      patienceMs + outageSeconds * 1000,
    );
    for (const program of programs) program.signal("SIGKILL");
    await Promise.all(programs.map(({ ended }) => ended));
    programs = start();
    await remote.restart(1);

    // CI skips this layout change, because the tests of the feed and the catalog cover it.
    if (isSoak) {
      await source.addNode();
      await source.ready(patienceMs);
      await fs.layout.drain(1);
      for await (const change of fs.layout.watch()) expect(change.state).not.toBe("stopped");
      await until(
        "the lag is below two seconds",
        allLag((seconds) => seconds < 2),
      );

      const members = ["supernode", 1, 2, 3, 4] as const;
      for (const member of members) await source.kill(member);
      await until(
        "the lag shows the outage",
        allLag((seconds) => seconds > 3),
      );
      for (const member of members) await source.restart(member);
    }
    await moreWrites();
    isWriting = false;
    await writing;

    const expected = (await contentsOf(fs, "busy")).join();
    for (const kind of kinds) {
      await until(
        `the copy in ${kind} equals the source`,
        async () => (await contentsOf(remoteFs, "files", `${kind}/busy/`).catch(() => [])).join() === expected,
      );
    }
    await until("both replicators report that they are in sync", () =>
      programs.every((program) => statusOf(program).state === "in sync"),
    );
  } finally {
    isWriting = false;
    await Promise.all([writing, ...programs.map((program) => program[Symbol.asyncDispose]())]);
  }
  for (const { ended } of programs) expect(await ended).toMatchObject({ code: 143 });
});
