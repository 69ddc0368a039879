import { describe, expect, it } from "@jest/globals";
import { SeenVersions } from "../../src/retry/seen-versions.js";

describe("seen versions", () => {
  it("keeps the highest version of a file", () => {
    const seen = new SeenVersions();
    seen.record("files/x", 1, 5);
    seen.record("files/x", 1, 3);
    expect(seen.get("files/x", 1)).toBe(5);
  });

  it("keeps the highest version of a file after 40,000 other files have been used", () => {
    const seen = new SeenVersions();
    seen.record("files/x", 1, 5);
    for (let index = 0; index < 40_000; index += 1) seen.record(`files/${index}`, 1, 1);
    seen.record("files/x", 1, 3);
    expect(seen.get("files/x", 1)).toBe(5);
  });

  it("starts over for a recreated bucket", () => {
    const seen = new SeenVersions();
    seen.record("files/x", 1, 5);
    expect(seen.get("files/x", 2)).toBe(0);
    seen.record("files/x", 2, 1);
    expect(seen.get("files/x", 2)).toBe(1);
  });

  it("evicts the least recently used files, and stays within its bound", () => {
    const seen = new SeenVersions();
    seen.record("files/old", 1, 5);
    for (let index = 0; index < 200_000; index += 1) seen.record(`files/${index}`, 1, 1);
    expect(seen.get("files/old", 1)).toBe(0);
    expect(seen.get("files/199999", 1)).toBe(1);
  });
});
