import { describe, expect, test } from "@jest/globals";
import { ceilingStride, type Disk } from "@quorumfs/core";
import { pathOfKey, recordKey } from "../../../src/store/records/record-key.js";
import {
  accept,
  ask,
  ballot,
  contentOf,
  files,
  keyOf,
  openReplica,
  prepare,
  read,
  readContent,
  type Subject,
  tombstoneOf,
  valueOf,
} from "./fixture.js";
import { TestStore } from "./lmdb.js";

const store = new TestStore();
const corrupt = { kind: "corrupt" };

/** A replica on a store in which one bit of a row was flipped while it was closed. */
async function withFlippedBit(options: {
  readonly prepare: (subject: Subject) => Promise<unknown>;
  readonly table: string;
  readonly path: string;
  /** A negative offset counts from the end. */
  readonly byte: number;
}): Promise<{ subject: Subject; disk: Disk }> {
  const subject = openReplica(await store.reopen());
  await options.prepare(subject);
  await subject.replica.close();
  const disk = await store.reopen();
  await flip(disk, options);
  return { subject: openReplica(disk), disk };
}

async function flip(disk: Disk, options: { table: string; path: string; byte: number }): Promise<void> {
  const table = disk.table(options.table);
  const key = recordKey(files, options.path).bytes;
  const row = table.get(key);
  if (!row) throw new Error(`${options.table} has no row for ${options.path}`);
  const at = options.byte < 0 ? row.length + options.byte : options.byte;
  row[at] = (row[at] ?? 0) ^ 0x10;
  await disk.commit([{ table, key, value: row }]);
}

describe("a flipped bit in a record", () => {
  test.each([0, 5, 9, 30, 60, 90])("in byte %i makes the replica abstain and report the damage", async (byte) => {
    const { subject } = await withFlippedBit({
      prepare: ({ replica }) => ask(replica, "a", accept(3)),
      table: "records",
      path: "a",
      byte,
    });
    const { replica, damaged } = subject;
    const erase = { kind: "erase", ballot: ballot(3) } as const;
    for (const request of [read, readContent, prepare(9), accept(9), erase]) {
      expect(await ask(replica, "a", request)).toEqual(corrupt);
    }
    expect(damaged).toEqual([{ bucket: files, path: "a" }]);
    expect(replica.damageCount).toBe(1);
    // This node's next ballot is above everything that it can have promised.
    expect(replica.counterHint(files, "a")).toBe(ceilingStride);
  });

  test("is replaced by a vote above the ceiling, but not by one at the ceiling", async () => {
    const { subject, disk } = await withFlippedBit({
      prepare: ({ replica }) => ask(replica, "a", accept(3, valueOf(3, "x".repeat(5000)))),
      table: "records",
      path: "a",
      byte: 30,
    });
    const { replica } = subject;
    expect(await replica.repair.check(keyOf("a"))).toBe("forgotten");
    expect(await ask(replica, "a", accept(ceilingStride))).toEqual(corrupt);
    expect(await ask(replica, "a", accept(ceilingStride + 1))).toEqual({ kind: "ok" });
    expect(contentOf(await ask(replica, "a", readContent))).toBe(`content ${ceilingStride + 1}`);
    expect(await ask(replica, "a", accept(4))).toMatchObject({ kind: "nack" });
    expect(await replica.repair.check(keyOf("a"))).toBe("intact");
    // The lost record's content is deleted as well.
    expect(disk.table("contents").get(recordKey(files, "a").bytes)).toBeUndefined();
  });

  test("a promise for another file raises the ceiling in the same commit", async () => {
    const { subject } = await withFlippedBit({
      prepare: async ({ replica }) => {
        await ask(replica, "a", accept(3));
        await ask(replica, "b", prepare(5 * ceilingStride));
      },
      table: "records",
      path: "a",
      byte: 30,
    });
    expect(await ask(subject.replica, "a", accept(5 * ceilingStride))).toEqual(corrupt);
    expect(await ask(subject.replica, "a", accept(5 * ceilingStride + 1))).toEqual({ kind: "ok" });
  });

  test("keeps the replica abstaining if the ceiling is damaged too, despite other votes", async () => {
    const { disk } = await withFlippedBit({
      prepare: ({ replica }) => ask(replica, "a", accept(3)),
      table: "records",
      path: "a",
      byte: 30,
    });
    await disk.commit([{ table: disk.table("replica"), key: Buffer.from("ceiling"), value: Buffer.alloc(12) }]);
    for (let start = 0; start < 2; start += 1) {
      const { replica } = openReplica(disk);
      expect(await ask(replica, "b", accept(start + 1))).toEqual({ kind: "ok" });
      expect(await ask(replica, "a", accept(2 ** 31))).toEqual(corrupt);
      expect(replica.counterHint(files, "a")).toBe(0);
    }
  });

  test("if only the ceiling is damaged, it is rebuilt from records and promises, and stored", async () => {
    const disk = await store.reopen();
    const { replica } = openReplica(disk);
    await ask(replica, "a", accept(3));
    await ask(replica, "b", accept(4));
    await ask(replica, "b", prepare(5 * ceilingStride));
    await disk.commit([{ table: disk.table("replica"), key: Buffer.from("ceiling"), value: undefined }]);
    await openReplica(disk).replica.close();
    await flip(disk, { table: "records", path: "a", byte: 30 });
    expect(openReplica(disk).replica.counterHint(files, "a")).toBe(5 * ceilingStride);
  });

  test("an intact record that a repair has treated as lost is served again once it has been checked", async () => {
    const { replica } = openReplica(await store.reopen());
    await ask(replica, "a", accept(3));
    await replica.repair.abandon({ bucket: files, path: "a" });
    expect(await ask(replica, "a", read)).toEqual(corrupt);
    expect(await replica.repair.check(keyOf("a"))).toBe("intact");
    expect(await ask(replica, "a", read)).toMatchObject({ accepted: ballot(3) });
    expect(await replica.repair.check(keyOf("other"))).toBe("absent");
  });

  test("a listing page flags the damaged record and returns the others", async () => {
    const { subject } = await withFlippedBit({
      prepare: ({ replica }) => Promise.all(["a", "b", "c"].map((path) => ask(replica, path, accept(1)))),
      table: "records",
      path: "b",
      byte: 44,
    });
    const page = await subject.replica.scans.rangeRead({ bucket: files, prefix: "", after: "", limit: 10 });
    expect(page.entries).toMatchObject([
      { kind: "record", path: "a" },
      { kind: "corrupt", path: "b" },
      { kind: "record", path: "c" },
    ]);
    expect(page.rows.split(1024, () => true).entries).toEqual([{ kind: "corrupt", path: "b" }]);
    expect(subject.damaged).toEqual([{ bucket: files, path: "b" }]);
  });
});

