import { expect, test } from "@jest/globals";
import { spaceOf } from "../src/adapters/volume-space.js";

test.each([
  ["blocks are counted in frsize, not in the preferred transfer size", { bsize: 1_048_576, frsize: 4096 }],
  ["bsize is used if Node.js does not report frsize", { bsize: 4096 }],
])("when computing free and total space, %s", (_what, sizes) => {
  expect(spaceOf({ ...sizes, bavail: 10, blocks: 100 })).toEqual({ freeBytes: 40_960, totalBytes: 409_600 });
});
