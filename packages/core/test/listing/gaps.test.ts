import { expect, test } from "@jest/globals";
import { gapOfFile, gapWithin, ListingGaps } from "../../src/listing/gaps.js";

test("condensed gaps are few, and still cover every lost file", () => {
  const paths = Array.from({ length: 1000 }, (_, index) => `f${index}`);
  const [gaps, condensed] = [new ListingGaps(), new ListingGaps()];
  for (const path of paths) gaps.add(gapOfFile(path));
  gaps.add(gapOfFile("z", { olderVersions: true }));
  for (const gap of gaps.condensed()) condensed.add(gap);
  expect(condensed.all).toHaveLength(129);
  expect(paths.filter((path) => !condensed.mayHide(path))).toEqual([]);
  expect([condensed.mayHide("z"), condensed.mayHide("z", { olderVersions: true })]).toEqual([false, true]);
});

test.each([
  ["a/", undefined],
  ["b/", { from: "b/5", to: undefined }],
  ["c/", { from: "c/", to: undefined }],
  ["d/", { from: "d/", to: "d/5" }],
  ["e/", undefined],
])("the part of a gap under %s reveals no name outside it", (prefix, part) => {
  const olderVersions = false;
  expect(gapWithin({ from: "b/5", to: "d/5", olderVersions }, prefix)).toEqual(part && { ...part, olderVersions });
});
