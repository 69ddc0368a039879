import { expect, test } from "@jest/globals";
import { rangeOfHeader } from "../../src/objects/range.js";

test.each([
  ["bytes=0-", { kind: "from", offset: 0, length: undefined }],
  ["bytes=5-9", { kind: "from", offset: 5, length: 5 }],
  ["bytes=-3", { kind: "last", length: 3 }],
  ["bytes=0-99999999999999999999", { kind: "from", offset: 0, length: Number.MAX_SAFE_INTEGER }],
  // S3 ignores these.
  ["bytes=9-5", undefined],
  ["bytes=-", undefined],
  ["bytes=0-1,3-4", undefined],
  ["lines=1-2", undefined],
  [undefined, undefined],
])("the Range header %s gives %j", (header, range) => {
  expect(rangeOfHeader(header)).toEqual(range);
});
