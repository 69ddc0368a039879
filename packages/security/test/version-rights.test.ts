import { expect, test } from "@jest/globals";
import { parseAccessRule } from "@quorumfs/core";
import { requireFileAccess } from "../src/index.js";

const file = { bucket: "docs", path: "a", prefix: "" };
const change = ($case, value = {}, more = {}) => ({
  $case: "changeVersion",
  value: { ...file, change: { $case, value }, ...more },
});
const operations = {
  read: { $case: "readVersion", value: file },
  list: { $case: "listVersions", value: file },
  restore: change("restore"),
  attributes: change("amend", { attributes: { attributes: new Map([["s3:acl", "public-read"]]) } }),
  hold: change("amend", { legalHold: true }),
  lift: change("amend", { legalHold: false }),
  purge: change("purge"),
  bypass: change("purge", {}, { bypassGovernance: true }),
};

function allowed(kind, rule) {
  return Object.keys(operations).filter((name) => {
    try {
      requireFileAccess({ kind, name: "k", rules: [parseAccessRule(rule)] }, operations[name], () => true);
      return true;
    } catch {
      return false;
    }
  });
}

test.each([
  ["read,list:docs", ["read", "list"]],
  ["write,delete:docs", ["hold"]],
  ["read,write:docs", ["read", "restore", "attributes", "hold"]],
  ["all:docs", ["read", "list", "restore", "attributes", "hold", "lift", "purge"]],
  ["purge,bypass:docs", ["purge", "bypass"]],
  ["all,bypass:other", []],
])("a key with the rule %s is allowed exactly the operations %j", (rule, names) => {
  expect(allowed("key", rule)).toEqual(names);
});

test("a gateway can set attributes for any key, since it checks the key's rights itself", () => {
  expect(() => requireFileAccess({ kind: "gateway", certificateId: "1" }, operations.attributes)).not.toThrow();
});

test("a caller without a key cannot use versions, even in a public bucket", () => {
  expect(allowed("anonymous", "all:docs")).toEqual([]);
});

test.each(["put", "delete"])("only an operator may give a %s a time and an id", ($case) => {
  const operation = {
    $case,
    value: { ...file, manifest: new Uint8Array(), mutation: { origin: { modifiedAtMs: 0 } } },
  };
  const attempt = (rule) => () =>
    requireFileAccess({ kind: "key", name: "k", rules: [parseAccessRule(rule)] }, operation, () => true);
  expect(attempt("all,bypass,observe:*")).toThrow("only an operator may");
  expect(attempt("operate:*")).toThrow();
  expect(attempt("write,delete,operate:*")).not.toThrow();
});
