import { afterEach, describe, expect, test } from "@jest/globals";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import type { ChunkWrite } from "../../../src/store/chunks/chunk.js";
import { MemoryContentFiles } from "../../support/memory-content-files.js";
import { bytesOf, contentOf, keyOf, never, owner, range, TestStore } from "./fixture.js";

const open: TestStore[] = [];
const mib = 1024 * 1024;

async function start(options: Parameters<typeof TestStore.open>[0] = {}): Promise<TestStore> {
  const store = await TestStore.open(options);
  open.push(store);
  return store;
}

afterEach(async () => {
  for (const { store } of open.splice(0)) await store.close();
});

function zeros(length: number): Uint8Array {
  return new Uint8Array(length);
}

const version = (counter: number) => ({ counter, node: 1, incarnation: 1 });

async function begin(node: TestStore, index: number, size: number): Promise<ChunkWrite> {
  const write = await node.store.begin(keyOf(1, index), contentOf(zeros(size)), never, { fromClient: true });
  if (write === "held") throw new Error("held");
  return write;
}

describe("a nearly full disk", () => {
  test("refuses new chunks below 5 % free, still serves reads, and reuses freed space", async () => {
    const node = await start({ files: new MemoryContentFiles({ totalBytes: 10 * mib }), retireAfterMs: 0 });
    let index = 0;
    const refused = async (): Promise<void> => {
      for (; index < 100; index += 1) {
        const write = await begin(node, index, mib / 2);
        await write.write(zeros(mib / 2));
        await write.commit();
        await node.clock.advance(200);
      }
    };
    await expect(refused()).rejects.toMatchObject({ code: "resource_exhausted" });
    // The next chunk might be 4 MiB, and `isFull` must agree with the refusal.
    expect([index, node.store.room.isFull, node.store.room.refusals]).toEqual([11, true, 1]);
    expect(node.files.space().freeBytes).toBeGreaterThan(0.05 * 10 * mib);
    expect((await node.bytes(keyOf(1, 3))).equals(zeros(mib / 2))).toBe(true);
    await node.store.keep(owner, version(1), [range(1, 0, 11)]);
    await node.store.keep(owner, version(2), []);
    await node.clock.advance(2000);
    expect(node.store.room.isFull).toBe(false);
    expect(await node.put(keyOf(2, 0), zeros(mib / 2))).toBe("stored");
  });

  test("counts reserved space as used until it is released", async () => {
    const node = await start({ files: new MemoryContentFiles({ totalBytes: 10 * mib }) });
    const first = await begin(node, 0, 4 * mib);
    const second = await begin(node, 1, 4 * mib);
    const waiting = begin(node, 2, 2 * mib);
    const refusal = expect(waiting).rejects.toMatchObject({ message: expect.stringContaining("too slowly") });
    await node.clock.advance(16_000);
    await refusal;
    await second.discard();
    const third = await begin(node, 2, 2 * mib);
    await Promise.all([first.discard(), third.discard()]);
    expect(node.store.incomingBytes).toBe(0);
    await (await begin(node, 3, 4 * mib)).discard();
  });

  test("isFull reports a full disk, and clears when space is freed", async () => {
    const files = new MemoryContentFiles({ totalBytes: 10 * mib });
    const node = await start({ files });
    expect(node.store.room.isFull).toBe(false);
    const stranger = files.create("f");
    await stranger.write(zeros(9.8 * mib));
    await node.clock.advance(200);
    expect(node.store.room.isFull).toBe(true);
    await stranger.discard();
    await node.clock.advance(200);
    expect(node.store.room.isFull).toBe(false);
  });

  test.each([
    ["count as room, but not for chunks", { freeMib: 4, reusableMib: 30, totalMib: 100 }, false],
    ["do not count if they are few", { freeMib: 8.5, reusableMib: 1, totalMib: 100 }, true],
    ["do not count if the file could not grow any more", { freeMib: 2, reusableMib: 30, totalMib: 100 }, true],
    ["do not count if they are on another volume", { freeMib: 4, reusableMib: 30, totalMib: 50 }, true],
  ])("free pages of the store %s", async (_what, { freeMib, reusableMib, totalMib }, isFull) => {
    const [disk, files] = [new MemoryDisk(), new MemoryContentFiles()];
    const freeBytes = freeMib * mib;
    disk.space = () => ({ freeBytes, totalBytes: totalMib * mib, reusableBytes: reusableMib * mib });
    files.space = () => ({ freeBytes, totalBytes: 100 * mib });
    const node = await start({ disk, files });
    expect(node.store.room.isFull).toBe(isFull);
    await expect(begin(node, 0, mib)).rejects.toMatchObject({ code: "resource_exhausted" });
  });

  test("ENOSPC in the middle of a chunk fails the write and leaves nothing behind, and the node keeps running", async () => {
    const files = new MemoryContentFiles({ totalBytes: 10 * mib });
    const node = await start({ files, fullBelow: 0 });
    const write = await begin(node, 0, 4 * mib);
    await write.write(zeros(mib));
    const stranger = files.create("f");
    await stranger.write(zeros(8.5 * mib));
    await expect(write.write(zeros(mib))).rejects.toMatchObject({ code: "resource_exhausted" });
    await write.discard();
    await stranger.discard();
    expect(node.failures).toEqual([]);
    expect(node.store.incomingBytes).toBe(0);
    expect(await node.put(keyOf(1, 0), zeros(4 * mib))).toBe("stored");
  });

  test("a damaged chunk is repaired even when the disk is nearly full", async () => {
    const files = new MemoryContentFiles({ totalBytes: 10 * mib });
    const node = await start({ files });
    await node.put(keyOf(1, 0), bytesOf(0, 1000));
    files.replace(files.places[0] ?? "", zeros(1100));
    await files.create("f").write(zeros(9.8 * mib));
    await node.clock.advance(200);
    expect(await node.store.verify(keyOf(1, 0))).toBe("damaged");
    const write = await node.store.replace(keyOf(1, 0), contentOf(bytesOf(0, 1000)), never);
    await write.write(bytesOf(0, 1000));
    await write.commit();
    expect(await node.store.verify(keyOf(1, 0))).toBe("intact");
  });
});

describe("buffer space", () => {
  test("at most 32 MiB are incoming at once; other writers wait until a chunk has arrived", async () => {
    const node = await start();
    const writes = await Promise.all(Array.from({ length: 8 }, (_, index) => begin(node, index, 4 * mib)));
    expect(node.store.incomingBytes).toBe(32 * mib);
    let ninth: ChunkWrite | undefined;
    const waiting = begin(node, 8, 1000).then((write) => (ninth = write));
    await settle();
    expect(ninth).toBeUndefined();
    expect(node.store.waitingWrites).toBe(1);
    const [first] = writes;
    await first?.write(zeros(4 * mib));
    await first?.commit();
    await (await waiting).discard();
    for (const write of writes.slice(1)) await write.discard();
    expect([node.store.incomingBytes, node.store.waitingWrites]).toEqual([0, 0]);
  });

  test("a short chunk counts as at least one block", async () => {
    const node = await start();
    const writes = await Promise.all(Array.from({ length: 512 }, (_, index) => begin(node, index, 1)));
    expect(node.store.incomingBytes).toBe(32 * mib);
    for (const write of writes) await write.discard();
  });
});
