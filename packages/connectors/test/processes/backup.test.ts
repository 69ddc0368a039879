import { createHash, randomBytes } from "node:crypto";
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { type Cluster, ClusterSecret, startCluster } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { chunkFiles } from "@quorumfs/test-support/disks";
import { CliBench } from "@quorumfs/test-support/cli";

const mebibyte = 1024 * 1024;
const minuteMs = 60_000;

let source: Cluster;
/** The restore target. */
let target: Cluster;
let fs: QuorumFs;
let restored: QuorumFs;
let bench: CliBench;
let place: string;
let bucket: string;
let nowMs = Date.UTC(2026, 0, 1);

beforeAll(async () => {
  [source, target] = await Promise.all([
    startCluster({ nodes: 1, superNode: { partitions: 4 } }),
    startCluster({ nodes: 1, superNode: { partitions: 4 } }),
  ]);
  [fs, restored] = await Promise.all([source.client(), target.client()]);
});

afterAll(() => Promise.all([source.close(), target.close()]));

beforeEach(async () => {
  bench = new CliBench(fs);
  place = bench.path("backup");
  bucket = `b-${randomBytes(4).toString("hex")}`;
  await fs.buckets.create(bucket);
});

afterEach(() => bench.close());

interface RunOptions {
  readonly on?: Cluster;
  /** False: as if the key were no operator's. */
  readonly keepsTimes?: boolean;
  /** As if the disks had only this much room. */
  readonly roomBytes?: number;
  /** As if the bucket had these settings. */
  readonly settings?: object;
  /** Runs before each read and put of the command. */
  readonly before?: (name: string) => unknown;
  /** Runs before each delete and purge of the command. */
  readonly beforeDelete?: (...call: Parameters<QuorumFs["delete"]>) => unknown;
}

/** Runs `quorumfs backup COMMAND PLACE ...`. The clock advances by a second for each run. */
async function backup(command: string, args: readonly string[] = [], options: RunOptions = {}) {
  const { on = source, before, beforeDelete, keepsTimes = true, roomBytes, settings } = options;
  nowMs += 1000;
  const clock = Object.assign(new VirtualClock({ wallMs: 0 }), { wallMs: () => nowMs });
  const connectTo = async (): Promise<QuorumFs> => {
    const client = await on.client();
    const [read, put, remove] = [client.read.bind(client), client.put.bind(client), client.delete.bind(client)];
    const status = client.status.bind(client);
    if (!keepsTimes) client.status = async () => ({ ...(await status()), key: { name: "app", allow: ["all:*"] } });
    if (settings) client.buckets.settings = async () => ({ settings });
    if (roomBytes) client.buckets.planStore = async () => ({ after: { roomBytes }, copiesRoomBytes: roomBytes });
    return Object.assign(client, {
      read: async (...call: Parameters<typeof read>) => (await before?.(call[0]), read(...call)),
      put: async (...call: Parameters<typeof put>) => (await before?.(call[0]), put(...call)),
      delete: async (...call: Parameters<typeof remove>) => (await beforeDelete?.(...call), remove(...call)),
    });
  };
  const { code, out, err } = await bench.run(["backup", command, place, ...args, "-o", "json"], { clock, connectTo });
  // Typed loosely: the fields differ by command.
  const result = JSON.parse(out || "{}") as { id: string; addedBytes: number; damage: { name?: string }[] };
  return { code, err, ...result, result };
}

const create = (options?: RunOptions) => backup("create", [bucket], options);
const sha256 = (bytes: Uint8Array | string): string => createHash("sha256").update(bytes).digest("hex");
const textOf = async (path: string) => Buffer.from((await fs.get(`${bucket}/${path}`)).content).toString();

async function putAll(files: Readonly<Record<string, string | Uint8Array>>): Promise<void> {
  await Promise.all(Object.entries(files).map(([path, content]) => fs.put(`${bucket}/${path}`, content)));
}

async function filesOf(client: QuorumFs, name = bucket) {
  const files = [];
  for await (const entry of client.list(name)) {
    if (entry.kind === "file") files.push([entry.path, entry.etag, entry.attributes]);
  }
  return files;
}

/** The paths of the backup's objects in this folder. */
function objects(folder: string): string[] {
  const found = readdirSync(join(place, folder), { recursive: true, withFileTypes: true });
  return found.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}

