import { crc32 } from "node:zlib";
import { describe, expect, test } from "@jest/globals";
import { type Ballot, bucketId, type Content, type Value } from "@quorumfs/core";
import * as fc from "fast-check";
import { encodePromise, openPromise } from "../../../src/store/records/promise-row.js";
import { recordKey } from "../../../src/store/records/record-key.js";
import {
  contentInRecordBytesMax,
  encodeRecord,
  openRecord,
  type ValuedRegister,
} from "../../../src/store/records/record.js";
import { ballots, paths, values } from "../../support/arbitraries.js";
import { plain, valueOf } from "../../vote/replica/fixture.js";

const key = recordKey(bucketId(7), "dir/file");
const registers: fc.Arbitrary<ValuedRegister> = fc.record({ promised: ballots, accepted: ballots, value: values });

function decodedContent(register: ValuedRegister): Content | undefined {
  const { record, tableContent } = encodeRecord(key, register);
  if (register.value.kind === "tombstone") return { kind: "none" };
  return openRecord(key, record.bytes)?.checkedContent(key, tableContent ?? record.contentInRecord);
}

describe("record", () => {
  test("survives a round trip through encoding", async () => {
    await fc.assert(
      fc.property(registers, (register) => {
        const stored = openRecord(key, encodeRecord(key, register).record.bytes);
        const value: Value = { ...register.value, content: decodedContent(register) ?? { kind: "omitted" } };
        expect(plain({ ...stored?.register, value })).toEqual(plain(register));
        expect(plain(stored?.listedValue())).toEqual(plain({ ...stored?.register.value, ring: [] }));
        expect(stored?.accepted).toEqual(register.accepted);
      }),
    );
  });

  test("a flipped bit in the header damages the whole record, but one in the content only the content", async () => {
    await fc.assert(
      fc.property(registers, fc.nat(), fc.integer({ min: 0, max: 7 }), (register, position, bit) => {
        const { record, tableContent } = encodeRecord(key, register);
        const headerBytes = record.bytes.length - (tableContent ? 0 : contentLength(register.value));
        const bytes = Buffer.from(record.bytes);
        const at = position % bytes.length;
        bytes[at] = (bytes[at] ?? 0) ^ (1 << bit);
        const opened = openRecord(key, bytes);
        if (at < headerBytes) expect(opened).toBeUndefined();
        else expect(opened?.checkedContent(key, opened.contentInRecord)).toBeUndefined();
      }),
    );
  });

  test("truncating or extending a record damages it", () => {
    const { bytes } = encodeRecord(key, { promised: b(2), accepted: b(1), value: valueOf(1) }).record;
    for (let length = 0; length < bytes.length; length += 1) {
      expect(openRecord(key, bytes.subarray(0, length))).toBeUndefined();
    }
    expect(openRecord(key, Buffer.concat([bytes, Buffer.of(0)]))).toBeUndefined();
  });

  test("a record under another file's key is damaged, and so is its content", async () => {
    await fc.assert(
      fc.property(registers, paths, (register, path) => {
        fc.pre(path !== "dir/file");
        const other = recordKey(bucketId(7), path);
        const { record, tableContent } = encodeRecord(key, register);
        expect(openRecord(other, record.bytes)).toBeUndefined();
        const content = tableContent ?? record.contentInRecord;
        if (content.length > 0) expect(record.checkedContent(other, content)).toBeUndefined();
      }),
    );
  });

  test("rejects a record in a newer format", () => {
    const { bytes } = encodeRecord(key, { promised: b(2), accepted: b(1), value: valueOf(1) }).record;
    const headerBytes = bytes.readUInt16LE(6);
    const seal = () => bytes.writeUInt32LE(crc32(bytes.subarray(4, headerBytes), key.seed), 0);
    seal();
    expect(openRecord(key, bytes)).toBeDefined();
    bytes[4] = 2;
    seal();
    expect(openRecord(key, bytes)).toBeUndefined();
  });

  test("empty content has the same checksum however its array was created", () => {
    const empty = new Uint8Array(0);
    // After this access, `crc32` gets a null pointer for the array.
    expect(empty.buffer.byteLength).toBe(0);
    const value: Value = { ...valueOf(1), size: 0, content: { kind: "inline", bytes: empty } };
    const { record } = encodeRecord(key, { promised: b(2), accepted: b(1), value });
    const opened = openRecord(key, Buffer.from(record.bytes));
    expect(opened?.checkedContent(key, opened.contentInRecord)).toBeDefined();
    expect(opened?.checkedContent(key, empty)).toBeDefined();
  });

  test("content too large for the record gets a row of its own", () => {
    const at = encodeRecord(key, {
      promised: b(1),
      accepted: b(1),
      value: valueOf(1, "x".repeat(contentInRecordBytesMax)),
    });
    const above = encodeRecord(key, {
      promised: b(1),
      accepted: b(1),
      value: valueOf(1, "x".repeat(contentInRecordBytesMax + 1)),
    });
    expect([at.tableContent, at.record.contentInTable]).toEqual([undefined, false]);
    expect([above.tableContent?.length, above.record.contentInTable]).toEqual([contentInRecordBytesMax + 1, true]);
    expect(above.record.bytes.length).toBeLessThan(300);
  });

  test("a full ring and the largest content in the record stay within an LMDB page", () => {
    const value = valueOf(1, "x".repeat(contentInRecordBytesMax));
    const ring = Array.from({ length: 8 }, () => ({ requestId: new Uint8Array(16), counter: 2 ** 52 }));
    const { bytes } = encodeRecord(key, { promised: b(1), accepted: b(1), value: { ...value, ring } }).record;
    // Half of a 4 KiB page, minus LMDB's page and node headers. The 100 bytes are for the path.
    expect(bytes.length + 100).toBeLessThan(2038);
  });
});

describe("promise row", () => {
  test("survives a round trip, and reads as damaged after a bit flip or under another key", async () => {
    await fc.assert(
      fc.property(ballots, fc.nat({ max: 20 * 8 - 1 }), (promised, bit) => {
        const row = encodePromise(key, promised);
        expect(openPromise(key, row)).toEqual(promised);
        expect(openPromise(recordKey(bucketId(7), "dir/fil"), row)).toBeUndefined();
        row[bit >> 3] = (row[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        expect(openPromise(key, row)).toBeUndefined();
      }),
    );
  });
});

function b(counter: number): Ballot {
  return { counter, node: 1, incarnation: 1 };
}

function contentLength(value: Value): number {
  return value.content.kind === "inline" || value.content.kind === "manifest" ? value.content.bytes.length : 0;
}
