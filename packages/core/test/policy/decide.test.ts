import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { allow, anonymous, arn, ask, bucketPolicy, deny, policy, textOf, user } from "@quorumfs/test-support/policies";
import {
  bucketAccessOf,
  describeDecision,
  formatAccessRule,
  hasBusinessIn,
  isAllowed,
  isPolicyPublic,
  publicAccessBlock,
  reachIn,
  withPublicAccess,
} from "../../src/index.js";

/** The action that each right is mainly about. */
const actionOfRight = {
  read: "s3:GetObject",
  write: "s3:PutObject",
  delete: "s3:DeleteObject",
  list: "s3:ListBucket",
  admin: "s3:DeleteBucket",
  purge: "s3:DeleteObjectVersion",
  bypass: "s3:BypassGovernanceRetention",
};

const outcome = (...question) => ask(...question).outcome;
const everything = policy(allow("s3:*", arn("*")));

describe("a decision", () => {
  const noSecrets = deny("s3:GetObject", arn("box/secret/*"), { Sid: "Secrets" });

  test.each([
    ["a rule", user({ policies: [policy(noSecrets)] }, "all:box"), []],
    ["another policy", user({ policies: [everything, policy(noSecrets)] }), []],
    [
      "the bucket",
      user({ policies: [policy(noSecrets)] }),
      bucketPolicy(allow("s3:*", arn("box/*"), { Principal: "*" })),
    ],
    ["a rule, from the bucket", user({}, "all:box"), bucketPolicy({ ...noSecrets, Principal: "*" })],
    ["a rule, from a limit", user({ limits: [[...everything, ...policy(noSecrets)]] }, "all:box"), []],
  ])("lets a Deny override %s", (_, identity, bucket) => {
    expect(outcome(identity, "s3:GetObject", "box/open", { bucket })).toBe("allowed");
    expect(describeDecision(ask(identity, "s3:GetObject", "box/secret/a", { bucket }))).toMatch(
      /^denied by statement 1 \(Secrets\) of/,
    );
  });

  test("needs every limit to allow, and a limit allows nothing by itself", () => {
    const limits = [everything, policy(allow("s3:GetObject", arn("*")))];
    const bucket = bucketPolicy(allow("s3:PutObject", arn("box/*"), { Principal: "*" }));
    expect(outcome(user({ limits }, "all:box"), "s3:GetObject", "box/a")).toBe("allowed");
    expect(outcome(user({ limits }, "all:box"), "s3:PutObject", "box/a", { bucket })).toBe("limited");
    expect(outcome(user({ limits }, "all:box"), "s3:GetObject", "cup/a")).toBe("not allowed");
  });

  test("names the rules that allow it", () => {
    expect(ask(user({}, "read:cup", "read,write:box/x"), "s3:PutObject", "box/xy").statement.text).toBe(
      "read,write:box/x*",
    );
  });

  test("lets an operator repair a policy that denies everything, but not read the files", () => {
    const locked = { policies: [policy(deny("*", "*"))] };
    const bucket = bucketPolicy(deny("s3:*", "*", { Principal: "*" }));
    const operator = user(locked, "all,operate:*");
    for (const action of ["s3:GetBucketPolicy", "s3:PutBucketPolicy", "s3:DeleteBucketPolicy"]) {
      expect(outcome(operator, action, "box", { bucket })).toBe("allowed");
      expect(outcome(user(locked, "all:*"), action, "box", { bucket })).toBe("denied");
    }
    expect(outcome(operator, "quorumfs:Operate")).toBe("allowed");
    expect(outcome(operator, "s3:GetObject", "box/a", { bucket })).toBe("denied");
    expect(outcome({ ...operator, limits: [everything] }, "s3:PutBucketPolicy", "box", { bucket })).toBe("denied");
  });

  test.each([
    [allow("*", "*"), true],
    [allow("quorumfs:Operate", "*"), true],
    [allow("*", arn("*")), false],
    [allow("s3:*", "*"), false],
    [{ Effect: "Allow", NotAction: "s3:DeleteBucket", Resource: "*" }, false],
    [{ Effect: "Allow", Action: "*", NotResource: arn("box/*") }, false],
  ])("gives the cluster and its internal buckets to %j: %s", (statement, isOperator) => {
    const identity = user({ policies: [policy(statement), everything] });
    const asked = [["quorumfs:Operate"], ["quorumfs:Observe"], ["s3:GetObject", ".s3-uploads/a"]];
    expect(asked.map((one) => outcome(identity, ...one) === "allowed")).toEqual([isOperator, isOperator, isOperator]);
  });

  test("keeps internal buckets from a caller who may do everything but operate", () => {
    const identity = user({ policies: [policy(allow("*", "*")), policy(deny("quorumfs:Operate", "*"))] });
    expect(outcome(identity, "s3:PutObject", "box/a")).toBe("allowed");
    expect(outcome(identity, "s3:PutObject", ".s3-uploads/a")).toBe("not allowed");
  });

  test.each(["?class=secret", "%63lass=%73ecret%", "class=%73ecret%FF", "a=b&class=secr%65t+%C3%A9%80"])(
    "reads the tags %s as their readers will",
    (tags) => {
      const Condition = { StringEquals: { "s3:RequestObjectTag/class": new URLSearchParams(tags).get("class") } };
      const identity = user({ policies: [policy(deny("s3:PutObject", "*", { Condition }))] }, "all:box");
      expect(outcome(identity, "s3:PutObject", "box/a", { facts: { tags } })).toBe("denied");
    },
  );

  test.each([
    [{ Principal: { AWS: "app" } }, true],
    [{ Principal: { AWS: "arn:aws:iam:::group/staff" } }, true],
    [{ Principal: { AWS: "arn:aws:iam:::role/app" } }, false],
    [{ NotPrincipal: { AWS: "arn:aws:iam:::user/other" } }, true],
    [{ NotPrincipal: { AWS: "arn:aws:iam:::group/staff" } }, false],
  ])("applies a statement for %j to a member of staff: %s", (principal, applies) => {
    const bucket = bucketPolicy(deny("s3:*", arn("box/*"), principal));
    const member = user({ principals: ["user/app", "group/staff"] }, "all:box");
    expect(outcome(member, "s3:GetObject", "box/a", { bucket })).toBe(applies ? "denied" : "allowed");
  });
});

