/** A small version of `npm run bench -- aged`, which counts reads instead of time. */
import { hash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import { bucketId, type Disk, noop, silentLog } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { openLmdbDisk } from "@quorumfs/storage";
import { waitUntil } from "@quorumfs/test-support";
import { SlowReads } from "@quorumfs/test-support/disks";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { RowCopier } from "../../src/damage/spare/row-copier.js";
import { Jobs } from "../../src/jobs/jobs.js";
import { Scrub } from "../../src/maintain/scrub/scrub.js";
import { recordWalk } from "../../src/maintain/scrub/walks.js";
import { ChangeLog } from "../../src/store/feed/change-log.js";
import { changeKey, encodeChange } from "../../src/store/feed/change-row.js";
import { recordKey } from "../../src/store/records/record-key.js";
import { voteRowChecks } from "../../src/store/records/row-checks.js";
import { filesBucket } from "../support/fake-super-node.js";
import { SmallCluster } from "../support/small-cluster.js";

const files = 2048;
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, index) => from + index);
const pathOf = (file: number) => hash("sha1", String(file)).replace(/^./, "$&/");
const contentOf = (file: number) => `${file}`.padEnd(file % 4 === 0 ? 6000 : 600, ".");

/** The first reads show that the disk is slow. Without prefetching, each test would have more than 30. */
const blockingMax = 12;

