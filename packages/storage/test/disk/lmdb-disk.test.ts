import { cp, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "@jest/globals";
import type { Disk } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { readDamagedStore } from "../../src/adapters/damaged-store.js";
import { segmentBytes } from "../../src/adapters/journal-file.js";
import { type CommittedGroup, openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { hasLostCommits } from "../../src/journal/lost-commits.js";
import { diskContract } from "./disk-contract.js";

diskContract("LMDB", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  return { open: async () => openLmdbDisk({ directory: directory.path }), remove: () => directory.remove() };
});

diskContract("LMDB, encrypted", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  const keys = testKeys();
  return { open: async () => openLmdbDisk({ directory: directory.path, keys }), remove: () => directory.remove() };
});

describe("LMDB", () => {
  test("open refuses a directory that is in use and names its holder", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const disk = openLmdbDisk({ directory: directory.path });
    expect(() => openLmdbDisk({ directory: directory.path })).toThrow(`is in use by process ${process.pid}`);
    await disk.close();
    await openLmdbDisk({ directory: directory.path }).close();
    await directory.remove();
  });

  test.each([
    ["a file that is not a store", Buffer.from("not a database ".repeat(1000))],
    ["a truncated store", Buffer.alloc(100)],
    ["nothing but zeros", Buffer.alloc(8192)],
  ])("open refuses %s and releases the directory", async (_what, content) => {
    const directory = await temporaryDirectory("quorumfs-");
    const file = join(directory.path, "data.mdb");
    await writeFile(file, content);
    expect(() => openLmdbDisk({ directory: directory.path })).toThrow("is not a store");
    await rm(file);
    await openLmdbDisk({ directory: directory.path }).close();
    await directory.remove();
  });

  test("commits that share a disk write are reported as one group", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const groups: CommittedGroup[] = [];
    const disk = openLmdbDisk({ directory: directory.path, onCommit: (group) => groups.push(group) });
    const table = disk.table("t");
    const write = (key: string) => ({ table, key: Buffer.from(key), value: Buffer.from("value") });
    await Promise.all([disk.commit([write("a"), write("b")]), disk.commit([write("c")])]);
    await disk.commit([write("d")]);
    expect(groups.map(({ writes }) => writes)).toEqual([3, 1]);
    expect(groups.every(({ bytes, elapsedMs }) => bytes > 0 && elapsedMs >= 0)).toBe(true);
    await disk.close();
    await directory.remove();
  });

  testOnLinux("the map starts small, and grows with the store", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const value = Buffer.alloc(2 ** 20, 7);
    for (const run of [0, 1]) {
      const disk = openLmdbDisk({ directory: directory.path });
      const table = disk.table("t");
      for (let row = 0; row < 24; row += 1) await disk.commit([{ table, key: Buffer.of(run, row), value }]);
      expect(value.equals(table.get(Buffer.of(0, 23)) ?? Buffer.of())).toBe(true);
      const maps = (await readFile("/proc/self/maps", "utf8"))
        .split("\n")
        .filter((line) => line.includes(directory.path));
      expect(maps).not.toEqual([]);
      for (const [start, end] of maps.map((line) => line.split("-").map((address) => parseInt(address, 16)))) {
        expect(end - start).toBeLessThan(2 ** 30);
      }
      await disk.close();
    }
    await directory.remove();
  });

  test("open turns an empty file into a store", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    await writeFile(join(directory.path, "data.mdb"), "");
    await openLmdbDisk({ directory: directory.path }).close();
    await directory.remove();
  });
});

