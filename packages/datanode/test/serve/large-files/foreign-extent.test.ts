import { describe, expect, test } from "@jest/globals";
import { type Extent } from "@quorumfs/core";
import { foreignExtentIn } from "../../../src/serve/large-files/foreign-extent.js";
import { extent, upload } from "./fixture.js";

const own = upload(9);
/** Five chunks, the last one short, of upload 1; two of upload 2. */
const base = extent(1, { first: 10, lastBytes: 70_000, checksums: [100, 101, 102, 103, 104] });
const current = [base, extent(2, { checksums: [200, 201] })];

describe("an extent reused from the base version", () => {
  const whole = base.chunkBytes;
  const taken: readonly (readonly [string, Extent])[] = [
    ["a whole extent", base],
    ["all but its short last chunk", { ...base, lastBytes: whole, checksums: [100, 101, 102, 103] }],
    ["chunks from its middle", { ...base, first: 11, lastBytes: whole, checksums: [101, 102] }],
    ["the short last chunk alone", { ...base, first: 14, chunkBytes: 70_000, checksums: [104] }],
    ["absent, if all chunks are new", { ...extent(9), upload: own }],
  ];
  test.each(taken)("may be %s", (_name, part) => {
    expect(foreignExtentIn([part], { own, current })).toBeUndefined();
  });

  const foreignExtents: readonly (readonly [string, Extent])[] = [
    ["from an upload that the base version does not use", extent(3)],
    ["chunks before the extent", { ...base, first: 9, lastBytes: whole, checksums: [99, 100] }],
    ["chunks after the extent", { ...base, checksums: [100, 101, 102, 103, 104, 105] }],
    ["a chunk with another checksum", { ...base, checksums: [100, 101, 7, 103, 104] }],
    ["a chunk under another index", { ...base, first: 11, lastBytes: whole, checksums: [100] }],
    ["a last chunk with too large a size", { ...base, lastBytes: whole }],
    ["a full chunk declared as short", { ...base, lastBytes: 70_000, checksums: [100, 101] }],
    ["chunks of another size", { ...base, chunkBytes: whole - 1 }],
  ];
  test.each(foreignExtents)("must not be %s", (_name, part) => {
    expect(foreignExtentIn([base, part], { own, current })).toBe(part);
  });
});
