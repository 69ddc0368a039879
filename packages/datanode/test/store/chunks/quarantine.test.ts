import { afterEach, expect, test } from "@jest/globals";
import { PlaceSet } from "../../../src/store/chunks/quarantine/place-set.js";
import { bytesOf, contentOf, keyOf, owner, range, TestStore, uploadId } from "./fixture.js";

const key = keyOf(1, 0);
const bytes = bytesOf(1, 100_000);

let node: TestStore;

afterEach(() => node?.store.close());

/** Opens a new store on the chunk files of another. */
async function loseRecords(options = {}): Promise<string> {
  const old = await TestStore.open();
  await old.put(key, bytes);
  await old.store.close();
  node = await TestStore.open({ files: old.files, opened: { storeId: uploadId(7), commits: 0 }, ...options });
  return old.files.places[0];
}

test("opening commits nothing, so that a restored store does not look newer", async () => {
  await loseRecords();
  await node.clock.advance(11_000);
  expect(node.disk.commits).toBe(0);
});

test("a full disk adopts the chunk that another node sends, and an abort leaves it", async () => {
  const place = await loseRecords({ fullBelow: 1 });
  expect(node.store.room.isFull).toBe(true);
  expect(await node.put(key, bytes)).toBe("held");
  await node.store.abortUpload(owner, key.upload);
  expect(node.files.places).toEqual([place]);
  expect(node.store.quarantine.isEmpty).toBe(true);
});

test("a quarantined chunk counts as no copy, but a read finds it", async () => {
  await loseRecords();
  expect(await node.isHere(key)).toBe(false);
  expect((await node.bytes(key)).equals(bytes)).toBe(true);
});

test("a disk may have more files without a row than a Set can hold", () => {
  const hashes = new Float64Array(2 ** 24 + 1);
  for (let at = 0; at < hashes.length; at += 1) hashes[at] = at;
  expect(new PlaceSet(hashes).size).toBe(hashes.length);
});

test("a file with other content is not adopted", async () => {
  await loseRecords();
  expect(await node.put(key, bytesOf(2, bytes.length))).toBe("stored");
  expect(node.store.quarantine.usage.files).toBe(1);
});

test("a damaged file is not adopted", async () => {
  const place = await loseRecords();
  node.files.bytesAt(place)[70_000] ^= 1;
  expect(await node.store.adopt(key, contentOf(bytes))).toBe(false);
});

test("a file that has been adopted since a review is not deleted", async () => {
  const place = await loseRecords();
  await node.store.adopt(key, contentOf(bytes));
  await node.store.quarantine.destroy([place]);
  expect(await node.store.verify(key)).toBe("intact");
});

test("a chunk whose file is missing counts for no vote, from the start on", async () => {
  node = await TestStore.open();
  await node.put(key, bytes);
  await node.files.remove(node.files.places);
  node = await node.restart();
  expect(await node.store.stat(owner, [range(1, 0, 1)], { forVote: true })).toEqual([undefined]);
  expect(await node.put(key, bytes)).toBe("stored");
  expect(node.store.has(key)).toBe(true);
});

test.each([
  [true, 1],
  [false, 0],
])("with a vote = %s, the end of a lease on a file without a trace quarantines %i", async (forVote, files) => {
  node = await TestStore.open({ leaseMs: 1000 });
  const write = await node.store.begin(key, contentOf(bytes), new AbortController().signal, { fromClient: true });
  await write.write(bytes);
  await write.commit();
  await node.store.stat(owner, [range(1, 0, 1)], { forVote });
  await node.clock.advance(2000);
  await node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [], {
    afterIdentityRound: true,
    quarantines: true,
  });
  expect([node.store.has(key), node.store.quarantine.usage.files]).toEqual([false, files]);
});

test.each([
  [false, 1],
  [true, 0],
])("with pinned = %s, a listing that lacks a kept chunk quarantines %i", async (isPinned, files) => {
  node = await TestStore.open({ isPinned: () => isPinned });
  await node.put(key, bytes);
  const version = { counter: 1, node: 1, incarnation: 1 };
  await node.store.keep(owner, version, [range(1, 0, 1)]);
  await node.store.keep(owner, version, [], { quarantines: true });
  expect(node.store.quarantine.usage.files).toBe(files);
});
