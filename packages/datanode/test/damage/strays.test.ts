import { expect, test } from "@jest/globals";
import { ceilingStride, firstLayout, partitionOf } from "@quorumfs/core";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { recordKey } from "../../src/store/records/record-key.js";
import {
  accept,
  ask,
  context,
  files,
  keyOf,
  layout,
  openReplica,
  tombstoneOf,
  valueOf,
} from "../vote/replica/fixture.js";

const alone = firstLayout([{ id: 1, zone: "", weight: 1 }], 1);
const invalidKey = Buffer.from("\0\0\0\0a");

function replicaWithStray(current) {
  const disk = new MemoryDisk();
  const { replica } = openReplica(disk, { context: { ...context, layout: () => current } });
  disk.table("records").put(invalidKey, Buffer.alloc(100));
  return { replica, disk };
}

test.each([
  ["keeps an unreadable record if the node has only copies", alone, 1],
  ["removes an unreadable record if the node has replicas", layout, 0],
])("the drop of its partition %s", async (_, current, kept) => {
  const [disk, moved] = [new MemoryDisk(), partitionOf(files, "a")];
  const holds = (partition) => partition !== moved;
  const { replica, damaged } = openReplica(disk, { context: { ...context, holds, layout: () => current } });
  disk.table("records").put(keyOf("a"), Buffer.alloc(100));
  await replica.partitions.drop(new Set([moved]), { signal: new AbortController().signal, pause: async () => {} });
  expect([replica.recordCount, damaged.length]).toEqual([kept, kept]);
});

test("a misplaced record is dropped with the partition of its own file", async () => {
  const [disk, moved] = [new MemoryDisk(), new Set<number>()];
  const { replica } = openReplica(disk, { context: { ...context, holds: (partition) => !moved.has(partition) } });
  await ask(replica, "b", accept(3));
  disk.table("records").put(keyOf("c"), disk.table("records").get(keyOf("b")));
  disk.table("records").put(keyOf("b"), undefined);
  for (const [path, kept] of Object.entries({ c: 1, b: 0 })) {
    moved.add(partitionOf(files, path));
    await replica.partitions.drop(moved, { signal: new AbortController().signal, pause: async () => {} });
    expect(replica.recordCount).toBe(kept);
  }
});

test.each([
  ["holds back other partitions of the only copy", alone, "corrupt"],
  ["holds back no other partition of a node with replicas", layout, "listed"],
  ["holds back no other partition in a recovery", { ...alone, recovery: { losses: [{}] } }, "listed"],
])("an unreadable record %s", async (_, current, outcome) => {
  const survey = replicaWithStray(current).replica.scans.surveyForPeer({ filter: () => false });
  expect(
    await survey.next().then(
      () => "listed",
      ({ code }) => code,
    ),
  ).toBe(outcome);
});

test("a record that another file's has overwritten stays lost", async () => {
  const { replica, disk } = replicaWithStray(alone);
  const [lost, other] = [{ bucket: files, path: "lost" }, recordKey(files, "other").bytes];
  expect(await ask(replica, "other", accept(3))).toEqual({ kind: "ok" });
  disk.table("records").put(recordKey(files, "lost").bytes, disk.table("records").get(other));
  expect(await replica.repair.rescue(keyOf("lost"), { keysNear: () => [other] })).toBe(false);
  expect(replica.repair.isLost(lost)).toBe(true);
});

const mixed = {
  ...layout,
  partitions: layout.partitions.map((each, index) => (index === partitionOf(files, "a") ? each : alone.partitions[0])),
};

test.each([
  ["a tombstone stays as a stray if other partitions have only one copy", mixed, tombstoneOf, 1],
  ["the file of the other replicas is repaired", mixed, valueOf, 0],
  ["a tombstone is repaired if all partitions have replicas", layout, tombstoneOf, 0],
  ["the tombstone of its only replica is given up", alone, tombstoneOf, 0],
])("an unreadable record that is replaced by %s", async (_, current, voteOf, strays) => {
  const disk = new MemoryDisk();
  const { replica, damaged } = openReplica(disk, { context: { ...context, layout: () => current } });
  disk.table("records").put(keyOf("a"), Buffer.alloc(100));
  expect(await ask(replica, "a", accept(2 * ceilingStride, voteOf(2 * ceilingStride)))).toEqual({ kind: "ok" });
  expect(await replica.repair.check(keyOf("a"))).toBe("intact");
  expect(await replica.repair.check(Buffer.from([...keyOf("a"), 0xff]))).toBe(strays ? "stray" : "absent");
  expect(damaged).toHaveLength(1 + strays);
});
