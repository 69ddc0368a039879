import { createHmac } from "node:crypto";
import { expect } from "@jest/globals";
import { codeOf, editedJson, fuzz } from "@quorumfs/test-support/fuzz";
import { checkPostPolicy } from "../../src/auth/post-policy.js";
import { S3Error } from "../../src/s3-error.js";
import { exampleKey, keysOf } from "./example-key.js";

const options = { credentials: keysOf(exampleKey), nowMs: Date.UTC(2013, 4, 24), bucket: "b" };

fuzz("a form with any signed policy is allowed, or refused with an S3 error", {
  input: editedJson({
    expiration: "2013-05-24T01:40:00Z",
    conditions: [{ bucket: "b" }, ["starts-with", "$key", "foo"], ["content-length-range", 0, 1024]],
  }),
  runs: 3000,
  outcomes: ["allowed", "AccessDenied", "InvalidPolicyDocument"],
  run(text) {
    const policy = Buffer.from(text).toString("base64");
    const signature = createHmac("sha1", exampleKey.secretKey).update(policy).digest("base64");
    const fields = { key: "foo.txt", policy, signature, awsaccesskeyid: exampleKey.accessKey };
    try {
      const { sizeRange = {} } = checkPostPolicy(new Map(Object.entries(fields)), options);
      expect(Object.values(sizeRange).every(Number.isSafeInteger)).toBe(true);
      return "allowed";
    } catch (thrown) {
      return codeOf(thrown, S3Error);
    }
  },
});
