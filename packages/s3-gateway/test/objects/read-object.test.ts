import { expect, test } from "@jest/globals";
import { LifecyclePolicy, QuorumError } from "@quorumfs/core";
import { getObject } from "../../src/objects/read-object.js";
import type { Call } from "../../src/operations/call.js";

/** A GET of the last two bytes of an object that is overwritten with the next of `contents` before each read. */
function getSuffix(...contents: readonly string[]) {
  let version = 0;
  const content = () => Buffer.from(contents[version] ?? "");
  const file = () => ({
    path: "k",
    version,
    size: content().length,
    etag: "",
    modifiedAt: new Date(0),
    attributes: {},
  });
  const fs = {
    stat: async () => ({ file: file() }),
    read: async (_name: string, { offset, length }: { offset: number; length: number }) => {
      version = Math.min(version + 1, contents.length - 1);
      if (offset > content().length) throw new QuorumError({ code: "invalid_argument", message: "past the end" });
      return { file: file(), offset, length, content: content().subarray(offset, offset + length) };
    },
  };
  const headers: Record<string, string> = { range: "bytes=-2" };
  const call = {
    ...{ fs, bucket: "b", key: "k", headers, head: { query: [] }, bucketInfo: async () => ({}) },
    ...{ header: (name: string) => headers[name], parameter: () => undefined },
    access: { checkAcl: () => undefined, checkTags: () => undefined },
    context: { buckets: { find: () => undefined }, settings: { peek: () => ({ lifecycle: new LifecyclePolicy([]) }) } },
  };
  return getObject(call as unknown as Call);
}

test("a suffix range is read from the new object if the object shrinks after the stat", async () => {
  const answer = { status: 206, headers: { "Content-Range": "bytes 1-2/3" }, body: Buffer.from("bc") };
  expect(await getSuffix("0123456789", "abc")).toMatchObject(answer);
});

test("the client is told to retry if the object keeps shrinking", async () => {
  const contents = [60, 50, 40, 30, 20, 10].map((size) => "x".repeat(size));
  await expect(getSuffix(...contents)).rejects.toMatchObject({ code: "SlowDown" });
});
