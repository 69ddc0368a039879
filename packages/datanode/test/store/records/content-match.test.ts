import { describe, expect, test } from "@jest/globals";
import { chunkBytesMax, type Content, type Value } from "@quorumfs/core";
import { encodeManifest } from "@quorumfs/rpc";
import { checkContentIntact, isContentIntact } from "../../../src/store/records/content-match.js";
import { tombstoneOf, valueOf } from "../../vote/replica/fixture.js";

const size = 2 * chunkBytesMax - 5;
const extent = {
  upload: new Uint8Array(16),
  first: 0,
  chunkBytes: chunkBytesMax,
  lastBytes: chunkBytesMax - 5,
  checksums: [1, 2],
};
const manifest = encodeManifest({ extents: [extent], hashState: new Uint8Array(0) });
const flipped = Uint8Array.from(manifest, (byte, index) => (index === 30 ? byte ^ 1 : byte));

function large(content: Content, ofSize = size): Value {
  return { ...valueOf(5), size: ofSize, content };
}

describe("the content check of a value", () => {
  const whole: readonly (readonly [string, Value])[] = [
    ["bytes with the SHA-256 that the value names", valueOf(5)],
    ["a manifest that adds up to the value's size", large({ kind: "manifest", bytes: manifest })],
    ["a value whose content was omitted", large({ kind: "omitted" })],
    ["a tombstone", tombstoneOf(5)],
  ];
  test.each(whole)("accepts %s", (_name, value) => {
    expect(isContentIntact(value)).toBe(true);
    expect(() => checkContentIntact(value)).not.toThrow();
  });

  const damaged: readonly (readonly [string, Value])[] = [
    ["bytes with another SHA-256", { ...valueOf(5), content: { kind: "inline", bytes: Buffer.from("content 6") } }],
    ["a manifest with one flipped bit", large({ kind: "manifest", bytes: flipped })],
    ["a manifest of another size", large({ kind: "manifest", bytes: manifest }, size + 1)],
    ["an empty manifest", large({ kind: "manifest", bytes: new Uint8Array(0) })],
  ];
  test.each(damaged)("rejects %s", (_name, value) => {
    expect(isContentIntact(value)).toBe(false);
    expect(() => checkContentIntact(value)).toThrow(expect.objectContaining({ code: "invalid_argument" }));
  });
});
