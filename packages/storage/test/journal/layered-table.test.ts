import { describe, expect, jest, test } from "@jest/globals";
import type { Table, TableRange } from "@quorumfs/core";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import * as fc from "fast-check";
import { encodeFrame, framedWrites } from "../../src/journal/frame.js";
import { Layer } from "../../src/journal/layer.js";
import { LayeredTable } from "../../src/journal/layered-table.js";

const salt = Buffer.alloc(8);
const key = fc.uint8Array({ minLength: 1, maxLength: 2, max: 5 }).map((bytes) => Buffer.from(bytes));
const change = fc.record({ key, value: fc.option(fc.uint8Array({ maxLength: 4 }), { nil: undefined }) });
const changes = fc.array(change, { maxLength: 8 });
const groups = fc.array(fc.record({ changes, isReplayed: fc.boolean(), isRead: fc.boolean() }), { maxLength: 3 });

interface Group {
  readonly changes: readonly { key: Buffer; value: Uint8Array | undefined }[];
  /** Whether the writes are added as in crash recovery, instead of as a frame. */
  readonly isReplayed?: boolean;
  /** Whether the layer is read before the next group is added. */
  readonly isRead?: boolean;
}

function layerOf(table: Table, added: readonly Group[]): Layer {
  const layer = new Layer();
  for (const group of added) {
    const frame = encodeFrame({ salt, number: 1, writes: group.changes.map((one) => ({ table, ...one })) });
    if (group.isReplayed) layer.add(framedWrites(frame));
    else layer.addFrame(frame);
    if (group.isRead) layer.entries(table.name);
  }
  return layer;
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

describe("layered table", () => {
  test.each([
    { rows: 100, counted: 101, reads: 1 },
    { rows: 12_000, counted: 12_000, reads: 0 },
  ])("a count that may lag takes $reads reads in a table of $rows rows", async ({ rows, counted, reads }) => {
    const disk = new MemoryDisk();
    const table = disk.table("t");
    const value = Buffer.of(1);
    await disk.commit(Array.from({ length: rows }, (_, row) => ({ table, key: Buffer.from(`${1e5 + row}`), value })));
    const layers = [layerOf(table, [{ changes: [{ key: Buffer.from("new"), value }] }])];
    const layered = new LayeredTable(table, () => layers);
    const get = jest.spyOn(table, "get");
    expect(layered.count({ mayLag: true })).toBe(counted);
    expect(get).toHaveBeenCalledTimes(reads);
    expect(layered.count()).toBe(rows + 1);
  });

  test("an on-disk table with in-memory layers on top behaves like one sorted map", async () => {
    const range = fc.record({ start: key, end: fc.option(key, { nil: undefined }), reverse: fc.boolean() });
    await fc.assert(
      fc.property(changes, groups, groups, range, async (base, older, newer, bounds) => {
        const disk = new MemoryDisk();
        const table = disk.table("t");
        await disk.commit(base.map((one) => ({ table, ...one })));
        const layers = [layerOf(table, newer), layerOf(table, older)].filter((layer) => !layer.isEmpty);
        const layered = new LayeredTable(table, () => layers);

        const oracle = new Map<string, string>();
        const written = [...base, ...[...older, ...newer].flatMap((group) => group.changes)];
        for (const { key: name, value } of written) {
          if (value) oracle.set(hex(name), hex(value));
          else oracle.delete(hex(name));
        }
        for (const { key: name } of written) {
          const found = layered.get(name);
          expect(found && hex(found)).toBe(oracle.get(hex(name)));
        }
        const { start, end, reverse } = bounds;
        const wanted = [...oracle]
          .filter(([name]) => name >= hex(start) && (end === undefined || name < hex(end)))
          .sort(([a], [b]) => (a < b ? -1 : 1));
        if (reverse) wanted.reverse();
        const scanned: TableRange = { start, reverse, ...(end && { end }) };
        expect([...layered.range(scanned)].map(({ key: name, value }) => [hex(name), hex(value)])).toEqual(wanted);
        expect(layered.count()).toBe(oracle.size);
      }),
      { numRuns: 100 },
    );
  });

  test("the newest write wins among thousands with no read in between", () => {
    const table = new MemoryDisk().table("t");
    const keys = Array.from({ length: 100 }, (_, index) => Buffer.of(index));
    const rounds = Array.from({ length: 100 }, (_, round) => ({
      changes: keys.slice(round).map((name) => ({ key: name, value: Buffer.of(round) })),
    }));
    const layer = layerOf(table, rounds);
    const layered = new LayeredTable(table, () => [layer]);
    expect(keys.map((name) => layered.get(name))).toEqual(keys);
  });
});
