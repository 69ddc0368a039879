import { afterEach, describe, expect, test } from "@jest/globals";
import { entryPath, firstLayout, nodeId, partitionOf, preservedId, silentLog, twinBucketId } from "@quorumfs/core";
import { MemoryDisk, settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { isSoak } from "@quorumfs/test-support/suite";
import { Jobs } from "../../../src/jobs/jobs.js";
import type { LocalReplica } from "../../../src/vote/replica/local-replica.js";
import { Digests } from "../../../src/maintain/resync/digests.js";
import type { WindowRequest } from "../../../src/store/records/window.js";
import {
  accept,
  ask,
  ballot,
  context,
  files,
  openReplica,
  prepare,
  tombstoneOf,
  valueOf,
} from "../../vote/replica/fixture.js";

/** Fewer than in a real cluster, because these tests compare the digests of all of them again and again. */
const partitionCount = 64;

const counting: Jobs[] = [];

afterEach(async () => {
  for (const jobs of counting.splice(0)) await jobs.close();
});

/** A replica with digests that are not counted yet. */
class Subject {
  readonly clock = new VirtualClock();
  readonly digests: Digests;
  readonly replica: LocalReplica;
  busy = false;

  readonly disk: MemoryDisk;
  readonly #partitions: number;

  /** @param run the incarnation. The default does not follow any earlier run, so stored digests are ignored */
  constructor(disk: MemoryDisk = new MemoryDisk(), partitions = partitionCount, run = 1000) {
    this.disk = disk;
    this.#partitions = partitions;
    const jobs = new Jobs({ clock: this.clock, log: silentLog, isBusy: () => this.busy });
    this.digests = new Digests({
      disk,
      run,
      clock: this.clock,
      log: silentLog,
      jobs,
      partitions: () => partitions,
      stepRecords: 8,
      rowsMax: 3,
    });
    const layout = firstLayout(
      [1, 2, 3].map((id) => ({ id: nodeId(id), zone: "", weight: 1 })),
      3,
      partitions,
    );
    this.replica = openReplica(this.digests.disk, {
      changes: this.digests,
      context: {
        ...context,
        layout: () => layout,
        bucket: (id) => context.bucket(id === twinBucketId(files) ? files : id),
      },
    }).replica;
    counting.push(jobs);
  }

  count(): void {
    this.digests.start(() => this.replica.unsyncedFiles());
  }

  async counted(): Promise<this> {
    this.count();
    while (!this.digests.isReady) await settle();
    return this;
  }

  /** The digests from a fresh count of the current records. */
  async fresh(): Promise<readonly string[]> {
    return all((await new Subject(this.disk, this.#partitions).counted()).digests, this.#partitions);
  }
}

function all(digests: Digests, partitions = partitionCount): readonly string[] {
  return Array.from({ length: partitions }, (_, partition) =>
    Buffer.from(digests.subRangesOf(partition) ?? []).toString("hex"),
  );
}

/** A state query that can be answered without reading records. */
const wholeBucket: WindowRequest = {
  bucket: files,
  prefix: "",
  after: "",
  until: "",
  limit: 10_000,
  parts: Uint8Array.from({ length: partitionCount }, (_, partition) => partition % 3),
  sizeMin: 0,
  sizeMax: Infinity,
};

const seeds = Array.from({ length: isSoak ? 20 : 2 }, (_, seed) => seed + 1);

/** A seeded random number generator. */
function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

/** Starts a random write without awaiting it. Uses few files, so that writes collide. */
function change(replica: LocalReplica, pick: (below: number) => number, counter: number): void {
  const path = `file-${pick(300)}`;
  const kind = pick(4);
  if (kind === 0) void ask(replica, path, accept(counter, tombstoneOf(counter)));
  else if (kind === 1) void ask(replica, path, { kind: "erase", ballot: replica.acceptedOf(files, path) ?? ballot(1) });
  else if (kind === 2) void ask(replica, path, prepare(counter));
  else void ask(replica, path, accept(counter, valueOf(counter, pick(2) === 0 ? "small" : "large".repeat(1000))));
}

describe("the digests", () => {
  test.each(seeds)(
    "match the records despite writes, erasures and a slow disk during a rebuild: seed %d",
    async (seed) => {
      const pick = numbers(seed);
      const subject = new Subject();
      let counter = 2;
      for (; counter < 300; counter += 1) change(subject.replica, pick, counter);
      await settle();
      subject.count();
      while (!subject.digests.isReady) {
        if (pick(3) === 0) subject.disk.hold();
        for (let left = pick(80); left > 0; left -= 1) change(subject.replica, pick, (counter += 1));
        await new Promise<void>((resolve) => setImmediate(resolve));
        if (pick(2) === 0) subject.disk.release(1 + pick(3));
      }
      for (let left = 50; left > 0; left -= 1) change(subject.replica, pick, (counter += 1));
      subject.disk.release();
      await settle();
      expect(all(subject.digests)).toEqual(await subject.fresh());
      const found = await subject.replica.scans.window(wholeBucket);
      expect(found.tallies.length).toBeGreaterThan(0);
      expect(subject.digests.talliesOf(wholeBucket)).toEqual(found.tallies);
    },
  );

  test("are unknown until the first rebuild, which yields to clients but still finishes", async () => {
    const subject = new Subject();
    for (let index = 0; index < 100; index += 1) void ask(subject.replica, `old-${index}`, accept(1));
    await settle();
    subject.busy = true;
    subject.count();
    expect(subject.digests.digestOf(0)).toBeUndefined();
    while (!subject.digests.isReady) await subject.clock.advance(10);
    expect(all(subject.digests)).toEqual(await subject.fresh());
  });

  test("are rebuilt a minute after a damaged record is found", async () => {
    const subject = await new Subject().counted();
    await ask(subject.replica, "a", accept(1));
    await ask(subject.replica, "b", accept(1));
    const records = subject.disk.table("records");
    for (const { key } of records.rows.slice(0, 1)) records.put(key, Buffer.from("damaged"));
    const reopened = await new Subject(subject.disk).counted();
    expect(await ask(reopened.replica, "a", { kind: "read", withContent: false })).toEqual({ kind: "corrupt" });
    await ask(reopened.replica, "a", accept(100, valueOf(100)));
    expect(reopened.digests.talliesOf(wholeBucket)).toBeUndefined();
    await reopened.clock.advance(60_000);
    await settle();
    expect(reopened.digests.talliesOf(wholeBucket)).toBeDefined();
    expect(all(reopened.digests)).toEqual(await reopened.fresh());
  });

  test.each([1, 7, 64, 1023])(
    "are computed and updated per partition in a layout of %d partitions",
    async (partitions) => {
      const subject = await new Subject(new MemoryDisk(), partitions).counted();
      const paths = Array.from({ length: 40 }, (_, index) => `file-${index}`);
      for (const path of paths) await ask(subject.replica, path, accept(1));
      expect(all(subject.digests, partitions)).toEqual(await subject.fresh());
      const [nothing] = all((await new Subject().counted()).digests);
      const filled = all(subject.digests, partitions).flatMap((digest, partition) =>
        digest === nothing ? [] : [partition],
      );
      const expected = new Set(paths.map((path) => Number(partitionOf(files, path, partitions))));
      expect(new Set(filled)).toEqual(expected);
    },
  );

  test("are empty for a dropped partition", async () => {
    const subject = await new Subject().counted();
    await ask(subject.replica, "a", accept(1));
    const before = all(subject.digests);
    subject.digests.emptied(new Set(Array.from({ length: partitionCount }, (_, partition) => partition)));
    expect(all(subject.digests)).not.toEqual(before);
    expect(new Set(all(subject.digests)).size).toBe(1);
  });
});

describe("stored digests", () => {
  test.each(seeds)("are loaded after repeated crashes at random moments: seed %d", async (seed) => {
    const pick = numbers(seed);
    let counter = 2;
    let subject = await new Subject(new MemoryDisk(), partitionCount, 1).counted();
    for (let run = 2; run < 6; run += 1) {
      for (let turn = pick(40); turn >= 0; turn -= 1) {
        if (pick(3) === 0) subject.disk.hold();
        for (let left = pick(40); left > 0; left -= 1) change(subject.replica, pick, (counter += 1));
        await new Promise<void>((resolve) => setImmediate(resolve));
        if (pick(2) === 0) subject.disk.release(1 + pick(3));
        // A count that is running at the crash must not affect the result.
        if (pick(20) === 0) await subject.clock.advance(60_000);
      }
      subject = new Subject(subject.disk.crash(), partitionCount, run);
      expect(subject.digests.isReady).toBe(true);
      const found = all(subject.digests);
      const { digests: counted } = await new Subject(subject.disk.crash()).counted();
      expect(found).toEqual(all(counted));
      expect(subject.digests.talliesOf(wholeBucket)).toEqual(counted.talliesOf(wholeBucket));
      subject.count();
    }
  });

  test.each(seeds)("that were still being counted go on after a crash or a stop: seed %d", async (seed) => {
    const pick = numbers(seed);
    let subject = new Subject(new MemoryDisk(), partitionCount, 1);
    let counter = 2;
    for (; counter < 600; counter += 1) change(subject.replica, pick, counter);
    await settle();
    // No run lives long enough to scan a third of the records.
    for (let run = 2; !subject.digests.isReady; run += 1) {
      expect(run).toBeLessThan(20);
      change(subject.replica, pick, (counter += 1));
      subject.count();
      for (let turn = 0; turn < 7; turn += 1) {
        if (turn === 3) subject.clock.advanceSync(60_000);
        for (let left = pick(30); left > 0; left -= 1) change(subject.replica, pick, (counter += 1));
        await new Promise<void>((resolve) => setImmediate(resolve));
      }
      if (pick(2) === 0)
        await counting
          .at(-1)
          ?.close()
          .then(() => subject.replica.settled());
      subject = new Subject(subject.disk.crash(), partitionCount, run);
    }
    const { digests: counted } = await new Subject(subject.disk.crash()).counted();
    expect(all(subject.digests)).toEqual(all(counted));
    expect(subject.digests.talliesOf(wholeBucket)).toEqual(counted.talliesOf(wholeBucket));
  });

  test.each([
    ["an older release, which stores no digests, ran in between", 3],
    ["the incarnation has not increased", 1],
  ])("are not loaded if %s", async (_name, run) => {
    const before = await new Subject(new MemoryDisk(), partitionCount, 1).counted();
    await ask(before.replica, "a", accept(1));
    expect(new Subject(before.disk.crash(), partitionCount, run).digests.isReady).toBe(false);
    expect(new Subject(before.disk.crash(), partitionCount, 2).digests.isReady).toBe(true);
  });

  test("keep older versions and preserved files apart, in checkpoints, in the log and in a count", async () => {
    const subject = await new Subject(new MemoryDisk(), partitionCount, 1).counted();
    for (let counter = 2; counter < 62; counter += 1) {
      const path = entryPath("a", counter % 3 === 0 ? counter : preservedId({ from: 0, to: counter }));
      await ask(subject.replica, path, accept(counter, valueOf(counter, "small")), { bucket: twinBucketId(files) });
    }
    const loaded = new Subject(subject.disk.crash(), partitionCount, 2);
    for (const { digests } of [subject, loaded, await new Subject(subject.disk.crash()).counted()]) {
      expect(digests.fileBytesOf(files)).toMatchObject({ versions: { inline: 100 }, snapshots: { inline: 200 } });
    }
  });

  test("are loaded after a start that has failed", async () => {
    const { disk, clock } = await new Subject(new MemoryDisk(), partitionCount, 1).counted();
    await settle();
    const options = { disk: disk.crash(), clock, log: silentLog, jobs: new Jobs({ clock, log: silentLog }) };
    expect(new Digests({ ...options, run: 3, summarizedSince: 1 }).isReady).toBe(true);
  });

  test("are not loaded if a damaged record was found and they have not been rebuilt since", async () => {
    const before = await new Subject(new MemoryDisk(), partitionCount, 1).counted();
    before.digests.invalidated();
    await ask(before.replica, "a", accept(1));
    expect(new Subject(before.disk.crash(), partitionCount, 2).digests.isReady).toBe(false);
    await before.clock.advance(60_000);
    await settle();
    expect(new Subject(before.disk.crash(), partitionCount, 2).digests.isReady).toBe(true);
  });

  test("leave out dropped partitions", async () => {
    const before = await new Subject(new MemoryDisk(), partitionCount, 1).counted();
    await ask(before.replica, "a", accept(1));
    before.digests.emptied(new Set(Array.from({ length: partitionCount }, (_, partition) => partition)));
    const after = new Subject(before.disk.crash(), partitionCount, 2);
    expect(after.digests.isReady).toBe(true);
    expect(new Set(all(after.digests)).size).toBe(1);
  });

  test("are rebuilt soon after the start, in case the disk silently lost records", async () => {
    const before = await new Subject(new MemoryDisk(), partitionCount, 1).counted();
    await ask(before.replica, "a", accept(1));
    const after = new Subject(before.disk.crash(), partitionCount, 2);
    after.count();
    const records = after.disk.table("records");
    for (const { key } of records.rows) records.put(key, undefined);
    await after.clock.advance(5000);
    await settle();
    expect(new Set(all(after.digests)).size).toBe(1);
  });
});
