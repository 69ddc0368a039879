import { readFileSync } from "node:fs";
import { expect, test } from "@jest/globals";
import { codeOf, editedJson, fuzz } from "@quorumfs/test-support/fuzz";
import { allow, arn, ask, bucketPolicy, deny, policy, textOf, user } from "@quorumfs/test-support/policies";
import {
  actions,
  compilePolicy,
  compileStoredPolicy,
  formatAccessRule,
  parseAccessRule,
  QuorumError,
  reachIn,
} from "../../src/index.js";

const read = allow("s3:GetObject", arn("box/*"));
const under = (Condition) => ({ ...read, Condition });

test.each([
  [{ ...read, Effect: "allow" }, 'Statement[1] needs the Effect "Allow" or "Deny"'],
  [{ ...read, Action: ["s3:GetObject", "s3:DeleteObjects"] }, 'Statement[1].Action[1] is "s3:DeleteObjects"'],
  [{ ...read, Action: "admin:*" }, "cannot be limited to buckets"],
  [{ Effect: "Deny", Action: "admin:DeleteUsers" }, "use an action of docs/guides/ACCESS.md"],
  [deny("s3:GetObjectAttributes", "*"), "use s3:GetObject"],
  [{ ...read, Action: [] }, "Statement[1].Action is an empty list"],
  [{ ...read, NotAction: "s3:PutObject" }, "needs either Action or NotAction"],
  [{ ...read, Resource: "box/*" }, 'Statement[1].Resource is "box/*"'],
  [{ ...read, Resource: arn("box/${user}/*") }, 'has the variable "user"'],
  [{ ...read, Resource: arn("box/${aws:username/*") }, "has the variable"],
  [{ ...read, Principal: "*" }, 'has the element "Principal"'],
  [allow("quorumfs:Observe", arn("*")), 'needs the Resource "*"'],
  [
    under({ StringEquals: { "aws:PrincipalTag/team": "web" } }),
    "Statement[1].Condition.StringEquals.aws:PrincipalTag/team is a condition key",
  ],
  [
    { ...under({ Null: { "s3:ExistingObjectTag/keep": false } }), Action: ["s3:Get*", "s3:DeleteObject"] },
    "Statement[1].Action[1] cannot depend on s3:ExistingObjectTag",
  ],
  [under({ StringMatches: { "aws:Referer": "x" } }), "has an operator that is not supported"],
  [under({ StringEquals: {} }), "names no key"],
  [under({ IpAddress: { "aws:SourceIp": ["10.0.0.0/8", "10.0.0.0/33"] } }), "aws:SourceIp[1] is"],
  [under({ IpAddress: { "aws:Referer": "10.0.0.1" } }), "cannot compare a string"],
  [under({ DateLessThan: { "aws:CurrentTime": "tomorrow" } }), "use a time such as"],
])("%j is refused, with the place of the mistake", (statement, reason) => {
  expect(() => policy(read, statement)).toThrow(reason);
});

test.each([
  [read, "needs either Principal or NotPrincipal"],
  [{ ...read, NotPrincipal: { AWS: "app" } }, 'NotPrincipal only with "Deny"'],
  [{ ...read, Principal: { Service: "s3.amazonaws.com" } }, 'has the element "Service"'],
  [{ ...read, Principal: { AWS: "arn:aws:iam::123456789012:root" } }, "Principal.AWS is"],
  [allow("s3:GetObject", arn("cup/*"), { Principal: "*" }), "use arn:aws:s3:::box or"],
  [deny("s3:GetObject", arn("box"), { Principal: "*" }), "does not apply to its Resource"],
  [allow("quorumfs:Operate", "*", { Principal: "*" }), "is about the cluster"],
])("%j is refused in the policy of a bucket", (statement, reason) => {
  expect(() => bucketPolicy(statement)).toThrow(reason);
});

test("an element that is there twice is refused, since JSON would drop the first", () => {
  const twice = textOf(under({ Bool: { "aws:SecureTransport": true }, Null: { "aws:Referer": true } })).replace(
    "Null",
    "B\\u006fol",
  );
  expect(() => compilePolicy(twice, { title: "p" })).toThrow("twice in one object");
});

test("a Sid that is nested thousands of levels deep is refused, but brackets in a text are not", () => {
  const brackets = "[".repeat(9000) + "]".repeat(9000);
  const text = textOf({ ...read, Sid: brackets });
  expect(compilePolicy(text, { title: "p" })).toHaveLength(1);
  expect(() => compilePolicy(text.replace(`"${brackets}"`, brackets), { title: "p" })).toThrow("levels deep");
});

test("a syntax error names its line, and a byte order mark is none", () => {
  expect(() => compilePolicy('{\n"Statement": [],\n}', { title: "p" })).toThrow("not valid JSON in line 3");
  expect(compilePolicy(`\uFEFF${textOf(read)}`, { title: "p" })).toHaveLength(1);
});

test("actions of features that are missing here are accepted, and allow nothing", () => {
  const policies = [policy(allow(["s3:RestoreObject", "s3:ListenNotification"], "*"))];
  expect(ask(user({ policies }), "s3:GetObject", "box/a").outcome).toBe("not allowed");
});

test.each([undefined, textOf(under({ LaterOperator: { "aws:Referer": "x" } }))])(
  "a stored policy of %s refuses everything",
  (text) => {
    const policies = [compileStoredPolicy(text, { title: "policy p" })];
    expect(ask(user({ policies }, "all:*"), "s3:PutObject", "cup/a").statement.source).toBe(
      "policy p, which is missing or unreadable",
    );
  },
);

const sample = [
  deny("s3:Put*", arn("box/*/${aws:username}/?*"), {
    NotPrincipal: { AWS: ["arn:aws:iam:::group/staff"] },
    Condition: {
      NotIpAddress: { "aws:SourceIp": ["10.0.0.0/8", "fe80::/10"] },
      DateLessThan: { "aws:CurrentTime": "2031-01-01" },
    },
  }),
  { Effect: "Allow", Principal: "*", NotAction: ["s3:Delete*"], Resource: [arn("box"), arn("box/*")] },
  allow("s3:ListBucket", arn("box"), {
    Sid: "a",
    Principal: "*",
    Condition: { StringLike: { "s3:prefix": "a${*}*" } },
  }),
];

fuzz("any policy is either refused with a short message, or decides without an error", {
  input: editedJson({ Version: "2012-10-17", Statement: sample }),
  runs: 1000,
  outcomes: ["accepted", "invalid_argument"],
  run(text) {
    let bucket;
    try {
      bucket = compilePolicy(text, { title: "p", bucket: "box" });
    } catch (thrown) {
      expect(String(thrown).length).toBeLessThan(1000);
      return codeOf(thrown, QuorumError);
    }
    if (ask(user(), "s3:PutObject", "box/x/app/ab", { bucket }).outcome === "allowed")
      expect(text).toContain('"Allow"');
    for (const rule of reachIn(user(), "box", bucket).rules)
      expect(parseAccessRule(formatAccessRule(rule))).toEqual(rule);
    return "accepted";
  },
});

test("the manual lists every action", () => {
  const manual = readFileSync(new URL("../../../../docs/guides/ACCESS.md", import.meta.url), "utf8");
  expect(actions.filter((action) => !manual.includes(`\`${action.replace("s3:", "")}\``))).toEqual([]);
});