function flip(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(path, bytes);
}

describe("create and restore", () => {
  test("round-trip any name, size and attribute, and copy only what has changed", async () => {
    const paths = ["report", "report/2026.txt", "a//b", "a/b", "/lead", "a/../b", "dir/", ".", "line\n\u0001\u2028"];
    paths.push("ü😀", "u\u0308", "\uffee", "A/B", "<'\"*>\\", "x".repeat(1024));
    const attributes = JSON.parse('{"__proto__": "p", "owner": "José\\n", "empty": ""}') as Record<string, string>;
    await Promise.all(paths.map((path) => fs.put(`${bucket}/${path}`, path, { attributes })));
    await putAll({ empty: "", medium: randomBytes(mebibyte), large: randomBytes(17 * mebibyte) });

    expect(await create()).toMatchObject({ code: 0, files: 18, copied: 18 });
    expect(objects("packs")).toHaveLength(3);
    expect(await create()).toMatchObject({ code: 0, files: 18, copied: 0, addedBytes: 0 });
    expect(objects("index")).toHaveLength(1);

    await fs.append(`${bucket}/large`, "!");
    await fs.setAttributes(`${bucket}/medium`, { tag: "new" });
    await fs.delete(`${bucket}/a/b`);
    expect(await create()).toMatchObject({ code: 0, files: 17, copied: 1, addedBytes: mebibyte + 1 });

    expect(await backup("verify")).toMatchObject({ code: 0, damage: [], summary: { snapshots: 3, files: 53 } });
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 0, buckets: [bucket], restored: 17 });
    expect(bench.shown).toMatch(/18.0 MiB of 18.0 MiB.* 17 files$/);
    expect(await filesOf(restored)).toEqual(await filesOf(fs));
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 0, restored: 0, unchanged: 17 });
    expect(objects(".").filter((path) => statSync(path).mode & 0o077)).toEqual([]);
  });

  test("leave out a file whose content does not match the cluster's SHA-256", async () => {
    await putAll({ "one-pack": randomBytes(2 * mebibyte), "two-packs": randomBytes(17 * mebibyte) });
    const connectTo = async () => {
      const client = await source.client();
      const read = client.read.bind(client);
      client.read = async (...call) => {
        const result = await read(...call);
        return Object.assign(result, { file: { ...result.file, etag: sha256("other") } });
      };
      return client;
    };
    const { code, err } = await bench.run(["backup", "create", place, bucket], { connectTo });
    expect([code === 0, err.match(/does not match its SHA-256/g)?.length]).toEqual([false, 2]);
  });

  test("give each file and pack its SHA-256, whether or not the cluster knows it", async () => {
    const contents = { "one-pack": randomBytes(2 * mebibyte), "six-packs": randomBytes(81 * mebibyte) };
    await putAll({ known: contents["one-pack"].subarray(1) });
    for (const [path, whole] of Object.entries(contents)) {
      const [name, uploadId] = [`${bucket}/${path}`, randomBytes(16).toString("hex")];
      const fragments = [whole.subarray(0, 1_000_001), whole.subarray(1_000_001)];
      const parts = await Promise.all(
        fragments.map((content, at) => fs.uploads.part(name, { uploadId, number: at + 1, content })),
      );
      await fs.uploads.complete(name, { uploadId, parts });
    }
    expect(await create()).toMatchObject({ code: 0, copied: 3 });
    const lines = gunzipSync(readFileSync(objects("index")[0]))
      .toString()
      .trim()
      .split("\n");
    const digests = [contents["one-pack"].subarray(1), ...Object.values(contents)].map(sha256);
    expect(lines.map((line) => JSON.parse(line).sha256)).toEqual(digests);
    expect(objects("packs").filter((path) => path.endsWith(sha256(readFileSync(path))))).toHaveLength(8);

    flip(
      objects("packs").find((path) => path.endsWith(digests[0])),
      0,
    );
    expect(await backup("verify")).toMatchObject({ code: 7, summary: { damagedFiles: 1 } });
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 9, restored: 2, damaged: 1 });
  });

  test("keep a bucket's settings, except quorums that were meant for a different N", async () => {
    await using wide = await startCluster({ nodes: 3, superNode: { partitions: 4 } });
    const client = await wide.client();
    bucket += "-set";
    await client.buckets.create(bucket, { readQuorum: 1, writeQuorum: 3, durability: "memory", audit: "writes" });
    await client.buckets.setFeed(bucket, 60 * minuteMs);
    await create({ on: wide });
    await backup("restore", [bucket, "--to", `${bucket}-2`], { on: wide });
    await backup("restore", [], { on: target });
    const kept = { durability: "memory", audit: "writes", feedKeepMs: 60 * minuteMs };
    expect(await client.buckets.info(`${bucket}-2`)).toMatchObject({ ...kept, readQuorum: 1, writeQuorum: 3 });
    expect(await restored.buckets.info(bucket)).toMatchObject({ ...kept, readQuorum: 1, writeQuorum: 1 });

    // Every new cluster has this bucket already.
    await client.buckets.setAudit("files", "all");
    const { id } = await backup("create", ["files"], { on: wide });
    await backup("restore", ["--snapshot", id], { on: target });
    expect(await restored.buckets.info("files")).toMatchObject({ audit: "all" });
  });

  test("resume after a failure, and rewrite only one page when a file is added", async () => {
    // With these names, the first page ends after 20 files, at file-3819.
    const paths = Array.from({ length: 40 }, (_, index) => `file-${3800 + index}`);
    await putAll(Object.fromEntries(paths.map((path) => [path, path])));
    const fail = (name: string): void => {
      if (name.endsWith(paths.at(-1) ?? "")) throw new QuorumError({ code: "unavailable", message: "gone" });
    };
    expect(await create({ before: fail })).toMatchObject({ code: 5 });
    expect((await backup("list")).result).toEqual([]);
    expect(await backup("prune")).toMatchObject({ code: 0, freedBytes: 0 });
    expect(await create()).toMatchObject({ code: 0, files: 40, copied: 20 });
    expect([objects("index").length, objects("packs").length]).toEqual([2, 2]);

    await putAll({ a: "first" });
    await create();
    expect(objects("index")).toHaveLength(3);
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 0, restored: 41 });
    expect(await filesOf(restored)).toEqual(await filesOf(fs));
  });

  test("skip a file that is deleted during the run or is unreadable, and keep its last good snapshot", async () => {
    await putAll({ bad: "1", good: "1" });
    await create();
    await putAll({ bad: "2", gone: "2" });
    const before = async (name: string): Promise<void> => {
      if (name.endsWith("gone")) await fs.delete(name);
      else throw new QuorumError({ code: "corrupt", message: `no good copy of ${name}` });
    };
    const skipped = { code: 9, files: 2, unreadable: 1, err: expect.stringContaining("/bad") };
    expect(await backup("create", [bucket, "--live"], { before })).toMatchObject(skipped);
    expect(await create({ before })).toMatchObject(skipped);
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 9, restored: 1, damaged: 1 });
    expect(await backup("prune", ["--keep-last", "2"])).toMatchObject({ removed: [] });
    expect(await create()).toMatchObject({ code: 0, copied: 1, unreadable: 0 });
  });

  test("refuse a location that holds other data or a newer format", async () => {
    await bench.write({ "backup/tmp/notes.txt": "mine" });
    expect(await create()).toMatchObject({ code: 2, err: expect.stringContaining("neither empty nor a backup") });
    expect(await backup("prune")).toMatchObject({ code: 3 });
    await bench.write({ "backup/quorumfs-backup.json": '{"version":2}' });
    expect(await create()).toMatchObject({ code: 2, err: expect.stringContaining("newer quorumfs") });

    const snapshot = '{"requires":["teleports"]}';
    const name = `backup/snapshots/2030-01-01T00-00-00.000Z-${sha256(snapshot).slice(0, 12)}.json`;
    await bench.write({ "backup/quorumfs-backup.json": '{"version":1}', [name]: snapshot });
    for (const command of ["restore", "verify", "prune"]) {
      expect(await backup(command)).toMatchObject({ code: 2, err: expect.stringContaining("has teleports") });
    }
  });
});

