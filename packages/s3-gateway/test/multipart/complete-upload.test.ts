import { expect, test } from "@jest/globals";
import { invalidArgument, QuorumError } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { completeMultipartUpload } from "../../src/multipart/complete-upload.js";

const uploadId = "a".repeat(32);
const md5 = "b".repeat(32);
const document = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${md5}</ETag></Part></CompleteMultipartUpload>`;

/** A completion that finds its upload open, but then misses a part's record or its content. */
function complete({ missing, isStillOpen }: { missing: "record" | "content"; isStillOpen: boolean }) {
  const notFound = () => Promise.reject(new QuorumError({ code: "not_found", message: "no such file" }));
  const uploads = {
    find: async () => ({ uploadId, attributes: {} }),
    parts: () => (missing === "record" ? [] : [{ number: 1, size: 1, md5 }]),
    isOpen: async () => isStillOpen,
  };
  const fs = {
    stat: notFound,
    delete: notFound,
    put: () => Promise.reject(new QuorumError({ code: "precondition_failed", message: "another version" })),
    uploads: { complete: () => Promise.reject(invalidArgument("part 1 is not stored any more")) },
  };
  return completeMultipartUpload({
    ...{ fs, name: "b/k", bucket: "b", key: "k", headers: {} },
    context: { uploads, clock: systemClock(), buckets: { find: () => undefined } },
    bucketInfo: async () => ({ id: 1 }),
    readDocument: async () => Buffer.from(document),
    parameter: () => uploadId,
    header: () => undefined,
  });
}

test.each([
  ["record", "InvalidPart"],
  ["content", "invalid_argument"],
] as const)("a part's missing %s gives %s, but NoSuchUpload if an abort has taken it", async (missing, code) => {
  await expect(complete({ missing, isStillOpen: true })).rejects.toMatchObject({ code });
  await expect(complete({ missing, isStillOpen: false })).rejects.toMatchObject({ code: "NoSuchUpload" });
});