describe("a flipped bit in content", () => {
  test.each([
    ["within the record", "records", 100],
    ["in its own row", "contents", 60_000],
  ])("%s: the replica still votes, but does not serve the content", async (_where, table, size) => {
    const { subject } = await withFlippedBit({
      prepare: ({ replica }) => ask(replica, "a", accept(3, valueOf(3, "x".repeat(size)))),
      table,
      path: "a",
      byte: -7,
    });
    const { replica, damaged } = subject;
    expect(await ask(replica, "a", read)).toMatchObject({ accepted: ballot(3) });
    expect(await ask(replica, "a", readContent)).toEqual(corrupt);
    expect(damaged).toEqual([{ bucket: files, path: "a" }]);
    expect(await ask(replica, "a", accept(4))).toEqual({ kind: "ok" });
    expect(contentOf(await ask(replica, "a", readContent))).toBe("content 4");
  });

  test("content that is missing from its table counts as damaged", async () => {
    const disk = await store.reopen();
    const { replica } = openReplica(disk);
    await ask(replica, "a", accept(1, valueOf(1, "x".repeat(5000))));
    await disk.commit([{ table: disk.table("contents"), key: recordKey(files, "a").bytes, value: undefined }]);
    expect(await ask(replica, "a", readContent)).toEqual(corrupt);
    expect(await ask(replica, "a", read)).toMatchObject({ accepted: ballot(1) });
  });
});

test("a damaged promise is treated as the highest that this node could have made", async () => {
  const { subject } = await withFlippedBit({
    prepare: async ({ replica }) => {
      await ask(replica, "a", accept(3));
      await ask(replica, "a", prepare(5));
    },
    table: "promises",
    path: "a",
    byte: 2,
  });
  const { replica, damaged } = subject;
  expect(await ask(replica, "a", read)).toMatchObject({ accepted: ballot(3) });
  expect(await ask(replica, "a", accept(ceilingStride))).toMatchObject({ kind: "nack" });
  expect(await ask(replica, "a", prepare(ceilingStride))).toMatchObject({ kind: "nack" });
  expect(damaged).toHaveLength(1);
  expect(await replica.repair.check(keyOf("a"))).toBe("forgotten");
  expect(await ask(replica, "a", prepare(ceilingStride + 1))).toMatchObject({ accepted: ballot(3) });
  expect(await replica.repair.check(keyOf("a"))).toBe("intact");
});