describe("restore", () => {
  test("replaces a changed file only with --overwrite, and never one written during the restore", async () => {
    await putAll({ changed: "old", tagged: "old", deleted: "old", raced: "old", recreated: "old" });
    await create();
    await putAll({ changed: "new", added: "new" });
    await fs.setAttributes(`${bucket}/tagged`, { tag: "new" });
    await fs.delete(`${bucket}/deleted`);
    expect(await backup("restore", ["--dry-run", "--overwrite"])).toMatchObject({ code: 0, restored: 3 });
    expect(await backup("restore")).toMatchObject({ code: 9, restored: 1, conflicts: 2, unchanged: 2 });
    expect(await backup("restore")).toMatchObject({ code: 9, err: expect.stringContaining(`${bucket}/changed`) });
    expect(await textOf("changed")).toBe("new");

    await putAll({ raced: "new" });
    await fs.delete(`${bucket}/recreated`);
    const before = (name: string) => /raced|recreated/.test(name) && fs.put(name, "newest");
    expect(await backup("restore", ["--overwrite"], { before })).toMatchObject({ code: 9, restored: 2, conflicts: 2 });
    const texts = await Promise.all(["changed", "deleted", "added", "raced", "recreated"].map(textOf));
    expect(texts).toEqual(["old", "old", "new", "newest", "newest"]);
  });

  test.each([true, false])(
    "does not let a delete marker hide a file that is written meanwhile; times kept: %s",
    async (keepsTimes) => {
      await fs.buckets.setSettings(bucket, { versioning: "enabled" });
      for (const path of ["calm", "calm", "denied", "late"]) {
        await fs.delete(`${bucket}/${path}`, { evenIfAbsent: true });
      }
      await putAll({ "calm-2": "old", late: "old" });
      await create();
      const beforeDelete: RunOptions["beforeDelete"] = async (name, options) => {
        if (options?.versionId === undefined) {
          if (/denied|late/.test(name)) await restored.put(name, "new");
        } else if (name.endsWith("denied")) throw new QuorumError({ code: "permission_denied", message: "no purge" });
      };
      const outcome = await backup("restore", ["--allow-loss", "version-ids"], {
        on: target,
        beforeDelete,
        keepsTimes,
      });
      const versions = [];
      for await (const entry of restored.versions(bucket)) {
        if (entry.kind !== "prefix") versions.push(`${entry.path}${entry.isDeleteMarker ? " marker" : ""}`);
      }
      const hidden = keepsTimes ? [] : ["denied marker"];
      expect(versions).toEqual(["calm marker", "calm marker", "calm-2", ...hidden, "denied", "late"]);
      expect(outcome).toMatchObject({ code: 9, conflicts: 2 });
      expect(outcome.err.includes(`undelete ${bucket}/denied`)).toBe(!keepsTimes);
    },
  );

  test("lists the candidates if the newest snapshot has only some buckets, or is of another cluster", async () => {
    await putAll({ a: "a" });
    const { id: first } = await backup("create", [bucket, "files"]);
    const { id: partial } = await backup("create", ["files"]);
    const listing = (...ids: string[]) => ({ code: 4, err: expect.stringMatching(ids.join(".*")) });
    expect(await backup("restore", [], { on: target })).toMatchObject(listing(partial, first));
    const { id: whole } = await backup("create", [bucket, "files"]);
    expect(await backup("restore", ["--dry-run"])).toMatchObject({ code: 0, snapshot: whole });

    await restored.buckets.create(bucket);
    const { id: empty } = await backup("create", ["--no-keys"], { on: target });
    for (const part of [[], [bucket]])
      expect(await backup("restore", part, { on: target })).toMatchObject(listing(empty, whole));
    expect(await backup("get", [`${bucket}/a`, "-"])).toMatchObject(listing(empty, whole));
    expect(await backup("restore", [bucket, "--snapshot", whole], { on: target })).toMatchObject({
      code: 0,
      restored: 1,
    });
  });

  test("never calls a damaged file unchanged, and replaces it with --overwrite", async () => {
    await using cluster = await startCluster({ nodes: 1, superNode: { partitions: 4 } });
    const [client, content, on] = [await cluster.client(), randomBytes(300_000), { on: cluster }];
    await client.put("files/a", content);
    await backup("create", ["files"], on);
    const [chunk] = await chunkFiles(join(cluster.dataDir, "datanode-1"));
    flip(chunk, 100_000);
    expect(await backup("restore", [], on)).toMatchObject({ code: 9, unchanged: 0, conflicts: 1 });
    expect(await backup("restore", ["--overwrite"], on)).toMatchObject({ code: 0, restored: 1 });
    expect(content.equals((await client.get("files/a")).content)).toBe(true);
  });

  test("a dry run says whether the files fit", async () => {
    await putAll({ a: "12345" });
    await create();
    const dryRun = (options) => backup("restore", [bucket, "--dry-run"], { on: target, ...options });
    expect(await dryRun({})).toMatchObject({ code: 0, restored: 1 });
    expect(await dryRun({ roomBytes: 4 })).toMatchObject({ code: 9, err: expect.stringContaining("5 B do not fit") });
  });

  test("a saved snapshot schedule may have the bare m that a new one may not", async () => {
    const settings = { snapshotSchedule: { every: "90m", keep: 2 } };
    await expect(fs.buckets.setSettings(bucket, settings)).rejects.toThrow("write 90min");
    await fs.buckets.setSettings(bucket, { tags: { team: "a" } });
    await create({ settings });
    for (const _ of [1, 2]) expect(await backup("restore", [bucket], { on: target })).toMatchObject({ code: 0 });
    expect((await restored.buckets.settings(bucket)).settings.snapshotSchedule).toEqual({ every: "90min", keep: 2 });
    await restored.buckets.setSettings(bucket, { snapshotSchedule: null });
  });

  test("lists the settings that an existing bucket lacks, unless only a path is asked for", async () => {
    await putAll({ a: "a" });
    await fs.buckets.setSettings(bucket, { lifecycle: [{ id: "old", expireDays: 900 }], tags: { team: "a" } });
    await create();
    await restored.buckets.create(bucket);
    const restore = (...args: string[]) => backup("restore", args, { on: target });
    const listed = { code: 9, err: expect.stringMatching(/saved tags[^]*saved lifecycle/) };
    for (const flags of [["--dry-run"], []]) expect(await restore(bucket, ...flags)).toMatchObject(listed);
    expect(await restore(bucket, "--allow-loss", "tags,lifecycle")).toMatchObject({ code: 0, unchanged: 1 });
    expect(await restore(`${bucket}/a`)).toMatchObject({ code: 0 });
    for (const _ of [1, 2]) expect(await restore()).toMatchObject({ code: 0 });
  });

  describe("into a bucket that was created beforehand", () => {
    const objectLock = { defaultRetention: { mode: "governance", days: 30 } };
    const restore = (...args: string[]) => backup("restore", args, { on: target });
    let ids: string[];
    const contentsOfIds = () =>
      Promise.all(
        ids.map((versionId) =>
          restored.get(`${bucket}/db`, { versionId }).then(
            ({ content }) => Buffer.from(content).toString(),
            ({ code }) => code,
          ),
        ),
      );
    const lockOfCurrent = async () => (await restored.stat(`${bucket}/db`)).file.lock;

    beforeEach(async () => {
      nowMs = Date.now();
      await fs.buckets.setSettings(bucket, { versioning: "enabled", objectLock: {} });
      ids = [];
      for (const text of ["0", "1", "2"]) ids.push((await fs.put(`${bucket}/db`, text)).file.versionId);
      await fs.delete(`${bucket}/db`, { versionId: ids[0] });
      await fs.lock(`${bucket}/db`, { legalHold: true });
      await create();
      ids.push((await fs.put(`${bucket}/db`, "after the backup")).file.versionId);
    });

    test("keeps ids and locks, adds its default retention, and gives no old id to a later write", async () => {
      await restored.buckets.create(bucket, { versioning: "enabled", objectLock });
      expect(await restore()).toMatchObject({ code: 0 });
      expect(await lockOfCurrent()).toMatchObject({ legalHold: true, retention: { mode: "governance" } });
      await restored.put(`${bucket}/db`, "later");
      expect(await contentsOfIds()).toEqual(["not_found", "1", "2", "not_found"]);
    });

    test("leaves a locked file out without Object Lock, which a full restore turns on", async () => {
      await restored.buckets.create(bucket, { versioning: "enabled" });
      expect(await restore(bucket)).toMatchObject({ code: 9, restored: 0, err: expect.stringContaining("has a lock") });
      expect(await restore()).toMatchObject({ code: 0, restored: 2 });
      await restored.lock(`${bucket}/db`, { legalHold: false });
      expect(await restore()).toMatchObject({ code: 9, conflicts: 1 });
      expect(await restore("--overwrite")).toMatchObject({ code: 0, restored: 1 });
      expect(await lockOfCurrent()).toMatchObject({ legalHold: true });
    });

    test("gives no saved id to a version that replaces another, and lists what is lost", async () => {
      await restored.buckets.create(bucket, { versioning: "enabled", objectLock: {} });
      await restored.put(`${bucket}/db`, "own");
      expect(await restore("--overwrite")).toMatchObject({
        ...{ code: 9, restored: 1 },
        err: expect.stringMatching(/--allow-loss versions[^]*--allow-loss version-ids/),
      });
      expect((await contentsOfIds()).slice(1)).toEqual(["not_found", "not_found", "not_found"]);
    });

    test("leaves a file out if the key cannot keep its ids", async () => {
      const asApplication = (...args: string[]) => backup("restore", args, { on: target, keepsTimes: false });
      expect(await asApplication()).toMatchObject({ code: 9, restored: 0 });
      expect(await asApplication("--allow-loss", "version-ids")).toMatchObject({ code: 0, restored: 2 });
    });
  });

  test("restores one directory or file from a chosen snapshot", async () => {
    await putAll({ www: "1", "www/a": "1", "www-old/a": "1", z: "1" });
    const { id } = await create();
    await putAll({ "www/a": "2" });
    await create();
    await backup("create", ["files"]);
    expect(await backup("restore", [`${bucket}/www`, "--dry-run"], { on: target })).toMatchObject({ restored: 2 });
    await expect(restored.buckets.info(bucket)).rejects.toMatchObject({ code: "not_found" });
    await backup("restore", [`${bucket}/www/`, "--snapshot", id], { on: target });
    await backup("restore", [`${bucket}/z`], { on: target });
    expect(await filesOf(restored)).toEqual([
      ["www/a", sha256("1"), {}],
      ["z", sha256("1"), {}],
    ]);
    for (const args of [[`${bucket}/ww`], ["other"], ["--snapshot", "0123"], ["files", "--snapshot", id]]) {
      expect(await backup("restore", args)).toMatchObject({ code: 3 });
    }
  });
});

