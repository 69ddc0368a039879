import { afterEach, describe, expect, jest, test } from "@jest/globals";
import { partitionCount } from "@quorumfs/core";
import { placeKey } from "../../../src/store/chunks/chunk-rows.js";
import { MemoryContentFiles } from "../../support/memory-content-files.js";
import { bytesOf, keyOf, never, owner, range, TestStore, uploadId } from "./fixture.js";

const version = (counter: number) => ({ counter, node: 1, incarnation: 1 });
const afterEarlierRelease = { runs: { incarnation: 4, summarizedSince: 4 } };

let node: TestStore;

afterEach(() => node?.store.close());

/** Eight chunks in subdirectories of their own: five kept, two retired, and one leased. */
async function fill(): Promise<void> {
  node = await TestStore.open();
  for (let index = 0; index < 7; index += 1) await node.put(keyOf(1, index), bytesOf(index, 100 + index));
  await node.put(keyOf(2, 0), bytesOf(9, 1000));
  await node.store.keep(owner, version(1), [range(1, 0, 7)]);
  await node.store.keep(owner, version(2), [range(1, 0, 5)]);
}

/** A start that compares only the two newest subdirectories. @returns whether it listed all files */
async function restart(options = {}): Promise<boolean> {
  const { files, clock, disk, store } = node;
  await store.close();
  const list = jest.spyOn(options.files ?? files, "list").mockClear();
  node = await TestStore.open({ disk: disk.crash(), files, clock, newestFilesMin: 2, ...options });
  return list.mock.calls.length > 0;
}

function summary() {
  const { digests } = node.store;
  const groups = Array.from({ length: partitionCount }, (_, group) => group).filter((group) => digests.countOf(group));
  const hex = (group: number) => Buffer.concat([digests.digestOf(group), digests.subRangesOf(group)]).toString("hex");
  return { usage: node.store.usage(), digests: groups.map((group) => [group, digests.countOf(group), hex(group)]) };
}

async function compareSubdirectories(count = Infinity): Promise<void> {
  for (let done = 0; done < count && node.store.subdirectoriesLeft > 0; done += 1) {
    let isDone = false;
    void node.store.compareSubdirectory(never).then(() => (isDone = true));
    while (!isDone) await node.clock.advance(1000);
  }
}

describe("a start", () => {
  test("loads the totals and digests that counting would give", async () => {
    await fill();
    const before = summary();
    expect(before.usage).toEqual({ chunks: 8, bytes: 1721, reclaimableBytes: 211, uploadingBytes: 1000 });
    expect([await restart(), summary()]).toEqual([false, before]);
    expect([await restart(afterEarlierRelease), summary()]).toEqual([true, before]);
  });

  test.each(["intact", "damaged", "lost"])(
    "knows each bucket's space if the row of its counters is %s",
    async (state) => {
      await fill();
      const before = await node.store.space();
      expect(before.get(owner.bucket)).toMatchObject({ copyBytes: 510, waitingBytes: 2 * 4096 });
      const table = node.disk.table("chunk-summary");
      const { key, value } = table.rows.at(-1);
      const changed = { intact: value, damaged: Buffer.from(value).fill(7, 8, 9), lost: undefined }[state];
      await node.disk.commit([{ table, key, value: changed }]);
      expect([await restart(), await node.store.space()]).toEqual([state !== "intact", before]);
      await node.store.saveSummary();
      expect([await restart(), await node.store.space()]).toEqual([false, before]);
    },
  );

  test("counts only once after an earlier release", async () => {
    await fill();
    await restart(afterEarlierRelease);
    await node.store.saveSummary();
    expect(await restart({ runs: { incarnation: 6, summarizedSince: 4 } })).toBe(false);
  });

  test.each([0, 1])("counts if row %i of the summary is damaged", async (at) => {
    await fill();
    const before = summary();
    const table = node.disk.table("chunk-summary");
    const { key, value } = table.rows[at];
    await node.disk.commit([{ table, key, value: Buffer.from(value).fill(7, 8, 9) }]);
    expect([await restart(), summary()]).toEqual([true, before]);
    await node.store.saveSummary();
    expect([await restart(), summary()]).toEqual([false, before]);
  });

  test("counts after a damaged row has been found", async () => {
    await fill();
    const table = node.disk.table("chunks");
    await node.disk.commit([{ table, key: table.rows[0].key, value: Buffer.from("damaged") }]);
    expect(await node.store.verify(keyOf(1, 0))).toBe("damaged");
    expect(await restart()).toBe(true);
  });

  test.each([0, 3, 7])("finds that subdirectory %i is missing, and does so again until it is repaired", async (at) => {
    await fill();
    const place = node.files.places[at];
    await node.files.remove([place]);
    expect([await restart(), node.store.lostChunks]).toEqual([true, 1]);
    await node.store.saveSummary();
    node.files.replace(`${place.slice(0, 7)}ab`, Buffer.of(1));
    expect([await restart(), node.store.lostChunks]).toEqual([true, 1]);
  });

  test("finds that the newest subdirectory is older than the records", async () => {
    await fill();
    const names = await node.files.shelves.names();
    await node.files.remove(node.files.places.slice(-1));
    node.files.shelves.names = async () => names;
    expect([await restart(), node.store.lostChunks]).toEqual([true, 1]);
  });

  test("finds that all files are missing", async () => {
    await fill();
    expect([await restart({ files: new MemoryContentFiles() }), node.store.lostChunks]).toEqual([true, 8]);
  });

  test.each([
    ["a crash has left", false, 0, {}],
    ["is newer than the records", true, 1, { opened: { storeId: new Uint8Array(16), commits: 0 } }],
    ["another store has written", true, 1, { opened: { storeId: uploadId(7), commits: 1000 } }],
  ])("with a file that %s lists all files: %s", async (_, listsAll, files, options) => {
    await fill();
    const disk = node.disk.crash();
    const opened = { storeId: new Uint8Array(16), commits: node.disk.commits };
    await node.put(keyOf(3, 0), bytesOf(3, 10));
    expect(await restart({ disk, opened, ...options })).toBe(listsAll);
    await node.store.quarantine.ready();
    expect([node.store.quarantine.isEmpty, node.store.quarantine.usage.files]).toEqual([false, files]);
    await node.store.saveSummary();
    expect(await restart()).toBe(false);
    await node.store.quarantine.ready();
    expect([node.store.quarantine.isEmpty, node.store.quarantine.usage.files]).toEqual([false, files]);
  });

  test("sets no file aside because the row of its place is lost", async () => {
    await fill();
    const table = node.disk.table("chunk-places");
    await node.disk.commit(node.files.places.map((place) => ({ table, key: placeKey(place), value: undefined })));
    await restart();
    await compareSubdirectories();
    expect(node.store.quarantine.isEmpty).toBe(true);
  });
});

