import { cp, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { checkLmdbHeader } from "../../src/adapters/lmdb-header.js";
import { DataKeys } from "../../src/encryption/data-keys.js";
import type { Rewritable } from "../../src/encryption/rewrite-step.js";
import { filesWith } from "./plain-bytes.js";
import { expectNoKeyLost, rowsOf, tables, write } from "./sample-store.js";

// Apply writes to the tables only on a full journal or on close, so that nothing runs in the background.
const never = 2 ** 30;

const secrets = ["secret-path", "secret-content"];

/** The first few differences, abbreviated. */
function differences(found: readonly string[], expected: readonly string[]): readonly string[] {
  const [all, wanted] = [new Set(found), new Set(expected)];
  const missing = expected.filter((row) => !all.has(row)).map((row) => `lacks ${row}`);
  const unexpected = found.filter((row) => !wanted.has(row)).map((row) => `has ${row}`);
  if (missing.length + unexpected.length === 0 && found.some((row, index) => row !== expected[index])) return ["order"];
  return [...missing.slice(0, 3), ...unexpected.slice(0, 3)].map((row) => row.slice(0, 100));
}

async function rewriteAll(store: Rewritable): Promise<void> {
  while (await store.rewriteSome());
}

async function crashImage(directory: TemporaryDirectory): Promise<TemporaryDirectory> {
  const image = await temporaryDirectory("quorumfs-");
  await cp(directory.path, image.path, { recursive: true });
  await rm(join(image.path, "LOCK"), { force: true });
  return image;
}

async function plainStore(): Promise<TemporaryDirectory> {
  const directory = await temporaryDirectory("quorumfs-");
  const disk = openLmdbDisk({ directory: directory.path });
  for (let index = 0; index < 1500; index += 1) void disk.commit(write(disk, index));
  await disk.close();
  return directory;
}

describe("encrypted store", () => {
  test("leaves no plaintext in its files", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const disk = openLmdbDisk({ directory: directory.path, keys: testKeys(), settleMs: 5 });
    for (let index = 0; index < 500; index += 1) await disk.commit(write(disk, index));
    expect(await filesWith(directory.path, [...secrets, "records"])).toEqual([]);
    await disk.close();
    expect(await filesWith(directory.path, [...secrets, "records"])).toEqual([]);
    await directory.remove();
  });

  test("cannot be opened without keys, or by a release without encryption", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    await openLmdbDisk({ directory: directory.path, keys: testKeys() }).close();
    expect(() => openLmdbDisk({ directory: directory.path })).toThrow(
      expect.objectContaining({ code: "permission_denied", message: expect.stringContaining("--encrypt-with") }),
    );
    // Release 0.1.0 runs this check first.
    expect(() => checkLmdbHeader(join(directory.path, "data.mdb"))).toThrow("is not a store");
    expect(await readFile(join(directory.path, "data.mdb"), "utf8")).toContain("encrypted");
    await directory.remove();
  });

  test("a plaintext store is migrated while in use and leaves nothing behind", async () => {
    const directory = await plainStore();
    const twinDirectory = await plainStore();
    const disk = openLmdbDisk({ directory: directory.path, keys: testKeys(), settleMs: 1 });
    const twin = openLmdbDisk({ directory: twinDirectory.path });
    for (let round = 1; await disk.rewriteSome(); round += 1) {
      for (const one of [disk, twin]) {
        // Writes both to rows that have been migrated and to rows that have not.
        await one.commit([...write(one, round * 7, 1), ...write(one, 1500 - round * 7, 1)]);
        await one.commit(write(one, round * 11).map(({ table, key }) => ({ table, key, value: undefined })));
        await one.commit(write(one, 2000 + round));
      }
    }
    const rows = rowsOf(twin);
    expect(differences(rowsOf(disk), rows)).toEqual([]);
    const counts = tables.map((name) => disk.table(name).count());
    expect(await filesWith(directory.path, secrets)).toEqual([]);
    await disk.close();
    expect(await filesWith(directory.path, secrets)).toEqual([]);
    const reopened = openLmdbDisk({ directory: directory.path, keys: testKeys() });
    expect(differences(rowsOf(reopened), rows)).toEqual([]);
    expect(tables.map((name) => reopened.table(name).count())).toEqual(counts);
    expect(counts.reduce((sum, count) => sum + count)).toBe(rows.length);
    await Promise.all([reopened.close(), twin.close()]);
    for (const one of [directory, twinDirectory]) await one.remove();
  });

  test("migration resumes after kill -9 between any two steps and keeps all acknowledged writes", async () => {
    let directory = await plainStore();
    let expected: readonly string[] = [];
    let crashes = 0;
    for (let isDone = false; !isDone; crashes += 1) {
      const disk = openLmdbDisk({ directory: directory.path, keys: testKeys(), settleMs: never });
      if (crashes > 0) expect(differences(rowsOf(disk), expected)).toEqual([]);
      await disk.commit([...write(disk, crashes * 13, crashes), ...write(disk, 1499 - crashes, crashes)]);
      for (let steps = 0; steps < 3 && !isDone; steps += 1) isDone = (await disk.rewriteSome()) === undefined;
      await disk.commit(write(disk, 3000 + crashes));
      expected = rowsOf(disk);
      expect(expected).toHaveLength(3 * (1500 + crashes + 1));
      const image = await crashImage(directory);
      await disk.close();
      await directory.remove();
      directory = image;
    }
    expect(crashes).toBeGreaterThan(3);
    const disk = openLmdbDisk({ directory: directory.path, keys: testKeys() });
    expect(differences(rowsOf(disk), expected)).toEqual([]);
    expect(await filesWith(directory.path, secrets)).toEqual([]);
    await disk.close();
    await directory.remove();
  });

  test("recovers from kill -9 between the write to the encrypted store and the plaintext one", async () => {
    const directory = await plainStore();
    const disk = openLmdbDisk({ directory: directory.path, keys: testKeys(), settleMs: never });
    await disk.rewriteSome();
    for (let index = 0; index < 100; index += 1) await disk.commit(write(disk, index * 20, 1));
    const expected = rowsOf(disk);
    const before = await crashImage(directory);
    await disk.close();
    await rm(join(directory.path, "plain"), { recursive: true });
    await cp(join(before.path, "plain"), join(directory.path, "plain"), { recursive: true });
    const reopened = openLmdbDisk({ directory: directory.path, keys: testKeys() });
    expect(differences(rowsOf(reopened), expected)).toEqual([]);
    await rewriteAll(reopened);
    expect(differences(rowsOf(reopened), expected)).toEqual([]);
    await reopened.close();
    for (const one of [directory, before]) await one.remove();
  });

  test("the old data key is not needed once all rows are re-encrypted", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const first = openLmdbDisk({ directory: directory.path, keys: testKeys(1) });
    for (let index = 0; index < 800; index += 1) void first.commit(write(first, index));
    await first.commit([]);
    const image = await crashImage(directory);
    await first.close();
    const second = openLmdbDisk({ directory: image.path, keys: testKeys(2) });
    const rows = rowsOf(second);
    expect(rows).toHaveLength(2400);
    await rewriteAll(second);
    await second.close();
    const [, newest] = testKeys(2).all;
    const third = openLmdbDisk({ directory: image.path, keys: new DataKeys(newest ? [newest] : []) });
    expect(differences(rowsOf(third), rows)).toEqual([]);
    await third.close();
    for (const one of [directory, image]) await one.remove();
  });

  test("a flipped bit anywhere loses no key", () => expectNoKeyLost(10));
});
