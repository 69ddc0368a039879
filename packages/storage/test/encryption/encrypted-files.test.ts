import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "@jest/globals";
import { blockBytes } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { contentOf, placesOf, publish } from "@quorumfs/test-support/content-contract";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { openContentFiles } from "../../src/adapters/content-files.js";
import { DataKeys } from "../../src/encryption/data-keys.js";
import type { Rewritable } from "../../src/encryption/rewrite-step.js";
import { nodeFileSystem } from "../../src/adapters/node-file-system.js";
import { FaultyFileSystem } from "../content/faulty-file-system.js";
import { filesWith } from "./plain-bytes.js";

const secret = "secret-content";

/** Sizes around the boundaries of blocks and of I/O batches. */
const sizes = [1, 47, 48, blockBytes - 1, blockBytes, blockBytes + 1, 4 * blockBytes, 5 * blockBytes + 7, 1_000_000];

const contentAt = (index: number): Buffer => {
  const content = Buffer.alloc(sizes[index] ?? 0, `${secret} ${index} `);
  // A user may store what looks like an encrypted file.
  if (index % 2 === 1) content.write("QFSCRYPT");
  return content;
};

const hex = (index: number): string => index.toString(16).padStart(4, "0");

async function rewriteAll(store: Rewritable): Promise<void> {
  while (await store.rewriteSome());
}

