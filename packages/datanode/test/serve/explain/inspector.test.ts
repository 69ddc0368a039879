import { expect, test } from "@jest/globals";
import { type Layout, type NodeId, nodeId, partitionOf } from "@quorumfs/core";
import { CopyState } from "@quorumfs/proto";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { Inspector } from "../../../src/serve/explain/inspector.js";
import { files, layout, openReplica } from "../../vote/replica/fixture.js";

const [n1, n2, n3, n4] = [nodeId(1), nodeId(2), nodeId(3), nodeId(4)];
const target = { bucket: files, path: "a", layout: 1 };

/** The state that node 1 reports for its copy when the file's partition has these groups. */
function stateWith(
  groups: { readonly nodes: readonly NodeId[]; readonly joining: readonly NodeId[] },
  isSynced: boolean,
) {
  const moved = partitionOf(files, "a", layout.partitions.length);
  const partitions = layout.partitions.map((one, index) => (index === moved ? { ...groups, layout: 1 } : one));
  const moving: Layout = { ...layout, partitions };
  const { replica } = openReplica(new MemoryDisk());
  const inspector = new Inspector({
    replica,
    context: { layout: () => moving, self: n1 },
    localPartitions: { isSynced: () => isSynced },
  });
  return inspector.inspect(target).then(({ state }) => state);
}

test.each([
  ["good on a replica that stays", { nodes: [n1, n2, n3], joining: [n1, n2, n4] }, false, CopyState.COPY_STATE_GOOD],
  [
    "arriving on a joining replica that is missing data",
    { nodes: [n2, n3, n4], joining: [n1, n2, n3] },
    false,
    CopyState.COPY_STATE_ARRIVING,
  ],
  [
    "good on a joining replica that has everything",
    { nodes: [n2, n3, n4], joining: [n1, n2, n3] },
    true,
    CopyState.COPY_STATE_GOOD,
  ],
] as const)("reports the copy as %s", async (_, groups, isSynced, expected) => {
  expect(await stateWith(groups, isSynced)).toBe(expected);
});
