import { randomBytes } from "node:crypto";
import { expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { encodeFrame, frameAlign } from "../../src/journal/frame.js";
import { withParity } from "../../src/journal/parity.js";
import { framesIn } from "../../src/journal/recovery.js";

const salt = Buffer.from("8 bytes!");
const table = { name: "t", get: () => undefined, range: () => [], count: () => 0 };

/** A label, and a frame with parity for each value. */
function segmentOf(values: readonly Uint8Array[], runSalt = salt): Buffer {
  let segment = Buffer.alloc(frameAlign, "label");
  for (const [index, value] of values.entries()) {
    const frame = encodeFrame({ salt: runSalt, number: index + 1, writes: [{ table, key: Buffer.from("k"), value }] });
    segment = Buffer.concat([segment, withParity(frame, segment.length)]);
  }
  return segment;
}

const valuesIn = (segment: Buffer) =>
  framesIn(segment, salt, undefined).map(({ writes: [{ value }] }) =>
    value.frame.toString("hex", value.start, value.end),
  );

test("every frame is read, once, whichever sector or block is zeroed or garbled", async () => {
  const sizes = fc.array(fc.nat({ max: 5 * frameAlign }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(sizes, fc.nat(), fc.constantFrom(512, frameAlign), fc.boolean(), (all, at, bytes, isZeroed) => {
      const values = all.map((size) => randomBytes(size));
      const segment = segmentOf(values);
      const start = (at % (segment.length / bytes)) * bytes;
      segment.fill(isZeroed ? 0 : randomBytes(bytes), start, start + bytes);
      expect(valuesIn(segment)).toEqual(values.map((value) => value.toString("hex")));
    }),
    { numRuns: 150 },
  );
});

test("a frame that has lost two blocks, as a torn one may have, is left out", () => {
  const segment = segmentOf([Buffer.from("a"), randomBytes(3 * frameAlign)]);
  expect(valuesIn(segment.fill(0, 4 * frameAlign, 6 * frameAlign))).toEqual(["61"]);
});

test("the frame of an earlier run is not rebuilt", () => {
  expect(valuesIn(segmentOf([Buffer.from("a")], Buffer.from("old salt")))).toEqual([]);
});

test("a frame is rebuilt only at the offset at which it was written", () => {
  const segment = segmentOf([Buffer.from("a")]).fill(0, frameAlign, 2 * frameAlign);
  expect([valuesIn(segment), valuesIn(segment.subarray(frameAlign))]).toEqual([["61"], []]);
});