describe("a resource", () => {
  const allows = (resource, target, identity = {}) =>
    outcome(user({ ...identity, policies: [policy(allow("s3:GetObject", arn(resource)))] }), "s3:GetObject", target) ===
    "allowed";

  test("matches what the regular expression of its pattern matches", async () => {
    const text = (letters) => fc.array(fc.constantFrom(...letters), { maxLength: 7 }).map((list) => list.join(""));
    await fc.assert(
      fc.property(text(["a", "b", "/", "*", "?", "😀"]), text(["a", "b", "/", "😀", "\n"]), (pattern, path) => {
        const expression = new RegExp(`^${pattern.replaceAll("?", ".").replaceAll("*", ".*")}$`, "su");
        expect(allows(`box/${pattern}`, `box/${path}`)).toBe(expression.test(path));
      }),
      { numRuns: 1000 },
    );
  });

  test("with thousands of stars is refused or matched without backtracking", () => {
    expect(allows(`box/${"*a".repeat(3000)}b`, `box/${"a".repeat(1024)}`)).toBe(false);
  });

  test("takes the value of a variable literally, and matches nothing if that is missing", () => {
    const session = { principals: ["role/sso"], session: { id: "s", person: "p", claims: { "jwt:sub": "*" } } };
    expect(allows("box/${aws:username}/*", "box/app/a")).toBe(true);
    expect([allows("box/${jwt:sub}/*", "box/*/a", session), allows("box/${jwt:sub}/*", "box/app/a", session)]).toEqual([
      true,
      false,
    ]);
    expect([allows("box/${aws:username}*", "box/a", session), allows("box/${jwt:sub}*", "box/a")]).toEqual([
      false,
      false,
    ]);
    expect(allows("box/${jwt:email, 'guest'}/*", "box/guest/a")).toBe(true);
    expect([allows("box/${*}${?}${$}", "box/*?$"), allows("box/${*}${?}${$}", "box/ab$")]).toEqual([true, false]);
  });

  test("that is excepted by a missing variable does not open everything", () => {
    const policies = [policy({ Effect: "Allow", Action: "s3:GetObject", NotResource: arn("box/${jwt:sub}/*") })];
    expect(outcome(user({ policies }), "s3:GetObject", "box/x/a")).toBe("not allowed");
  });

  test("for objects does not cover the bucket", () => {
    expect(outcome(user({ policies: [policy(allow("s3:*", arn("box/*")))] }), "s3:ListBucket", "box/")).toBe(
      "not allowed",
    );
  });
});

