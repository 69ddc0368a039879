import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import {
  QuorumError,
  checkPath,
  checkPrefix,
  comparePaths,
  formatFileName,
  parseFileName,
  pathBytesMax,
} from "../../src/index.js";
import { refusal } from "./refusal.js";

const badText: readonly (readonly [string, string])[] = [
  ["NUL", "a\0b"],
  ["a lone high surrogate", "a\ud800"],
  ["a lone low surrogate", "\udc00a"],
  ["surrogates the wrong way round", "\udc00\ud800"],
];

const good = [
  "a",
  "a/b/c",
  "...",
  ".hidden",
  "a..b/..c/d..",
  "__proto__",
  "constructor/prototype/toString",
  "with space/and\\backslash",
  "a/../b",
  "..",
  "a/..",
  "./a",
  "/a",
  "a/",
  "a//b",
  "/",
  "a\nb\r\t\u001b[2J",
  "a\u007fb\u0085c",
  "C:/windows",
  "%2e%2e/%00",
  "été/ß/日本語/😀",
  "\u00e9 is not e\u0301",
  "\uffff\u{10ffff}",
  "a".repeat(pathBytesMax),
  "é".repeat(pathBytesMax / 2),
  "😀".repeat(pathBytesMax / 4),
];

describe("path", () => {
  test.each(good)("accepts %j unchanged", (path) => {
    expect(checkPath(path)).toBe(path);
    expect(parseFileName(`files/${path}`)).toEqual({ bucket: "files", path });
  });

  test.each([...badText, ["nothing", ""]] as const)("rejects %s", (_, path) => {
    expect(refusal(() => checkPath(path))).toMatch(/^path /);
    expect(refusal(() => parseFileName(`files/${path}`))).toMatch(/^path /);
  });

  test.each([
    ["of one-byte characters", "a".repeat(pathBytesMax + 1), 1025],
    ["of two-byte characters", "é".repeat(pathBytesMax / 2) + "a", 1025],
    ["of four-byte characters", "😀".repeat(pathBytesMax / 4) + "a", 1025],
    ["enormous", "a".repeat(1_000_000), 1_000_000],
  ])("rejects a path %s that is too long", (_, path, bytes) => {
    expect(refusal(() => checkPath(path))).toContain(`is ${bytes} bytes long; the limit is 1024`);
  });

  test("the error shows the invalid character, and shortens a long path", () => {
    expect(refusal(() => checkPath("a\n\u009b\0b"))).toBe('path "a\\n\\u009b\\u0000b" has a NUL character');
    expect(refusal(() => checkPath("a\udfff"))).toContain("is not valid UTF-8");
    expect(refusal(() => checkPath(`${"x".repeat(1_000)}\0`)).length).toBeLessThan(200);
  });

  test("any string is either rejected as invalid_argument or can be stored", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "binary" }), (text) => {
        try {
          checkPath(text);
        } catch (error) {
          expect(QuorumError.from(error).code).toBe("invalid_argument");
          return;
        }
        expect(Buffer.byteLength(text)).toBeLessThanOrEqual(pathBytesMax);
        expect(Buffer.from(text).toString()).toBe(text);
        expect(text).toMatch(/^[^\0]+$/u);
      }),
      { numRuns: 500 },
    );
  });
});

describe("prefix", () => {
  test.each(["", "/", "a/", "..", "a//", "."])("may end anywhere: %j", (prefix) => {
    expect(checkPrefix(prefix)).toBe(prefix);
  });

  test.each([...badText, ["too many bytes", "a".repeat(1025)]] as const)("rejects %s", (_, prefix) => {
    expect(refusal(() => checkPrefix(prefix))).toMatch(/^prefix /);
  });
});

describe("file name", () => {
  test("is split at the first slash, and formats back to the same name", () => {
    expect(parseFileName("files/a/b")).toEqual({ bucket: "files", path: "a/b" });
    expect(formatFileName({ bucket: "files", path: "a/b" })).toBe("files/a/b");
  });

  test("shows the expected form if the bucket is missing", () => {
    expect(refusal(() => parseFileName("readme"))).toContain("for example files/readme");
  });
});

describe("order of paths", () => {
  const anyText = fc.oneof(
    fc.string({ unit: "binary" }),
    fc.string({ unit: fc.constantFrom("a", "b", "é", "\ud7ff", "\ue000", "\uffff", "😀", "\u{10000}") }),
  );

  test("is the byte order of UTF-8", async () => {
    await fc.assert(
      fc.property(anyText, anyText, (a, b) => {
        expect(Math.sign(comparePaths(a, b))).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)));
      }),
      { numRuns: 1_000 },
    );
  });

  test("characters beyond the basic plane come last, unlike in JavaScript's order", () => {
    expect("😀" < "\uffff").toBe(true);
    expect(comparePaths("😀", "\uffff")).toBeGreaterThan(0);
  });
});
