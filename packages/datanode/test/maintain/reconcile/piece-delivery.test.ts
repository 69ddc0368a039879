import { expect, jest, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { PieceDelivery } from "../../../src/maintain/reconcile/piece-delivery.js";
import { owner, upload } from "../../serve/large-files/fixture.js";

test.each([
  ["retires the receiver's other chunks of the file", false],
  ["retires nothing while a recovery has put the file at risk", true],
])("the KEEP that follows a piece %s", async (_what, isAtRisk) => {
  const chunk = { owner, upload: upload(1), index: 0 };
  const version = { counter: 7, node: 1, incarnation: 1 };
  const ranges = [{ upload: chunk.upload, first: 0, count: 1 }];
  const keep = jest.fn(async () => undefined);
  const content = { neededChunks: { read: async () => ({ value: { version }, ranges }) }, pieces: { keepAll: keep } };
  const view = { buckets: new Map([[owner.bucket, { id: owner.bucket }]]), isAnyVersionAtRisk: () => isAtRisk };
  // Node 2 has the piece already, but does not know that a version references it.
  const finding = { task: { chunk }, view, reported: [{ node: 2 }], step: { send: [{ node: 2 }] } };
  await new PieceDelivery({ ...content, store: { view }, clock: new VirtualClock() }).deliver(
    owner,
    [finding],
    new AbortController().signal,
  );
  expect(keep.mock.calls).toEqual([[2, [{ owner, version, ranges, adds: isAtRisk }]]]);
});
