import { afterEach, describe, expect, jest, test } from "@jest/globals";
import { blockBytes, bucketId } from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import { settle } from "@quorumfs/test-support/fakes";
import { chunkKeyBytes } from "../../../src/store/chunks/chunk-key.js";
import * as fc from "fast-check";
import { bytesOf, contentOf, keyOf, never, owner, range, TestStore } from "./fixture.js";

const open: TestStore[] = [];

async function start(options: Parameters<typeof TestStore.open>[0] = {}): Promise<TestStore> {
  const store = await TestStore.open(options);
  open.push(store);
  return store;
}

afterEach(async () => {
  for (const { store } of open.splice(0)) await store.close();
});

describe("store and read", () => {
  test.each([1, 100, blockBytes - 1, blockBytes, blockBytes + 1, 4 * blockBytes, 1_000_001, 4 * 1024 * 1024])(
    "a chunk of %i bytes is read back unchanged",
    async (size) => {
      const node = await start();
      const bytes = bytesOf(size, size);
      expect(await node.put(keyOf(1, 0), bytes)).toBe("stored");
      expect((await node.bytes(keyOf(1, 0))).equals(bytes)).toBe(true);
      expect(await node.store.stat(owner, [range(1, 0, 2)])).toEqual([contentOf(bytes), undefined]);
      expect(await node.store.verify(keyOf(1, 0))).toBe("intact");
      expect(node.store.usage()).toMatchObject({ chunks: 1, bytes: size, uploadingBytes: size, reclaimableBytes: 0 });
    },
  );

  test("the stored file is the same however the bytes are split into writes", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 300_000 }), fc.integer({ min: 1, max: 90_000 }), async (size, step) => {
        const node = await start();
        const bytes = bytesOf(size, size);
        await node.put(keyOf(1, 7), bytes, step);
        expect((await node.bytes(keyOf(1, 7))).equals(bytes)).toBe(true);
        expect(await node.store.verify(keyOf(1, 7))).toBe("intact");
      }),
      { numRuns: 25 },
    );
  });

  test("a range read returns the whole blocks that it overlaps, with their checksums", async () => {
    const size = 10 * blockBytes + 5;
    const node = await start();
    const bytes = bytesOf(1, size);
    await node.put(keyOf(1, 0), bytes);
    await fc.assert(
      fc.property(fc.nat(size - 1), fc.nat(size + 100), async (offset, length) => {
        const fragments = await node.fragments(keyOf(1, 0), offset, length);
        const end = length === 0 ? size : Math.min(size, offset + length);
        const first = offset - (offset % blockBytes);
        const last = Math.min(size, Math.ceil(end / blockBytes) * blockBytes);
        expect(Buffer.concat(fragments.map(({ data }) => data)).equals(bytes.subarray(first, last))).toBe(true);
        let at = first;
        for (const fragment of fragments) {
          expect(fragment.offset).toBe(at);
          expect(fragment.data.length).toBeLessThanOrEqual(4 * blockBytes);
          const blocks = Array.from({ length: Math.ceil(fragment.data.length / blockBytes) }, (_, block) =>
            crc32c(fragment.data.subarray(block * blockBytes, (block + 1) * blockBytes)),
          );
          expect(fragment.checksums).toEqual(blocks);
          at += fragment.data.length;
        }
      }),
      { numRuns: 60 },
    );
    await expect(node.fragments(keyOf(1, 0), size)).rejects.toMatchObject({ code: "invalid_argument" });
    await expect(node.fragments(keyOf(1, 1))).rejects.toMatchObject({ code: "not_found" });
  });

  test("chunks of different files, uploads and indices are different chunks", async () => {
    const node = await start();
    const keys = [keyOf(1, 0), keyOf(1, 1), keyOf(2, 0), keyOf(1, 0, { ...owner, path: "films/a.mkv2" })];
    keys.push(keyOf(1, 0, { bucket: bucketId(2), path: owner.path }), keyOf(1, 0xffff_ffff), keyOf(255, 0xffff_ffff));
    for (const [index, key] of keys.entries()) await node.put(key, bytesOf(index, 1000 + index));
    for (const [index, key] of keys.entries())
      expect((await node.bytes(key)).equals(bytesOf(index, 1000 + index))).toBe(true);
    expect(node.store.usage().chunks).toBe(keys.length);
    expect(await node.store.stat(owner, [range(1, 0xffff_ffff, 1)])).toMatchObject([{ size: 1005 }]);
  });

  test("a stored chunk is not sent again, and different bytes under its key are refused", async () => {
    const node = await start();
    await node.put(keyOf(1, 0), bytesOf(1, 5000));
    expect(await node.put(keyOf(1, 0), bytesOf(1, 5000))).toBe("held");
    await expect(node.put(keyOf(1, 0), bytesOf(2, 5000))).rejects.toMatchObject({ code: "invalid_argument" });
    expect((await node.bytes(keyOf(1, 0))).equals(bytesOf(1, 5000))).toBe(true);
  });

  test("two concurrent writes of the same chunk both succeed and leave one file", async () => {
    const node = await start();
    const bytes = bytesOf(1, 300_000);
    const both = await Promise.all([1, 2].map(() => node.store.begin(keyOf(1, 0), contentOf(bytes), never)));
    for (const write of both) if (write !== "held") await write.write(bytes);
    await Promise.all(both.map(async (write) => write !== "held" && (await write.commit())));
    expect(node.files.places).toHaveLength(1);
    expect((await node.bytes(keyOf(1, 0))).equals(bytes)).toBe(true);
    expect(node.store.usage()).toMatchObject({ chunks: 1, bytes: 300_000, uploadingBytes: 300_000 });
  });

  test.each([
    ["a wrong checksum", 5000, { checksum: 1 }, 5000, "corrupt"],
    ["too few bytes", 5000, {}, 4999, "corrupt"],
    ["too many bytes", 5000, {}, 5001, "invalid_argument"],
  ])("refuses a chunk, and leaves nothing behind, given %s", async (_, size, change, sent, code) => {
    const node = await start();
    const content = { ...contentOf(bytesOf(1, size)), ...change };
    const write = await node.store.begin(keyOf(1, 0), content, never);
    if (write === "held") throw new Error("held");
    const attempt = write.write(bytesOf(1, sent)).then(() => write.commit());
    await expect(attempt).rejects.toMatchObject({ code });
    await write.discard();
    expect(await node.isHere(keyOf(1, 0))).toBe(false);
    expect(node.files.places).toEqual([]);
    expect(node.store.incomingBytes).toBe(0);
    expect(node.failures).toEqual([]);
  });

  test("limits a chunk to between 1 byte and 4 MiB, and a stat to 65,536 chunks", async () => {
    const node = await start();
    for (const size of [0, 4 * 1024 * 1024 + 1]) {
      await expect(node.store.begin(keyOf(1, 0), { size, checksum: 0 }, never)).rejects.toMatchObject({
        code: "invalid_argument",
      });
    }
    await expect(node.store.stat(owner, [range(1, 0, 65_537)])).rejects.toMatchObject({ code: "invalid_argument" });
    expect(await node.store.stat(owner, [range(1, 0, 65_536)])).toHaveLength(65_536);
  });
});

