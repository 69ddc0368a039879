import { expect, test } from "@jest/globals";
import { firstLayout } from "@quorumfs/core";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { pathOfKey, recordKey } from "../../src/store/records/record-key.js";
import { accept, ask, context, files, layout, openReplica } from "../vote/replica/fixture.js";

const alone = firstLayout([{ id: 1, zone: "", weight: 1 }], 1);
const invalidKey = Buffer.concat([recordKey(files, "").bytes, Buffer.of(0xff)]);
const stray = { bucket: files, path: pathOfKey(invalidKey) };

function replicaWithStray(current) {
  const disk = new MemoryDisk();
  const { replica } = openReplica(disk, { context: { ...context, layout: () => current } });
  disk.table("records").put(invalidKey, Buffer.alloc(100));
  return { replica, disk };
}

test("a stray is found behind any number of names that are not ASCII", () => {
  const { replica, disk } = replicaWithStray(alone);
  for (let index = 0; index < 5000; index += 1)
    disk.table("records").put(recordKey(files, `é${index}`).bytes, Buffer.alloc(1));
  expect(replica.repair.isStray(stray)).toBe(true);
});

test("a node with replicas has no strays", () => {
  expect(replicaWithStray(layout).replica.repair.isStray(stray)).toBe(false);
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
  expect(await replica.repair.rescue(lost, { keysNear: () => [other] })).toBe(false);
  expect(replica.repair.isLost(lost)).toBe(true);
});
