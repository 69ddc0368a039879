import { describe, expect, test } from "@jest/globals";
import { type Condition, type Extent, firstPageIndex, type Manifest } from "@quorumfs/core";
import { checkUploads, extentsMax } from "../../../src/serve/large-files/manifest-uploads.js";
import { extent, upload } from "./fixture.js";

const requestId = upload(1);
const onVersion: Condition = { kind: "version", counter: 7 };

function check(extents: readonly Extent[], condition: Condition, pages?: Extent): void {
  const manifest: Manifest = { extents, hashState: new Uint8Array(0), ...(pages && { pages }) };
  checkUploads(manifest, { requestId, condition });
}

const page = extent(1, { first: firstPageIndex });

describe("uploads that a mutation may reference", () => {
  test("a mutation may reference its own upload, whatever its precondition", () => {
    for (const condition of [onVersion, { kind: "none" } as const, { kind: "absent" } as const]) {
      expect(() => check([extent(1)], condition)).not.toThrow();
      expect(() => check([], condition, page)).not.toThrow();
    }
  });

  test("a mutation may reference other uploads if it is conditional on a version", () => {
    expect(() => check([extent(2), extent(1)], onVersion)).not.toThrow();
  });

  const refused: readonly (readonly [string, readonly Extent[], Condition, Extent?])[] = [
    ["another upload in an unconditional put", [extent(2)], { kind: "none" }],
    ["another upload in a put that only requires the file to exist", [extent(1), extent(2)], { kind: "exists" }],
    ["another upload in a put with if_match", [extent(2)], { kind: "etag", etag: new Uint8Array(32) }],
    ["pages of another upload", [], onVersion, extent(2, { first: firstPageIndex })],
    ["pages at indices that are reserved for chunks", [], onVersion, extent(1)],
    [
      "chunks at indices that are reserved for pages",
      [extent(1, { first: firstPageIndex - 1, checksums: [1, 2] })],
      onVersion,
    ],
    ["more extents than fit into a KEEP notice", Array.from({ length: extentsMax + 1 }, () => extent(1)), onVersion],
  ];
  test.each(refused)("rejects %s", (...[, extents, condition, pages]) => {
    expect(() => check(extents, condition, pages)).toThrow(expect.objectContaining({ code: "invalid_argument" }));
  });
});
