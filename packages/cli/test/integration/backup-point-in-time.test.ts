/** `backup create` reads each bucket from a snapshot. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { createSnapshot, directoryBackend, restoreSnapshot, verifySnapshots } from "@quorumfs/connectors/backup";
import { CopyJudgement, dayMs, noop, QuorumError } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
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

/** @param meanwhile runs when the command has taken its snapshot, with the command's client */
async function backup(line: string, meanwhile = (_client): unknown => undefined) {
  const [command, ...args] = line.split(" ");
  const clock = Object.assign(new VirtualClock({ wallMs: 0 }), { wallMs: () => Date.now() });
  const connectTo = async () => {
    const client = await cluster.client();
    client.snapshots.create = async (...call) => {
      const snapshot = await fs.snapshots.create(...call);
      await meanwhile(client);
      return snapshot;
    };
    return client;
  };
  const { code, out } = await bench.run(["backup", command, bench.path("backup"), ...args, "-o", "json"], {
    clock,
    connectTo,
  });
  return { code, ...JSON.parse(out || "{}") };
}

const textOf = async (name, options = {}) => Buffer.from((await fs.get(name, options)).content).toString();

test("the output says which buckets were read live", async () => {
  await fs.put("files/a", "a");
  expect(await backup("create files")).toMatchObject({ code: 0, live: [] });
  expect(await backup("create files --no-live")).toMatchObject({ code: 0, live: [] });
  expect(await backup("create files --live")).toMatchObject({ live: [{ bucket: "files" }] });
  await fs.buckets.create("cache", { durability: "memory" });
  expect(await backup("create")).toMatchObject({ code: 0, live: [{ reason: expect.stringContaining("memory") }] });
  expect(await backup("create --no-live")).toMatchObject({ code: 4 });
  expect(await fs.snapshots.list("files")).toEqual([]);
});

test("a pointer that is written after its target, and moved before that is deleted, never dangles", async () => {
  await fs.buckets.create("table");
  let [count, isWriting] = [0, true];
  const advance = async () => {
    await fs.put(`table/data-${count + 1}`, "rows");
    await fs.put("table/pointer", `data-${count + 1}`);
    if (count > 0) await fs.delete(`table/data-${count}`);
    count += 1;
  };
  await advance();
  const writer = (async () => {
    for (;;) {
      if (!isWriting) return;
      await advance();
    }
  })();
  try {
    for (const copy of ["copy-1", "copy-2"]) {
      let newest;
      await backup("create table", () => {
        newest = count + 1;
        return cluster.waitUntil("the writer has moved on", () => count > newest);
      });
      await backup(`restore table --to ${copy}`);
      const target = await textOf(`${copy}/pointer`);
      expect(Number(target.slice(5))).toBeLessThanOrEqual(newest);
      expect(await textOf(`${copy}/${target}`)).toBe("rows");
    }
  } finally {
    isWriting = false;
    await writer;
  }
});

test("with versions, each history ends at that moment, and keeps its ids and locks", async () => {
  await fs.buckets.create("docs", { objectLock: {} });
  for (const path of ["back", "changed", "deleted", "purged", "was-deleted"])
    for (const text of ["1", "2"]) await fs.put(`docs/${path}`, text);
  for (const path of ["back", "was-deleted"]) await fs.delete(`docs/${path}`);
  await fs.lock("docs/changed", { legalHold: true });
  const historyOf = async (bucket) => {
    const lines = [];
    for await (const { name, path, versionId, isDeleteMarker, lock } of fs.versions(bucket))
      lines.push([path, versionId, isDeleteMarker || (await textOf(name, { versionId })), lock?.legalHold]);
    return lines;
  };
  const before = await historyOf("docs");
  const result = await backup("create docs", async () => {
    const { versionId } = (await fs.stat("docs/purged")).file;
    for (const path of ["added", "back", "changed", "purged"]) await fs.put(`docs/${path}`, "3");
    await fs.delete("docs/deleted");
    await fs.delete("docs/purged", { versionId });
  });
  expect(result).toMatchObject({ code: 0, live: [] });
  await backup("restore docs --to docs-copy");
  expect(await historyOf("docs-copy")).toEqual(before);
});

test("the next run deletes a snapshot that was left behind, but none that is in use or is not its own", async () => {
  await fs.snapshots.create("files", { name: "backup-00000000" });
  const { code } = await backup("create files --full", async (client) => {
    expect(await backup("create files")).toMatchObject({ code: 0 });
    client.snapshots.delete = () => Promise.reject(new QuorumError({ code: "unavailable", message: "cut off" }));
  });
  expect([code, (await fs.snapshots.list("files")).length]).toEqual([0, 2]);
  await backup("create table --live");
  expect(await fs.snapshots.list("files")).toMatchObject([{ name: "backup-00000000" }]);
});

test("a run does not wait for the locks that stay in a place where it may not delete", async () => {
  const directory = directoryBackend(bench.path("add-only"));
  const backend = { ...directory, remove: () => Promise.reject(new Error("denied")) };
  const call = { signal: new AbortController().signal, timeoutMs: 60_000 };
  const note = (text: string) => expect(text).not.toContain("waiting");
  const run = { backend, call, reporter: { note, detail: noop, problem: noop }, random: systemRandom(), parallel: 1 };
  for (const days of [1, 2]) {
    const clock = new VirtualClock({ wallMs: days * dayMs });
    const night = { ...run, clock, progress: { files: 0, bytes: 0 } };
    const judgement = new CopyJudgement(new Set(), run.reporter);
    expect(await createSnapshot(night, fs, { judgement, buckets: ["files"] })).toMatchObject({ isWhole: true });
  }
});

