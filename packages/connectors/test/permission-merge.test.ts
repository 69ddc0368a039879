/** Checks merges and comparisons of random permissions against the evaluator that decides requests. */
import { createHash } from "node:crypto";
import { expect, test } from "@jest/globals";
import {
  compilePolicy,
  decide,
  flattened,
  fromMinioPolicy,
  noPermissions,
  parseAccessRule,
  permitsNoMore,
} from "@quorumfs/core";
import { merge } from "../src/site/permission-merge.js";

const buckets = { served: ["photos", "docs"], home: ["logs", "phones"] };
const patterns = ["*", "photos", "photos/*", "photos/a/*", "logs", "logs/*", "pho*", "*/a/*", "?o?s/*", "*s/b"];
const requests = Object.values(buckets)
  .flat()
  .flatMap((bucket) => [
    { bucket, action: "s3:ListBucket", path: "" },
    ...["s3:GetObject", "s3:PutObject"].flatMap((action) =>
      ["a/x", "b", "s/a/s/b"].map((path) => ({ bucket, action, path })),
    ),
  ]);

function casesFor(seed: number) {
  let count = 0;
  const pick = (list) =>
    list[
      createHash("sha256")
        .update(`${seed} ${(count += 1)}`)
        .digest()[0] % list.length
    ];
  const some = (list) => list.filter(() => pick([true, false, false]));
  const statement = () => ({
    Effect: pick(["Allow", "Allow", "Allow", "Deny"]),
    [pick(["Action", "Action", "Action", "NotAction"])]: pick(["s3:*", "s3:Get*", ["s3:GetObject", "s3:ListBucket"]]),
    [pick(["Resource", "Resource", "Resource", "NotResource"])]: [pick(patterns), pick(patterns)].map(
      (one) => `arn:aws:s3:::${one}`,
    ),
  });
  const common = statement();
  const text = () => pick([String, fromMinioPolicy])(JSON.stringify({ Statement: [...some([common]), statement()] }));
  const rules = () => some(["read:*", "all:photos", "write:logs/a/", "list:docs"]);
  const policy = () => ({ ...noPermissions, policy: text() });
  const group = () => ({ ...noPermissions, allow: rules(), policies: some(["p", "q"]) });
  const key = () => ({ ...group(), groups: some(["g"]), limit: pick(["", "", text()]) });
  const documents = new Map([
    ["policy p", policy()],
    ["policy q", policy()],
    ["group g", group()],
  ]);
  return [policy, key].map((make) => ({ own: make(), theirs: make(), documents }));
}

function answersOf(permissions, find) {
  const compile = (text) => compilePolicy(text, { title: "the policy" });
  const { allow, texts } = flattened(permissions, find);
  const limits = [permissions.limit].filter(Boolean).map(compile);
  const identity = {
    kind: "key",
    name: "app",
    rules: allow.map(parseAccessRule),
    policies: texts.map(compile),
    limits,
  };
  const origin = { address: undefined, isEncrypted: true };
  return requests.map((request) => decide({ identity, request, origin, wallMs: 0 }, []).outcome === "allowed");
}

function merged(own, theirs, documents = new Map()) {
  const find = (title) => documents.get(title);
  const { permissions, parts } = merge(own, theirs, { buckets, bucketPolicies: [], before: find, after: find });
  for (const [name, policy] of parts) documents.set(`policy ${name}`, { ...noPermissions, policy });
  return permissions;
}

test("a merge decides as the source in its buckets and as before in the others, also when it is repeated", () => {
  for (let seed = 0; seed < 150; seed += 1) {
    for (const { own, theirs, documents } of casesFor(seed)) {
      const find = (title) => documents.get(title);
      const [ours, offered] = [answersOf(own, find), answersOf(theirs, find)];
      const expected = requests.map(({ bucket }, index) => (buckets.home.includes(bucket) ? ours : offered)[index]);
      const once = merged(own, theirs, documents);
      for (const result of [once, merged(once, theirs, documents)]) {
        const answers = answersOf(result, find);
        const wrong = requests.filter((_, index) => answers[index] !== expected[index]);
        expect(wrong.slice(0, 1).map((request) => ({ seed, request, own, theirs, result }))).toEqual([]);
      }
      const gains = offered.some((isAllowed, index) => isAllowed && !ours[index]);
      expect([seed, gains && permitsNoMore(theirs, own, find)]).toEqual([seed, false]);
    }
  }
});

test("neither a variable nor a rule opens a bucket at home, an internal one, or the cluster", () => {
  const policyFor = (bucket) => ({
    ...noPermissions,
    policy: JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:*", Resource: `arn:aws:s3:::${bucket}/*` } }),
  });
  expect(merged(policyFor("photos"), policyFor("${aws:username}")).policy).not.toContain("Allow");
  const theirs = { ...noPermissions, allow: ["read,observe:*", "all:.site-kept"] };
  expect(merged(noPermissions, theirs).allow).toEqual(["read:photos", "read:docs"]);
});

const allowing = (Action, pattern) => ({
  ...noPermissions,
  policy: JSON.stringify({ Statement: { Effect: "Allow", Action, Resource: `arn:aws:s3:::${pattern}` } }),
});

test("a key with all buckets gains no right in the cluster", () => {
  expect(merged(allowing("s3:*", "*"), allowing(["s3:*", "admin:ServerInfo"], "*")).policy).not.toContain("admin:");
});

test("a wider policy leaves users their own buckets", () => {
  const own = allowing("s3:GetObject", "${aws:username}/*");
  const { policy } = merged(own, allowing("s3:*", "${aws:username}/*"));
  expect(JSON.parse(policy).Statement).toEqual([
    { Effect: "Allow", Action: "s3:GetObject", Resource: ["arn:aws:s3:::${aws:username}/*"] },
  ]);
});

test("a wider rule leaves a key the buckets that are created later", () => {
  const { allow } = merged({ ...noPermissions, allow: ["read:*"] }, { ...noPermissions, allow: ["all:*"] });
  expect(allow).toEqual(["read:*", "all:photos", "all:docs"]);
});
