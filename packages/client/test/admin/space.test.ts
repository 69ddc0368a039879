import { expect, test } from "@jest/globals";
import { GetSpaceResponse } from "@quorumfs/proto";
import { addUpSpace } from "../../src/admin/space.js";

/** A node with its store on the volume `ssd`, and 100 bytes of one bucket's chunks on a volume of its own. */
function answerOf(node: number, files: object, counting = false) {
  const entries = [
    { inode: `store ${node}`, part: "records", bytes: 50 },
    { inode: "shared", part: "logs", bytes: 7 },
  ];
  const size = { totalBytes: 1000, freeBytes: 30 };
  const buckets = [{ id: 1, name: "photos", chunks: { keptBytes: 100, copyBytes: 100 }, ...files }];
  const content = { chunkVolume: `disk ${node}`, recordVolume: "ssd", reserve: 0.05, replicas: 1, counting, buckets };
  const volumes = [
    { id: "ssd", entries, ...size },
    { id: `disk ${node}`, ...size },
  ];
  return { node, ...GetSpaceResponse.create({ volumes, content }) };
}

test("small files count where the store is, and chunks by the records of all nodes", () => {
  const answers = [answerOf(1, { current: { inline: 20, chunked: 50 } }), answerOf(2, { snapshots: { chunked: 900 } })];
  expect(addUpSpace(answers, { isComplete: true }).volumes).toMatchObject([
    { nodes: [1, 2], usedBytes: 107, parts: { current: 20, records: 80, logs: 7 } },
    { nodes: [1], parts: { current: 25, snapshots: 75 }, reserveBytes: 30, otherBytes: 870, freeBytes: 0 },
    { nodes: [2], parts: { current: 25, snapshots: 75 } },
  ]);
});

test.each([
  { isComplete: true, counting: false, waiting: 60 },
  { isComplete: false, counting: false, waiting: 0 },
  { isComplete: true, counting: true, waiting: 0 },
])("chunks that no record names are waiting only if all records are known: %j", ({ isComplete, counting, waiting }) => {
  const { buckets } = addUpSpace([answerOf(1, { current: { chunked: 40 } }, counting)], { isComplete });
  expect(buckets).toMatchObject([{ parts: { current: 100 - waiting, waiting } }]);
});
