import { expect } from "@jest/globals";
import { codeOf, editedJson, fuzz } from "@quorumfs/test-support/fuzz";
import { grantsOfPolicy } from "../../src/access/bucket-policy.js";
import { QuorumError } from "../../src/errors.js";
import { compilePolicy } from "../../src/policy/policy.js";

const policy = {
  Version: "2012-10-17",
  Statement: [
    { Sid: "a", Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::b/public/*" },
    {
      Effect: "Allow",
      Principal: { AWS: ["arn:aws:iam:::user/ada", "bob"] },
      Action: ["s3:ListBucket", "s3:ListBucketVersions"],
      Resource: ["arn:aws:s3:::b"],
      Condition: { StringLike: { "s3:prefix": ["home/*", "notes"] } },
    },
  ],
};

fuzz("a bucket policy grants only what its text names, or is refused with a short message", {
  input: editedJson(policy),
  runs: 1000,
  outcomes: ["accepted", "invalid_argument"],
  run(text) {
    try {
      compilePolicy(text, { title: "the policy", bucket: "b" });
    } catch (thrown) {
      expect(String(thrown).length).toBeLessThan(1000);
      return codeOf(thrown, QuorumError);
    }
    for (const { to, action } of grantsOfPolicy(text, "b") ?? []) {
      expect(text.toLowerCase()).toContain(`s3:${action.toLowerCase()}"`);
      for (const name of to === "everybody" ? ['"*"'] : to) expect(text).toContain(name);
    }
    return "accepted";
  },
});
