import { crc32 } from "node:zlib";
import { expect } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { anyEdit, codeOf, edited, fuzz, overwrite, position } from "@quorumfs/test-support/fuzz";
import * as fc from "fast-check";
import { encodeFrame, type Frame } from "../../src/journal/frame.js";
import { framesToReplay } from "../../src/journal/recovery.js";

const salt = Buffer.from("8 bytes!");
const [crcOffset, lengthOffset] = [8, 12];
const disk = new MemoryDisk();
const frames = [1, 2, 3].map((number) =>
  encodeFrame({
    salt,
    number,
    writes: [
      { table: disk.table("floors"), key: Buffer.from("gone"), value: undefined },
      { table: disk.table("records"), key: Buffer.from(`key ${number}`), value: Buffer.from(`value ${number}`) },
    ],
  }),
);

const replay = (segment: readonly Buffer[]) => framesToReplay({ segments: [Buffer.concat(segment)], salt, applied: 0 });
const contentOf = ({ writes }: Frame) =>
  writes.map(({ table, key, value }) => [table, key, value?.frame.toString("latin1", value.start, value.end)]);
const written = replay(frames).map(contentOf);

/** The journal, with the bytes of one frame changed. Its padding keeps the other frames in place. */
function journalWith(index: number, change: (bytes: Buffer) => Buffer): Buffer[] {
  return frames.map((frame, at) =>
    at === index ? Buffer.concat([change(frame.subarray(0, frame.readUInt32LE(lengthOffset)))], frame.length) : frame,
  );
}

fuzz("a damaged journal yields what was written, without at most its last frame, or is reported as corrupt", {
  input: fc.record({ frame: position, edits: fc.array(anyEdit, { minLength: 1, maxLength: 3 }) }),
  runs: 1500,
  outcomes: ["3 frames", "2 frames", "corrupt"],
  run({ frame, edits }) {
    let found;
    try {
      found = replay(journalWith(frame % 3, (bytes) => edited(bytes, edits)));
    } catch (thrown) {
      return codeOf(thrown, QuorumError);
    }
    expect(found.map(contentOf)).toEqual(written.slice(0, found.length));
    return `${found.length} frames`;
  },
});

fuzz("a frame with a matching checksum yields only bytes of its own, or is reported as corrupt", {
  input: fc.array(overwrite, { minLength: 1, maxLength: 3 }),
  runs: 1500,
  outcomes: ["replayed", "corrupt"],
  run(edits) {
    let length = 0;
    const journal = journalWith(1, (bytes) => {
      const frame = edited(bytes, edits);
      length = frame.length;
      frame.writeUInt32LE(length, lengthOffset);
      frame.writeUInt32LE(crc32(frame.subarray(lengthOffset)), crcOffset);
      return frame;
    });
    let found;
    try {
      found = replay(journal);
    } catch (thrown) {
      return codeOf(thrown, QuorumError);
    }
    const writes = found[1]?.writes ?? [];
    expect(writes.length).toBeLessThan(length / 8);
    for (const { value } of writes) expect(value?.end ?? 0).toBeLessThanOrEqual(length);
    return "replayed";
  },
});