describe("encrypted content files", () => {
  test("any range of a file can be read, and no plaintext reaches the disk", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const files = openContentFiles({ directory: directory.path, keys: testKeys() });
    for (const [index, size] of sizes.entries()) {
      const content = contentAt(index);
      const place = await publish(files, hex(index), content.subarray(0, 30), content.subarray(30));
      expect(await files.size(place)).toBe(size);
      for (const start of [0, 1, blockBytes - 1, blockBytes, size - 1].filter((one) => one < size)) {
        const target = Buffer.alloc(300_000);
        const taken = await files.read(place, start, target);
        expect(target.subarray(0, taken).equals(content.subarray(start, start + target.length))).toBe(true);
      }
      expect(await files.read(place, size, Buffer.alloc(9))).toBe(0);
    }
    await files.close();
    expect(await filesWith(directory.path, [secret])).toEqual([]);
    await directory.remove();
  });

  test("a flipped bit makes only the block that contains it unreadable", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const files = openContentFiles({ directory: directory.path, keys: testKeys() });
    const place = await publish(files, "aa", Buffer.alloc(3 * blockBytes, 1));
    const path = join(directory.path, place);
    const stored = await readFile(path);
    stored[48 + blockBytes + 16 + 5] = (stored[48 + blockBytes + 16 + 5] ?? 0) ^ 8;
    await writeFile(path, stored);
    const target = Buffer.alloc(blockBytes);
    await expect(files.read(place, blockBytes, target)).rejects.toMatchObject({ code: "corrupt" });
    expect(await files.read(place, 0, target)).toBe(blockBytes);
    expect(await files.read(place, 2 * blockBytes, target)).toBe(blockBytes);
    await files.close();
    await directory.remove();
  });

  test("plaintext files, even quarantined ones, are encrypted in place across a restart", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const plain = openContentFiles({ directory: directory.path, subdirectoryFilesMax: 3 });
    const places: string[] = [];
    for (const index of sizes.keys()) places.push(await publish(plain, hex(index), contentAt(index)));
    const bad = await publish(plain, "bad", Buffer.from(`${secret}, damaged`));
    await plain.quarantine(bad);
    await plain.close();
    expect((await filesWith(directory.path, [secret])).length).toBeGreaterThan(6);

    const first = openContentFiles({ directory: directory.path, keys: testKeys() });
    await first.rewriteSome();
    await first.rewriteSome();
    await first.close();
    // Simulates a partial rewrite left by a crash.
    await cp(join(directory.path, places[8] ?? ""), join(directory.path, "drafts", "rewritten"));
    const second = openContentFiles({ directory: directory.path, keys: testKeys() });
    for (const [index, place] of places.entries())
      expect((await contentOf(second, place))?.equals(contentAt(index))).toBe(true);
    await rewriteAll(second);
    expect(await filesWith(directory.path, [secret])).toEqual([]);
    expect(await placesOf(second)).toEqual([...places].sort());
    for (const [index, place] of places.entries())
      expect((await contentOf(second, place))?.equals(contentAt(index))).toBe(true);
    expect(await readdir(join(directory.path, "quarantine"))).toHaveLength(1);
    await second.close();
    await directory.remove();
  });

  test("rewriting skips no file after a full disk, and keeps a damaged file's intact blocks", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const first = openContentFiles({ directory: directory.path, keys: testKeys(1) });
    const places = [await publish(first, "aa", contentAt(7)), await publish(first, "bb", contentAt(8))];
    await first.close();
    const damaged = join(directory.path, places[1] ?? "");
    const stored = await readFile(damaged);
    stored[48 + 100] = (stored[48 + 100] ?? 0) ^ 3;
    await writeFile(damaged, stored);
    const fileSystem = new FaultyFileSystem(nodeFileSystem);
    const second = openContentFiles({ directory: directory.path, keys: testKeys(2), fileSystem });
    fileSystem.failWhen(({ operation }) => (operation === "write" ? "ENOSPC" : undefined));
    await expect(second.rewriteSome()).rejects.toMatchObject({ code: "ENOSPC" });
    fileSystem.failWhen(() => undefined);
    await rewriteAll(second);
    await publish(second, "cc", contentAt(1));
    await second.close();
    const third = openContentFiles({ directory: directory.path, keys: new DataKeys(testKeys(2).all.slice(1)) });
    expect((await contentOf(third, places[0] ?? ""))?.equals(contentAt(7))).toBe(true);
    const found = (await contentOf(third, places[1] ?? "")) ?? Buffer.alloc(0);
    const expected = contentAt(8);
    expect(found).toHaveLength(expected.length);
    expect(found.filter((byte, index) => byte !== expected[index])).toHaveLength(1);
    await third.close();
    await directory.remove();
  });

  test.each([
    ["read", "EIO"],
    ["write", "EIO"],
    ["create", "ENOENT"],
  ])("a rotation is not complete while a %s fails with %s", async (failing, code) => {
    const directory = await temporaryDirectory("quorumfs-");
    const first = openContentFiles({ directory: directory.path, keys: testKeys(1) });
    const place = await publish(first, "aa", contentAt(3));
    await first.close();
    const fileSystem = new FaultyFileSystem(nodeFileSystem);
    const second = openContentFiles({ directory: directory.path, keys: testKeys(2), fileSystem });
    fileSystem.failWhen(({ operation }) => (operation === failing ? code : undefined));
    await expect(rewriteAll(second)).rejects.toThrow(place);
    await expect(rewriteAll(second)).rejects.toThrow(place);
    fileSystem.failWhen(() => undefined);
    await rewriteAll(second);
    await second.close();
    const third = openContentFiles({ directory: directory.path, keys: new DataKeys(testKeys(2).all.slice(1)) });
    expect((await contentOf(third, place))?.equals(contentAt(3))).toBe(true);
    await third.close();
    await directory.remove();
  });

  test("a file removed while it is being encrypted does not come back", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const plain = openContentFiles({ directory: directory.path });
    const places: string[] = [];
    for (let index = 0; index < 40; index += 1) places.push(await publish(plain, hex(index), contentAt(8)));
    await plain.close();
    const files = openContentFiles({ directory: directory.path, keys: testKeys() });
    const removals: Promise<void>[] = [];
    for (const place of places) {
      // Vary the point in the rewrite at which the removal happens.
      const step = files.rewriteSome();
      for (let turn = 0; turn < removals.length % 12; turn += 1) await new Promise(setImmediate);
      removals.push(files.remove([place]));
      await step;
    }
    await Promise.all(removals);
    await rewriteAll(files);
    expect(await placesOf(files)).toEqual([]);
    await files.close();
    await directory.remove();
  });

  test("the old data key is not needed once all files are re-encrypted", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const first = openContentFiles({ directory: directory.path, keys: testKeys(1) });
    const place = await publish(first, "aa", contentAt(7));
    await first.close();
    const second = openContentFiles({ directory: directory.path, keys: testKeys(2) });
    expect((await contentOf(second, place))?.equals(contentAt(7))).toBe(true);
    await rewriteAll(second);
    expect((await contentOf(second, place))?.equals(contentAt(7))).toBe(true);
    await second.close();
    const third = openContentFiles({ directory: directory.path, keys: new DataKeys(testKeys(2).all.slice(1)) });
    expect((await contentOf(third, place))?.equals(contentAt(7))).toBe(true);
    await third.close();
    await rm(directory.path, { recursive: true });
  });
});