test("a promise and its record are both replaced if each has a flipped bit", async () => {
  const { disk } = await withFlippedBit({
    prepare: async ({ replica }) => {
      await ask(replica, "a", accept(3));
      await ask(replica, "a", prepare(5));
    },
    table: "promises",
    path: "a",
    byte: 2,
  });
  await flip(disk, { table: "records", path: "a", byte: 30 });
  const { replica } = openReplica(disk);
  expect(await ask(replica, "a", accept(ceilingStride))).toEqual(corrupt);
  expect(await ask(replica, "a", accept(ceilingStride + 1))).toEqual({ kind: "ok" });
  expect(await replica.repair.check(keyOf("a"))).toBe("intact");
  expect(disk.table("promises").count()).toBe(0);
});

test("a record under another file's key counts as damaged, not as that file's record", async () => {
  const disk = await store.reopen();
  const { replica } = openReplica(disk);
  await ask(replica, "a", accept(3));
  const records = disk.table("records");
  await disk.commit([
    { table: records, key: recordKey(files, "b").bytes, value: records.get(recordKey(files, "a").bytes) },
  ]);
  expect(await ask(replica, "b", read)).toEqual(corrupt);
});

test("a damaged partition floor is permanently replaced by the ceiling", async () => {
  const { replica } = openReplica(await store.reopen());
  await ask(replica, "a", accept(3, tombstoneOf(3)));
  await ask(replica, "a", { kind: "erase", ballot: ballot(3) });
  await replica.close();
  const disk = await store.reopen();
  const table = disk.table("floors");
  const [row] = [...table.range({ start: new Uint8Array(4) })].map(({ key, value }) => ({
    key: Buffer.from(key),
    value: Buffer.from(value),
  }));
  if (!row) throw new Error("no floor was stored");
  row.value[3] = (row.value[3] ?? 0) ^ 1;
  await disk.commit([{ table, ...row }]);
  expect(await ask(openReplica(disk).replica, "a", read)).toMatchObject({ floor: ceilingStride });
  await disk.commit([{ table: disk.table("replica"), key: Buffer.from("ceiling"), value: undefined }]);
  expect(await ask(openReplica(disk).replica, "a", read)).toMatchObject({ floor: ceilingStride });
});

test("a flipped bit in the key of a floor gives its partition the ceiling as its floor, rather than 0", async () => {
  const { replica } = openReplica(await store.reopen());
  await ask(replica, "a", accept(3, tombstoneOf(3)));
  await ask(replica, "a", { kind: "erase", ballot: ballot(3) });
  await replica.close();
  const disk = await store.reopen();
  const table = disk.table("floors");
  for (const { key, value } of [...table.range({ start: new Uint8Array(4) })]) {
    const wrong = key.map((byte, index) => (index === 3 ? byte ^ 1 : byte));
    await disk.commit([
      { table, key, value: undefined },
      { table, key: wrong, value },
    ]);
  }
  expect(await ask(openReplica(disk).replica, "a", read)).toMatchObject({ floor: ceilingStride });
});

test("with both a floor and the ceiling damaged, the replica abstains on that partition", async () => {
  const { replica } = openReplica(await store.reopen());
  await ask(replica, "a", accept(3, tombstoneOf(3)));
  await ask(replica, "a", { kind: "erase", ballot: ballot(3) });
  await replica.close();
  const disk = await store.reopen();
  const table = disk.table("floors");
  for (const { key } of [...table.range({ start: new Uint8Array(4) })]) {
    await disk.commit([{ table, key: Buffer.from(key), value: Buffer.alloc(12, 1) }]);
  }
  await disk.commit([{ table: disk.table("replica"), key: Buffer.from("ceiling"), value: Buffer.alloc(12, 1) }]);
  expect(await ask(openReplica(disk).replica, "a", read)).toEqual(corrupt);
});