describe("a condition", () => {
  const tags = { facts: { tags: "team=web&stage=a%20b" } };
  test.each([
    [{ IpAddress: { "aws:SourceIp": ["192.168.0.0/16", "10.1.2.0/24"] } }, {}, true],
    [{ IpAddress: { "aws:SourceIp": "10.1.3.0/24" } }, {}, false],
    [{ IpAddress: { "aws:SourceIp": "::/0" } }, {}, false],
    [{ IpAddress: { "aws:SourceIp": "2001:db8::/32" } }, { origin: { address: "2001:db8::1.2.3.4" } }, true],
    [{ IpAddress: { "aws:SourceIp": "0.0.0.0/0" } }, { origin: { address: undefined } }, false],
    [{ NotIpAddress: { "aws:SourceIp": ["10.0.0.0/8", "127.0.0.1"] } }, {}, false],
    [{ NotIpAddress: { "aws:sourceip": "10.0.0.0/8" } }, { origin: { address: undefined } }, true],
    [{ Bool: { "aws:SecureTransport": false } }, {}, false],
    [
      { StringLike: { "aws:Referer": "https://*.example.com/*" } },
      { origin: { referer: "https://a.example.com/" } },
      true,
    ],
    [{ StringLike: { "aws:Referer": "*" } }, {}, false],
    [{ StringLikeIfExists: { "aws:Referer": "x" } }, {}, true],
    [{ StringNotLike: { "aws:Referer": "x" } }, {}, true],
    [{ StringEquals: { "aws:username": "a*" } }, {}, false],
    [
      { StringEqualsIgnoreCase: { "aws:UserAgent": "Tool-${aws:username}" } },
      { origin: { userAgent: "tOOL-APP" } },
      true,
    ],
    [{ ArnLike: { "aws:PrincipalArn": "arn:aws:iam:::user/a*" } }, {}, true],
    [{ DateLessThan: { "aws:CurrentTime": "2030-06-01T14:00:01+02:00" } }, {}, true],
    [{ DateLessThan: { "aws:CurrentTime": "2030-06-01" } }, {}, false],
    [{ Null: { "s3:x-amz-server-side-encryption": "true" } }, {}, true],
    [{ Null: { "s3:x-amz-server-side-encryption": "true" } }, { facts: { encryption: "AES256" } }, false],
    [{ StringEquals: { "s3:RequestObjectTag/stage": "a b", "s3:RequestObjectTag/team": "web" } }, tags, true],
    [{ StringEquals: { "s3:RequestObjectTag/team": "web" } }, { facts: { tags: "team=web&team=ops" } }, false],
    [{ StringEquals: { "s3:RequestObjectTag/Team": "web" } }, tags, false],
    [{ StringNotEquals: { "s3:RequestObjectTag/Team": "web" } }, tags, false],
    [{ "ForAllValues:StringEquals": { "s3:RequestObjectTagKeys": ["team"] } }, tags, false],
    [{ "ForAllValues:StringEquals": { "s3:RequestObjectTagKeys": ["team"] } }, {}, true],
    [{ "ForAnyValue:StringEquals": { "s3:RequestObjectTagKeys": ["team"] } }, tags, true],
    [{ "ForAnyValue:StringNotEquals": { "s3:RequestObjectTagKeys": ["team"] } }, {}, false],
    [
      { NumericGreaterThan: { "s3:object-lock-remaining-retention-days": 30 } },
      { facts: { retainUntilMs: Date.parse("2030-07-01T12:00:01Z") } },
      true,
    ],
    [{ Bool: { "aws:SecureTransport": "true" }, StringEquals: { "aws:username": "other" } }, {}, false],
  ])("%j for %j is %s", (Condition, request, holds) => {
    const policies = [policy(allow("s3:PutObject", "*", { Condition }))];
    expect(outcome(user({ policies }), "s3:PutObject", "box/a", request) === "allowed").toBe(holds);
  });

  test("on a fact waits for the step of an upload that has the fact, but one on the caller does not", () => {
    const encrypted = deny("s3:PutObject", "*", {
      Condition: { StringNotEquals: { "s3:x-amz-server-side-encryption": "AES256" } },
    });
    const inside = deny("s3:PutObject", "*", { Condition: { NotIpAddress: { "aws:SourceIp": "10.0.0.0/8" } } });
    const identity = user({ policies: [policy(encrypted, inside)] }, "write:box");
    expect(outcome(identity, "s3:PutObject", "box/a", { isPartial: true })).toBe("allowed");
    expect(outcome(identity, "s3:PutObject", "box/a")).toBe("denied");
    expect(outcome(identity, "s3:PutObject", "box/a", { isPartial: true, origin: { address: "192.0.2.1" } })).toBe(
      "denied",
    );
  });
});