// With two replicas, every write needs the vote of the one that does not coordinate.
describe.each([
  { kind: "plain", nodes: 2 },
  { kind: "encrypted", nodes: 1 },
])("$nodes DataNodes whose $kind stores are not in memory", ({ kind, nodes }) => {
  let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
  let cluster: SmallCluster;
  let client: ReturnType<SmallCluster["files"]>;
  let stores: { disk: Disk; reads: SlowReads }[] = [];

  /** Time passes slowly, so that no background job starts to read. */
  async function whileTimePasses<Result>(work: Promise<Result>): Promise<Result> {
    const ended = Promise.allSettled([work]);
    do await cluster.clock.advance(1);
    while (!(await Promise.race([ended, setTimeout(10)])));
    return work;
  }

  async function start(): Promise<void> {
    stores = numbers(nodes).map((node) => {
      const [reads, keys] = [new SlowReads(), kind === "plain" ? undefined : testKeys()];
      const options = { reads, keys, rowChecks: voteRowChecks, settleMs: 3_600_000 };
      return { reads, disk: openLmdbDisk({ ...options, directory: join(directory.path, `${node}`) }) };
    });
    for (const [node, { disk }] of stores.entries())
      await whileTimePasses(cluster.startNode(node, disk, { keepsPort: true }));
    client = cluster.files(0);
    await waitUntil("the nodes serve", async () => {
      await cluster.clock.advance(50);
      return whileTimePasses(client.put("0/probe", "", { requestId: randomBytes(16) }));
    });
  }

  async function stop(): Promise<void> {
    await whileTimePasses(cluster.close());
    for (const { disk } of stores) await disk.close();
  }

  function expectPrefetched({ counts }: SlowReads, { bytesMax }: { bytesMax: number }): void {
    expect(counts.blocking).toBeLessThanOrEqual(blockingMax);
    expect(counts.inFlightMax).toBeGreaterThanOrEqual(3);
    expect(counts.bytes).toBeLessThan(bytesMax);
  }

  beforeAll(async () => {
    directory = await temporaryDirectory("quorumfs-");
    const buckets = [{ ...filesBucket, readQuorum: 1, writeQuorum: nodes }];
    cluster = await SmallCluster.start({ nodes: 0, replicas: nodes, buckets });
    await start();
    for (let from = 0; from < files; from += 64)
      await Promise.all(numbers(64, from).map((file) => client.put(pathOf(file), contentOf(file))));
  }, 120_000);
  beforeEach(async () => {
    await stop();
    await start();
    for (const { reads } of stores) reads.evict();
  }, 120_000);
  afterAll(async () => {
    await stop();
    await directory.remove();
  });

  test("reads do not wait for each other", async () => {
    const wanted = numbers(64).map((index) => 4 * index);
    const got = await Promise.all(wanted.map((file) => client.get(pathOf(file))));
    expect(got.map(({ content }) => Buffer.from(content).toString())).toEqual(wanted.map(contentOf));
    expectPrefetched(stores[0].reads, { bytesMax: 64 * 20_000 });
  });

  // The start reads all nodes of a small encrypted store, and keeps them.
  if (kind === "encrypted") return;

  test("a stat reads no content", async () => {
    await Promise.all(numbers(64).map((index) => client.stat(pathOf(4 * index))));
    expectPrefetched(stores[0].reads, { bytesMax: 64 * 6000 });
  });

  test.each([
    ["puts", (file: number) => client.put(pathOf(files + file), contentOf(file))],
    ["deletes", (file: number) => client.delete(pathOf(1000 + file))],
  ])("%s block neither their coordinator nor the other replica", async (_, write) => {
    await Promise.all(numbers(64).map(write));
    for (const { reads } of stores) expectPrefetched(reads, { bytesMax: 64 * 10_000 });
  });

  test("the writes of one file keep their order", async () => {
    await client.get(pathOf(4));
    const puts = await Promise.all(numbers(8).map(() => client.put(pathOf(2000), "", { requestId: randomBytes(16) })));
    const versions = puts.map(({ file }) => file.version);
    expect(versions).toEqual(versions.toSorted((a, b) => a - b));
    expect(stores[0].reads.counts.fetched).toBeGreaterThan(0);
  });

  test("a listing fetches its page", async () => {
    expect((await client.list({ after: "4", limit: 300 })).files).toHaveLength(300);
    expectPrefetched(stores[0].reads, { bytesMax: 300 * 2000 });
  });

  test("a listing of folders does not read what is in them", async () => {
    expect((await client.list({ delimiter: "/" })).commonPrefixes).toHaveLength(16);
    expect(stores[0].reads.counts.blocking).toBeLessThanOrEqual(blockingMax);
    expect(stores[0].reads.counts.bytes).toBeLessThan(16 * 12_000);
  });

  test("copying to the spare records fetches from both stores", async () => {
    const copier = new RowCopier({ disk: stores[0].disk, local: { store: { view: { isDeleted: () => false } } } });
    const keys = numbers(100).map((index) => recordKey(bucketId(1), pathOf(4 * index + 1)).bytes);
    await copier.copy(stores[1].disk, keys);
    for (const { reads } of stores) expectPrefetched(reads, { bytesMax: 100 * 6000 });
  });

  test("a page of the change feed fetches the records of its files", async () => {
    const [{ disk, reads }, feed] = [stores[0], { bucket: 1, epoch: 1 }];
    const log = new ChangeLog({ disk, clock: cluster.clock, feedOf: () => feed });
    const writes = numbers(200).map((previous) => {
      const key = changeKey(feed, previous + 1);
      const row = { previous, path: pathOf(previous), version: 1, deleted: false, modifiedAtMs: 0 };
      return { table: log.table, key, value: encodeChange(key, row) };
    });
    await disk.commit(writes);
    expect((await log.page(feed, { prefix: "", after: 0, head: 200 })).entries).toHaveLength(200);
    expectPrefetched(reads, { bytesMax: 200 * 6000 });
  });

  test("a scrub fetches the sample from which it estimates its work", async () => {
    const { disk, reads } = stores[0];
    const ports = { disk, clock: cluster.clock, log: silentLog };
    const walks = [recordWalk({ ...ports, onDamage: noop })];
    const scrub = new Scrub({ ...ports, walks, jobs: new Jobs(ports), events: { notice: noop }, periodMs: 0 });
    await scrub.start({ bytesPerSecond: 0, restart: true });
    await scrub.pause();
    await scrub.close();
    expect(reads.counts.blocking).toBeLessThanOrEqual(blockingMax);
    expect(reads.counts.fetched).toBeGreaterThan(0);
  });

  test("a read that hangs fails at its deadline, and holds up no other", async () => {
    const [{ reads }] = stores;
    await client.get(pathOf(4));
    await client.get(pathOf(8));
    const { wait } = reads;
    let release: (() => void) | undefined;
    reads.wait = () => new Promise<void>((resolve) => (release = resolve));
    const hanging = client.get(pathOf(12)).catch((error: Error) => error.message);
    await waitUntil("the read hangs", () => release !== undefined);
    reads.wait = wait;
    expect((await client.get(pathOf(8))).content).toHaveLength(6000);
    await cluster.clock.sleep(61_000);
    release?.();
    expect(await hanging).toContain("waiting for this DataNode's disk");
  });
});
