import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import { WritePin } from "@quorumfs/test-support/client-internals";
import { playSeeds } from "./play-seeds.js";

describe("nothing acknowledged is lost or stale when clients pin their writes", () => {
  let declined = 0;

  // Simulated clients are never busy enough to pin a node. Here they always do, and move the pin twice a second.
  beforeAll(() => {
    jest.spyOn(WritePin.prototype, "nodeAt").mockImplementation((nowMs) => 1 + (Math.floor(nowMs / 500) % 3));
    jest.spyOn(WritePin.prototype, "reject").mockImplementation(() => void (declined += 1));
  });
  afterAll(() => void jest.restoreAllMocks());

  playSeeds({ from: 501, inCi: 2, inSoak: 40 });

  test("some pinned writes conflicted with other writers", () => {
    expect(declined).toBeGreaterThan(0);
  });
});