describe("what an earlier release has stored", () => {
  test("rules allow what they allowed, also with wildcards in their prefixes", async () => {
    const path = fc
      .array(fc.constantFrom("a", "*", "?", "/", "${aws:username}", "app"), { maxLength: 3 })
      .map((list) => list.join(""));
    const rights = Object.keys(actionOfRight);
    const rule = fc.record({ rights: fc.subarray(rights), bucket: fc.constantFrom("box", "cup", "*"), prefix: path });
    const request = fc.record({
      right: fc.constantFrom(...rights),
      bucket: fc.constantFrom("box", ".s3-uploads"),
      path,
    });
    await fc.assert(
      fc.property(fc.array(rule, { maxLength: 3 }), request, (rules, asked) => {
        const decided = outcome({ ...user(), rules }, actionOfRight[asked.right], `${asked.bucket}/${asked.path}`);
        expect(decided === "allowed").toBe(isAllowed(rules, asked));
      }),
      { numRuns: 1000 },
    );
  });

  test("a public policy shows no older versions until it is saved again", () => {
    const settings = { policy: textOf(allow("s3:ListBucketVersions", arn("box"), { Principal: "*" })) };
    const listsVersions = (isPolicyForS3Only) => {
      const bucket = bucketAccessOf(settings, { bucket: "box", honorsAcls: false, isPolicyForS3Only }).statements;
      return outcome(anonymous, "s3:ListBucketVersions", "box/", { bucket, facts: { versionId: "" } });
    };
    expect([listsVersions(true), listsVersions(false)]).toEqual(["not allowed", "allowed"]);
  });
});

describe("public access", () => {
  const read = (more) => allow("s3:Get*", arn("box/*"), { Principal: "*", ...more });
  const denial = deny("s3:*", arn("box/secret/*"), { Principal: "*" });

  test.each([
    [undefined, true],
    [{ StringLike: { "aws:Referer": "https://example.com/*" } }, true],
    [{ IpAddress: { "aws:SourceIp": ["10.0.0.0/8", "0.0.0.0/1"] } }, true],
    [{ IpAddressIfExists: { "aws:SourceIp": "10.0.0.0/8" } }, true],
    [{ IpAddress: { "aws:SourceIp": "10.0.0.0/8" } }, false],
    [{ StringEquals: { "aws:username": "app" } }, false],
  ])("is what a statement for everybody with the condition %j gives: %s", (Condition, isPublic) => {
    expect(isPolicyPublic(textOf(read({ Condition })), "box")).toBe(isPublic);
  });

  test("is taken away by the block and by --public none, which both keep a Deny", () => {
    const settings = { policy: textOf(read(), denial), publicAccessBlock: publicAccessBlock(true) };
    const { statements } = bucketAccessOf(settings, { bucket: "box", honorsAcls: false, isPolicyForS3Only: false });
    expect(statements.map(({ effect }) => effect)).toEqual(["Deny"]);
    expect(withPublicAccess(settings.policy, { bucket: "box", actions: [], prefixes: [] })).toBe(textOf(denial));
  });

  test("by --public covers only the prefix, whatever characters that has", () => {
    const policy = withPublicAccess(undefined, { bucket: "box", actions: ["GetObject"], prefixes: ["a?${x}*"] });
    const bucket = bucketAccessOf(
      { policy },
      { bucket: "box", honorsAcls: false, isPolicyForS3Only: false },
    ).statements;
    expect(
      ["box/a?${x}1", "box/ab${x}1"].map((target) => outcome(anonymous, "s3:GetObject", target, { bucket })),
    ).toEqual(["allowed", "not allowed"]);
  });
});

test("the summary of a caller's access has valid rules although a prefix ends in a literal *", () => {
  const Condition = { StringEquals: { "s3:prefix": "pub/*" } };
  const identity = user({ policies: [policy(allow("s3:ListBucket", arn("box"), { Condition }))] });
  expect(reachIn(identity, "box", []).rules.map(formatAccessRule)).toEqual(["list:box/pub/"]);
});

test.each([
  ["is too long", "é".repeat(513)],
  ["has a NUL character", "a\0"],
  ["is not valid UTF-8", "\ud800"],
])("the summary of a caller's access leaves out a prefix that %s, since no rule can have it", (_, prefix) => {
  const bucket = bucketPolicy(allow("s3:GetObject", [arn(`box/${prefix}*`), arn("box/pub/*")], { Principal: "*" }));
  expect(reachIn(user({}), "box", bucket).rules.map(formatAccessRule)).toEqual(["read:box/pub/"]);
});

test("the summary of a caller's access names the most that it may do, in the buckets that its statements name", () => {
  const Condition = { StringLike: { "s3:prefix": "${aws:username}/*" } };
  const home = policy(
    allow(["s3:GetObject", "s3:PutObject"], arn("home-*/${aws:username}/*")),
    allow("s3:ListBucket", arn("home-1"), { Condition }),
  );
  const identity = user({ policies: [home] }, "delete:home-1/app/");
  const { rules, isRestricted } = reachIn(identity, "home-1", []);
  expect([rules.map(formatAccessRule), isRestricted]).toEqual([["read,write,delete,list:home-1/app/"], true]);
  expect(reachIn(identity, "home-2", []).rules.map(formatAccessRule)).toEqual(["read,write:home-2/app/"]);
  expect(hasBusinessIn(identity, "other", [])).toBe(false);
  expect(hasBusinessIn({ ...identity, limits: [policy(allow("s3:*", arn("other")))] }, "home-1", [])).toBe(false);
});
