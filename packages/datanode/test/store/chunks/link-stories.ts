/** Chunks that share their bytes (PROTOCOL.md, "A copy shares its bytes"), in a real directory. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bucketId, type ContentFiles } from "@quorumfs/core";
import { openContentFiles } from "@quorumfs/storage";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { withChecksum } from "../../../src/store/chunks/chunk-rows.js";
import { bytesOf, contentOf, keyOf, never, range, TestStore } from "./fixture.js";

const bytes = bytesOf(1, 1_000_000);
const source = keyOf(1, 0);
const copy = keyOf(2, 0, { bucket: bucketId(2), path: "copies/of/a longer name.mkv" });
const third = keyOf(3, 0, { bucket: bucketId(2), path: "b" });
const versionAt = (counter: number) => ({ counter, node: 1, incarnation: 1 });

class Bed {
  readonly directory = mkdtempSync(join(tmpdir(), "quorumfs-links-"));
  readonly clock = new VirtualClock();
  disk = new MemoryDisk();
  files: ContentFiles & { rewriteSome(sharersOf): Promise<unknown> };
  node: TestStore;

  async start({ keys = undefined, linksCopies = true } = {}): Promise<void> {
    await this.stop();
    const { disk, clock } = this;
    const files = (this.files = openContentFiles({ directory: this.directory, keys, subdirectoryFilesMax: 2 }));
    this.node = await TestStore.open({ disk, clock, files, linksCopies, fullBelow: 0 });
  }

  async stop(): Promise<void> {
    await this.node?.store.close();
    await this.files?.close();
  }

  link(key, from = source): Promise<boolean> {
    return this.node.store.link({ source: from, key, content: contentOf(bytes) }, never, { fromClient: true });
  }

  drop(...keys): Promise<void> {
    return this.node.store.pieces.drop(keys, () => true);
  }

  keep(key, counter = 1, ranges = [range(key.upload[0], 0, 1)]) {
    return this.node.store.keep(key.owner, versionAt(counter), ranges);
  }

  /** The files that have content, one for each inode. */
  get contentFiles(): string[] {
    const paths = readdirSync(this.directory, { recursive: true }).map((name) => join(this.directory, name));
    const large = paths.filter((path) => statSync(path).size >= bytes.length && !path.includes("quarantine"));
    return [...new Map(large.map((path) => [statSync(path).ino, path])).values()];
  }

  damage(): void {
    const [path] = this.contentFiles;
    const stored = readFileSync(path);
    stored[70_000] ^= 1;
    writeFileSync(path, stored, { flag: "r+" });
  }

  async reencrypt(): Promise<void> {
    while (await this.files.rewriteSome((place) => this.node.store.sharersOf(place)));
  }

  /** @param names how many names have no bytes of their own */
  assertShared(names: number): void {
    assert.equal(this.node.store.room.sharedBytes, names * bytes.length, "the space is wrong");
  }

  async assertWhole(...keys): Promise<void> {
    for (const key of keys) assert.equal(await this.node.store.verify(key), "intact", `${key.owner.path} is not whole`);
    for (const key of keys) assert(bytes.equals(await this.node.bytes(key)));
  }
}

function story(play: (bed: Bed) => Promise<void>, settings = {}) {
  return async () => {
    const bed = new Bed();
    try {
      await bed.start(settings);
      await bed.node.put(source, bytes);
      await bed.keep(source);
      await play(bed);
    } finally {
      await bed.stop();
      rmSync(bed.directory, { recursive: true });
    }
  };
}

async function outlivesSource(bed: Bed): Promise<void> {
  assert(await bed.link(copy));
  assert(await bed.link(third, copy));
  assert.equal(bed.contentFiles.length, 1);
  await bed.drop(source, copy);
  await bed.assertWhole(third);
  await bed.drop(third);
  assert.deepEqual(await Array.fromAsync(bed.files.list()), []);
}

