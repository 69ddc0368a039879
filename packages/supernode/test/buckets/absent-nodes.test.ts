import { expect, test } from "@jest/globals";
import { Durability } from "@quorumfs/proto";
import { obstacleToDeletion } from "../../src/buckets/absent-nodes.js";

const bucket = { readQuorum: 2, writeQuorum: 2, durability: Durability.DURABILITY_FSYNC };
const layoutOf = (partition = {}) => ({
  number: 1,
  replicas: 3,
  partitions: [{ nodes: [1, 2, 3], joining: [], ...partition }],
});
const facts = {
  bucket,
  layout: layoutOf(),
  replicas: 3,
  areTombstonesFull: false,
  absent: [3],
  lost: [],
};

test.each([
  ["one of three replicas", {}],
  ["nodes that are only joining", { layout: layoutOf({ joining: [1, 4, 5] }), absent: [4, 5] }],
  [
    "a node without files, also with durability memory",
    { bucket: { ...bucket, durability: Durability.DURABILITY_MEMORY }, absent: [4] },
  ],
  ["nodes that are declared lost", { absent: [], lost: [2, 3] }],
])("a deletion can do without %s", (_what, more) => {
  expect(obstacleToDeletion({ ...facts, ...more })).toBeUndefined();
});

test.each([
  ["another replica is lost", { lost: [2] }, /no quorum/],
  ["it is among the survivors of a group", { layout: layoutOf({ survivors: true }) }, /no quorum/],
  [
    "a recovery is not finished",
    { layout: { ...layoutOf(), recovery: { losses: [{ partitions: [0] }] } } },
    /recovery/,
  ],
  ["the view has no room for the tombstone", { areTombstonesFull: true }, /cannot remember/],
])("a deletion needs an absent replica if %s", (_when, more, reason) => {
  expect(obstacleToDeletion({ ...facts, ...more })).toEqual({ nodes: [3], reason: expect.stringMatching(reason) });
});
