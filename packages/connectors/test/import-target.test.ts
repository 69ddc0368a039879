import { expect, jest, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { TargetBucket } from "../src/import/target-bucket.js";

test("content that is read to be compared with its original is not also hashed", async () => {
  const writeTo = jest.fn(async () => undefined);
  const target = new TargetBucket({ name: "files", cluster: { read: async () => ({ writeTo }) } });
  await target.read({ key: "a" }, (content) => content.writeTo(noop));
  expect(writeTo).toHaveBeenCalledWith(noop, { checksHash: false });
});
