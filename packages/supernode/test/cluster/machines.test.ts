import { expect, test } from "@jest/globals";
import { crowdedPartitions, destinations, firstLayout, nodeId } from "@quorumfs/core";
import { completeMachines, placementNode } from "../../src/cluster/machines.js";
import { decodeMember, encodeMember, type Member } from "../../src/cluster/member.js";
import { replacementDue } from "../../src/layout/replacement.js";

const storedRow =
  '{"id":1,"address":"n1:7001","zone":"default","machine":"n1","processes":2,"capacityBytes":1024,"incarnation":1,' +
  '"version":"0.1.0","commits":3,"role":"active","displacedBy":0,"metricsAddress":"","fileRules":1,"certificateId":"",' +
  '"storeId":"01010101010101010101010101010101","runId":"02020202020202020202020202020202"}';
const stored = decodeMember(Buffer.from(storedRow));

/** One member for each letter, which names its machine. Each machine runs two processes. */
function on(machines: string): Member[] {
  return Array.from(machines, (machine, index) => ({ ...stored, id: nodeId(index + 1), machine }));
}

const members = on("aabbcc");
const layout = firstLayout(members.map(placementNode), 3, 16);

test("a stored member keeps its machine", () => {
  expect(decodeMember(encodeMember(stored))).toMatchObject({ machine: "n1", processes: 2 });
});

test("a machine counts for the first layout once all its processes have joined", () => {
  expect(completeMachines(on("abcab")).map((siblings) => siblings.map(({ id }) => id).join())).toEqual(["1,4", "2,5"]);
});

test("counts the partitions that have two replicas on one machine", () => {
  expect(crowdedPartitions(destinations(layout), members)).toBe(0);
  expect(crowdedPartitions(destinations(layout), on("aaaabc"))).toBe(16);
});

test.each([
  { what: "a dead process is replaced", ids: [6], kind: "replan" },
  { what: "a dead machine is not replaced, though four processes are up", ids: [5, 6], kind: "too-few" },
])("three machines: $what", ({ ids, kind }) => {
  const due = replacementDue({
    layout,
    members,
    targets: undefined,
    change: undefined,
    dead: ids.map((id) => nodeId(id)),
    healthOf: (id) => (ids.includes(id) ? "down" : "up"),
    isReplacementSuspended: () => false,
    deadAfter: "15 minutes",
  });
  expect(due.kind).toBe(kind);
});
