import { expect, test } from "@jest/globals";
import { formatAccessRule, publicFoldersChange, publicRules } from "../../src/index.js";

const arn = "arn:aws:s3:::box";
const allow = (Action, Resource, more = {}) => ({ Effect: "Allow", Principal: "*", Action, Resource, ...more });
const policyOf = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
const close = (prefix: string) => ({ prefix, actions: [] });
const read = (prefix: string) => ({ prefix, actions: ["GetObject"] });

function openAfter(settings, ...folders): string[] {
  const changed = Object.entries({ ...settings, ...publicFoldersChange(settings, "box", folders) });
  return publicRules(Object.fromEntries(changed.filter(([, value]) => value !== null)), "box").map(formatAccessRule);
}

test("closing a folder keeps the others in the same statement, a folder for uploads, and each Deny", () => {
  const deny = { ...allow("s3:GetObject", `${arn}/b/secret`), Effect: "Deny" };
  const policy = policyOf(
    allow("s3:GetObject", [`${arn}/a/*`, `${arn}/b/*`]),
    allow("s3:ListBucket", arn, { Condition: { StringLike: { "s3:prefix": ["a/*", "b/*"] } } }),
    allow("s3:PutObject", `${arn}/inbox/*`),
    deny,
  );
  expect(openAfter({ policy }, close("a/"))).toEqual(["read,list:box/b/", "write:box/inbox/"]);
  expect(JSON.parse(publicFoldersChange({ policy }, "box", [close("a/")]).policy).Statement).toContainEqual(deny);
});

test("opening a folder for reading leaves it open for uploads", () => {
  const policy = policyOf(allow("s3:PutObject", `${arn}/inbox/*`));
  expect(openAfter({ policy }, read("inbox/"))).toEqual(["read,write:box/inbox/"]);
});

test.each([
  ["policy", { policy: policyOf(allow(["s3:GetObject", "s3:ListBucket"], [arn, `${arn}/*`])) }],
  ["ACL", { acl: "public-read" }],
])("a bucket that its %s opens can be narrowed to one folder, but cannot lose just one", (_, settings) => {
  expect(openAfter(settings, close(""), read("a/"))).toEqual(["read:box/a/"]);
  expect(() => openAfter(settings, close("a/"))).toThrow("box/a/* would stay public");
});

test("a folder whose name has a wildcard of the policy language is opened and closed as it is", () => {
  const { policy } = publicFoldersChange({}, "box", [read("why?/")]);
  expect(publicFoldersChange({ policy }, "box", [close("why?/")])).toEqual({ policy: null });
});
