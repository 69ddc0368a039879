import { describe, expect, it } from "@jest/globals";
import { backoffMs } from "../../src/retry/backoff.js";

describe("back-off", () => {
  it("doubles up to one second, with jitter", () => {
    const longest = { fraction: () => 0, bytes: () => new Uint8Array() };
    const shortest = { ...longest, fraction: () => 1 - Number.EPSILON };
    expect(backoffMs(1, longest)).toBe(20);
    expect(Math.round(backoffMs(1, shortest))).toBe(10);
    expect(backoffMs(100, longest)).toBe(1000);
  });
});
