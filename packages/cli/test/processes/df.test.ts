/** `quorumfs df` with default timers, compared with `du`. */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "@jest/globals";
import type { BucketParts, QuorumFs } from "@quorumfs/client";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { systemClock } from "@quorumfs/platform";
import { buildOnce, buildTimeoutMs, startCluster, waitUntil } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

beforeAll(buildOnce, buildTimeoutMs);

const mebibyte = 2 ** 20;
const contentOf = (mebibytes: number) => randomBytes(mebibytes * mebibyte);

async function df(connectTo: () => Promise<QuorumFs>, ...args: string[]) {
  const bench = new CliBench(undefined);
  return bench.run(["df", ...args], { clock: systemClock(), connectTo }).finally(() => bench.close());
}

/** Notices and coding follow the writes. A timeout reports the last failure. */
async function eventually(check: () => Promise<void>): Promise<void> {
  const holds = () =>
    check().then(
      () => true,
      () => false,
    );
  await waitUntil("the figures are right", holds).catch(check);
}

/** @param expected the size of each bucket's parts, without the empty ones, in units of so many MiB */
function expectBuckets(fs: QuorumFs, expected: Record<string, Partial<BucketParts>>, unit = 1): Promise<void> {
  return eventually(async () => {
    const { buckets } = await fs.checkup.space();
    const found = buckets.map(({ name, parts }) => {
      const sizes = Object.entries(parts).flatMap(([part, bytes]) =>
        bytes ? [[part, Math.round(bytes / (unit * mebibyte))]] : [],
      );
      return [name, Object.fromEntries(sizes)];
    });
    expect(Object.fromEntries(found)).toEqual(expected);
  });
}

function expectSameAsDu(fs: QuorumFs, ...directories: string[]): Promise<void> {
  return eventually(async () => {
    const { volumes } = await fs.checkup.space();
    const kibibytes = /(\d+)\s+\S+\n$/.exec(execFileSync("du", ["-skc", ...directories], { encoding: "utf8" }))?.[1];
    expect(volumes).toHaveLength(1);
    const [{ usedBytes, reserveBytes, otherBytes, freeBytes, totalBytes }] = volumes;
    expect(Math.abs(usedBytes - Number(kibibytes) * 1024)).toBeLessThan(mebibyte);
    expect(usedBytes + reserveBytes + otherBytes + freeBytes).toBe(totalBytes);
  });
}

/** A snapshot fails if the machine stalls for two seconds. */
function takeSnapshot(fs: QuorumFs, bucket: string, name: string): Promise<void> {
  return waitUntil("the snapshot is taken", () => fs.snapshots.create(bucket, { name }));
}

/** Leaves 2 units of so many MiB current, 4 in an older version, 6 only in a snapshot, and 8 in an open upload. */
async function writeHistory(fs: QuorumFs, bucket: string, unit = 1): Promise<void> {
  const name = `${bucket}/a`;
  const { file } = await fs.put(name, contentOf(6 * unit));
  await takeSnapshot(fs, bucket, "first");
  await fs.put(name, contentOf(4 * unit));
  await takeSnapshot(fs, bucket, "second");
  await fs.put(name, contentOf(2 * unit));
  await fs.delete(name, { versionId: file.versionId });
  await fs.uploads.part(`${bucket}/open`, {
    uploadId: randomBytes(16).toString("hex"),
    number: 1,
    content: contentOf(8 * unit),
  });
}

