import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { isBucketVisible } from "../../src/access/access-rule.js";
import {
  type AccessRequest,
  type AccessRule,
  checkAnonymousRules,
  formatAccessRule,
  isAllowed,
  parseAccessRule,
  QuorumError,
  type Right,
  rights,
} from "../../src/index.js";

function refusal(check: () => unknown): string {
  try {
    check();
  } catch (error) {
    const { code, message } = QuorumError.from(error);
    expect(code).toBe("invalid_argument");
    return message;
  }
  throw new Error("was not refused");
}

const allows = (rules: readonly string[], right: Right, name: string): boolean => {
  const slash = name.indexOf("/");
  const request: AccessRequest =
    slash < 0 ? { right, bucket: name } : { right, bucket: name.slice(0, slash), path: name.slice(slash + 1) };
  return isAllowed(rules.map(parseAccessRule), request);
};

describe("parsing an access rule", () => {
  test.each<readonly [string, AccessRule, string]>([
    ["read,write:builds", { rights: ["read", "write"], bucket: "builds", prefix: "" }, "read,write:builds"],
    ["write,read,read:builds/", { rights: ["read", "write"], bucket: "builds", prefix: "" }, "read,write:builds"],
    ["list:my.bucket/ci/a:b", { rights: ["list"], bucket: "my.bucket", prefix: "ci/a:b" }, "list:my.bucket/ci/a:b"],
    ["bypass,all:*", { rights: [...rights, "bypass"], bucket: "*", prefix: "" }, "all,bypass:*"],
    ["all:*", { rights, bucket: "*", prefix: "" }, "all:*"],
    [
      "all:builds/ci/",
      { rights: ["read", "write", "delete", "list", "purge"], bucket: "builds", prefix: "ci/" },
      "read,write,delete,list,purge:builds/ci/",
    ],
    [
      "read,write,delete,list:builds",
      { rights: ["read", "write", "delete", "list"], bucket: "builds", prefix: "" },
      "read,write,delete,list:builds",
    ],
  ])("parses %s, and formats it in canonical form", (text, rule, formatted) => {
    expect(parseAccessRule(text)).toEqual(rule);
    expect(formatAccessRule(rule)).toBe(formatted);
  });

  test.each([
    ["", "write it as RIGHTS:BUCKET/PREFIX"],
    ["read", "write it as RIGHTS:BUCKET/PREFIX"],
    ["read:", "write it as RIGHTS:BUCKET/PREFIX"],
    [":builds", "write it as RIGHTS:BUCKET/PREFIX"],
    [
      "raed:builds",
      'unknown right "raed"; use read, write, delete, list, admin, purge, bypass, observe, operate or all',
    ],
    ["read,:builds", 'unknown right ""'],
    ["read:Builds", "bucket name"],
    ["read:*/ci", "name a bucket"],
    ["read:builds/ci/*", "leave the * out"],
    ["admin:builds/ci", "whole buckets"],
    ["all,admin:builds/ci", "whole buckets"],
    ["read:builds/a\0", "NUL"],
  ])("rejects %j", (text, said) => {
    expect(refusal(() => parseAccessRule(text))).toContain(said);
  });

  test("a formatted rule parses back to the same rule", async () => {
    const rule = fc.record({
      rights: fc.subarray(
        [...rights].filter((right) => right !== "admin"),
        { minLength: 1 },
      ),
      bucket: fc.constantFrom("builds", "my.bucket", ".internal"),
      prefix: fc
        .string({ unit: "grapheme", maxLength: 20 })
        .filter((text) => !text.includes("\0") && !text.endsWith("*")),
    });
    await fc.assert(fc.property(rule, (one) => expect(parseAccessRule(formatAccessRule(one))).toEqual(one)));
  });
});

describe("isAllowed", () => {
  test.each<readonly [Right, string, boolean]>([
    ["read", "builds/ci/a", true],
    ["read", "builds/ci/", true],
    ["read", "builds/ci", false],
    ["read", "builds/other", false],
    ["read", "builds", false],
    ["delete", "builds/ci/a", false],
    ["read", "other/ci/a", false],
    ["list", "logs", true],
    ["list", "logs/2026", true],
    ["list", "logs2", false],
    ["read", "logs/2026", false],
  ])("with read,write:builds/ci/ and list:logs, %s on %s is allowed: %s", (right, name, expected) => {
    expect(allows(["read,write:builds/ci/", "list:logs"], right, name)).toBe(expected);
  });

  test("allows nothing without a rule", () => {
    expect(allows([], "read", "builds/a")).toBe(false);
  });

  test("* covers internal buckets only together with operate", () => {
    expect(allows(["all:*"], "admin", "builds")).toBe(true);
    expect(allows(["all:*"], "read", ".s3-uploads/a")).toBe(false);
    expect(allows(["all,operate:*"], "read", ".s3-uploads/a")).toBe(true);
    expect(allows(["read:.s3-uploads"], "read", ".s3-uploads/a")).toBe(true);
  });

  test("a bucket is visible if any rule applies to it", () => {
    const rules = [parseAccessRule("read:builds/ci/")];
    expect(isBucketVisible(rules, "builds")).toBe(true);
    expect(isBucketVisible(rules, "logs")).toBe(false);
  });
});

test.each([
  ["read,list:site", undefined],
  ["read:site/public/", undefined],
  ["write:site", "only be allowed to read and list"],
  ["all:site", "only be allowed to read and list"],
  ["read:*", "every bucket public"],
])("allows anonymous callers only to read and list named buckets: %s", (text, said) => {
  const check = (): void => checkAnonymousRules([parseAccessRule(text)]);
  if (said === undefined) expect(check).not.toThrow();
  else expect(refusal(check)).toContain(said);
});
