import { expect, test } from "@jest/globals";
import { isOwnUpload, withStorageClass } from "@quorumfs/core";
import { seededRandom } from "@quorumfs/test-support";
import { uploadIdsOf } from "../../src/transfer/write/upload-ids.js";

const random = seededRandom(1);
const mutation = { requestId: random.bytes(16) };

function idsOf({ content = "a" }) {
  const options = { mutation, ownUpload: { storageClass: "COLD", fingerprint: () => content } };
  const { upload, finalMutation } = uploadIdsOf({ random }, options);
  return { upload, requestId: finalMutation().requestId };
}

test("attempts with the same content share their mutation and their storage class, but no upload", () => {
  const [first, second] = [idsOf({}), idsOf({})];
  expect(second.requestId).toEqual(first.requestId);
  expect(second.upload).not.toEqual(first.upload);
  expect([isOwnUpload(second), withStorageClass(second.upload, "COLD")]).toEqual([true, second.upload]);
  expect(idsOf({ content: "b" }).requestId).not.toEqual(first.requestId);
});

test("numbered request ids are not taken for attempts of one mutation", () => {
  const ids = [0, 1, 2].map((number) => new Uint8Array(16).fill(number, 15));
  for (const own of ids) {
    const { upload } = uploadIdsOf({ random }, { mutation: { requestId: own }, ownUpload: {} });
    expect(ids.filter((requestId) => isOwnUpload({ upload, requestId }))).toEqual([own]);
  }
});