describe("durability", () => {
  test("a write waits for both file and row; a file orphaned by a crash raises no alert", async () => {
    const node = await start();
    const write = await node.store.begin(keyOf(1, 0), contentOf(bytesOf(1, 1000)), never);
    if (write === "held") throw new Error("held");
    await write.write(bytesOf(1, 1000));
    node.disk.hold();
    let stored = false;
    const committed = write.commit().then(() => (stored = true));
    await settle();
    expect(stored).toBe(false);
    expect(node.files.places).toHaveLength(1);

    const crashed = node.disk.crash();
    const after = await start({ disk: crashed, files: node.files, clock: node.clock });
    expect(await after.isHere(keyOf(1, 0))).toBe(false);
    expect(await after.store.quarantine.filesOf(chunkKeyBytes(keyOf(1, 0)))).toMatchObject([{ isLeftover: true }]);
    expect(after.store.quarantine.usage.files).toBe(0);
    node.disk.release();
    await committed;
  });

  test("does not report a chunk before its row is durable", async () => {
    const node = await start();
    const write = await node.store.begin(keyOf(1, 0), contentOf(bytesOf(1, 1000)), never);
    if (write === "held") throw new Error("held");
    await write.write(bytesOf(1, 1000));
    node.disk.hold();
    const committed = write.commit();
    await settle();
    const answers: unknown[] = [];
    const asked = [
      node.store.stat(owner, [range(1, 0, 1)]).then((found) => answers.push(found)),
      node.store.stat(owner, [range(1, 0, 1)], { renew: true }).then(() => answers.push("renewed")),
      node.store.begin(keyOf(1, 0), contentOf(bytesOf(1, 1000)), never).then((held) => answers.push(held)),
    ];
    await settle();
    expect(answers).toEqual([]);
    node.disk.release();
    await Promise.all([committed, ...asked]);
    expect(answers).toContainEqual([contentOf(bytesOf(1, 1000))]);
    expect(answers).toContain("held");
  });

  test("stops reporting chunks once the disk has failed", async () => {
    const node = await start();
    await node.put(keyOf(1, 0), bytesOf(1, 1000));
    node.disk.fail("EIO");
    await expect(node.put(keyOf(1, 1), bytesOf(1, 1000))).rejects.toMatchObject({ code: "unavailable" });
    await expect(node.store.stat(owner, [range(1, 0, 2)])).rejects.toMatchObject({ code: "unavailable" });
  });

  test("keeps stored chunks across a restart, and quarantines only files without a row", async () => {
    const node = await start();
    for (let index = 0; index < 5; index += 1) await node.put(keyOf(1, index), bytesOf(index, 1000));
    const stray = node.files.create("abc");
    await stray.write(bytesOf(9, 10));
    await stray.publish();
    const usage = node.store.usage();
    const again = await node.restart(node.disk.crash());
    open.push(again);
    expect(again.store.usage()).toEqual(usage);
    await again.store.quarantine.ready();
    expect(again.store.quarantine.usage.files).toBe(1);
    for (let index = 0; index < 5; index += 1) expect(await again.store.verify(keyOf(1, index))).toBe("intact");
  });

  test("a failed fsync stops all acknowledgements and stops the process", async () => {
    const node = await start();
    await node.put(keyOf(1, 0), bytesOf(1, 1000));
    node.files.fail();
    await expect(node.put(keyOf(1, 1), bytesOf(2, 1000))).rejects.toMatchObject({ code: "unavailable" });
    expect(node.failures).toHaveLength(1);
    await expect(node.put(keyOf(1, 2), bytesOf(2, 1000))).rejects.toMatchObject({ code: "unavailable" });
    await expect(node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [])).rejects.toMatchObject({
      code: "unavailable",
    });
    expect(node.failures).toHaveLength(1);
    // Existing chunks are still readable.
    expect(await node.store.verify(keyOf(1, 0))).toBe("intact");
  });

  test("a failed row commit stops all acknowledgements and stops the process", async () => {
    const node = await start();
    node.disk.fail("EIO");
    await expect(node.put(keyOf(1, 0), bytesOf(1, 1000))).rejects.toMatchObject({ code: "unavailable" });
    expect(node.failures).toHaveLength(1);
    await expect(node.isHere(keyOf(1, 0))).rejects.toMatchObject({ code: "unavailable" });
  });

  test("close waits for commits in progress, and discards incomplete writes", async () => {
    const node = await start();
    const whole = await node.store.begin(keyOf(1, 0), contentOf(bytesOf(1, 1000)), never);
    const half = await node.store.begin(keyOf(1, 1), contentOf(bytesOf(2, 1000)), never);
    if (whole === "held" || half === "held") throw new Error("held");
    await whole.write(bytesOf(1, 1000));
    await half.write(bytesOf(2, 500));
    node.disk.hold();
    const committed = whole.commit();
    await settle();
    let closed = false;
    const closing = node.store.close().then(() => (closed = true));
    await settle();
    expect(closed).toBe(false);
    node.disk.release();
    await Promise.all([committed, closing]);
    await expect(half.write(bytesOf(2, 500))).rejects.toMatchObject({ code: "cancelled" });
    await expect(node.store.begin(keyOf(1, 2), contentOf(bytesOf(1, 10)), never)).rejects.toMatchObject({
      code: "unavailable",
    });
    expect(node.files.places).toHaveLength(1);
  });
});