describe.each([
  ["LMDB", undefined, {}],
  ["LMDB, encrypted", testKeys(), {}],
  ["LMDB, direct I/O", undefined, { directIo: true, mayBlock: true }],
])("%s: crash recovery", (_name, keys, journal) => {
  // Apply writes to the tables only when the journal fills, so that nothing runs in the background.
  const never = 2 ** 30;

  const value = (text: string): Buffer => Buffer.from(text.repeat(100));

  /** Copies the files of an idle store, as kill -9 would leave them. */
  async function crashImage(directory: TemporaryDirectory): Promise<TemporaryDirectory> {
    const image = await copyOf(directory);
    await rm(join(image.path, "LOCK"));
    return image;
  }

  async function copyOf(image: TemporaryDirectory): Promise<TemporaryDirectory> {
    const copy = await temporaryDirectory("quorumfs-");
    await cp(image.path, copy.path, { recursive: true });
    return copy;
  }

  async function started(): Promise<{
    directory: TemporaryDirectory;
    disk: Disk;
    put: (key: string) => Promise<void>;
  }> {
    const directory = await temporaryDirectory("quorumfs-");
    const disk = openLmdbDisk({ directory: directory.path, settleMs: never, keys, ...journal });
    const table = disk.table("t");
    return { directory, disk, put: (key) => disk.commit([{ table, key: Buffer.from(key), value: value(key) }]) };
  }

  function holds(disk: Disk, key: string): boolean {
    return Buffer.compare(disk.table("t").get(Buffer.from(key)) ?? Buffer.alloc(0), value(key)) === 0;
  }

  test("acknowledged commits survive a crash, and a second crash", async () => {
    const { directory, disk, put } = await started();
    for (let index = 0; index < 50; index += 1) await put(`k${index}`);
    const image = await crashImage(directory);
    await disk.close();
    const second = openLmdbDisk({ directory: image.path, settleMs: never, keys });
    for (let index = 0; index < 50; index += 1) expect(holds(second, `k${index}`)).toBe(true);
    await second.commit([{ table: second.table("t"), key: Buffer.from("k0"), value: undefined }]);
    const third = await crashImage(image);
    await second.close();
    const disk3 = openLmdbDisk({ directory: third.path, keys });
    expect(holds(disk3, "k0")).toBe(false);
    expect(holds(disk3, "k49")).toBe(true);
    expect(disk3.table("t").count()).toBe(49);
    await disk3.close();
    for (const one of [directory, image, third]) await one.remove();
  });

  test.each(["missing", "empty", "foreign"])("a journal that is %s after a crash marks the store", async (fault) => {
    const [{ directory, disk, put }, other] = [await started(), await started()];
    await put("k");
    const [image, intact] = [await crashImage(directory), await crashImage(directory)];
    await Promise.all([disk.close(), other.disk.close()]);
    for (const path of [image, directory].map((store) => join(store.path, "journal-0"))) {
      if (fault === "missing") await rm(path);
      else if (fault === "empty") await truncate(path);
      else await cp(join(other.directory.path, "journal-0"), path);
    }
    // The mark outlasts the start that sets it. A store that was closed does not need its journal.
    for (const store of [image, image, intact, directory]) {
      const reopened = openLmdbDisk({ directory: store.path, keys });
      expect([hasLostCommits(reopened), holds(reopened, "k")]).toEqual([store === image, store !== image]);
      await reopened.close();
    }
    for (const one of [directory, other.directory, image, intact]) await one.remove();
  });

  test("a journal whose label is destroyed is still the store's own", async () => {
    const { directory, disk, put } = await started();
    await put("k");
    const image = await crashImage(directory);
    await disk.close();
    const path = join(image.path, "journal-0");
    await writeFile(path, (await readFile(path)).fill(0, 0, 4096));
    const reopened = openLmdbDisk({ directory: image.path, keys });
    expect([hasLostCommits(reopened), holds(reopened, "k")]).toEqual([false, true]);
    await reopened.close();
    for (const one of [directory, image]) await one.remove();
  });

  test("a journal truncated anywhere recovers a prefix of the commits", async () => {
    const { directory, disk, put } = await started();
    for (let index = 0; index < 12; index += 1) await put(`k${index}`);
    const image = await crashImage(directory);
    await disk.close();
    const journal = await readFile(join(image.path, "journal-0"));
    for (let kept = 0; kept <= journal.length; kept += 6144) {
      const cut = await copyOf(image);
      await truncate(join(cut.path, "journal-0"), kept);
      const reopened = openLmdbDisk({ directory: cut.path, keys });
      const found = Array.from({ length: 12 }, (_, index) => holds(reopened, `k${index}`));
      expect(found.lastIndexOf(true)).toBe(found.filter(Boolean).length - 1);
      expect(found.filter(Boolean).length).toBeGreaterThanOrEqual(Math.floor(kept / 4096) - 1);
      await reopened.close();
      await cut.remove();
    }
    for (const one of [directory, image]) await one.remove();
  });

  test("corrects one flipped bit in the journal, and refuses two in a frame that is not the last", async () => {
    const { directory, disk, put } = await started();
    for (let index = 0; index < 5; index += 1) await put(`k${index}`);
    const image = await crashImage(directory);
    await disk.close();
    const path = join(image.path, "journal-0");
    const journal = await readFile(path);
    for (const frame of [2, 5]) journal[frame * 4096 + 100] = (journal[frame * 4096 + 100] ?? 0) ^ 4;
    await writeFile(path, journal);
    const copy = await copyOf(image);
    const reopened = openLmdbDisk({ directory: copy.path, keys });
    for (let index = 0; index < 5; index += 1) expect(holds(reopened, `k${index}`)).toBe(true);
    await reopened.close();
    journal[2 * 4096 + 200] = (journal[2 * 4096 + 200] ?? 0) ^ 4;
    await writeFile(path, journal);
    expect(() => openLmdbDisk({ directory: image.path, keys })).toThrow(expect.objectContaining({ code: "corrupt" }));
    using damaged = readDamagedStore({ directory: image.path, keys });
    expect(damaged.isJournalDamaged).toBe(true);
    for (const one of [directory, image, copy]) await one.remove();
  });

  test("recovers after large and small commits have filled the journal many times", async () => {
    const { directory, disk } = await started();
    const table = disk.table("t");
    const large = Buffer.alloc(100_000, 1);
    const commits: Promise<void>[] = [];
    for (let index = 0; index < 400; index += 1) {
      const key = Buffer.from(`k${index % 150}`);
      commits.push(disk.commit([{ table, key, value: Buffer.concat([large, Buffer.from(String(index))]) }]));
      if (index % 7 === 0) await commits.at(-1);
      const seen = table.get(Buffer.from("k0"));
      if (index > 0) expect(seen).toBeDefined();
    }
    await Promise.all(commits);
    await disk.close();
    const reopened = openLmdbDisk({ directory: directory.path, keys });
    for (let index = 250; index < 400; index += 1) {
      const found = Buffer.from(reopened.table("t").get(Buffer.from(`k${index % 150}`)) ?? []);
      expect(found.subarray(large.length).toString()).toBe(String(index));
    }
    await reopened.close();
    await directory.remove();
  });

  test("values and paused scans stay correct after the memory of their commits has been reused", async () => {
    const { directory, disk, put } = await started();
    const table = disk.table("t");
    const names = ["a", "b", "c"];
    await Promise.all(names.map(put));
    const kept = table.get(Buffer.from("a"));
    const scan = table.range({ start: Buffer.from("a") })[Symbol.iterator]();
    scan.next();

    // After three segments, later frames have overwritten the memory of the first.
    const filler = { table: disk.table("filler"), key: Buffer.from("k"), value: Buffer.alloc(1_000_000, "-") };
    for (let count = 0; count < 3 * Math.ceil(segmentBytes / filler.value.length); count += 1)
      await disk.commit([filler]);

    expect(kept).toEqual(value("a"));
    const rest = Array.from({ [Symbol.iterator]: () => scan }, (entry) => Buffer.from(entry.value).toString());
    expect(rest).toEqual([value("b").toString(), value("c").toString()]);
    expect(names.filter((name) => holds(disk, name))).toEqual(names);
    await disk.close();
    await directory.remove();
  });

  test("recovers a commit larger than a segment of the journal", async () => {
    const { directory, disk } = await started();
    const table = disk.table("t");
    const writes = Array.from({ length: 100 }, (_, index) => ({
      table,
      key: Buffer.from(`k${index}`),
      value: Buffer.alloc(100_000, index),
    }));
    await disk.commit(writes);
    await disk.commit([{ table, key: Buffer.from("after"), value: Buffer.from("x") }]);
    const image = await crashImage(directory);
    await disk.close();
    const reopened = openLmdbDisk({ directory: image.path, keys });
    expect(reopened.table("t").count()).toBe(101);
    expect(reopened.table("t").get(Buffer.from("k99"))?.[99_999]).toBe(99);
    await reopened.close();
    for (const one of [directory, image]) await one.remove();
  });
});
