import { expect, test } from "@jest/globals";
import {
  isAllowed,
  parseAccessRule,
  publicFoldersChange,
  ruleForChange,
  storedAllow,
  storedBucketRules,
  writtenAllow,
  writtenBucketRules,
} from "../../src/index.js";
import { rulesAllowNoMore } from "../../src/access/permissions.js";

const paths = ["team", "team/", "team/a", "team-secret/a", "team.txt"];
const allowed = (right, rule: string) =>
  paths.filter((path) => isAllowed(storedAllow([rule]).map(parseAccessRule), { right, bucket: "box", path }));

test.each([
  ["team", ["team", "team/", "team/a"]],
  ["team/", ["team/", "team/a"]],
  ["team/*", ["team/", "team/a"]],
  ["team*", paths],
])("%s covers %j, for keys and for notifications", (written, covered) => {
  expect(allowed("read", `read:box/${written}`)).toEqual(covered);
  const rules = storedBucketRules([{ id: "a", target: "t", events: ["s3:ObjectCreated:*"], prefix: written }]);
  expect(paths.filter((path) => ruleForChange(rules, { type: "put", path }))).toEqual(covered);
});

test("a folder's key cannot list the prefix that its neighbors share", () => {
  expect(allowed("list", "list:box/team")).toEqual(["team/", "team/a"]);
});

test("a release that takes every stored rule for a prefix stays within the folder", () => {
  const stored = [
    ...storedAllow(["read:box/team"]).map(parseAccessRule),
    ...storedBucketRules([{ id: "a", prefix: "team" }]),
  ];
  expect(stored.filter(({ prefix }) => !prefix.startsWith("team/"))).toEqual([]);
});

test.each([
  [["read:box/team"], ["read:box/team*"]],
  [
    ["read:box/team/", "all:*", "list:box"],
    ["read:box/team/", "all:*", "list:box"],
  ],
  [["read:box/team/", "read:box/team/<file>"], ["read:box/team"]],
  [
    ["read:box/team/", "write:box/team/<file>"],
    ["read:box/team/", "write:box/team/<file>*"],
  ],
  [
    ["read:box/team/", "read:other/team/<file>"],
    ["read:box/team/", "read:other/team/<file>*"],
  ],
])("the stored rules %j are written %j, which reads back the same", (stored, written) => {
  expect(writtenAllow(stored)).toEqual(written);
  expect(storedAllow(written)).toEqual(stored);
});

test("bucket rules read back the same, also after an S3 client has changed one half", () => {
  const [folder, file] = storedBucketRules([{ id: "a", prefix: "team", expireDays: 1 }]);
  expect(writtenBucketRules([folder, file])).toEqual([{ id: "a", prefix: "team", expireDays: 1 }]);
  const odd = ["", "team", "a*", "*", "/"].map((prefix) => ({ id: prefix, prefix }));
  for (const stored of [[folder, file], [file], [{ ...folder, expireDays: 2 }, file], [{ id: "all" }, ...odd]])
    expect(storedBucketRules(writtenBucketRules(stored))).toEqual(stored);
});

test("sites that compare rights order team/, team and team* by what they allow", () => {
  const ordered = ["team/", "team", "team*"].map((path) => storedAllow([`read:box/${path}`]));
  for (const [i, one] of ordered.entries())
    for (const [j, other] of ordered.entries()) expect([i, j, rulesAllowNoMore(one, other)]).toEqual([i, j, i <= j]);
});

test("a public folder is opened without its neighbors, and closed with or without its slash", () => {
  const change = (policy, prefix: string, ...actions) =>
    publicFoldersChange({ policy }, "box", [{ prefix, actions }]).policy;
  const policy = change(undefined, "team", "GetObject", "ListBucket");
  expect(JSON.parse(policy).Statement).toMatchObject([
    { Resource: ["arn:aws:s3:::box/team/*", "arn:aws:s3:::box/team"] },
    { Condition: { StringLike: { "s3:prefix": ["team/*"] } } },
  ]);
  expect([change(policy, "team"), change(policy, "team/"), change(policy, "team-secret")]).toEqual([
    null,
    null,
    policy,
  ]);
  const wide = change(undefined, "team*", "GetObject");
  expect(() => change(wide, "team")).toThrow("other rules open box/team*");
  expect(change(wide, "team*")).toBeNull();
});