describe("scans", () => {
  test("entries and owners come in order, and can resume after any position", async () => {
    const node = await start();
    const owners = ["a", "a/b", "ab", "b"].map((path) => ({ ...owner, path }));
    for (const of of owners)
      for (let index = 0; index < 40; index += 1) await node.put(keyOf(1, index, of), bytesOf(index, 10));
    const all = [];
    for await (const entry of node.store.entries()) all.push(entry);
    expect(all.map(({ key }) => `${key.owner.path} ${key.index}`)).toEqual(
      owners.flatMap(({ path }) => Array.from({ length: 40 }, (_, index) => `${path} ${index}`)),
    );
    expect(all[0]).toMatchObject({ key: keyOf(1, 0, owners[0]), content: contentOf(bytesOf(0, 10)) });
    const rest = [];
    for await (const entry of node.store.entries(all[100]?.position)) rest.push(entry);
    expect(rest).toEqual(all.slice(101));
    const found = [];
    await node.store.ownerRound.owe();
    for await (const of of node.store.ownerRound.owners(never)) found.push(of);
    expect(found).toEqual(owners);
  });

  test("uploads with expired leases are listed until they are handled", async () => {
    const leaseMs = 120_000;
    const node = await start({ leaseMs });
    await node.put(keyOf(1, 0), bytesOf(1, 1000));
    const lapsed = async () => {
      const found = [];
      for await (const upload of node.store.owners.lapsedUploads()) found.push(upload.owner);
      return found;
    };
    await node.clock.advance(leaseMs - 2000);
    expect(await lapsed()).toEqual([]);
    await node.store.stat(owner, [range(1, 0, 1)], { renew: true });
    await node.clock.advance(leaseMs - 2000);
    expect(await lapsed()).toEqual([]);
    await node.clock.advance(42_000);
    expect(await lapsed()).toEqual([owner]);
    expect(node.store.usage()).toMatchObject({ uploadingBytes: 0, reclaimableBytes: 1000 });
    await node.store.keep(owner, { counter: 0, node: 0, incarnation: 0 }, [], { afterIdentityRound: true });
    expect(await lapsed()).toEqual([]);
    expect(node.store.usage()).toMatchObject({ uploadingBytes: 0, reclaimableBytes: 1000 });
  });
});

test("the first read of a small chunk gets its bytes and its footer at once", async () => {
  const node = await start();
  await node.put(keyOf(1, 0), bytesOf(1, 200_000));
  const read = jest.spyOn(node.files, "read");
  expect((await node.bytes(keyOf(1, 0))).equals(bytesOf(1, 200_000))).toBe(true);
  expect(read).toHaveBeenCalledTimes(1);
});
