/** The cases from Ceph's s3-tests, with the statuses that it expects. */
import { createHmac } from "node:crypto";
import { describe, expect, it } from "@jest/globals";
import { checkPostPolicy } from "../../src/auth/post-policy.js";
import { exampleKey, keysOf } from "./example-key.js";

const nowMs = Date.UTC(2013, 4, 24);
const options = { credentials: keysOf(exampleKey), nowMs, bucket: "b" };
const conditions: readonly unknown[] = [
  { bucket: "b" },
  ["starts-with", "$key", "foo"],
  { acl: "private" },
  ["starts-with", "$Content-Type", "text/plain"],
  ["content-length-range", 0, 1024],
];
const document = { expiration: "2013-05-24T01:40:00Z", conditions };
const given = { key: "foo.txt", acl: "private", "content-type": "text/plain" };

type Fields = Readonly<Record<string, string | undefined>>;

function outcome(policy: unknown, change: Fields = {}): number {
  const text = Buffer.from(typeof policy === "string" ? policy : JSON.stringify(policy)).toString("base64");
  const signature = createHmac("sha1", exampleKey.secretKey).update(text).digest("base64");
  const all: Fields = { ...given, policy: text, signature, awsaccesskeyid: exampleKey.accessKey, ...change };
  return statusOf(all);
}

function statusOf(fields: Fields): number {
  const sent = Object.entries(fields).filter((entry): entry is [string, string] => entry[1] !== undefined);
  try {
    checkPostPolicy(new Map(sent), options);
    return 200;
  } catch (thrown) {
    return (thrown as { readonly status: number }).status;
  }
}

const withConditions = (...more: readonly unknown[]) => ({ ...document, conditions: [...conditions, ...more] });

describe("a POST form's policy", () => {
  it.each<[string, unknown, Fields, number]>([
    ["as it was signed", document, {}, 200],
    ["a field to ignore", document, { "x-ignore-foo": "bar" }, 200],
    ["a checksum", document, { "x-amz-checksum-sha256": "x" }, 200],
    [
      "names in any case",
      { ...document, conditions: JSON.parse(JSON.stringify(conditions).replaceAll("key", "KeY")) as unknown },
      {},
      200,
    ],
    [
      "a metadata field",
      withConditions(["starts-with", "$x-amz-meta-foo", "bar"]),
      { "x-amz-meta-foo": "barclamp" },
      200,
    ],
    ["an unknown access key", document, { awsaccesskeyid: "foo" }, 403],
    ["another signature", document, { signature: "x" }, 403],
    ["no signature", document, { signature: undefined }, 400],
    ["no key", document, { key: undefined }, 400],
    ["a list of allowed types", document, { "content-type": "text/plain, text/plain; charset=utf-8" }, 200],
    ["a list of types that ends in another", document, { "content-type": "text/plain,text/html" }, 403],
    ["a comma in another field", document, { key: "foo,bar" }, 200],
    ["another key", document, { key: "bar.txt" }, 403],
    ["a field that is not in the policy", document, { "x-amz-meta-foo": "bar" }, 403],
    ["a field that only the policy has", withConditions(["starts-with", "$x-amz-meta-foo", "bar"]), {}, 403],
    [
      "a field with a value that the policy does not allow",
      withConditions(["eq", "$x-amz-meta-foo", ""]),
      { "x-amz-meta-foo": "barclamp" },
      403,
    ],
    ["no condition on the bucket", { ...document, conditions: conditions.slice(1) }, {}, 403],
    [
      "another bucket",
      { ...document, conditions: [{ bucket: "other" }, ...conditions.slice(1)] },
      { bucket: "other" },
      403,
    ],
    ["expired", { ...document, expiration: "2013-05-23T23:59:59Z" }, {}, 403],
    ["an expiration in the wrong format", { ...document, expiration: "2013-05-24 01:40:00+00:00" }, {}, 400],
    ["no expiration", { EXPIRATION: document.expiration, conditions }, {}, 400],
    ["no conditions", { expiration: document.expiration, CONDITIONS: conditions }, {}, 400],
    ["an empty condition", { ...document, conditions: [{}] }, {}, 400],
    ["a size range without a maximum", withConditions(["content-length-range", 0]), {}, 400],
    ["a negative size", withConditions(["content-length-range", -1, 0]), {}, 400],
    ["invalid JSON", "hello", {}, 400],
  ])("is accepted, or refused with S3's status: %s", (_, policy, change, status) => {
    expect(outcome(policy, change)).toBe(status);
  });

  it("accepts a SigV4 policy and returns what it allows", () => {
    const policy = Buffer.from(JSON.stringify(withConditions(["content-length-range", 5, 4096]))).toString("base64");
    const scope = ["20130524", "us-east-1", "s3", "aws4_request"];
    const key = scope.reduce<string | Buffer>(
      (parent, part) => createHmac("sha256", parent).update(part).digest(),
      `AWS4${exampleKey.secretKey}`,
    );
    const fields = {
      ...given,
      policy,
      "x-amz-algorithm": "AWS4-HMAC-SHA256",
      "x-amz-credential": [exampleKey.accessKey, ...scope].join("/"),
      "x-amz-date": "20130524T000000Z",
      "x-amz-signature": createHmac("sha256", key).update(policy).digest("hex"),
    };
    expect(checkPostPolicy(new Map(Object.entries(fields)), options)).toMatchObject({
      identity: { name: "example" },
      sizeRange: { min: 5, max: 1024 },
    });
    expect(statusOf({ ...fields, "x-amz-signature": "x" })).toBe(403);
    expect(statusOf({ ...fields, "x-amz-signature": undefined })).toBe(400);
    expect(statusOf({ ...fields, "x-amz-credential": "x" })).toBe(400);
  });

  it("treats an unsigned form as anonymous", () => {
    expect(checkPostPolicy(new Map([["key", "x"]]), options).identity.name).toBe("anonymous");
  });
});