test("on an encrypted machine with a metadata directory, every byte has its line, also after a restart", async () => {
  const scratch = await temporaryDirectory("quorumfs-test-");
  await using _ = { [Symbol.asyncDispose]: () => scratch.remove() };
  const [key, ssd] = ["key", "ssd"].map((name) => join(scratch.path, name));
  writeFileSync(key, randomBytes(32).toString("hex"), { mode: 0o600 });
  mkdirSync(ssd);
  const environment = { QUORUMFS_ENCRYPT_WITH: key, QUORUMFS_METADATA_DIR: ssd };
  await using machine = await startCluster({ kind: "machine", environment });
  const directory = join(machine.directory, "data");
  const fs = await machine.client();
  expect((await fs.checkup.space()).volumes).toMatchObject([{ parts: { uploads: 0, setAside: 0 } }]);
  await fs.buckets.create("history", { versioning: "enabled", audit: "all" });
  await writeHistory(fs, "history");

  await fs.buckets.create("small");
  const putSmall = (count: number) =>
    Promise.all(Array.from({ length: count }, (_, index) => fs.put(`small/${index}`, contentOf(1 / 8))));
  await putSmall(16);
  await takeSnapshot(fs, "small", "before");
  await putSmall(8);

  await fs.buckets.create("restored");
  await fs.put("restored/a", contentOf(5));
  await takeSnapshot(fs, "restored", "before");
  await fs.put("restored/a", contentOf(1));
  await waitUntil("it is restored", () => fs.snapshots.restore("restored", "before"));

  await fs.buckets.create("gone");
  await fs.put("gone/a", contentOf(3));
  const lasting = {
    history: { current: 2, versions: 4, snapshots: 6, uploads: 8 },
    small: { current: 2, snapshots: 1 },
    restored: { current: 5, snapshots: 1 },
  };
  await expectBuckets(fs, { ...lasting, gone: { current: 3 } });
  const deletedAtMs = Date.now();
  await fs.delete("gone/a");
  await fs.buckets.delete("gone");
  const expected = { ...lasting, "": { waiting: 3 } };
  await expectBuckets(fs, expected);

  mkdirSync(join(directory, "datanode", "set-aside-1"));
  writeFileSync(join(directory, "datanode", "set-aside-1", "data.mdb"), contentOf(2));
  await eventually(async () => {
    const [{ parts, freedAt, uploadsExpireAt }] = (await fs.checkup.space()).volumes;
    expect(Object.keys(parts).filter((part) => parts[part] === 0)).toEqual([]);
    expect(freedAt?.getTime()).toBeGreaterThan(deletedAtMs + 599_000);
    expect(freedAt?.getTime()).toBeLessThan(Date.now() + 601_000);
    expect(uploadsExpireAt?.getTime()).toBeGreaterThan(deletedAtMs + 23 * 3_600_000);
  });
  await expectSameAsDu(fs, directory, ssd);

  await machine.restart();
  await expectBuckets(fs, expected);
  const { code, out } = await df(() => machine.client());
  expect(code).toBe(0);
  for (const path of [directory, ssd]) expect(out.split("\n")[0]).toContain(` ${path}`);
  expect(out).toMatch(/^snapshots +8\S* MiB +quorumfs snapshot delete$/m);
  expect(out).toMatch(/^to be freed +3\S* MiB +waiting until \d{4}-/m);
  expect(out).toMatch(/^\(deleted bucket \d+\) +0 B/m);
  expect((await df(() => machine.client(), "small")).out).toMatch(/^in all +3\S* MiB$/m);
  expect((await df(() => machine.client(), "absent")).err).toContain("absent");
});

test("in a cluster, copies and shards add up, and a silent node is named", async () => {
  await using cluster = await startCluster({ nodes: 4, replicas: 3, superNode: { partitions: 8 } });
  const fs = await cluster.client();
  await fs.buckets.create("copies", { versioning: "enabled" });
  await fs.buckets.create("coded", { versioning: "enabled", store: { scheme: "2+1", afterMs: 0 } });
  const unit = 1 / 4;
  for (const bucket of ["copies", "coded"]) await writeHistory(fs, bucket, unit);
  const copies = { current: 6, versions: 12, snapshots: 18, uploads: 24 };
  await expectBuckets(fs, { copies, coded: { current: 3, versions: 6, snapshots: 9, uploads: 24 } }, unit);
  await expectSameAsDu(fs, cluster.dataDir);

  await cluster.kill(4);
  const { code, out, err } = await df(() => cluster.client());
  expect([code, err]).toEqual([9, expect.stringContaining("DataNode 4: ")]);
  expect(out).toMatch(/^DataNodes 1, 2, 3 on [^]*^to be freed +0 B[^]*^No answer from DataNode 4/m);
});