test("a small bucket needs a snapshot only if it has changed, even if the first listing misses that", async () => {
  await fs.buckets.create("calm", { versioning: "enabled" });
  await fs.put("calm/a", "a");
  const snapshotsOfRun = async () => {
    let count = 0;
    expect(await backup("create calm", () => (count += 1))).toMatchObject({ code: 0, live: [] });
    return count;
  };
  expect([await snapshotsOfRun(), await snapshotsOfRun()]).toEqual([1, 0]);
  for (const change of [
    () => fs.put("calm/a", "a"),
    () => fs.setAttributes("calm/a", { tag: "new" }),
    () => fs.delete("calm/a"),
  ]) {
    await change();
    expect([await snapshotsOfRun(), await snapshotsOfRun()]).toEqual([1, 0]);
  }

  const client = await cluster.client();
  const versions = client.versions.bind(client);
  client.versions = async function* (...call) {
    client.versions = versions;
    yield* versions(...call);
    await fs.put("calm/0", "missed");
  };
  const { out } = await bench.run(["backup", "create", bench.path("backup"), "calm"], { connectTo: () => client });
  expect(out).toContain("1 copied");
});

test("more small files than large ones are read at once, unless --parallel says how many", async () => {
  await fs.buckets.create("mixed");
  const fill = (name, bytes) => Array.from({ length: 20 }, (_, at) => fs.put(name + at, Buffer.alloc(bytes)));
  await Promise.all([...fill("mixed/small", 10), ...fill("mixed/large", 140_000)]);
  const peaksOf = async (flags: string) => {
    const [running, peaks] = [new Set(), { small: 0, large: 0 }];
    await backup(`create mixed ${flags}`, (client) => {
      const read = client.read.bind(client);
      client.read = (name, options) => {
        const kind = name.includes("/small") ? "small" : "large";
        peaks[kind] = Math.max(peaks[kind], running.add(name).size);
        return read(name, options).finally(() => running.delete(name));
      };
    });
    return peaks;
  };
  expect(await peaksOf("--full")).toEqual({ small: 20, large: 16 });
  expect(await peaksOf("--full --parallel 2")).toEqual({ small: 2, large: 2 });
});

test("a bucket with a long name gets a temporary snapshot too", async () => {
  const name = "a".repeat(53);
  await fs.buckets.create(name);
  expect(await backup(`create ${name}`)).toMatchObject({ code: 0, live: [] });
});

test("a restore point that is pruned while it is read does not count as damaged", async () => {
  await fs.buckets.create("fleeting");
  async function prunedMeanwhile(read) {
    await fs.put("fleeting/a", "soon gone");
    const { id } = await backup("create fleeting");
    const directory = directoryBackend(bench.path("backup"));
    let pruned;
    const backend = {
      ...directory,
      async read(name: string) {
        if (name.startsWith("index/")) await (pruned ??= backup(`prune ${id}`));
        return directory.read(name);
      },
    };
    const call = { signal: new AbortController().signal, timeoutMs: 60_000 };
    const reporter = { note: noop, detail: noop, problem: noop };
    const run = { backend, call, reporter, clock: systemClock(), random: systemRandom(), parallel: 1 };
    return read({ ...run, progress: { files: 0, bytes: 0 } }, id);
  }
  const onDamage = ({ message }) => Promise.reject(new Error(message));
  expect(await prunedMeanwhile((run, snapshot) => verifySnapshots(run, { snapshot, onDamage }))).toMatchObject({
    damagedFiles: 0,
  });
  const judgement = new CopyJudgement(new Set(), { note: noop, problem: noop });
  const part = { bucket: "fleeting", path: "", to: "fleeting" };
  await expect(prunedMeanwhile((run) => restoreSnapshot(run, fs, { judgement, part, files: true }))).rejects.toThrow(
    "was pruned",
  );
});

test("`backup get` writes a file as it was at the moment, without a cluster, and never a damaged one", async () => {
  const connectTo = () => Promise.reject(new Error("there is no cluster"));
  const get = (...args: string[]) => bench.run(["backup", "get", bench.path("backup"), ...args], { connectTo });
  const local = bench.path("out/a.txt");
  await fs.buckets.create("notes", { versioning: "enabled" });
  for (const text of ["first", "second"]) await fs.put("notes/dir/a.txt", text);
  const { id } = await backup("create notes");
  expect(await get("notes/dir/a.txt", bench.path("out") + "/")).toMatchObject({ code: 0 });
  expect(readFileSync(local, "utf8")).toBe("second");
  expect(await get("notes/dir/a.txt", local)).toMatchObject({ code: 4, err: expect.stringContaining("--overwrite") });
  expect(await get("notes/dir/", "-")).toMatchObject({ code: 2 });

  await fs.delete("notes/dir/a.txt");
  await fs.put("notes/sealed", "secret", { attributes: { "s3:envelope": '{"kind":"customer"}' }, ciphertext: true });
  await backup("create notes");
  expect(await get("notes/dir/a.txt", "-")).toMatchObject({ code: 3 });
  expect(await get("notes/dir/a.txt", "-", "--snapshot", id)).toMatchObject({ code: 0, out: "second" });
  expect(await get("notes/sealed", "-")).toMatchObject({ code: 4, out: "" });

  const packs = readdirSync(bench.path("backup/packs"), { recursive: true, withFileTypes: true });
  for (const pack of packs) if (pack.isFile()) writeFileSync(`${pack.parentPath}/${pack.name}`, "x".repeat(100));
  expect(await get("notes/dir/a.txt", local, "--snapshot", id, "--overwrite")).toMatchObject({ code: 7 });
  expect(readFileSync(local, "utf8")).toBe("second");
});
