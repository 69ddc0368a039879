import { expect, test } from "@jest/globals";
import { parseCursor } from "../../src/feed/cursor.js";

test("a stored cursor can still be read", () => {
  expect(parseCursor("c1GS6iXwoDYWJjEAEYAiIFCAEQgBAqAQMwBDgF")).toEqual({
    clusterId: "abc",
    bucket: 1,
    epoch: 2,
    positions: new Map([[1, 2048]]),
    gaps: [3],
    layout: 4,
    formerNodes: 5,
    stamps: new Map(),
  });
});
