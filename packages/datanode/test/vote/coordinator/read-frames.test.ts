import { expect, test } from "@jest/globals";
import { settle } from "@quorumfs/test-support/fakes";
import { VotingGroup } from "./voting-group.js";

test("reads that start together are sent to the same peer, in one frame", async () => {
  const group = await VotingGroup.start();
  const request = { bucket: group.bucket("files"), deadlineMs: Infinity, withContent: false } as const;
  const read = (path: string) =>
    new Promise((resolve) => group.coordinator.read({ ...request, path, consistency: "linearizable" }, resolve));
  try {
    // Lets the coordinator measure both peers as equally fast.
    await group.settle("a", { bucket: "files" });
    await settle();
    const asked: string[] = [];
    group.network.gate = ({ to }) => asked.push(to) > 0;
    await Promise.all(["b", "c", "d", "e", "f", "g"].map(read));
    expect(asked).toHaveLength(1);
  } finally {
    group.close();
  }
});
