import { expect, test } from "@jest/globals";
import { accountPolicyOf, minioBucketPolicyOf } from "../src/import/policies.js";

test("an import names --trusted-proxy for each policy that depends on the client's address", () => {
  const Condition = { IpAddress: { "aws:SourceIp": ["10.0.0.0/8"] } };
  const reading = { Effect: "Allow", Action: ["s3:GetObject"], Resource: ["arn:aws:s3:::office/*"], Condition };
  const policyOf = (statement: object) => ({ Version: "2012-10-17", Statement: [statement] });
  const remarks: string[] = [];
  accountPolicyOf(policyOf(reading), (remark) => remarks.push(remark));
  minioBucketPolicyOf(JSON.stringify(policyOf({ ...reading, Principal: "*" })), "office", (one) => remarks.push(one));
  expect(remarks.filter((remark) => remark.includes("--trusted-proxy"))).toHaveLength(2);
});
