import { describe, expect, test } from "@jest/globals";
import {
  type AccessCredential,
  AccessKeys,
  type AccessKeySet,
  checkKeyName,
  checkKeyPair,
  newKeyPair,
  parseAccessRule,
  type Random,
} from "../../src/index.js";

const credential = (accessKey: string, more: Partial<AccessCredential> = {}): AccessCredential => ({
  accessKey,
  secretKey: `secret of ${accessKey}`,
  name: "ci",
  rules: [parseAccessRule("read:builds")],
  isEnabled: true,
  createdAtMs: 1,
  revokedAtMs: 0,
  expiresAtMs: undefined,
  ...more,
});

const setOf = (...credentials: readonly AccessCredential[]): AccessKeySet => ({
  clusterId: "c1",
  revision: 1,
  credentials,
  anonymousRules: [parseAccessRule("read:site")],
});

describe("finding an access key", () => {
  const keys = new AccessKeys();
  keys.install(
    setOf(credential("GOOD"), credential("OFF", { isEnabled: false }), credential("OLD", { expiresAtMs: 100 })),
  );

  test.each([
    ["GOOD", 1e15, "GOOD"],
    ["good", 0, undefined],
    ["__proto__", 0, undefined],
    ["OFF", 0, undefined],
    ["OLD", 99, "OLD"],
    ["OLD", 100, undefined],
  ])("looking up %s at %d ms finds %s", (accessKey, wallMs, found) => {
    expect(keys.find(accessKey, wallMs)?.accessKey).toBe(found);
  });
});

test("installing a set of access keys replaces the previous set", () => {
  const keys = new AccessKeys();
  expect(keys.find("A", 0)).toBeUndefined();
  expect(keys.anonymousRules).toEqual([]);
  keys.install(setOf(credential("A")));
  expect(keys.anonymousRules).toHaveLength(1);
  keys.install({ ...setOf(credential("B")), anonymousRules: [] });
  expect(keys.find("A", 0)).toBeUndefined();
  expect(keys.find("B", 0)?.secretKey).toBe("secret of B");
  expect(keys.anonymousRules).toEqual([]);
});

test("generates a different pair each time, in a format that S3 clients accept", () => {
  let next = 0;
  const random: Random = {
    fraction: () => 0,
    bytes: (length) => Uint8Array.from({ length }, () => (next = (next * 37 + 11) % 251)),
  };
  const pair = newKeyPair(random);
  expect(pair.accessKey).toMatch(/^QFS[A-Z2-7]{17}$/);
  expect(pair.secretKey).toMatch(/^[A-Za-z0-9]{40}$/);
  expect(checkKeyPair(pair)).toEqual(pair);
  expect(newKeyPair(random)).not.toEqual(pair);
});

test("rejects invalid names and pairs", () => {
  expect(checkKeyName("ci@build-1")).toBe("ci@build-1");
  for (const name of ["", "-ci", "a b", "a/b", "a".repeat(65)]) expect(() => checkKeyName(name)).toThrow("key name");
  const secretKey = "12345678";
  for (const accessKey of ["ab", "köln", "a=b", "a,b", "a b"]) {
    expect(() => checkKeyPair({ accessKey, secretKey })).toThrow("access key");
  }
  for (const secret of ["1234567", "1234567\n8"]) {
    expect(() => checkKeyPair({ accessKey: "abc", secretKey: secret })).toThrow(/^(?!.*1234567).*secret key/);
  }
});
