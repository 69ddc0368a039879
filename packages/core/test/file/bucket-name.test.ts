import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { checkBucketName, isInternalBucket } from "../../src/index.js";
import { refusal } from "./refusal.js";

/** The rules of S3 for names of buckets, one by one. */
function isNameInS3(name: string): boolean {
  return (
    name.length >= 3 &&
    name.length <= 63 &&
    [...name].every((character) => "abcdefghijklmnopqrstuvwxyz0123456789.-".includes(character)) &&
    ![".", "-"].some((mark) => name.startsWith(mark) || name.endsWith(mark)) &&
    !["..", ".-", "-."].some((marks) => name.includes(marks)) &&
    !(name.split(".").length === 4 && name.split(".").every((part) => /^[0-9]+$/.test(part)))
  );
}

function isAllowed(name: string): boolean {
  try {
    return checkBucketName(name) === name;
  } catch {
    return false;
  }
}

describe("bucket name", () => {
  test.each(["abc", "a-b", "0a9", "a".repeat(63), "x--y", "a.b", "www.example.com", "1.2.3", "1.2.3.4.5", "1.2.3.a"])(
    "accepts %s",
    (name) => {
      expect(checkBucketName(name)).toBe(name);
      expect(isInternalBucket(name)).toBe(false);
    },
  );

  test.each([".s3-uploads", ".abc", ".a.b", `.${"a".repeat(63)}`])("accepts %s as an internal bucket", (name) => {
    expect(checkBucketName(name)).toBe(name);
    expect(isInternalBucket(name)).toBe(true);
  });

  test.each([
    ...["", "ab", "a".repeat(64), "-ab", "ab-", "Abc", "a_b", "a/b", "abc\n", "äöü", "__proto__"],
    ...["a..b", "a.-b", "a-.b", "abc.", "192.168.5.4", "xn--a.b", ".", "..", ".ab", "..abc", ".-abc", ".1.2.3.4"],
  ])("rejects %j", (name) => {
    expect(refusal(() => checkBucketName(name))).toMatch(/^bucket name /);
  });

  test("is allowed exactly when S3 allows it", async () => {
    const fragment = fc.constantFrom("a", "b", "z", "0", "9", "-", ".", "1.2", "A", "_", "é");
    const name = fc.array(fragment, { maxLength: 12 }).map((fragments) => fragments.join(""));
    await fc.assert(
      fc.property(name, (text) => {
        fc.pre(!isInternalBucket(text));
        expect(isAllowed(text)).toBe(isNameInS3(text));
      }),
      { numRuns: 2_000 },
    );
  });

  test("checks a very long name quickly", () => {
    expect(isAllowed(`${"a-".repeat(100_000)}.`)).toBe(false);
  });
});
