import { afterEach, describe, expect, test } from "@jest/globals";
import { blockBytes } from "@quorumfs/core";
import * as fc from "fast-check";
import { chunkKeyBytes, ownerKeyBytes, uploadKeyBytes } from "../../../src/store/chunks/chunk-key.js";
import { MemoryContentFiles } from "../../support/memory-content-files.js";
import { bytesOf, contentOf, keyOf, never, owner, range, TestStore, uploadId } from "./fixture.js";

const open: TestStore[] = [];

async function start(options: Parameters<typeof TestStore.open>[0] = {}): Promise<TestStore> {
  const store = await TestStore.open(options);
  open.push(store);
  return store;
}

afterEach(async () => {
  for (const { store } of open.splice(0)) await store.close();
});

const size = 3 * blockBytes + 1000;
const bytes = bytesOf(1, size);
const key = keyOf(1, 0);

async function startWithChunk(): Promise<{ readonly node: TestStore; readonly place: string }> {
  const node = await start();
  await node.put(key, bytes);
  return { node, place: node.files.places[0] ?? "" };
}

async function repair(node: TestStore): Promise<void> {
  const write = await node.store.replace(key, contentOf(bytes), never);
  await write.write(bytes);
  await write.commit();
}

describe("damaged files", () => {
  test("a flipped bit anywhere is reported, and no wrong byte is served", async () => {
    const { node, place } = await startWithChunk();
    const file = node.files.bytesAt(place);
    await fc.assert(
      fc.property(fc.nat(file.length * 8 - 1), async (bit) => {
        const at = Math.floor(bit / 8);
        // A fresh store has nothing about the file cached.
        const fresh = await TestStore.open({ disk: node.disk, files: node.files, clock: node.clock });
        file[at] = (file[at] ?? 0) ^ (1 << (bit % 8));
        try {
          await expect(fresh.bytes(key)).rejects.toMatchObject({ code: "corrupt" });
          expect(fresh.damaged).toEqual([key]);
          expect(await fresh.store.verify(key)).toBe("damaged");
          expect(await fresh.isHere(key)).toBe(false);
        } finally {
          file[at] = (file[at] ?? 0) ^ (1 << (bit % 8));
          await fresh.store.close();
        }
      }),
      { numRuns: 60 },
    );
    expect(await node.store.verify(key)).toBe("intact");
  });

  test("reading the undamaged blocks succeeds", async () => {
    const { node, place } = await startWithChunk();
    const file = node.files.bytesAt(place);
    file[blockBytes + 5] = (file[blockBytes + 5] ?? 0) ^ 1;
    const fragments = await node.fragments(key, 2 * blockBytes, 0);
    expect(Buffer.concat(fragments.map(({ data }) => data)).equals(bytes.subarray(2 * blockBytes))).toBe(true);
    await expect(node.fragments(key, blockBytes, 1)).rejects.toMatchObject({ code: "corrupt" });
  });

  test.each<[string, (node: TestStore, place: string) => void | Promise<void>]>([
    ["a truncated file", (node, place) => node.files.replace(place, node.files.bytesAt(place).slice(0, -1))],
    [
      "an extended file",
      (node, place) => node.files.replace(place, Buffer.concat([node.files.bytesAt(place), Buffer.of(0)])),
    ],
    ["an empty file", (node, place) => node.files.replace(place, new Uint8Array(0))],
    ["a missing file", (node, place) => node.files.remove([place])],
    [
      "another chunk's file of the same size",
      async (node, place) => {
        await node.put(keyOf(1, 1), bytesOf(2, size));
        node.files.replace(place, node.files.bytesAt(node.files.places[1] ?? ""));
      },
    ],
    [
      "the file of the upload's next chunk, which has the same bytes",
      async (node, place) => {
        await node.put(keyOf(1, 1), bytes);
        node.files.replace(place, node.files.bytesAt(node.files.places[1] ?? ""));
      },
    ],
  ])("reports the damage, replaces the chunk and serves it again, given %s", async (_, damage) => {
    const { node, place } = await startWithChunk();
    await damage(node, place);
    expect(await node.store.verify(key)).toBe("damaged");
    await expect(node.bytes(key)).rejects.toMatchObject({ code: "corrupt" });
    expect(node.damaged.length).toBeGreaterThan(0);
    const usage = node.store.usage();
    await repair(node);
    expect(await node.store.verify(key)).toBe("intact");
    expect((await node.bytes(key)).equals(bytes)).toBe(true);
    expect(await node.isHere(key)).toBe(true);
    expect(node.store.usage()).toEqual(usage);
    expect(node.files.places).not.toContain(place);
    // The repair survives a restart.
    const again = await node.restart(node.disk.crash());
    open.push(again);
    expect(await again.store.verify(key)).toBe("intact");
  });

  test("the damaged file goes into quarantine", async () => {
    const { node, place } = await startWithChunk();
    const file = node.files.bytesAt(place);
    file[0] = (file[0] ?? 0) ^ 1;
    expect(await node.store.verify(key)).toBe("damaged");
    await repair(node);
    expect([...node.files.quarantined.keys()]).toEqual([place]);
  });

  test("a damaged chunk is repaired when a client sends it again", async () => {
    const { node, place } = await startWithChunk();
    const file = node.files.bytesAt(place);
    file[0] = (file[0] ?? 0) ^ 1;
    await expect(node.bytes(key)).rejects.toMatchObject({ code: "corrupt" });
    expect(await node.put(key, bytes)).toBe("stored");
    expect((await node.bytes(key)).equals(bytes)).toBe(true);
    expect(node.files.places).toHaveLength(1);
    expect(node.store.usage()).toMatchObject({ chunks: 1, bytes: size, uploadingBytes: size });
  });

  test("a repair fails if the new copy does not read back correctly", async () => {
    const { node, place } = await startWithChunk();
    node.files.replace(place, new Uint8Array(0));
    expect(await node.store.verify(key)).toBe("damaged");
    const write = await node.store.replace(key, contentOf(bytes), never);
    await write.write(bytes);
    const readAsWritten = node.files.read.bind(node.files);
    node.files.read = async (from, offset, target) => {
      const length = await readAsWritten(from, offset, target);
      target[0] = (target[0] ?? 0) ^ 1;
      return length;
    };
    await expect(write.commit()).rejects.toMatchObject({ code: "corrupt" });
    node.files.read = readAsWritten;
    expect(await node.isHere(key)).toBe(false);
    await repair(node);
    expect(await node.store.verify(key)).toBe("intact");
  });

  test.each(["replaced by a better copy", "deleted"])(
    "no damage is reported if the file is %s during a read",
    async (what) => {
      const { node, place } = await startWithChunk();
      const readAsIs = node.files.read.bind(node.files);
      const { promise: held, resolve: resume } = Promise.withResolvers<void>();
      node.files.read = async (from, offset, target) => {
        if (from === place) await held;
        return readAsIs(from, offset, target);
      };
      const reading = node.bytes(key);
      const verifying = node.store.verify(key);
      if (what === "deleted") {
        await node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [range(1, 0, 1)]);
        await node.store.keep(owner, { counter: 2, node: 1, incarnation: 1 }, []);
        await node.clock.advance(1_300_000);
      } else {
        await repair(node);
      }
      expect(node.files.places).not.toContain(place);
      resume();
      if (what === "deleted") await expect(reading).rejects.toMatchObject({ code: "not_found" });
      else expect((await reading).equals(bytes)).toBe(true);
      expect(await verifying).toBe(what === "deleted" ? "gone" : "intact");
      expect(node.damaged).toEqual([]);
    },
  );

  test("a repair does not restore a chunk that is no longer needed", async () => {
    const node = await start();
    await repair(node);
    expect(await node.store.verify(key)).toBe("gone");
    expect(node.files.places).toEqual([]);
    expect(node.store.usage()).toMatchObject({ chunks: 0, bytes: 0 });
  });
});

