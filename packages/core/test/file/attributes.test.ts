import { describe, expect, test } from "@jest/globals";
import { attributesMax, attributesMessageBytes, attributesMessageBytesMax, checkAttributes } from "../../src/index.js";
import { refusal } from "./refusal.js";

const attributes = (count: number, bytes: number): ReadonlyMap<string, string> =>
  new Map(Array.from({ length: count }, (_, index) => [String(index).padStart(3, "0"), "v".repeat(bytes - 3)]));

describe("attributes", () => {
  test("accepts up to 128 attributes and 16 KiB, with any names", () => {
    checkAttributes(attributes(attributesMax, 128));
    checkAttributes(new Map([["é", "x".repeat(16 * 1024 - 2)]]));
    checkAttributes(new Map([["__proto__", ""]]));
  });

  test.each([
    ["one attribute too many", attributes(attributesMax + 1, 3), "at most 128 attributes, got 129"],
    ["one byte too many", new Map([["é", "x".repeat(16 * 1024 - 1)]]), "at most 16384 bytes in total, got 16385"],
    ["an attribute without a name", new Map([["", "x"]]), "must have a name"],
  ])("rejects %s", (_, many, message) => {
    expect(refusal(() => checkAttributes(many))).toContain(message);
  });

  test("their encoded size counts bytes, not characters, and includes the overhead", () => {
    expect(attributesMessageBytes(new Map())).toBe(0);
    const some = new Map([["é", "日本"]]);
    expect(attributesMessageBytes(some)).toBeGreaterThanOrEqual(2 + 6 + 6);
    expect(attributesMessageBytesMax(some)).toBeGreaterThanOrEqual(attributesMessageBytes(some));
  });
});
