import { describe, expect, it } from "@jest/globals";
import {
  assignmentAt,
  assignmentsOf,
  bucketId,
  chunkAssignmentOf,
  chunkPartition,
  destinations,
  filePartition,
  holdersOf,
  holds,
  isMoving,
  type Layout,
  layoutNumberAt,
  membersOf,
  nodeId,
  partitionCountOf,
  partitionOf,
  partitionOfChunk,
  replicasOf,
  roleAt,
} from "../../src/index.js";

const [one, two, three, four] = [nodeId(1), nodeId(2), nodeId(3), nodeId(4)];
const settled = { nodes: [one, two], joining: [], layout: 1 };
const moving = { nodes: [one, two], joining: [two, three], layout: 2 };
const layout: Layout = { number: 2, replicas: 2, partitions: [settled, moving] };
const bucket = bucketId(7);
const upload = new Uint8Array(16).fill(9);

describe("placement", () => {
  it("maps files and chunks to the layout's own number of partitions", () => {
    for (const path of ["a", "b", "c", "d"]) {
      const partition = partitionOf(bucket, path, 2);
      expect(filePartition(layout, bucket, path)).toBe(partition);
      expect(replicasOf(layout, bucket, path)).toEqual([one, two]);
    }
    for (const index of [0, 1, 2, 3]) {
      const partition = partitionOfChunk(upload, index, 2);
      expect(chunkPartition(layout, upload, index)).toBe(partition);
      expect(chunkAssignmentOf(layout, upload, index)).toBe(layout.partitions[partition]);
    }
  });

  it("finds the holders of a partition and its joining nodes", () => {
    expect([one, two, three, four, undefined].map((node) => roleAt(layout, 1, node))).toEqual([
      "holds",
      "holds",
      "joins",
      "none",
      "none",
    ]);
    expect([holds(layout, three, 0), holds(layout, three, 1), holds(layout, one, 2)]).toEqual([false, true, false]);
    expect([settled, moving].map(isMoving)).toEqual([false, true]);
    expect([settled, moving].map(membersOf)).toEqual([
      [one, two],
      [one, two, three],
    ]);
    expect([...holdersOf(layout)]).toEqual([one, two, three]);
    expect(destinations(layout)).toEqual([
      [one, two],
      [two, three],
    ]);
  });

  it("has no holders while the cluster is forming, but already maps files to their future partitions", () => {
    expect(filePartition(undefined, bucket, "a")).toBe(partitionOf(bucket, "a"));
    expect(chunkPartition(undefined, upload, 0)).toBe(partitionOfChunk(upload, 0));
    expect([assignmentAt(undefined, 0), partitionCountOf(undefined), layoutNumberAt(undefined, 0)]).toEqual([
      undefined,
      undefined,
      0,
    ]);
    expect([assignmentsOf(undefined), replicasOf(undefined, bucket, "a")]).toEqual([[], []]);
    expect([holds(undefined, one, 0), holdersOf(undefined).size]).toEqual([false, 0]);
  });
});
