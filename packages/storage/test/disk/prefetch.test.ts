import { hash } from "node:crypto";
import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import { type Table, type TableRange } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { SlowReads } from "@quorumfs/test-support/disks";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { EncryptedTables } from "../../src/adapters/encrypted-tables.js";
import { LmdbTables, type Tables } from "../../src/adapters/lmdb-tables.js";

const rows = 6000;
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, index) => from + index);
const keyOf = (row: number) => Buffer.from(hash("sha256", String(row)));
const valueOf = (row: number, version = 0) => Buffer.alloc(row % 8 === 0 ? 9000 : 500, `${row}.${version};`);
const writeOf = (row: number, version = 0) => ({ table: "t", key: keyOf(row), value: valueOf(row, version) });

describe.each(["plain", "encrypted"])("a %s store on a slow disk", (kind) => {
  let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
  let [reads, copies, reported] = [new SlowReads(), 0, { prefetched: 0, blocking: 0 }];
  let tables: Tables;
  let table: Table;

  function open(name: string): void {
    reads = new SlowReads();
    reported = { prefetched: 0, blocking: 0 };
    const lmdb = new LmdbTables(join(directory.path, name), { reads, onRead: (read) => (reported[read] += 1) });
    tables = kind === "plain" ? lmdb : new EncryptedTables({ lmdb, keys: testKeys() });
    table = tables.table("t");
  }

  function makeCold(): void {
    reads.evict();
    for (let row = rows - 1; !table.prefetcher && row > 0; row -= 1) table.get(keyOf(row));
    expect(reported.blocking).toBe(reads.counts.blocking);
    expect(reads.counts.blocking).toBeLessThan(8);
    reads.counts.blocking = reads.counts.bytes = 0;
  }

  async function expectRow(row: number, version = 0): Promise<void> {
    await table.prefetcher?.keys([keyOf(row)]);
    expect(table.get(keyOf(row))?.toString()).toBe(row < rows ? valueOf(row, version).toString() : undefined);
  }

  beforeAll(async () => {
    directory = await temporaryDirectory("quorumfs-");
    mkdirSync(join(directory.path, "aged"));
    open("aged");
    for (let from = 0; from < rows; from += 500) await tables.apply(numbers(500, from).map((row) => writeOf(row)));
    await tables.close();
  }, 120_000);
  beforeEach(() => {
    copies += 1;
    cpSync(join(directory.path, "aged"), join(directory.path, `${copies}`), { recursive: true });
    open(`${copies}`);
  });
  afterEach(() => tables.close());
  afterAll(() => directory.remove());

  test("uses no other thread while it is in memory", async () => {
    await Promise.all(numbers(100).map((row) => expectRow(row)));
    await tables.apply(numbers(100).map((row) => writeOf(row, 1)));
    expect(reads.counts.fetched).toBe(0);
  });

  test("reads many keys at once, also absent ones, and fetches no page twice", async () => {
    makeCold();
    const readAll = () => Promise.all([...numbers(64), ...numbers(64, rows)].map((row) => expectRow(row)));
    await readAll();
    const { fetched } = reads.counts;
    expect(fetched).toBeLessThan(2 * 128);
    await readAll();
    expect(reads.counts).toMatchObject({ blocking: 0, inFlightMax: 16, fetched });
    expect(reported.prefetched).toBe(fetched);
  });

  test.each<[string, TableRange, number]>([
    ["forwards", { start: Buffer.from("4") }, 400],
    ["backwards", { start: Buffer.from("0"), end: Buffer.from("c"), reverse: true }, 400],
    ["up to its end", { start: Buffer.from("4"), end: Buffer.from("5") }, rows],
    ["down to its start", { start: Buffer.from("4"), end: Buffer.from("5"), reverse: true }, rows],
  ])("fetches a scan %s, little else, and leaves threads for others", async (_, range, rowsMax) => {
    makeCold();
    await table.prefetcher?.range(range, rowsMax);
    let [count, bytes] = [0, 0];
    for (const { value } of table.range(range)) {
      bytes += value.length;
      if ((count += 1) === rowsMax) break;
    }
    expect(count).toBeGreaterThan(300);
    expect(reads.counts).toMatchObject({ blocking: 0, inFlightMax: 8 });
    expect(reads.counts.bytes).toBeLessThan(2.5 * bytes);
  });

  test("fetches all of a scan, also if blocking reads are due for another try halfway", async () => {
    makeCold();
    const range = { start: Buffer.from("4"), end: Buffer.from("5") };
    const fetching = table.prefetcher.range(range, rows);
    reads.pass(5000);
    expect(table.prefetcher).toBeUndefined();
    await fetching;
    expect([...table.range(range)].length).toBeGreaterThan(300);
    expect(reads.counts.blocking).toBe(0);
  });

  test("fetches the pages that a checkpoint changes, also if that is the first to find the disk slow", async () => {
    reads.evict();
    const removals = numbers(100, 200).map((row) => ({ ...writeOf(row), value: undefined }));
    await tables.apply([...numbers(200).map((row) => writeOf(row, 1)), ...removals]);
    // The file's header, its lists of tables and of free pages, and the reads that showed it.
    expect(reads.counts.blocking).toBeLessThan(12);
    expect(reads.counts.inFlightMax).toBe(8);
    await expectRow(8, 1);
  });

  test("gives the newest value if commits reuse pages while they are being fetched", async () => {
    makeCold();
    const { wait } = reads;
    const held: (() => void)[] = [];
    reads.wait = () => new Promise<void>((resolve) => void held.push(resolve));
    const reading = Promise.all(numbers(64).map((row) => expectRow(row, 4)));
    await wait();
    for (const version of [1, 2, 3, 4]) tables.applySync(numbers(300).map((row) => writeOf(row, version)));
    reads.wait = wait;
    for (const end of held) end();
    await reading;
    expect(held.length).toBeGreaterThan(0);
  });

  test("notices when fetched pages have left the cache", async () => {
    makeCold();
    const readAll = () => Promise.all(numbers(64).map((row) => expectRow(8 * row)));
    await readAll();
    await reads.wait();
    reads.evict({ afterMs: 0 });
    await readAll();
    expect(reads.counts.blocking).toBeLessThan(4);
  });

  test("is read correctly if fetching fails", async () => {
    makeCold();
    reads.wait = () => Promise.reject(new Error("EIO"));
    await Promise.all(numbers(16).map((row) => expectRow(row)));
    expect(reads.counts.blocking).toBeGreaterThan(0);
  });

  test("may be closed during a fetch", async () => {
    makeCold();
    const fetching = table.prefetcher?.keys(numbers(64).map(keyOf));
    await tables.close();
    await expect(fetching).resolves.toBeUndefined();
  });
});
