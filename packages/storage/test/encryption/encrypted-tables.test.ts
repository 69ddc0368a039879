import { expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { EncryptedTables } from "../../src/adapters/encrypted-tables.js";
import { LmdbTables, type Tables } from "../../src/adapters/lmdb-tables.js";
import { rowKeyOf, rowsTable } from "../../src/tree/tree-root.js";

test("encrypted tables include the rows of a failed write in the next write", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  const lmdb = new LmdbTables(directory.path);
  let isFull = false;
  const sometimesFull: Tables = {
    reusableBytes: 0,
    table: (name) => lmdb.table(name),
    apply: async (writes) => {
      if (isFull) throw new Error("the disk is full");
      await lmdb.apply(writes);
    },
    applySync: (writes) => lmdb.applySync(writes),
    close: () => lmdb.close(),
  };
  const tables = new EncryptedTables({ lmdb: sometimesFull, keys: testKeys() });
  const key = (index: number): Buffer => Buffer.from(String(index).padStart(100, "0"));
  const write = (from: number, value: string) =>
    tables.apply(
      Array.from({ length: 300 }, (_, index) => ({ table: "t", key: key(from + index), value: Buffer.from(value) })),
    );
  await write(0, "first");
  isFull = true;
  await expect(write(200, "refused")).rejects.toThrow("full");
  isFull = false;
  await write(5000, "next");
  await tables.close();

  const reopened = new EncryptedTables({ lmdb: new LmdbTables(directory.path), keys: testKeys() });
  const table = reopened.table("t");
  expect([...table.range({ start: Buffer.of(0) })]).toHaveLength(800);
  expect([0, 200, 499, 5000].map((index) => Buffer.from(table.get(key(index)) ?? []).toString())).toEqual([
    ...["first", "refused", "refused", "next"],
  ]);
  await reopened.close();
  await directory.remove();
});

test("packing does not commit the first half of a write that has met a bad leaf", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  const open = (lmdb = new LmdbTables(directory.path)) => new EncryptedTables({ lmdb, keys: testKeys() });
  const keys = Array.from({ length: 3000 }, (_, index) => Buffer.from(String(index).padStart(10, "0")));
  const writesOf = (some: Buffer[], bytes: number) =>
    some.map((key) => ({ table: "records", key, value: Buffer.alloc(bytes) }));
  const position = { table: "journal", key: Buffer.from("applied") };

  const lmdb = new LmdbTables(directory.path);
  const sound = open(lmdb);
  sound.applySync([{ ...position, value: Buffer.from("old") }, ...writesOf(keys, 200)]);
  // Smaller values leave the leaves loose.
  sound.applySync(writesOf(keys, 70));
  lmdb.applySync([{ table: rowsTable, key: rowKeyOf(60), value: Buffer.alloc(100) }]);
  await sound.close();

  const damaged = open();
  const checkpoint = damaged.apply([...writesOf(keys, 71), { ...position, value: Buffer.from("new") }]);
  await Promise.allSettled([checkpoint, damaged.pack().next()]);
  await damaged.close();
  await expect(checkpoint).rejects.toThrow("row 60");

  const reopened = open();
  const applied = Buffer.from(reopened.table("journal").get(position.key) ?? []).toString();
  await reopened.close();
  await directory.remove();
  expect(applied).toBe("old");
});
