import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, jest, test } from "@jest/globals";
import { type ContentFiles, type Disk, QuorumError, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { openContentFiles, openLmdbDisk } from "@quorumfs/storage";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { cachedBytes, testCache } from "@quorumfs/test-support/page-cache";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { waitUntil } from "@quorumfs/test-support/wait-until";
import { ChunkStore } from "../../../src/store/chunks/chunk-store.js";
import { bytesOf, contentOf, keyOf, never, owner, range } from "./fixture.js";

const clock = new VirtualClock();
let directory = "";
let opened: { readonly disk: Disk; readonly files: ContentFiles; readonly store: ChunkStore } | undefined;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorumfs-chunk-store-"));
});

afterEach(async () => {
  await close();
  rmSync(directory, { recursive: true, force: true });
});

async function close(): Promise<void> {
  await opened?.store.close();
  await Promise.all([opened?.disk.close(), opened?.files.close()]);
  opened = undefined;
}

async function open(keys?: ReturnType<typeof testKeys>): Promise<ChunkStore> {
  await close();
  const disk = openLmdbDisk({ directory: join(directory, "records"), keys });
  const files = openContentFiles({ directory: join(directory, "chunks"), keys });
  const store = await ChunkStore.open({
    runs: { incarnation: 1, summarizedSince: 1 },
    opened: { storeId: new Uint8Array(16), commits: disk.commits },
    disk,
    files,
    clock,
    random: systemRandom(),
    log: silentLog,
    belongsHere: () => true,
    leaseMs: 3_600_000,
    retireAfterMs: 1000,
    fullBelow: 0,
    onDiskFailure: (error) => {
      throw error;
    },
  });
  opened = { disk, files, store };
  return store;
}

function filesOnDisk(): readonly string[] {
  const names = readdirSync(join(directory, "chunks"), { recursive: true, encoding: "utf8" });
  return names.filter((name) => /^\d+[/\\][0-9a-f]+$/.test(name));
}

async function put(store: ChunkStore, upload: number, index: number, bytes: Uint8Array): Promise<void> {
  const write = await store.begin(keyOf(upload, index), contentOf(bytes), never);
  if (write === "held") return;
  for (let at = 0; at < bytes.length; at += 50_000) await write.write(bytes.subarray(at, at + 50_000));
  await write.commit();
}

test("an encrypted store that has lost its records adopts its copies and shards", async () => {
  const bytes = bytesOf(1, 65_536);
  const shardKey = { ...keyOf(2, 0), shard: { data: 2, parity: 1, number: 2 } };
  const shardContent = { ...contentOf(bytes), whole: { size: 2 * bytes.length, blocks: [1, 2] } };
  const first = await open(testKeys());
  await put(first, 1, 0, bytes);
  const write = await first.begin(shardKey, shardContent, never);
  await write.write(bytes);
  await write.commit();
  const files = filesOnDisk();
  await close();
  rmSync(join(directory, "records"), { recursive: true });

  const second = await open(testKeys());
  const { value: found } = await second.quarantine.inspect(10, never).next();
  expect(found.map(({ piece }) => piece.content.size)).toEqual([bytes.length, bytes.length]);
  expect(await second.begin(keyOf(1, 0), contentOf(bytes), never)).toBe("held");
  expect(await second.begin(shardKey, shardContent, never)).toBe("held");
  expect(filesOnDisk()).toEqual(files);
});

test("a file without a row is synced before it counts as a copy", async () => {
  const bytes = bytesOf(1, 1000);
  await put(await open(), 1, 0, bytes);
  await close();
  rmSync(join(directory, "records"), { recursive: true });
  const store = await open();
  const sync = jest.spyOn(opened.files, "sync");
  sync.mockRejectedValueOnce(new QuorumError({ code: "resource_exhausted", message: "too many open files" }));
  await expect(store.begin(keyOf(1, 0), contentOf(bytes), never)).rejects.toThrow("too many open files");
  expect(store.has(keyOf(1, 0))).toBe(false);
  expect(await store.begin(keyOf(1, 0), contentOf(bytes), never)).toBe("held");
  expect(sync).toHaveBeenLastCalledWith(filesOnDisk()[0]);
});

