import { expect, test } from "@jest/globals";
import { publishesMore } from "../src/backup/restore-policy.js";

const opening = (resource: string, Principal: unknown = "*") => ({
  policy: JSON.stringify({
    Version: "2012-10-17",
    Statement: [{ Effect: "Allow", Principal, Action: "s3:GetObject", Resource: `arn:aws:s3:::${resource}` }],
  }),
});
const blocked = { publicAccessBlock: { restrictPublicBuckets: true } };

test.each([
  ["all files, where one folder was public", opening("copy/*"), opening("docs/pub/*"), true],
  ["another folder", opening("copy/other/*"), opening("docs/pub/*"), true],
  ["what a block had closed", opening("copy/pub/*"), { ...opening("docs/pub/*"), ...blocked }, true],
  ["the same folder", opening("copy/pub/*"), opening("docs/pub/*"), false],
  ["a folder, where all files were public", opening("copy/pub/*"), opening("docs/*"), false],
  ["all files to one user", opening("copy/*", { AWS: "arn:aws:iam:::user/app" }), {}, false],
  ["all files behind a block", { ...opening("copy/*"), ...blocked }, {}, false],
])("a target that opens %s is judged by what it adds to the saved policy", (_, present, saved, expected) => {
  expect(publishesMore(present, saved, { from: "docs", to: "copy" })).toBe(expected);
});