describe("access keys", () => {
  const backupText = () =>
    objects(".")
      .map((path) => (path.endsWith(".gz") ? gunzipSync(readFileSync(path)) : readFileSync(path)))
      .join();

  test("are restored unchanged, and their secrets are backed up only if the operator chooses", async () => {
    const { secretKey } = await fs.keys.create("ci", { allow: ["read:files/a"] });
    await fs.keys.rotate("ci");
    await fs.keys.disable("ci");
    await fs.keys.create("anonymous", { allow: [`read:${bucket}`] });
    const [key, wrongKey] = [bench.path("key"), bench.path("wrong")];
    for (const path of [key, wrongKey]) writeFileSync(path, randomBytes(32).toString("hex"), { mode: 0o600 });

    const { id: withoutSecrets, ...lacking } = await backup("create", [bucket, "--keys"]);
    expect(lacking).toMatchObject({ code: 9, isWhole: false, err: expect.stringContaining("lacks the secrets") });
    expect(await backup("create", [bucket, "--secrets-key", key])).toMatchObject({ code: 0, secrets: "encrypted" });
    expect(backupText()).not.toContain(secretKey);
    for (const args of [[], ["--secrets-key", wrongKey]]) {
      expect(await backup("restore", args, { on: target })).toMatchObject({ code: 2 });
    }
    expect(await backup("verify", ["--secrets-key", wrongKey])).toMatchObject({ code: 2 });
    expect(await backup("restore", ["--secrets-key", key], { on: target })).toMatchObject({
      keys: ["anonymous", "ci"],
    });
    expect(await restored.keys.export()).toEqual(await fs.keys.export());

    await restored.keys.revoke("ci");
    expect(await backup("restore", ["--secrets-key", key], { on: target })).toMatchObject({ code: 0, keys: [] });
    await backup("create", [bucket, "--plain-secrets"]);
    expect(backupText()).toContain(secretKey);

    await fs.keys.delete("ci");
    expect(await backup("restore")).toMatchObject({ code: 0, keys: [] });
    expect(await backup("restore", ["--keys", "--no-files", "--snapshot", withoutSecrets])).toMatchObject({
      code: 9,
      keys: ["ci"],
    });
    expect(await fs.keys.list()).toMatchObject([{}, { allow: ["read:files/a"], enabled: false, pairs: [] }]);
  });

  test("do not open a bucket to everybody that the backup lacks", async () => {
    for (const { keys } of [fs, restored]) await keys.delete("anonymous").catch(() => {});
    await fs.keys.create("anonymous", { allow: [`read:${bucket}`, "read:deleted"] });
    await backup("create", [bucket, "--plain-secrets"]);
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 0, keys: ["anonymous"] });
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 0, keys: [] });
    expect((await restored.keys.list()).find(({ name }) => name === "anonymous").allow).toEqual([`read:${bucket}`]);
    for (const { keys } of [fs, restored]) await keys.delete("anonymous");
  });

  test("get a name that neither the cluster nor the backup has if theirs is taken, and only once", async () => {
    for (const name of ["ops", "ops-restored"]) await fs.keys.create(name, { allow: ["read:files"] });
    await restored.keys.create("ops", { allow: ["list:files"] });
    await backup("create", [bucket, "--plain-secrets"]);
    const restore = () => backup("restore", [], { on: target });
    expect(await restore()).toMatchObject({ code: 0, keys: ["ops-restored-2", "ops-restored"] });
    expect(await restore()).toMatchObject({ code: 0, keys: [] });
    await restored.keys.revoke("ops-restored-2");
    expect(await restore()).toMatchObject({ code: 0, keys: [] });
  });

  test("of an old cluster secret or root user do not work again, but their service accounts do", async () => {
    const pairOf = (name) => new ClusterSecret(name.repeat(10), "the test").key;
    for (const name of ["machines", "parent"])
      await fs.keys.create(name, { allow: ["all,operate:*"], pair: pairOf(name) });
    const { secretKey } = await fs.keys.create("account", { parent: "parent" });
    for (const { keys } of [fs, restored]) await keys.create("root", { allow: ["all,operate:*"] });
    await backup("create", [bucket, "--plain-secrets"]);
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 0 });
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 0, keys: [] });
    const keys = Object.fromEntries((await restored.keys.export()).map((key) => [key.name, key]));
    expect(keys).toMatchObject({
      machines: { enabled: false },
      root: { enabled: true },
      "root-restored": { enabled: false },
      parent: { enabled: true, pairs: [{}] },
      account: { enabled: true, pairs: [{ secretKey }] },
    });
    expect(JSON.stringify(keys)).not.toContain(pairOf("parent").secretKey);
  });
});