/** Flips one bit of a stored row. */
function flipRow(node: TestStore, table: string, rowKey: Uint8Array, at: number): void {
  const row = node.disk.table(table).get(rowKey);
  if (!row) throw new Error(`no row in ${table}`);
  row[at] = (row[at] ?? 0) ^ 4;
  node.disk.table(table).put(rowKey, row);
}

describe("damaged rows", () => {
  test("a damaged chunk row is detected, and repaired from its own file after the next start", async () => {
    for (let at = 0; at < 40; at += 3) {
      const { node } = await startWithChunk();
      flipRow(node, "chunks", chunkKeyBytes(key), at);
      expect(await node.store.verify(key)).toBe("damaged");
      const again = await node.restart();
      open.push(again);
      await expect(again.bytes(key)).rejects.toMatchObject({ code: "corrupt" });
      expect(again.damaged).toEqual([key]);
      expect(await again.isHere(key)).toBe(false);
      const entries = [];
      for await (const entry of again.store.entries()) entries.push(entry);
      expect(entries).toMatchObject([{ key, content: undefined }]);
      expect(await again.store.verify(key)).toBe("intact");
      expect(again.store.usage()).toMatchObject({ chunks: 1, bytes: size });
      const once = await again.restart();
      open.push(once);
      await once.clock.advance(11_000);
      expect(once.files.places).toHaveLength(1);
      expect(await once.store.verify(key)).toBe("intact");
    }
  });

  test("a damaged lease row restarts the upload's lease", async () => {
    const leaseMs = 60_000;
    const node = await start({ leaseMs });
    await node.put(key, bytes);
    await node.put(keyOf(1, 1), bytes);
    await node.clock.advance(leaseMs);
    flipRow(node, "chunk-leases", uploadKeyBytes(owner, uploadId(1)), 5);
    // The unreadable lease counts as lapsed, but nothing is deleted early.
    const lapsed = [];
    for await (const upload of node.store.owners.lapsedUploads()) lapsed.push(upload.owner);
    expect(lapsed).toEqual([owner]);
    await node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [], { afterIdentityRound: true });
    expect(await node.isHere(key)).toBe(true);
    await node.clock.advance(leaseMs);
    await node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [], { afterIdentityRound: true });
    expect(await node.isHere(key)).toBe(false);
    expect(node.store.usage()).toMatchObject({ reclaimableBytes: 2 * size });
  });

  test("a kept upload whose row is damaged is not deleted before a full lease period has passed", async () => {
    const node = await start();
    await node.put(key, bytes);
    await node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [range(1, 0, 1)]);
    flipRow(node, "chunk-kept", uploadKeyBytes(owner, uploadId(1)), 1);
    await node.store.keep(owner, { counter: 2, node: 1, incarnation: 1 }, []);
    expect(await node.isHere(key)).toBe(true);
    await node.store.keep(owner, { counter: 3, node: 1, incarnation: 1 }, [range(1, 0, 1)]);
    await node.store.keep(owner, { counter: 4, node: 1, incarnation: 1 }, []);
    expect(node.store.usage()).toMatchObject({ reclaimableBytes: size });
  });

  test("KEEP notices are ignored if the owner row is lost, until an identity round", async () => {
    const node = await start();
    await node.put(key, bytes);
    await node.store.keep(owner, { counter: 5, node: 1, incarnation: 1 }, [range(1, 0, 1)]);
    node.disk.table("chunk-owners").rows = [];
    await node.store.keep(owner, { counter: 4, node: 1, incarnation: 1 }, []);
    expect(node.store.usage()).toMatchObject({ reclaimableBytes: 0 });
    await node.store.keep(owner, { counter: 5, node: 1, incarnation: 1 }, [range(1, 0, 1)], {
      afterIdentityRound: true,
    });
    await node.store.keep(owner, { counter: 4, node: 1, incarnation: 1 }, []);
    expect(node.store.usage()).toMatchObject({ reclaimableBytes: 0 });
    await node.store.keep(owner, { counter: 6, node: 1, incarnation: 1 }, []);
    expect(node.store.usage()).toMatchObject({ reclaimableBytes: size });
  });

  test("KEEP notices are ignored after damage to the owner row, until an identity round", async () => {
    const node = await start();
    await node.put(key, bytes);
    await node.put(keyOf(2, 0), bytes);
    await node.store.keep(owner, { counter: 5, node: 1, incarnation: 1 }, [range(1, 0, 1), range(2, 0, 1)]);
    flipRow(node, "chunk-owners", ownerKeyBytes(owner), 6);
    await node.store.keep(owner, { counter: 4, node: 1, incarnation: 1 }, []);
    await node.store.keep(owner, { counter: 6, node: 1, incarnation: 1 }, []);
    expect(await node.isHere(key)).toBe(true);
    const doubtful = [];
    for await (const upload of node.store.owners.lapsedUploads()) doubtful.push(upload.owner);
    expect(doubtful).toEqual([owner]);
    await node.store.keep(owner, { counter: 6, node: 1, incarnation: 1 }, [range(2, 0, 1)], {
      afterIdentityRound: true,
    });
    expect(node.store.usage()).toMatchObject({ chunks: 2, reclaimableBytes: size });
    for await (const upload of node.store.owners.lapsedUploads())
      throw new Error(`still in doubt: ${upload.owner.path}`);
  });

  test("a chunk file is kept if its file-to-chunk row is damaged or lost", async () => {
    const node = await start();
    for (const index of [0, 1, 2]) await node.put(keyOf(1, index), bytes);
    const table = node.disk.table("chunk-places");
    const [first, second] = table.rows;
    if (!first || !second) throw new Error("no rows");
    table.put(first.key, undefined);
    second.value[6] = (second.value[6] ?? 0) ^ 1;
    const again = await node.restart();
    open.push(again);
    await again.clock.advance(11_000);
    expect(again.files.places).toHaveLength(3);
    for (const index of [0, 1, 2]) expect(await again.store.verify(keyOf(1, index))).toBe("intact");
    expect(again.store.quarantine.isEmpty).toBe(true);
  });

  test("a lost entry in the retired table is restored with the digests", async () => {
    const node = await start();
    await node.put(key, bytes);
    await node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [range(1, 0, 1)]);
    await node.store.keep(owner, { counter: 2, node: 1, incarnation: 1 }, []);
    node.disk.table("chunk-retired").rows = [];
    const again = await node.restart();
    open.push(again);
    await again.store.rebuildDigests({ aborted: false });
    await again.clock.advance(601_000);
    expect(again.store.usage()).toEqual({ chunks: 0, bytes: 0, reclaimableBytes: 0, uploadingBytes: 0 });
    expect(again.files.places).toEqual([]);
  });
});

