import { expect, test } from "@jest/globals";
import { ManifestCache } from "../../src/files/manifest-cache.js";

test("a full cache drops the manifest that was used longest ago, and counts pages", () => {
  const cache = new ManifestCache();
  const bytes = 3 * 2 ** 20;
  const pages = { chunkBytes: bytes, lastBytes: bytes, checksums: [0] };
  for (const key of ["a", "b", "a", "c"]) cache.set(key, { manifest: { pages }, tag: key, encodedBytes: 50 });
  cache.set("short", { manifest: {}, tag: "short", encodedBytes: 50 });
  expect(["a", "b", "c", "short"].filter((key) => cache.get(key))).toEqual(["a", "c"]);
});