describe("verify", () => {
  const damaged = async () =>
    (await backup("verify")).damage.flatMap(({ name }) => name?.slice(bucket.length + 1) ?? []);

  beforeEach(async () => {
    await putAll({ a: "aaaa", b: "bbbb", c: "cccc" });
    await create();
  });

  test("notices a changed bit, a missing byte and an added byte in every object", async () => {
    for (const path of objects(".").filter((name) => !name.endsWith(".done"))) {
      const bytes = readFileSync(path);
      for (const spoil of [
        () => flip(path, 2),
        () => truncateSync(path, bytes.length - 1),
        () => writeFileSync(path, "x", { flag: "a" }),
      ]) {
        spoil();
        expect({ path, ...(await backup("verify")) }).toMatchObject({ path, code: 7 });
        writeFileSync(path, bytes);
      }
    }
  });

  test("notices a lost snapshot, and restore does not silently fall back to an older one", async () => {
    const { id } = await create();
    rmSync(objects("snapshots").find((path) => path.endsWith(`${id}.json`)) ?? "");
    expect(await backup("verify")).toMatchObject({ code: 7, damage: [{ snapshot: id }] });
    expect(await backup("restore")).toMatchObject({ code: 7, err: expect.stringContaining("--snapshot") });
    await backup("prune", [id]);
    expect(await backup("verify")).toMatchObject({ code: 0, summary: { snapshots: 1 } });
  });

  test("reports only the damaged file; restore recovers the others, and --full repairs it", async () => {
    const [pack = ""] = objects("packs");
    flip(pack, readFileSync(pack).indexOf("b"));
    expect(await damaged()).toEqual(["b"]);
    expect(await backup("restore", [], { on: target })).toMatchObject({ code: 9, restored: 2, damaged: 1 });
    expect((await filesOf(restored)).map(([path]) => path)).toEqual(["a", "c"]);
    const { id } = await backup("create", [bucket, "--full"]);
    expect(await backup("verify", ["--snapshot", id])).toMatchObject({ code: 0 });
  });

  test("finds damage at the end of a large file, and restore writes none of that file", async () => {
    await putAll({ large: randomBytes(16 * mebibyte + 100) });
    await create();
    flip(objects("packs").find((path) => statSync(path).size === 100) ?? "", 99);
    expect(await damaged()).toEqual(["large"]);
    expect(await backup("restore", [`${bucket}/large`], { on: target })).toMatchObject({ code: 9, damaged: 1 });
    expect(await filesOf(restored)).toEqual([]);
  });

  test.each([
    ["packs", ["a", "b", "c"]],
    ["index", ["a"]],
  ])(
    "reports the files affected by a lost object in %s, and the next snapshot copies them again",
    async (folder, names) => {
      rmSync(objects(folder)[0] ?? "");
      expect((await damaged()).sort()).toEqual(names);
      expect(await backup("verify")).toMatchObject({ code: 7, summary: { damagedFiles: 3 } });
      const { id } = await create();
      expect(await backup("verify", ["--snapshot", id])).toMatchObject({ code: 0 });
    },
  );
});

