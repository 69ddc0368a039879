import { describe, expect, test } from "@jest/globals";
import { anonymous, ask, user } from "@quorumfs/test-support/policies";
import { isBasicPolicy, withPublicAccess } from "../../src/access/bucket-policy.js";
import { changeSettings, checkSettingsChange, publicAccessBlock } from "../../src/access/bucket-settings.js";
import { bucketAccessOf } from "../../src/policy/bucket-access.js";

const read = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::site/*" };
const list = { ...read, Action: "s3:ListBucket", Resource: "arn:aws:s3:::site" };
const policyOf = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });

function allows(policy, action, path, name?) {
  const bucket = bucketAccessOf({ policy }, { bucket: "site", honorsAcls: false, isPolicyForS3Only: true }).statements;
  return ask(name ? { ...user(), name } : anonymous, `s3:${action}`, `site/${path}`, { bucket }).outcome === "allowed";
}

describe("a basic policy", () => {
  test("allows only its actions, on its paths, to its principals", () => {
    const Resource = ["arn:aws:s3:::site/a/*", "arn:aws:s3:::site/b"];
    const policy = policyOf({ ...read, Principal: { AWS: ["arn:aws:iam:::user/ada", "bob"] }, Resource });
    const paths = ["a/", "a/x", "a", "b", "b2"];
    expect(paths.filter((path) => allows(policy, "GetObject", path, "ada"))).toEqual(["a/", "a/x", "b"]);
    const keys = ["ada", "bob", "ad", undefined];
    expect(keys.filter((key) => allows(policy, "GetObject", "b", key))).toEqual(["ada", "bob"]);
    expect(allows(policy, "GetObjectTagging", "b", "ada")).toBe(false);
  });

  test.each([
    ["StringEquals", ["a/*"]],
    ["StringLike", ["a/", "a/*", "a/b"]],
  ])("limits listings with %s", (operator, allowed) => {
    const policy = policyOf({ ...list, Condition: { [operator]: { "s3:prefix": "a/*" } } });
    expect(["", "a", "a/", "a/*", "a/b"].filter((prefix) => allows(policy, "ListBucket", prefix))).toEqual(allowed);
  });

  test.each([
    { Effect: "Deny" },
    { NotPrincipal: "*" },
    { NotResource: "a" },
    { Principal: undefined },
    { Principal: { Service: "logs" } },
    { Principal: { AWS: "arn:aws:iam::123456789012:user/ada" } },
    { Principal: { AWS: "anonymous" } },
    { Action: "s3:*" },
    { Action: "s3:PutBucketPolicy" },
    { Action: [] },
    { Resource: "arn:aws:s3:::site2/*" },
    { Resource: "arn:aws:s3:::site" },
    { Resource: "arn:aws:s3:::site/*.png" },
    { Resource: "arn:aws:s3:::site/${aws:username}/*" },
    { Condition: { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } } },
    { Condition: { StringLike: { "aws:Referer": "a" } } },
    { Condition: { StringLike: { "s3:prefix": "a" } } },
    { Principal: { AWS: "arn:aws:iam:::group/staff" } },
    { Resource: "arn:aws:s3:::site*" },
    { Resource: undefined, NotResource: "arn:aws:s3:::site/a" },
    { Action: undefined, NotAction: "s3:PutObject" },
    { ...list, Condition: { StringLike: { "s3:prefix": "a*" }, StringEquals: { "s3:prefix": "ab" } } },
  ])("cannot have %j", (fields) => {
    expect(isBasicPolicy(policyOf(read, { ...read, ...fields }), "site")).toBe(false);
  });

  test.each([
    ["an element twice", policyOf(read).replace('"Effect"', '"Action":"s3:PutObject","Effect"')],
    ["any name beside a star", policyOf({ ...read, Principal: { AWS: ["arn:aws:iam::1:root", "*"] } })],
    ["a variable in its Sid", policyOf({ ...read, Sid: "${x}" }).replace("2012", "2008")],
    ["the Sid of a twin", policyOf({ ...read, Sid: "AsInMinIO" }, { ...list, Sid: "FromMinIO" })],
  ])("that release 0.2.0 has stored with %s keeps its meaning", (_, policy) => {
    expect(["GetObject", "PutObject"].filter((action) => allows(policy, action, "a"))).toEqual(["GetObject"]);
  });

  test("keeps its statements for named keys when public access is replaced", () => {
    const forAda = { ...read, Principal: { AWS: "ada" } };
    const access = { bucket: "site", actions: [], prefixes: ["a/"] };
    expect(withPublicAccess(policyOf(read, forAda, list), access)).toBe(policyOf(forAda));
    expect(withPublicAccess(policyOf(read), access)).toBeUndefined();
    const policy = withPublicAccess(policyOf(read), { ...access, actions: ["GetObject", "ListBucket"] });
    for (const action of ["GetObject", "ListBucket"]) {
      expect(["", "a/x", "b"].filter((path) => allows(policy, action, path))).toEqual(["a/x"]);
    }
  });
});

test.each([
  { lifecycle: [] },
  { policy: "{" },
  { acl: "log-delivery-write" },
  { publicAccessBlock: { blockPublicAcls: true } },
  { cors: [{ origins: ["*"], methods: ["PATCH"] }] },
  { cors: [{ origins: ["*"], methods: ["GET"], exposeHeaders: ["a\r\nb"] }] },
  { tags: { a: 1 } },
])("the change %j is refused", (change) => {
  expect(() => checkSettingsChange(change, "site")).toThrow(expect.objectContaining({ code: "invalid_argument" }));
});

test("a public access block refuses public policies and ACLs, but allows policies for named keys", () => {
  const blocked = { publicAccessBlock: publicAccessBlock(true) };
  expect(() => changeSettings(blocked, { policy: policyOf(read) }, "site")).toThrow("forbids a public policy");
  expect(() => changeSettings(blocked, { acl: "authenticated-read" }, "site")).toThrow("forbids a public ACL");
  const policy = policyOf({ ...read, Principal: { AWS: "ada" } });
  expect(changeSettings(blocked, { policy }, "site")).toEqual({ ...blocked, policy });
});