describe("the page cache and the disk differ", () => {
  /** Flips a bit of each file's first byte, on the disk or in the cache alone. */
  class SplitFiles extends MemoryContentFiles {
    flipped: "disk" | "cache" | undefined;

    override async read(place: string, offset: number, target: Uint8Array, options?: { bypassCache?: boolean }) {
      const length = await super.read(place, offset, target);
      if (offset === 0 && this.flipped === (options?.bypassCache ? "disk" : "cache")) target[0] = (target[0] ?? 0) ^ 1;
      return length;
    }
  }

  async function startWithFlipIn(where: "disk" | "cache") {
    const files = new SplitFiles();
    const node = await start({ files });
    await node.put(key, bytes);
    files.flipped = where;
    return node;
  }

  test("a good copy in the cache does not hide damage on the disk", async () => {
    const node = await startWithFlipIn("disk");
    expect((await node.bytes(key)).equals(bytes)).toBe(true);
    expect(await node.store.verify(key)).toBe("damaged");
  });

  test("a good copy on the disk does not hide damage that a reader found in the cache", async () => {
    const node = await startWithFlipIn("cache");
    await expect(node.bytes(key)).rejects.toMatchObject({ code: "corrupt" });
    expect(await node.store.verify(key)).toBe("damaged");
  });
});
