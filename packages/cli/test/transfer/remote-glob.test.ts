import { describe, expect, it } from "@jest/globals";
import { literalOf, remoteGlob } from "../../src/transfer/remote-glob.js";

describe("remote pattern", () => {
  it.each([
    ["logs/*.log", "logs/", "logs/a.log", true],
    ["logs/*.log", "logs/", "logs/x/a.log", false],
    ["logs/**/*.log", "logs/", "logs/a.log", true],
    ["logs/**/*.log", "logs/", "logs/x/y/a.log", true],
    ["a?c", "", "abc", true],
    ["a?c", "", "a/c", false],
    ["a\\*b*", "", "a*bc", true],
    ["a\\*b*", "", "axbc", false],
    ["a.b(c)*", "", "a.b(c)d", true],
    ["a.b(c)*", "", "axb(c)d", false],
    ["\u{1f600}?", "", "\u{1f600}\u{1f600}", true],
  ])("%s has the base directory %j; matches %s: %s", (pattern, base, path, matches) => {
    const glob = remoteGlob(pattern);
    expect(glob?.base).toBe(base);
    expect(glob?.matches(path)).toBe(matches);
  });

  it("matches every printable character literally, except wildcards and the backslash", () => {
    for (let code = 0x20; code < 0x7f; code += 1) {
      const character = String.fromCharCode(code);
      if ("*?\\".includes(character)) continue;
      const glob = remoteGlob(`a${character}b/*`);
      expect({ character, is: glob?.matches(`a${character}b/c`) }).toEqual({ character, is: true });
      expect({ character, is: glob?.matches("a\u00e9b/c") }).toEqual({ character, is: false });
    }
  });

  it("does not treat escaped wildcards as a pattern", () => {
    expect(remoteGlob("a\\*b")).toBeUndefined();
    expect(literalOf("a\\*b")).toBe("a*b");
  });

  it("matches a backslash literally unless a wildcard or another backslash follows it", () => {
    expect(literalOf("a\\b\\\\c\\?")).toBe("a\\b\\c?");
    expect(remoteGlob("a\\b*")?.matches("a\\bc")).toBe(true);
    expect(remoteGlob("a\\b*")?.matches("abc")).toBe(false);
  });
});
