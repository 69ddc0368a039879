import { expect, test } from "@jest/globals";
import { formatAccessRule, publicFolders, publicFoldersChange, publicRules } from "../../src/index.js";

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

const referer = { Condition: { StringLike: { "aws:Referer": "https://example.com/*" } } };
const uploads = [
  allow(["s3:GetBucketLocation", "s3:ListBucketMultipartUploads"], arn),
  allow(
    ["s3:AbortMultipartUpload", "s3:DeleteObject", "s3:ListMultipartUploadParts", "s3:PutObject"],
    `${arn}/inbox/*`,
  ),
];

test("a folder can be closed although mc has opened another for uploads", () => {
  const policy = policyOf(...uploads, allow("s3:GetObject", `${arn}/a/*`));
  expect(publicFoldersChange({ policy }, "box", [close("a/")])).toEqual({ policy: policyOf(...uploads) });
});

test("a bucket that mc has opened for downloads stops being listed when it is set to reading", () => {
  const policy = policyOf(
    allow(["s3:GetBucketLocation", "s3:ListBucket", "s3:ListBucketMultipartUploads"], arn),
    allow("s3:GetObject", `${arn}/*`),
    uploads[1],
  );
  const changed = publicFoldersChange({ policy }, "box", [read("")]);
  expect(publicFolders(changed, "box")).toContainEqual({ path: "", rights: ["read"], isPlain: true });
  expect(JSON.parse(changed.policy).Statement.slice(0, 2)).toEqual([{ ...uploads[0], Resource: [arn] }, uploads[1]]);
});

test("opening a folder keeps a statement with a condition, and the policy's Id", () => {
  const statement = allow("s3:GetObject", `${arn}/a/*`, referer);
  const policy = JSON.stringify({ Id: "mine", Statement: [statement] });
  expect(JSON.parse(publicFoldersChange({ policy }, "box", [read("a/")]).policy)).toMatchObject({
    Id: "mine",
    Statement: [statement, {}],
  });
});

test("only a folder that is open for reading, without more or less, is plain", () => {
  const others = policyOf(
    ...uploads,
    allow(["s3:GetObject", "s3:PutObject"], `${arn}/both/*`),
    allow("s3:GetObject", `${arn}/linked/*`, referer),
    allow("s3:GetObject", [`${arn}/www/*/public/*`]),
    allow("s3:GetObject", `${arn}/logo.png`),
  );
  const opened = [read("one"), read("why?/"), { prefix: "pre*", actions: ["GetObject", "ListBucket"] }];
  const shown = publicFolders(publicFoldersChange({ policy: others }, "box", opened), "box");
  expect(Object.fromEntries(shown.map(({ path, rights, isPlain }) => [path, [rights.join(), isPlain]]))).toEqual({
    "inbox/": ["write,delete", false],
    "both/": ["read,write", false],
    "linked/": ["read", false],
    "www/": ["read", false],
    "logo.png": ["read", false],
    one: ["read", true],
    "why?/": ["read", true],
    "pre*": ["read,list", true],
  });
  expect(publicFolders({ acl: "public-read-write" }, "box")).toMatchObject([{ path: "", isPlain: false }]);
});
