import { describe, expect, test } from "@jest/globals";
import { attributeOfFacts, factsOf } from "@quorumfs/platform";

const etag = "0123456789abcdef".repeat(4);
const other = `${"0".repeat(48)}0123456789abcdee`;
const facts = {
  etag: `${"a".repeat(32)}-3`,
  checksum: { algorithm: "CRC32", value: "DUoRhQ==", type: "FULL_OBJECT" },
  parts: [
    { size: 5, count: 2 },
    { size: 1, count: 1 },
  ],
  partSums: "AAAA",
  upload: "b".repeat(32),
} as const;

describe("an object's stored ETag, checksum and part sizes", () => {
  test("are returned for the content that they were stored with", () => {
    expect(factsOf({ etag, attributes: attributeOfFacts(etag, facts) })).toEqual(facts);
  });

  test("are ignored once the content changes, as after an append, leaving a non-MD5 ETag", () => {
    const found = factsOf({ etag: other, attributes: attributeOfFacts(etag, facts) });
    expect(found).toEqual({ etag: `${other.slice(-32)}-1` });
  });

  test.each([
    ["not JSON", "{"],
    ["not an object", "null"],
    ["an ETag that would inject a header", JSON.stringify({ of: etag.slice(-16), etag: "a\r\nSet-Cookie: b" })],
  ])("are ignored if the attribute is %s", (_, attribute) => {
    expect(factsOf({ etag, attributes: { "s3:content": attribute } })).toEqual({ etag: `${etag.slice(-32)}-1` });
  });
});