export const stories = {
  "a copy takes no new bytes, and outlives its source": story(outlivesSource),
  "so does one on an encrypted disk": story(outlivesSource, { keys: testKeys() }),

  "other content is not linked": story(async (bed) => {
    const content = contentOf(bytesOf(2, bytes.length));
    const linking = bed.node.store.link({ source, key: copy, content }, never, { fromClient: true });
    assert.equal(await linking.catch(() => "refused"), false, "other content was offered a link");
    assert.equal(await bed.link(copy, keyOf(9, 0)), false);
  }),

  "a chunk that is known to be damaged is not linked": story(async (bed) => {
    bed.damage();
    assert.equal(await bed.node.store.verify(source), "damaged");
    await bed.link(copy).catch(() => undefined);
    assert.equal(bed.node.store.pieces.recorded(copy), undefined, "damage was linked");
  }),

  "damage under one name is reported under all, and each is mended": story(async (bed) => {
    await bed.link(copy);
    await bed.link(third);
    bed.damage();
    await assert.rejects(bed.node.bytes(copy), { code: "corrupt" });
    const reported = bed.node.damaged.map(({ owner }) => owner.path).sort();
    assert.deepEqual(reported, [source, copy, third].map(({ owner }) => owner.path).sort(), "a name is not reported");
    for (const key of [source, copy, third]) {
      const write = await bed.node.store.replace(key, contentOf(bytes), never);
      await write.write(bytes);
      await write.commit();
    }
    await bed.assertWhole(source, copy, third);
  }),

  "all names count in full, also across a restart, until they are deleted": story(async (bed) => {
    await bed.link(copy);
    await bed.link(third, copy);
    await bed.keep(copy);
    bed.assertShared(2);
    const space = await bed.node.store.space();
    assert([1, 2].every((bucket) => space.get(bucket).keptBytes >= bytes.length));
    await bed.start();
    await bed.node.store.checkLinks();
    bed.assertShared(2);
    for (const [key, names] of [
      [source, 1],
      [third, 0],
      [copy, 0],
    ]) {
      await bed.drop(key);
      bed.assertShared(names);
    }
    assert.equal(bed.disk.table("chunk-links").count(), 0);
  }),

  "the summary of 0.9.0 lacks the shared bytes, so a start counts them": story(async (bed) => {
    await bed.link(copy);
    await bed.link(third);
    await bed.stop();
    const [table, key] = [bed.disk.table("chunk-summary"), Buffer.of(0)];
    await bed.disk.commit([{ table, key, value: withChecksum(key, Buffer.from(table.get(key)).subarray(0, -8)) }]);
    await bed.start();
    bed.assertShared(2);
  }),

  "a store that has lost its rows knows whose a linked file is": story(async (bed) => {
    await bed.link(copy);
    await bed.drop(source);
    await bed.stop();
    bed.disk = new MemoryDisk();
    await bed.start();
    const { value: found } = await bed.node.store.quarantine.inspect(10, never).next();
    assert.deepEqual(
      found.map(({ piece }) => piece.key.owner),
      [copy.owner],
    );
    assert(await bed.node.store.adopt(copy, contentOf(bytes)));
    await bed.assertWhole(copy);
  }),

  "a repaired name counts with the bytes that it has got": story(async (bed) => {
    await bed.link(copy);
    bed.assertShared(1);
    const write = await bed.node.store.replace(copy, contentOf(bytes), never);
    await write.write(bytes);
    await write.commit();
    bed.assertShared(0);
  }),

  "names that come back from the quarantine are known to share their bytes": story(async (bed) => {
    await bed.link(copy);
    await bed.stop();
    bed.disk = new MemoryDisk();
    await bed.start();
    for (const key of [source, copy]) assert(await bed.node.store.adopt(key, contentOf(bytes)));
    bed.assertShared(1);
  }),

  "re-encryption keeps the bytes shared": story(async (bed) => {
    await bed.link(copy);
    await bed.link(third);
    for (const keyCount of [1, 2]) {
      await bed.start({ keys: testKeys(keyCount) });
      await bed.reencrypt();
      assert.equal(bed.contentFiles.length, 1, "the copies were separated");
      await bed.assertWhole(source, copy, third);
    }
  }),

  "a file that has yet to be re-encrypted is not linked": story(async (bed) => {
    await bed.start({ keys: testKeys() });
    assert.equal(await bed.link(copy), false, "an old key was linked");
    await bed.reencrypt();
    assert(await bed.link(copy));
  }),

  "a store that makes no more links keeps those that it has": story(async (bed) => {
    await bed.link(copy);
    await bed.start({ linksCopies: false });
    assert.equal(await bed.link(third), false);
    assert.equal(bed.contentFiles.length, 1);
    await bed.assertWhole(source, copy);
  }),
};