describe("a flipped bit in a row's key", () => {
  const path = "some/where";

  /** Simulates a flipped key bit: moves the row to another key and changes nothing else. */
  async function misplace(disk: Disk, at: { table: string; byte: number; mask: number }): Promise<Buffer> {
    const table = disk.table(at.table);
    const key = recordKey(files, path).bytes;
    const wrongKey = Buffer.from(key);
    wrongKey[at.byte] = (wrongKey[at.byte] ?? 0) ^ at.mask;
    const value = table.get(key);
    await disk.commit([
      { table, key, value: undefined },
      { table, key: wrongKey, value },
    ]);
    return wrongKey;
  }

  test.each([
    ["of the path", 7, 1],
    ["that makes it invalid UTF-8", 9, 0x80],
    ["of the bucket", 2, 4],
    ["that makes the bucket 0", 3, 1],
  ])("%s: the record is moved back to its key, and the misplaced row is deleted", async (_what, byte, mask) => {
    const disk = await store.reopen();
    const first = openReplica(disk);
    await ask(first.replica, path, accept(3, valueOf(3, "x".repeat(5000))));
    await ask(first.replica, path, prepare(5));
    await first.replica.close();
    const found = await misplace(disk, { table: "records", byte, mask });
    const { replica } = openReplica(disk);
    expect(await replica.repair.rescue(found)).toBe(true);
    expect(contentOf(await ask(replica, path, readContent))).toBe("x".repeat(5000));
    expect(await ask(replica, path, prepare(5))).toMatchObject({ kind: "nack", promised: ballot(5) });
    expect(await replica.repair.check(keyOf(path))).toBe("intact");
    expect(replica.recordCount).toBe(1);
    expect(await replica.repair.rescue(found)).toBe(false);
    await replica.close();
    expect(await ask(openReplica(disk).replica, path, read)).toMatchObject({ accepted: ballot(3) });
  });

  test("votes find a misplaced record even before it is moved back", async () => {
    const first = openReplica(await store.reopen());
    await ask(first.replica, path, accept(3));
    await ask(first.replica, path, prepare(9));
    await first.replica.close();
    const damaged = await store.reopen();
    const found = await misplace(damaged, { table: "records", byte: 8, mask: 2 });
    await misplace(damaged, { table: "promises", byte: 8, mask: 2 });
    for (const isRescued of [false, true]) {
      const { replica } = openReplica(await store.reopen());
      expect(await ask(replica, path, read)).toMatchObject({ accepted: ballot(3) });
      expect(await ask(replica, path, accept(8))).toMatchObject({ kind: "nack", promised: ballot(9) });
      expect(await replica.repair.rescue(found)).toBe(!isRescued);
      await replica.close();
    }
  });

  test("a misplaced promise is moved back too", async () => {
    const disk = await store.reopen();
    const first = openReplica(disk);
    await ask(first.replica, path, accept(3));
    await ask(first.replica, path, prepare(9));
    await first.replica.close();
    const found = await misplace(disk, { table: "promises", byte: 8, mask: 2 });
    const { replica } = openReplica(disk);
    expect(await ask(replica, pathOfKey(found), read)).toMatchObject({ value: undefined });
    expect(await replica.repair.rescue(found)).toBe(true);
    expect(await ask(replica, path, accept(8))).toMatchObject({ kind: "nack", promised: ballot(9) });
    expect(await ask(replica, path, accept(9))).toEqual({ kind: "ok" });
    expect(disk.table("promises").count()).toBe(0);
  });

  test("a misplaced row is discarded if the file has been written since", async () => {
    const disk = await store.reopen();
    const first = openReplica(disk);
    await ask(first.replica, path, accept(3));
    await first.replica.close();
    const found = await misplace(disk, { table: "records", byte: 7, mask: 1 });
    const { replica } = openReplica(disk);
    expect(await ask(replica, path, accept(7))).toEqual({ kind: "ok" });
    expect(await replica.repair.rescue(found)).toBe(true);
    expect(await ask(replica, path, read)).toMatchObject({ accepted: ballot(7) });
    expect(replica.recordCount).toBe(1);
  });

  test("the restored record keeps a promise that was made in the meantime", async () => {
    const disk = await store.reopen();
    const first = openReplica(disk);
    await ask(first.replica, path, accept(3));
    await first.replica.close();
    const found = await misplace(disk, { table: "records", byte: 7, mask: 1 });
    const { replica } = openReplica(disk);
    await ask(replica, path, prepare(7));
    expect(await replica.repair.rescue(found)).toBe(true);
    expect(await ask(replica, path, accept(6))).toMatchObject({ kind: "nack", promised: ballot(7) });
    expect(await ask(replica, path, read)).toMatchObject({ accepted: ballot(3) });
  });

  test("a row with a damaged value is not mistaken for a misplaced one", async () => {
    const { subject } = await withFlippedBit({
      prepare: ({ replica }) => ask(replica, "a", accept(3)),
      table: "records",
      path: "a",
      byte: 30,
    });
    expect(await subject.replica.repair.rescue(keyOf("a"))).toBe(false);
    expect(await ask(subject.replica, "a", read)).toEqual(corrupt);
  });
});
