/** Stores that have lost whole pages: what a scan finds in them, and their rebuild without room for a copy. */
import { createHash } from "node:crypto";
import { cpSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { type DamagedStore, readDamagedStore, type RowSearch } from "../../src/adapters/damaged-store.js";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";
import { rebuildInPlace } from "../../src/adapters/rebuild-in-place.js";
import { rebuildStore } from "../../src/adapters/rebuild-store.js";
import { DataKeys } from "../../src/encryption/data-keys.js";
import { commitIn } from "../../src/lmdb/tree-check.js";
import { TreePage } from "../../src/lmdb/tree-page.js";
import { isLost } from "../../src/salvage/salvaged-table.js";

const pageBytes = 4096;
const timeoutMs = 600_000;
const range = (length: number, first = 0) => Array.from({ length }, (_, index) => first + index);
const noise = (seed: string, bytes: number) => createHash("shake256", { outputLength: bytes }).update(seed).digest();
const sha256 = (...parts: Buffer[]) => createHash("sha256").update(Buffer.concat(parts)).digest();
// The long keys make the trees deep.
const keyOf = (index: number) => `${index % 7}/${index}/`.padEnd(index % 7 === 3 ? 900 : 20, "k");

/** Some are equal, and some end in zeros, like the rest of their page. */
function contentOf(index: number, run: number): Buffer {
  if (index % 10 === 0) return noise("the same", 3000);
  return Buffer.concat([noise(`${index} ${run}`, [1600, 2500, 5000][index % 3]), Buffer.alloc(index % 4)]);
}

/** A checksum, and the hash and length of the content. */
function recordOf(key: Buffer, content: Buffer): Buffer {
  const body = Buffer.concat([sha256(content), Buffer.from(String(content.length))]);
  return Buffer.concat([sha256(key, body), body]);
}

const rowChecks = { records: (key: Buffer, row: Buffer) => sha256(key, row.subarray(32)).equals(row.subarray(0, 32)) };
const search: RowSearch = {
  byCheck: rowChecks,
  byHash: {
    contents: (store) =>
      [...store.table("records").rows(), ...store.unproven("records").rows()]
        .filter(({ key }) => isLost(store.table("contents"), key))
        .map(({ key, value }) => ({ key, sha256: value.subarray(32, 64), bytes: Number(value.toString("utf8", 64)) })),
  },
};

const rowsOf = (store: DamagedStore) =>
  store.tableNames.flatMap((table) => [...store.table(table).rows()].map((row) => ({ table, ...row })));
const textOf = (rows: ReturnType<typeof rowsOf>) =>
  rows
    .map(({ table, key, value }) => `${table} ${key.toString("latin1", 0, 12)} ${sha256(key, value).toString("hex")}`)
    .sort();

const volume = smallVolume({ bytes: 4 * 2 ** 20 });
afterAll(() => volume?.remove());

describe.each([
  { kind: "a plain", keys: undefined, file: "data.mdb" },
  { kind: "an encrypted", keys: testKeys(), file: "encrypted/data.mdb" },
])("$kind store", ({ keys, file }) => {
  let root: TemporaryDirectory;
  let sound: Buffer;
  const files = new Map<string, Buffer>();
  const optionsOf = (directory: string) => ({ directory, keys, rowChecks, search });
  const rootsOf = (tree: "main" | "free") => [0, pageBytes].map((at) => commitIn(sound.subarray(at))[tree].root);

  /** Writes every `run`th file, and deletes some. */
  async function change(directory: string, run: number, model: Map<string, Buffer>): Promise<void> {
    const disk = openLmdbDisk({ directory, keys, rowChecks });
    const indexes = range(300).filter((index) => index % run === 0);
    const writes = indexes.flatMap((index) => {
      const [key, content] = [Buffer.from(keyOf(index)), index % 9 === run ? undefined : contentOf(index, run)];
      if (content) model.set(keyOf(index), content);
      else model.delete(keyOf(index));
      return [
        { table: disk.table("records"), key, value: content && recordOf(key, content) },
        { table: disk.table("contents"), key, value: content },
      ];
    });
    await disk.commit([...writes, { table: disk.table(`run ${run}`), key: Buffer.of(1), value: Buffer.of(1) }]);
    await disk.close();
  }

  beforeAll(async () => {
    root = await temporaryDirectory("quorumfs-");
    // The journal keeps only the last run.
    for (const run of [1, 4, 5, 150]) await change(join(root.path, "sound"), run, files);
    sound = readFileSync(join(root.path, "sound", file));
  });

  afterAll(() => root.remove());

  /** A copy in which these pages are zeroed, or cut off if they are the last. */
  function without(pages: readonly number[], parent = root.path): string {
    const directory = join(parent, "copy", "store");
    rmSync(join(parent, "copy"), { recursive: true, force: true });
    cpSync(join(root.path, "sound"), directory, { recursive: true });
    const bytes = Buffer.from(sound);
    for (const page of pages) bytes.subarray(page * pageBytes, (page + 1) * pageBytes).fill(0);
    const last = range(sound.length / pageBytes).findLast((page) => !pages.includes(page));
    writeFileSync(join(directory, file), bytes.subarray(0, (last + 1) * pageBytes));
    return directory;
  }

  /** Fails if an outdated record counts as current, or one is missing without notice. */
  function wholeFilesIn(store: DamagedStore, model = files) {
    const [records, unproven] = [store.table("records"), store.unproven("records")];
    const isRight = ({ key, value }) => model.has(String(key)) && value.equals(recordOf(key, model.get(String(key))));
    expect([...records.rows()].filter((row) => !isRight(row)).map(({ key }) => String(key))).toEqual([]);
    expect(
      [...model.keys()].filter((key) => !records.get(Buffer.from(key)) && !isLost(records, Buffer.from(key))),
    ).toEqual([]);
    const isWhole = (row) =>
      isRight(row) &&
      store
        .table("contents")
        .get(row.key)
        ?.equals(model.get(String(row.key)));
    const current = [...records.rows()].filter(isWhole).length;
    return { current, all: current + [...unproven.rows()].filter(isWhole).length };
  }

  test("has all its files without both lists of tables", () => {
    using store = readDamagedStore(optionsOf(without(rootsOf("main"))));
    expect(wholeFilesIn(store).current).toBe(files.size);
  });

  test("has all its files without the lists of free pages too, but vouches only for those in its journal", () => {
    using store = readDamagedStore(optionsOf(without([...rootsOf("main"), ...rootsOf("free")])));
    expect(wholeFilesIn(store)).toEqual({ current: 2, all: files.size });
  });

  test("takes no outdated leaf for current after zeros have shortened the lists of free pages", async () => {
    const [directory, model] = [without([]), new Map(files)];
    await change(directory, 2, model);
    // Without it, only the tables have the last changes.
    for (const name of ["journal-0", "journal-1"]) rmSync(join(directory, name));
    using before = readDamagedStore(optionsOf(directory));
    const bytes = readFileSync(join(directory, file));
    const pageAt = (page: number) => bytes.subarray(page * pageBytes, (page + 1) * pageBytes);
    for (const { free, txn } of [0, 1].map((page) => commitIn(pageAt(page)))) {
      const lists = new TreePage(pageAt(free.root), { page: free.root, isLeaf: true, txn });
      for (const list of range(lists.count).map((index) => lists.value(index)))
        (list.kind === "inline" ? list.bytes : pageAt(list.page).subarray(24)).fill(0);
    }
    const rows = [...(before.file.encryptedRows ?? before.table("records")).rows()];
    for (const { location } of rows)
      for (const page of [location.leaf, location.value ?? location.leaf]) pageAt(page).fill(0);
    writeFileSync(join(directory, file), bytes);
    using store = readDamagedStore(optionsOf(directory));
    expect(wholeFilesIn(store, model).current).toBeLessThan(model.size);
  });

  test("finds the large values of a leaf that is lost", () => {
    using before = readDamagedStore(optionsOf(without([])));
    const rows = [...(before.file.encryptedRows ?? before.table("contents")).rows()];
    const { leaf } = rows.filter(({ location }) => location.value).at(-40).location;
    const inLeaf = rows.filter(({ location }) => location.leaf === leaf && !location.value);
    using store = readDamagedStore(optionsOf(without([leaf])));
    expect(store.damage).not.toEqual([]);
    expect(wholeFilesIn(store).current).toBeGreaterThanOrEqual(files.size - inLeaf.length);
  });

  test(
    "is rebuilt in its own file after any run of pages is lost, and takes writes again",
    async () => {
      const pageCount = sound.length / pageBytes;
      const step = isSoak ? 24 : 400;
      const runs = range(Math.ceil(pageCount / step)).map((index) => range(index % 4 === 1 ? 256 : 16, index * step));
      for (const pages of [...runs, rootsOf("main"), range(9, pageCount - 9)]) {
        const directory = without(pages);
        using damaged = readDamagedStore(optionsOf(directory));
        wholeFilesIn(damaged);
        const rows = rowsOf(damaged);
        const added = { table: "records", key: Buffer.from("2/new"), value: Buffer.alloc(0) };
        rebuildInPlace(
          damaged.file,
          [...rows, added, ...rows.slice(5, 6).map(({ table, key }) => ({ table, key, value: undefined }))],
          keys,
        );
        const expected = [...rows.toSpliced(5, 1), added];
        const written = new Map<string, Buffer>();
        // These use the pages that have become free.
        for (const run of [2, 6]) await change(directory, run, written);
        await openLmdbDisk({ directory, keys, rowChecks }).close();
        using rebuilt = readDamagedStore({ directory, keys });
        const isUntouched = ({ key }) => /^\d\/(new|\d*[13579]\/)/.test(String(key));
        expect({ page: pages[0], damage: rebuilt.damage, rows: textOf(rowsOf(rebuilt).filter(isUntouched)) }).toEqual({
          page: pages[0],
          damage: [],
          rows: textOf(expected.filter(isUntouched)),
        });
        expect(
          [...written].every(([key, content]) => rebuilt.table("contents").get(Buffer.from(key)).equals(content)),
        ).toBe(true);
      }
    },
    timeoutMs,
  );

  test.each([[[0, 1]], [[0]], [[1]]])(
    "has all its files if a crash keeps the rebuild from writing meta pages %j",
    (metas) => {
      const directory = without(rootsOf("main"));
      const before = readFileSync(join(directory, file));
      using damaged = readDamagedStore(optionsOf(directory));
      rebuildInPlace(damaged.file, rowsOf(damaged), keys);
      const after = readFileSync(join(directory, file));
      expect(after.subarray(2 * pageBytes, before.length).equals(before.subarray(2 * pageBytes))).toBe(true);
      for (const page of metas) before.copy(after, page * pageBytes, page * pageBytes, (page + 1) * pageBytes);
      writeFileSync(join(directory, file), after);
      using store = readDamagedStore(optionsOf(directory));
      expect(wholeFilesIn(store).current).toBe(files.size);
    },
  );

  const keepAll = (damaged: DamagedStore) => ({ writes: rowsOf(damaged), areCommitsLost: false });

  if (keys) {
    test.each([
      ["from before a rotation", keys],
      ["of another node", new DataKeys([{ number: 2, bytes: noise("other", 32) }])],
    ])("is not rebuilt with data keys %s", async (_, wrongKeys) => {
      const directory = without([]);
      await openLmdbDisk({ directory, keys: testKeys(2) }).close();
      const before = readFileSync(join(directory, file));
      const rebuilding = rebuildStore({ directory, keys: wrongKeys }, keepAll);
      await expect(rebuilding).rejects.toMatchObject({ code: "permission_denied" });
      expect(readFileSync(join(directory, file)).equals(before)).toBe(true);
    });

    testOnVolume("keeps a damaged original that the data keys do not open", async () => {
      const directory = without(rootsOf("main"), volume.path);
      const before = readFileSync(join(directory, file));
      const wrongKeys = new DataKeys([{ number: 1, bytes: noise("other", 32) }]);
      const { original } = await rebuildStore({ directory, keys: wrongKeys }, keepAll);
      expect(readFileSync(join(original, file)).equals(before)).toBe(true);
      rmSync(original, { recursive: true });
    });
  }

  testOnVolume("sets nothing aside in an attempt that fails", async () => {
    const directory = without([...rootsOf("main"), ...rootsOf("free")], volume.path);
    const writes = [{ table: "contents", key: Buffer.of(1), value: Buffer.alloc(4 * 2 ** 20) }];
    await expect(rebuildStore(optionsOf(directory), () => ({ writes, areCommitsLost: false }))).rejects.toThrow(
      "ENOSPC",
    );
    expect(existsSync(join(directory, "../set-aside-1"))).toBe(false);
  });

  testOnVolume("is rebuilt on a volume that has no room for a second store", async () => {
    const directory = without(rootsOf("main"), volume.path);
    await rebuildStore(optionsOf(directory), keepAll);
    expect(statSync(join(directory, file)).size).toBeLessThan(1.2 * sound.length);
    expect(existsSync(join(directory, "../set-aside-1"))).toBe(false);
    using store = readDamagedStore(optionsOf(directory));
    expect({ ...wholeFilesIn(store), commits: store.commits }).toMatchObject({ current: files.size, commits: 4 });
  });

  testOnVolume("sets the records that it cannot vouch for aside, before their pages become free", async () => {
    const directory = without([...rootsOf("main"), ...rootsOf("free")], volume.path);
    await rebuildStore(optionsOf(directory), keepAll);
    using aside = readDamagedStore(optionsOf(join(directory, "../set-aside-1")));
    expect([...files.keys()].filter((key) => !aside.table("records").get(Buffer.from(key)))).toEqual([
      keyOf(0),
      keyOf(150),
    ]);
  });

  testOnVolume("stays as it is if not even its new branches fit", async () => {
    const directory = without(rootsOf("main"), volume.path);
    const before = readFileSync(join(directory, file));
    const rebuilding = rebuildStore(optionsOf(directory), (damaged) => {
      writeFileSync(join(directory, "../room"), Buffer.alloc(pageBytes));
      expect(() => writeFileSync(join(directory, "../filler"), Buffer.alloc(4 * 2 ** 20))).toThrow("ENOSPC");
      rmSync(join(directory, "../room"));
      return keepAll(damaged);
    });
    await expect(rebuilding).rejects.toThrow(/ENOSPC.*keep all its files/);
    expect(readFileSync(join(directory, file)).equals(before)).toBe(true);
  });
});
