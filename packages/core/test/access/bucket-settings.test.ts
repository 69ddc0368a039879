import { describe, expect, test } from "@jest/globals";
import { isGranted, parsePolicy, withPublicAccess } from "../../src/access/bucket-policy.js";
import { changeSettings, checkSettingsChange, publicAccessBlock } from "../../src/access/bucket-settings.js";

const read = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::site/*" };
const list = { ...read, Action: "s3:ListBucket", Resource: "arn:aws:s3:::site" };
const policyOf = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
const allows = (policy, action, path, key?) => isGranted(parsePolicy(policy, "site"), { action, path, key });

describe("a policy", () => {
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
    [{ Effect: "Deny" }, "Deny"],
    [{ NotPrincipal: "*" }, "NotPrincipal"],
    [{ NotResource: "a" }, "NotResource"],
    [{ Principal: undefined }, "without a Principal"],
    [{ Principal: { Service: "logs" } }, "Service"],
    [{ Principal: { AWS: "arn:aws:iam::123456789012:user/ada" } }, "Principal"],
    [{ Principal: { AWS: "anonymous" } }, "Principal"],
    [{ Action: "s3:*" }, "s3:*"],
    [{ Action: "s3:PutBucketPolicy" }, "s3:PutBucketPolicy"],
    [{ Action: [] }, "Action"],
    [{ Resource: "arn:aws:s3:::site2/*" }, "Resource"],
    [{ Resource: "arn:aws:s3:::site" }, "does not apply"],
    [{ Resource: "arn:aws:s3:::site/*.png" }, "pattern"],
    [{ Resource: "arn:aws:s3:::site/${aws:username}/*" }, "pattern"],
    [{ Condition: { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } } }, "IpAddress"],
    [{ Condition: { StringLike: { "aws:Referer": "a" } } }, "aws:Referer"],
    [{ Condition: { StringLike: { "s3:prefix": "a" } } }, "only s3:ListBucket"],
  ])("with %j is refused", (fields, reason) => {
    expect(() => parsePolicy(policyOf({ ...read, ...fields }), "site")).toThrow(reason);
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