test("chunks on a real disk survive a restart, and are deleted when overwritten", async () => {
  const first = await open();
  const sizes = Array.from({ length: 60 }, (_, index) => 1 + index * 5000);
  await Promise.all(sizes.map((size, index) => put(first, 1, index, bytesOf(index, size))));
  expect(filesOnDisk()).toHaveLength(60);
  const usage = first.usage();

  const second = await open();
  expect(second.usage()).toEqual(usage);
  for (const [index, size] of sizes.entries()) {
    const fragments: Uint8Array[] = [];
    for await (const { data } of second.read(keyOf(1, index), { offset: 0, length: 0 })) fragments.push(data);
    expect(Buffer.concat(fragments).equals(bytesOf(index, size))).toBe(true);
  }
  await second.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [range(1, 0, 60)]);
  await put(second, 2, 0, bytesOf(99, 100));
  await second.keep(owner, { counter: 2, node: 1, incarnation: 1 }, [range(2, 0, 1)]);
  // The deletion waits for a timer, and then for the real disk.
  await waitUntil("the old version is deleted", async () => {
    await clock.advance(60_000);
    return second.usage().chunks === 1 && filesOnDisk().length === 1;
  });

  const third = await open();
  expect(third.usage()).toEqual({ chunks: 1, bytes: 100, reclaimableBytes: 0, uploadingBytes: 0 });
  expect(await third.verify(keyOf(2, 0))).toBe("intact");
});

test("a file without a row stays in quarantine until it is destroyed", async () => {
  await open();
  const draft = opened?.files.create("ab12");
  await draft?.write(bytesOf(1, 1000));
  const place = await draft?.publish();
  expect(filesOnDisk()).toHaveLength(1);
  const store = await open();
  await put(store, 1, 0, bytesOf(1, 1000));
  expect(store.quarantine.usage.files).toBe(1);
  await store.quarantine.destroy([place]);
  expect(filesOnDisk()).toHaveLength(1);
  expect(await store.verify(keyOf(1, 0))).toBe("intact");
});

testCache("a chunk enters the page cache with its second bulk read, and not with the first or a scrub", async () => {
  const mebi = 2 ** 20;
  const bytes = bytesOf(1, 3 * mebi + 1000);
  const store = await open();
  await put(store, 1, 1, bytes);
  const cached = () => cachedBytes(join(directory, "chunks", filesOnDisk()[0] ?? ""));
  const read = async () => {
    const fragments: Uint8Array[] = [];
    for await (const { data } of store.read(keyOf(1, 1), { offset: 0, length: 0 }, mebi)) fragments.push(data);
    expect(fragments.map(({ length }) => length)).toEqual([mebi, mebi, mebi, 1000]);
    expect(Buffer.concat(fragments).equals(bytes)).toBe(true);
  };
  expect(await store.verify(keyOf(1, 1))).toBe("intact");
  await read();
  expect(cached()).toBeLessThan(mebi);
  await read();
  expect(cached()).toBeGreaterThan(2 * mebi);
});

testCache("a client's fresh chunk is read from the page cache, but scrubbed from the disk", async () => {
  const bytes = bytesOf(1, 2 ** 22);
  const store = await open();
  const write = await store.begin(keyOf(1, 1), contentOf(bytes), never, { fromClient: true });
  await write.write(bytes);
  await write.commit();
  const diskReadBytes = () => process.resourceUsage().fsRead * 512;
  const before = diskReadBytes();
  for await (const fragment of store.read(keyOf(1, 1), { offset: 0, length: 0 }, 2 ** 20)) fragment.release();
  expect(diskReadBytes() - before).toBeLessThan(bytes.length / 2);
  expect(await store.verify(keyOf(1, 1))).toBe("intact");
  expect(diskReadBytes() - before).toBeGreaterThanOrEqual(bytes.length);
});