describe("prune", () => {
  test("applies retention to each set of buckets separately, and frees unused data even in a shared pack", async () => {
    await putAll({ kept: "small", big: randomBytes(100_000) });
    const other = await backup("create", ["files"]);
    const first = await create();
    nowMs += 120 * minuteMs;
    await fs.delete(`${bucket}/big`);
    const [second, third] = [await create(), await create()];

    expect(await backup("prune", ["--keep-last", "1", "--dry-run"])).toMatchObject({ removed: [second.id, first.id] });
    expect(await backup("prune", ["--keep-within", "1h"])).toMatchObject({ removed: [first.id], kept: 3 });
    expect(objects("packs").map((path) => readFileSync(path, "utf8"))).toEqual(["small"]);
    expect(await backup("prune", [third.id])).toMatchObject({ removed: [third.id], freedBytes: 0 });
    expect((await backup("list")).result).toMatchObject([{ id: second.id }, { id: other.id }]);
    expect(await backup("verify")).toMatchObject({ code: 0 });
    expect(await backup("prune", ["--keep-last", "0"])).toMatchObject({ code: 2 });
  });

  test("removes nothing while it cannot determine which objects a snapshot needs", async () => {
    await putAll({ a: "a" });
    const { id } = await create();
    flip(objects("index")[0] ?? "", 20);
    expect(await backup("prune")).toMatchObject({ code: 7 });
    expect(objects("packs")).toHaveLength(1);
    expect(await backup("prune", [id])).toMatchObject({ code: 0 });
    expect(objects("packs")).toEqual([]);
  });
});

