/** Background scans on a disk where each row takes a seek. */
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { SyncState } from "@quorumfs/proto";
import { MemoryDisk, settle, turnUntil } from "@quorumfs/test-support/fakes";
import { recordWalk } from "../../src/maintain/scrub/walks.js";
import { pathOfKey } from "../../src/store/records/record-key.js";
import { noise } from "../serve/large-files/fixture.js";
import { LargeClient } from "../serve/large-files/large-client.js";
import { filesBucket } from "../support/fake-super-node.js";
import { SmallCluster } from "../support/small-cluster.js";

const files = 100;
let cluster: SmallCluster;
/** As after an earlier release: the digests and the index of tombstones each need a scan. */
let disk: MemoryDisk;

beforeEach(async () => {
  cluster = await SmallCluster.start({ nodes: 1, buckets: [{ ...filesBucket, readQuorum: 1, writeQuorum: 1 }] });
  for (let at = 0; at < files; at += 1) await cluster.files(0).put(`file-${at}`, "x");
  await cluster.files(0).put("medium", "x".repeat(20_000));
  await new LargeClient(cluster).write("large", 1, noise(140_000, 1));
  await cluster.stop(0);
  disk = new MemoryDisk(cluster.disks[0]);
  disk.table("node").put(Buffer.from("summarized"), undefined);
});

afterEach(() => cluster.close());

test("no scan holds the thread for more than a few seeks", async () => {
  const records = disk.table("records");
  let [rows, rowsMax] = [0, 0];
  records.onScanned = () => {
    cluster.clock.block(8);
    if (rows === 0) setImmediate(() => (rows = 0));
    rowsMax = Math.max(rowsMax, (rows += 1));
  };
  await cluster.startNode(0, disk);
  await turnUntil(() => records.scannedRows >= 2 * files);
  expect(rowsMax).toBeLessThan(10);
});

test("no scan fetches more rows at once than it can read in one step", async () => {
  const counts: number[] = [];
  const prefetcher = { range: (_, rowsMax) => void counts.push(rowsMax), keys: () => undefined };
  const records = Object.assign(disk.table("records"), { prefetcher });
  await cluster.startNode(0, disk);
  await turnUntil(() => records.scannedRows >= 2 * files);
  expect((await cluster.files(0).list({ limit: 1000 })).files).toHaveLength(files + 2);
  expect(Math.max(...counts)).toBeLessThan(files);
});

test("a lone node serves, and is in sync, while its scans wait for the disk", async () => {
  const { promise: fetched, resolve: deliver } = Promise.withResolvers();
  const records = Object.assign(disk.table("records"), { prefetcher: { range: () => fetched, keys: () => undefined } });
  try {
    await cluster.startNode(0, disk);
    await cluster.clock.advance(2000);
    expect(records.scannedRows).toBeLessThan(10);
    expect(cluster.superNode.beats.at(-1)?.load?.sync?.state).toBe(SyncState.SYNC_STATE_IN_SYNC);
    expect((await cluster.files(0).get("file-7")).file?.size).toBe(1);
  } finally {
    deliver();
  }
  await settle();
  expect(records.scannedRows).toBeGreaterThanOrEqual(2 * files);
});

/** @returns the keys that are fetched of the table from now on */
function fetchedKeysOf(table: string): Buffer[] {
  const fetched: Buffer[] = [];
  const prefetcher = { range: () => undefined, keys: (keys) => void fetched.push(...keys) };
  Object.assign(disk.table(table), { prefetcher });
  return fetched;
}

test("a scrub fetches the content that has a row of its own", async () => {
  const [, contents] = ["records", "contents"].map(fetchedKeysOf);
  const walk = recordWalk({ disk, clock: cluster.clock, onDamage: () => undefined });
  let records = 0;
  for (let after: Uint8Array | undefined = Buffer.alloc(0); after;) {
    const step = await walk.step(after, new AbortController().signal);
    records += step.records;
    after = step.after;
  }
  expect(records).toBe(files + 2);
  expect(contents.map(pathOfKey)).toEqual(["medium"]);
});

test("a rebuild of the chunks' digests fetches the entries that it looks up", async () => {
  const digests = disk.table("chunk-digests");
  const entries = digests.rows.map(({ key }) => key);
  expect(entries.length).toBeGreaterThan(0);
  digests.rows = [];
  const [, fetched] = ["chunks", "chunk-digests"].map(fetchedKeysOf);
  await cluster.startNode(0, disk);
  await turnUntil(() => digests.count() === entries.length);
  expect(fetched).toEqual(expect.arrayContaining(entries));
});
