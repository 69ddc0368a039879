import { describe, expect, test } from "@jest/globals";
import { nodeId } from "@quorumfs/core";
import { errorOfOutcome } from "../../../src/vote/coordinator/outcome-errors.js";

describe("the error for a missing quorum", () => {
  const nodes = [{ node: nodeId(3), reason: "connection refused" }];

  test.each([
    [{ needed: 2, got: 1, nodes }, "needed 2 answers, got 1 (node 3: connection refused)"],
    [{ needed: 1, got: 0, nodes: [] }, "needed 1 answer, got 0"],
    [{ needed: 1, got: 1, nodes: [] }, "needed 1 answer and got 1, but could not finish in time"],
  ])("explains the outcome %j", (shortfall, message) => {
    const error = errorOfOutcome({ kind: "quorum_unavailable", ...shortfall }, "files/x");
    expect(error).toMatchObject({ code: "quorum_unavailable", message });
  });
});

test("an unknown outcome has a retry delay only if it was caused by contention", () => {
  const retryAfter = (contended: boolean) =>
    errorOfOutcome({ kind: "unknown", reason: "", contended }, "files/a").details.retryAfterMs;
  expect(retryAfter(true)).toBeGreaterThan(0);
  expect(retryAfter(false)).toBeUndefined();
});