test("a wrong clock makes neither restore choose an older snapshot nor prune remove the newest", async () => {
  for (const years of [2, -3, 1]) {
    nowMs += years * 365 * 24 * 60 * minuteMs;
    await putAll({ a: `after a leap of ${years} years` });
    const { id } = await create();
    expect(await backup("restore", [bucket])).toMatchObject({ code: 0, snapshot: id });
    await backup("prune", ["--keep-last", "1"]);
    expect((await backup("list")).result).toMatchObject([{ id }]);
  }
});

describe("concurrent runs", () => {
  test("a second create succeeds, and prune is refused", async () => {
    await putAll({ a: "a" });
    const codes: number[] = [];
    const before = async () => codes.push((await create()).code, (await backup("prune")).code);
    expect(await create({ before })).toMatchObject({ code: 0 });
    expect(codes).toEqual([0, 4]);
    expect(await backup("verify")).toMatchObject({ code: 0, summary: { snapshots: 2 } });
  });

  test.each([
    ["has lapsed", () => (nowMs += 11 * minuteMs)],
    ["was broken", () => rmSync(join(place, "locks"), { recursive: true })],
  ])("a create makes no snapshot if its lock %s", async (_, before) => {
    await putAll({ a: "a" });
    expect(await create({ before })).toMatchObject({ code: 4, err: expect.stringContaining("not renewed") });
    expect((await backup("list")).result).toEqual([]);
  });
});
