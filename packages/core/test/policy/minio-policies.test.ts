import { expect, test } from "@jest/globals";
import { allow, anonymous, arn, ask, bucketPolicy, deny, textOf, user } from "@quorumfs/test-support/policies";
import {
  decide,
  cappedBucketPolicy,
  compilePolicy,
  fromMinioPolicy,
  mayLackMinioMeaning,
  minioPolicies,
  toMinioPolicy,
  uncappedBucketPolicy,
} from "../../src/index.js";

const userWith = (...texts: string[]) =>
  user({ policies: texts.map((text) => compilePolicy(fromMinioPolicy(text), { title: "p" })) });
const asked = ["admin:ServerInfo", "admin:CreateUser", "admin:DeleteUser", "quorumfs:Observe", "quorumfs:Operate"];
const [info, create, , observe] = asked;

test.each([
  ["consoleAdmin", [minioPolicies.get("consoleAdmin")], asked],
  ["diagnostics", [minioPolicies.get("diagnostics")], [info]],
  ["readwrite", [minioPolicies.get("readwrite")], []],
  ["every action on all buckets", [textOf(allow("*", arn("*")))], []],
  ["one admin action", [textOf(allow("admin:CreateUser"))], [create]],
  ["the right to operate", [textOf(allow("quorumfs:Operate", "*"))], asked],
  ["all but one", [textOf(allow("admin:*"), deny("admin:DeleteUser"))], [info, create]],
  ["a Deny to operate", [textOf(allow("admin:*"), deny("quorumfs:Operate", "*"))], []],
  ["the right to observe", [textOf(allow("quorumfs:Observe", "*"))], [info, observe]],
  ["kms actions", [textOf(allow("kms:*", "arn:minio:kms:::key"))], []],
])("%s allows just these parts of the administration", (_name, texts, allowed) => {
  expect(asked.filter((action) => ask(userWith(...texts), action).outcome === "allowed")).toEqual(allowed);
});

test.each(["admin:CreateUser", "admin:Heal", "kms:*"])("a bucket's policy cannot name %s", (action) => {
  expect(() => bucketPolicy(allow(action, "*", { Principal: "*" }))).toThrow("Statement[0].Action");
});

test("an action covers older versions as in MinIO, in a Deny too", () => {
  const outcomeOf = (action, ...statements) => ask(userWith(textOf(...statements)), action, "box/a").outcome;
  expect(outcomeOf("s3:GetObjectVersion", allow("s3:GetObject", arn("box/*")))).toBe("allowed");
  expect(outcomeOf("s3:DeleteObjectVersion", allow("s3:*", "*"), deny("s3:DeleteObject", arn("box/a")))).toBe("denied");
});

test("an Allow of all but an action leaves out older versions too, and can be converted twice", () => {
  const text = textOf({ Effect: "Allow", NotAction: "s3:DeleteObject", Resource: arn("box/*") });
  const outcomes = ["Get", "Delete"].map((verb) => ask(userWith(text), `s3:${verb}ObjectVersion`, "box/a").outcome);
  expect(outcomes).toEqual(["allowed", "not allowed"]);
  expect(fromMinioPolicy(fromMinioPolicy(text))).toBe(fromMinioPolicy(text));
});

test("BUCKET/* covers the bucket as in MinIO, in a Deny too, and the policy reads back as it was written", () => {
  const text = textOf(allow("s3:*", [arn("box/*"), arn("cup/a/*"), arn("jar/*")]), deny("s3:List*", arn("jar/*")));
  const outcomes = ["box", "cup", "jar"].map((bucket) => ask(userWith(text), "s3:ListBucket", bucket).outcome);
  expect(outcomes).toEqual(["allowed", "not allowed", "denied"]);
  expect(toMinioPolicy(fromMinioPolicy(text))).toEqual(JSON.parse(text));
  expect(fromMinioPolicy(fromMinioPolicy(text))).toBe(fromMinioPolicy(text));
});

test("a policy that release 0.3.0 has given twins gets all of MinIO's meaning, and reads back without them", () => {
  const written = [allow("s3:*", [arn("box/*"), arn("*-prod/*")]), deny("s3:GetObjectVersion", arn("box/*"))];
  const text = textOf(...written, { ...written[0], Resource: [arn("box"), arn("*-prod")], Sid: "AsInMinIO" });
  const owner = user({ policies: [compilePolicy(text, { title: "p" })] });
  expect(ask(owner, "s3:ListBucket", "box").outcome).toBe("allowed");
  expect(ask(owner, "s3:GetObject", "box/a").outcome).toBe("denied");
  expect(ask(owner, "s3:GetObject", "other/not-prod").outcome).toBe("not allowed");
  expect(toMinioPolicy(text).Statement).toEqual(written);
});

test("a node that ignores the marks still finds the bucket and older versions in a Deny", () => {
  const text = fromMinioPolicy(textOf(allow("s3:*", "*"), deny(["s3:GetObject", "s3:ListBucket"], arn("box/*"))));
  const owner = user({ policies: [compilePolicy(text.replaceAll(/FromMinIO|AsInMinIO/g, ""), { title: "p" })] });
  expect(ask(owner, "s3:GetObjectVersion", "box/a").outcome).toBe("denied");
  expect(ask(owner, "s3:ListBucket", "box").outcome).toBe("denied");
});

