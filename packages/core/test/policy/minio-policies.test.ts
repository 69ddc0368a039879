import { expect, test } from "@jest/globals";
import { compilePolicy, fromMinioPolicy, minioPolicies, toMinioPolicy } from "../../src/index.js";
import { allow, arn, ask, bucketPolicy, deny, textOf, user } from "./ask.js";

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