describe("the check of all files", () => {
  async function check(count = Infinity): Promise<string[]> {
    const paths: string[] = [];
    for await (const { path } of node.store.ownerRound.owners(never)) if (paths.push(path) === count) break;
    return paths;
  }

  test("continues after a restart, and is finished before the next begins", async () => {
    node = await TestStore.open();
    const paths = Array.from({ length: 70 }, (_, index) => String(100 + index));
    await Promise.all(paths.map((path) => node.put(keyOf(1, 0, { ...owner, path }), bytesOf(1, 10))));
    await node.store.ownerRound.owe();
    await restart();
    await check(66);
    await restart();
    await node.store.ownerRound.owe();
    await restart();
    expect(await check()).toEqual([...paths.slice(64), ...paths]);
    await restart();
    expect(node.store.ownerRound.isOwed).toBe(false);
  });
});

describe("the older subdirectories", () => {
  /** Replaces the file of a subdirectory by one without a row. */
  async function swapFile(at: number): Promise<void> {
    const place = node.files.places[at];
    await node.files.remove([place]);
    node.files.replace(`${place.slice(0, 7)}ab`, Buffer.of(1));
  }

  test("are compared while the node serves", async () => {
    await fill();
    await swapFile(0);
    expect([await restart(), node.store.subdirectoriesLeft, node.store.lostChunks]).toEqual([false, 6, 0]);
    await compareSubdirectories();
    expect([node.store.has(keyOf(1, 0)), node.store.lostChunks]).toEqual([false, 1]);
    expect(node.store.quarantine.usage.files).toBe(1);
    expect(await restart()).toBe(true);
  });

  test("are all reached, although the node keeps restarting", async () => {
    await fill();
    await swapFile(0);
    for (let starts = 0; starts < 3; starts += 1) {
      expect([await restart(), node.store.subdirectoriesLeft]).toEqual([false, 6]);
      await compareSubdirectories(2);
    }
    expect(node.store.lostChunks).toBe(1);
  });

  test("show no difference for a file that is being deleted", async () => {
    await fill();
    const place = `${node.files.places[5].slice(0, 7)}ab`;
    node.files.replace(place, Buffer.of(1));
    await restart();
    node.clock.after(2000, () => void node.files.remove([place]));
    await compareSubdirectories(1);
    expect(node.store.quarantine.isEmpty).toBe(true);
  });
});