test("a statement's own Sid and the policy's ID are kept", () => {
  const Statement = [{ Sid: "Mine", ...allow("s3:GetObject", arn("box/*")) }];
  expect(toMinioPolicy(fromMinioPolicy(JSON.stringify({ Statement, ID: "one" })))).toEqual({ Id: "one", Statement });
});

test("a Deny of all in some buckets leaves alone an object that is named like them", () => {
  const owner = userWith(textOf(allow("s3:*", "*"), deny("s3:*", arn("*-prod/*"))));
  expect(ask(owner, "s3:GetObject", "box/not-prod").outcome).toBe("allowed");
  expect(ask(owner, "s3:ListBucket", "logs-prod").outcome).toBe("denied");
});

test("a long policy does without the statements for 0.3.0 that allow, or is refused", () => {
  const textWith = (statement) =>
    textOf(
      ...Array.from({ length: 110 }, (_, index) => statement(["s3:GetObject", "s3:ListBucket"], arn(`b${index}/*`))),
    );
  expect(ask(userWith(textWith(allow)), "s3:GetObjectVersion", "b109/a").outcome).toBe("allowed");
  expect(() => fromMinioPolicy(textWith(deny))).toThrow("split it");
});

test.each([
  ["10.0.0.1", ["10.0.0.2"], [true, true]],
  ["10.0.0.1", ["10.0.0.2", "198.51.100.1"], [false, false]],
  ["10.0.0.1", [""], [false, false]],
  ["192.0.2.1", ["192.168.0.2"], [true, false]],
  ["198.51.100.1", ["10.0.0.2"], [false, false]],
])(
  "a proxy at %s that names %j is admitted in AWS's and MinIO's meaning: %j",
  (address, claimedAddresses, admitted) => {
    const office = { "aws:SourceIp": ["10.0.0.0/8", "192.0.2.0/24"] };
    const allowing = textOf(allow("s3:*", "*", { Condition: { IpAddress: office } }));
    const denying = textOf(allow("s3:*", "*"), deny("s3:*", "*", { Condition: { NotIpAddress: office } }));
    for (const text of [allowing, denying]) {
      const callers = [user({ policies: [compilePolicy(text, { title: "p" })] }), userWith(text)];
      const decisions = callers.map((one) =>
        ask(one, "s3:GetObject", "box/a", { origin: { address, claimedAddresses } }),
      );
      expect(decisions.map(({ outcome }) => outcome === "allowed")).toEqual(admitted);
    }
  },
);

test.each([{}, { Id: "one" }, { ID: "one" }])("a capped policy with %j opens only what both stores open", (id) => {
  const Statement = [
    allow("s3:GetObject", arn("box/*"), { Principal: "*" }),
    allow("s3:GetObject", arn("box/*"), { Principal: { AWS: "app" } }),
    deny("s3:GetObjectVersion", arn("box/secret"), { Principal: "*" }),
  ];
  const given = JSON.stringify({ ...id, Statement }, undefined, 2);
  const text = cappedBucketPolicy(given);
  expect([uncappedBucketPolicy(text), cappedBucketPolicy(text)]).toEqual([given, text]);
  const bucket = compilePolicy(text, { title: "the bucket", bucket: "box" });
  const may = (who, action, path) => ask(who, action, `box/${path}`, { bucket }).outcome === "allowed";
  expect([may(anonymous, "s3:GetObject", "a"), may(user(), "s3:GetObject", "secret")]).toEqual([true, true]);
  expect([may(anonymous, "s3:GetObjectVersion", "a"), may(anonymous, "s3:GetObject", "secret")]).toEqual([
    false,
    false,
  ]);
});

test.each([
  [allow("s3:*", undefined, { NotResource: arn("payroll/*") }), true],
  [deny("s3:GetObjectVersion", arn("payroll/*")), true],
  [deny("s3:*", arn("payroll/")), true],
  [allow("s3:*", undefined, { NotResource: [arn("payroll"), arn("payroll/*")] }), false],
  [deny("s3:*", [arn("payroll"), arn("payroll/*")]), false],
  // Release 0.3.0 would have given this a twin.
  [deny("s3:GetObject", arn("payroll/*")), false],
])("a policy with %j may lack MinIO's meaning: %s", (statement, mayLack) => {
  const text = textOf(allow("s3:*", "*"), statement);
  expect([text, fromMinioPolicy(text)].map(mayLackMinioMeaning)).toEqual([mayLack, false]);
});

test("a Deny of kms: actions keeps its meaning when it comes from MinIO, and spares plain files", () => {
  const caller = userWith(textOf(allow("s3:*", "*"), { Effect: "Deny", Action: ["kms:*"] }));
  const outcomeFor = (namedKey?: string) =>
    decide(
      {
        identity: caller,
        request: { action: "s3:GetObject", bucket: "box", path: "a", existing: { tags: "", namedKey } },
        origin: { address: undefined, isEncrypted: true },
        wallMs: 0,
      },
      [],
    ).outcome;
  expect([outcomeFor("main"), outcomeFor()]).toEqual(["denied", "allowed"]);
});
