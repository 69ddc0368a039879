import { crc32 } from "node:zlib";
import { describe, expect, test } from "@jest/globals";
import type { ReplicaRequest, Value } from "@quorumfs/core";
import { ReplicaRequest as Message } from "@quorumfs/proto";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { recordKey } from "../../../src/store/records/record-key.js";
import { encodeRecord } from "../../../src/store/records/record.js";
import { recordFromWire, withRecord } from "../../../src/vote/replica/record-wire.js";
import { requestFromWire, requestToWire } from "../../../src/vote/replica/wire.js";
import { accept, ask, ballot, files, openReplica, tombstoneOf, valueOf } from "./fixture.js";

const target = { bucket: files, path: "a", layout: 1 };
const key = recordKey(files, "a");
const mark = (counter: number) => ({ requestId: new Uint8Array(16).fill(counter), counter });
const value: Value = { ...valueOf(5), ring: [mark(4), mark(5)], attributes: new Map([["clé", "x"]]) };

const sent = (request: ReplicaRequest) =>
  Message.encode(requestToWire({ id: 1, target, request, requestId: new Uint8Array(0) })).finish();
const recordOf = (stored: Value, accepted = ballot(5)) =>
  encodeRecord(key, { promised: ballot(6), accepted, value: stored }).record.bytes;

/** The record with one byte of its header changed, and a checksum to match. */
function withByte(offset: number, byte: number): Buffer {
  const bytes = recordOf(value);
  bytes[offset] = byte;
  bytes.writeUInt32LE(crc32(bytes.subarray(4, bytes.readUInt16LE(6)), key.seed));
  return bytes;
}

describe("an ACCEPT sent as an encoded record", () => {
  test.each([
    ["the next ballot", ballot(6)],
    ["a next ballot below its own", ballot(4)],
  ])("with %s, it stores what the plain form stores", async (_, next) => {
    const request = accept(5, value, next);
    const message = Message.decode(sent(withRecord(target, request)));
    expect(message.vote?.value).toMatchObject({ value: undefined, record: expect.anything() });
    const stored = async (form: ReplicaRequest) => {
      const disk = new MemoryDisk();
      expect(await ask(openReplica(disk).replica, "a", form)).toEqual({ kind: "ok" });
      return Buffer.from(disk.table("records").get(key.bytes) ?? []);
    };
    expect(await stored(requestFromWire(message).request)).toEqual(await stored(request));
  });

  test("is refused if a bit in any byte is flipped, or if it is the record of another file", () => {
    const whole = recordOf(value);
    for (let bit = 0; bit < whole.length * 8; bit += 7) {
      const bytes = whole.map((byte, index) => (index === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
      expect(() => recordFromWire(target, bytes, false)).toThrow("checksums");
    }
    expect(() => recordFromWire({ ...target, path: "b" }, whole, false)).toThrow("checksums");
  });

  test.each([
    ["nothing", Buffer.alloc(0)],
    ["a tombstone", recordOf(tombstoneOf(5))],
    ["content that is left out", recordOf(valueOf(5, Buffer.alloc(5000)))],
    ["a wrong size", recordOf({ ...value, size: 1 })],
    ["a version above its ballot", recordOf(value, ballot(4))],
    ["a fractional ballot", recordOf(value, ballot(5.5))],
    ["a ballot without a node", recordOf(value, ballot(6, 0))],
    ["an invalid timestamp", recordOf({ ...value, modifiedAtMs: NaN })],
    ["a negative mark", recordOf({ ...value, ring: [mark(-1)] })],
    ["nine marks", recordOf({ ...value, ring: Array.from({ length: 9 }, () => mark(1)) })],
    ["oversized attributes", recordOf({ ...value, attributes: new Map([["a", "x".repeat(60_000)]]) })],
    ["more marks than fit", withByte(112, 8)],
    ["more attributes than fit", withByte(114, 200)],
  ])("%s is refused", (_, bytes) => {
    expect(() => recordFromWire(target, bytes, false)).toThrow(expect.objectContaining({ code: "invalid_argument" }));
  });
});
