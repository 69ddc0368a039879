/** A crash, and then damage to the tables: what becomes of the journal, also if it is not the right one. */
import { cpSync, existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { type DamagedStore, readDamagedStore } from "../../src/adapters/damaged-store.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { rebuildStore } from "../../src/adapters/rebuild-store.js";
import { commitIn } from "../../src/lmdb/tree-check.js";
import type { SalvagedTable } from "../../src/salvage/salvaged-table.js";
import { isSealedRow, SealedTable, unsealed } from "../../src/sealed-table.js";

const pageBytes = 4096;
const segments = ["journal-0", "journal-1"];
const rowChecks = { records: (key: Buffer, row: Buffer) => key.length === 1 && isSealedRow(key, row) };
const search = { byCheck: rowChecks, byHash: {} };

/** Undefined deletes the file. */
type Files = Record<string, string | undefined>;

const filesIn = (table: SalvagedTable): Files =>
  Object.fromEntries([...table.rows()].map(({ key, value }) => [String(key), String(unsealed(key, value))]));

const keepAll = (store: DamagedStore) => ({
  writes: [...store.table("records").rows()].map((row) => ({ table: "records", ...row })),
  areCommitsLost: store.areCommitsLost,
});

// A rebuild is in place only on a volume without room.
const volume = smallVolume({ bytes: 12 * 2 ** 20 });
afterAll(() => volume?.remove());

describe.each([
  { kind: "a plain", keys: undefined, file: "data.mdb" },
  { kind: "an encrypted", keys: testKeys(), file: "encrypted/data.mdb" },
])("$kind store", ({ keys, file }) => {
  let root: TemporaryDirectory;
  const journaled = { a: "second", b: "first" };
  const large = { a: "x".repeat(9000) };
  const optionsOf = (directory: string) => ({ directory, keys, rowChecks, search });

  /** @param crashed gets a copy in which only the journal has these commits */
  async function run(name: string, commits: readonly Files[], crashed?: string): Promise<void> {
    const disk = openLmdbDisk({
      directory: resolve(root.path, name),
      keys,
      settleMs: 3_600_000,
      isOnlyCopy: () => true,
    });
    const table = new SealedTable(disk.table("records"));
    for (const files of commits.map((each) => Object.entries(each)))
      await disk.commit(files.map(([key, text]) => table.write(Buffer.from(key), text && Buffer.from(text))));
    if (crashed) cpSync(resolve(root.path, name), join(root.path, crashed), { recursive: true });
    await disk.close();
  }

  beforeAll(async () => {
    root = await temporaryDirectory("quorumfs-");
    await run("later", [{ a: "first", b: "first", c: "first" }, { a: "second" }, { c: undefined }], "crashed");
    await run("later", [{ a: "third", b: undefined }]);
    await run("holed", [{ a: "first", b: "first" }]);
    await run("holed", [{ a: "second", b: undefined, c: "first" }, { c: "second" }, { d: "first" }], "holed crashed");
    await run("large", [large]);
    await run("foreign", Array<Files>(9).fill({ a: "foreign", b: "foreign" }));
  });

  afterAll(() => root.remove());

  function copyOf(name: string, { journalOf = name } = {}): string {
    const home = join((volume ?? root).path, "home");
    rmSync(home, { recursive: true, force: true });
    cpSync(join(root.path, name), join(home, "store"), { recursive: true });
    for (const segment of segments) cpSync(join(root.path, journalOf, segment), join(home, "store", segment));
    return join(home, "store");
  }

  function zero(directory: string, pagesOf: (bytes: Buffer) => readonly number[]): string {
    const bytes = readFileSync(join(directory, file));
    for (const page of pagesOf(bytes)) bytes.fill(0, page * pageBytes, (page + 1) * pageBytes);
    writeFileSync(join(directory, file), bytes);
    return directory;
  }

  const commitsIn = (bytes: Buffer) => [0, pageBytes].map((at) => commitIn(bytes.subarray(at)));
  const lists = (bytes: Buffer) => commitsIn(bytes).map(({ main }) => main.root);
  const roots = (bytes: Buffer) => [...lists(bytes), ...commitsIn(bytes).map(({ free }) => free.root)];
  const all = (bytes: Buffer) => Array.from({ length: bytes.length / pageBytes }, (_, page) => page);

  testOnVolume.each([
    ["both lists of tables", lists],
    ["all four roots", roots],
  ])("keeps the files that only its journal has, without %s", async (_, pages) => {
    const directory = zero(copyOf("crashed"), pages);
    await rebuildStore(optionsOf(directory), keepAll);
    using store = readDamagedStore(optionsOf(directory));
    expect(filesIn(store.table("records"))).toEqual(journaled);
    expect(existsSync(join(directory, "../set-aside-1"))).toBe(false);
  });

  test("keeps them if a bad sector has also hit the journal's first frame", async () => {
    const directory = zero(copyOf("crashed"), lists);
    const path = join(directory, segments[0]);
    writeFileSync(path, readFileSync(path).fill(0, pageBytes, pageBytes + 512));
    await rebuildStore(optionsOf(directory), keepAll);
    using store = readDamagedStore(optionsOf(directory));
    expect(filesIn(store.table("records"))).toEqual(journaled);
  });

  /** Destroys a frame of one block, and its parity. */
  function withoutFrame(directory: string, index: number): string {
    const [path, start] = [join(directory, segments[0]), (1 + 2 * index) * pageBytes];
    writeFileSync(path, readFileSync(path).fill(0, start, start + 2 * pageBytes));
    return directory;
  }

  test("replays the frames before a hole if a scan proves that the tables lack them", () => {
    using store = readDamagedStore(optionsOf(withoutFrame(zero(copyOf("holed crashed"), lists), 1)));
    expect(filesIn(store.table("records"))).toEqual({ a: "second", c: "first", d: "first" });
    expect(store).toMatchObject({ areCommitsLost: true, isJournalDamaged: true });
  });

  test("serves or offers the files before a hole, whichever page is lost", () => {
    for (const page of all(readFileSync(join(root.path, "holed crashed", file)))) {
      using store = readDamagedStore(optionsOf(zero(withoutFrame(copyOf("holed crashed"), 1), () => [page])));
      const found = { ...filesIn(store.table("records")), ...filesIn(store.unreplayed("records")) };
      expect({ page, ...found }).toMatchObject({ page, a: "second", c: "first", d: "first" });
      expect(store.isJournalDamaged).toBe(true);
    }
  });

  test("does not undo a write that the tables have from the frame in a hole", () => {
    using store = readDamagedStore(optionsOf(withoutFrame(zero(copyOf("holed"), lists), 1)));
    expect(filesIn(store.table("records"))).toEqual({ a: "second", c: "second", d: "first" });
  });

  test("offers the files behind a hole at the journal's start if no page has the salt", async () => {
    const directory = withoutFrame(zero(copyOf("crashed"), all), 0);
    await rebuildStore(optionsOf(directory), keepAll);
    using aside = readDamagedStore(optionsOf(join(directory, "../set-aside-1")));
    expect([aside.table("records"), aside.unreplayed("records")].map(filesIn)).toEqual([{}, { a: "second" }]);
  });

  test("offers the files behind a first frame whose salt is damaged, if no page has the salt", () => {
    const directory = zero(copyOf("crashed"), all);
    const path = join(directory, segments[0]);
    writeFileSync(path, readFileSync(path).fill(1, pageBytes, pageBytes + 8));
    using store = readDamagedStore(optionsOf(directory));
    expect(filesIn(store.unreplayed("records"))).toMatchObject({ a: "second" });
  });

  testOnVolume("recognizes its journal by pages from before a rebuild in place", async () => {
    const rebuilt = zero(copyOf("later"), lists);
    const before = readFileSync(join(rebuilt, file));
    await rebuildStore(optionsOf(rebuilt), keepAll);
    await run(rebuilt, [{ a: "fourth", d: "first" }], "crashed again");
    const isNew = (bytes: Buffer, at: number) =>
      !bytes.subarray(at, at + pageBytes).equals(before.subarray(at, at + pageBytes));
    const directory = zero(copyOf("crashed again"), (bytes) =>
      all(bytes).filter((page) => isNew(bytes, page * pageBytes)),
    );
    using store = readDamagedStore(optionsOf(directory));
    expect(filesIn(store.table("records"))).toEqual({ a: "fourth", d: "first" });
    expect(store.areCommitsLost).toBe(true);
  });

  testOnVolume("does not take a commit from before a rebuild in place for its last", async () => {
    const directory = copyOf("crashed");
    const before = readFileSync(join(directory, file));
    await rebuildStore(optionsOf(directory), keepAll);
    await run(directory, []);
    writeFileSync(join(directory, file), before.fill(0, 0, 2 * pageBytes));
    using store = readDamagedStore(optionsOf(directory));
    expect(store.areCommitsLost).toBe(true);
  });

  test("finds the files in its journal wherever its tables are cut off", () => {
    const directory = copyOf("crashed");
    for (const page of all(readFileSync(join(directory, file))).reverse()) {
      truncateSync(join(directory, file), page * pageBytes);
      using store = readDamagedStore(optionsOf(directory));
      const found = { ...filesIn(store.unreplayed("records")), ...filesIn(store.table("records")) };
      expect({ page, found }).toEqual({ page, found: journaled });
    }
  });

  test("leaves its journal to salvage if nothing shows whose it is", async () => {
    const directory = zero(copyOf("crashed"), all);
    await rebuildStore(optionsOf(directory), keepAll);
    using store = readDamagedStore(optionsOf(directory));
    using aside = readDamagedStore(optionsOf(join(directory, "../set-aside-1")));
    expect([store, aside].map((each) => filesIn(each.table("records")))).toEqual([{}, {}]);
    expect(filesIn(aside.unreplayed("records"))).toEqual(journaled);
  });

  /** The first page of the large file's row. */
  function largePageIn(directory: string): number {
    using sound = readDamagedStore(optionsOf(directory));
    const rows = [...(sound.file.encryptedRows ?? sound.table("records")).rows()];
    return rows.find(({ value }) => value.length > large.a.length).location.value;
  }

  test("offers its journal's copy of a damaged row that has no check", () => {
    const directory = copyOf("large");
    zero(directory, () => [largePageIn(directory) + 1]);
    using store = readDamagedStore({ directory, keys, search: { byCheck: {}, byHash: { records: () => [] } } });
    expect(filesIn(store.unreplayed("records"))).toEqual(large);
  });

  testOnVolume.each([
    ["those rows", 0, "table"],
    ["the journal, if room is short,", 8, "unreplayed"],
  ] as const)("sets %s aside where only its journal still has rows that the tables had", async (_, fillerMib, part) => {
    const directory = copyOf("large");
    zero(directory, () => [largePageIn(directory)]);
    writeFileSync(join(directory, "filler"), Buffer.alloc(fillerMib * 2 ** 20));
    await rebuildStore(optionsOf(directory), keepAll);
    using aside = readDamagedStore(optionsOf(join(directory, "../set-aside-1")));
    expect(filesIn(aside[part]("records"))).toEqual(large);
  });

  describe.each([
    ["an outdated", "crashed"],
    ["a foreign", "foreign"],
  ])("with %s journal", (_, journalOf) => {
    test("takes nothing from it", () => {
      using store = readDamagedStore(optionsOf(zero(copyOf("later", { journalOf }), lists)));
      expect(filesIn(store.table("records"))).toEqual({ a: "third" });
      using rootless = readDamagedStore(optionsOf(zero(copyOf("later", { journalOf }), roots)));
      expect(filesIn(rootless.table("records"))).toEqual({});
      expect(rootless).toMatchObject({ areCommitsLost: true, isJournalDamaged: true, commits: 4 });
    });

    test("brings nothing back, whichever page is lost", () => {
      for (const page of all(readFileSync(join(root.path, "later", file)))) {
        using store = readDamagedStore(optionsOf(zero(copyOf("later", { journalOf }), () => [page])));
        expect({ page, a: "third", ...filesIn(store.table("records")) }).toEqual({ page, a: "third" });
      }
    });

    testOnVolume("sets it aside in a rebuild in place", async () => {
      const directory = zero(copyOf("later", { journalOf }), roots);
      expect(await rebuildStore(optionsOf(directory), keepAll)).toMatchObject({ original: undefined });
      const journalIn = (path: string) => Buffer.concat(segments.map((name) => readFileSync(join(path, name))));
      // The first has the records that the scan has found.
      expect(journalIn(join(directory, "../set-aside-2")).equals(journalIn(join(root.path, journalOf)))).toBe(true);
    });
  });
});
