import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { listChunks } from "../../../src/maintain/rebalance/chunk-takeover.js";
import { keyOf, never, TestStore } from "../../store/chunks/fixture.js";

const partitions = [{ partition: 0, layout: 2 }];
const view = {
  layout: { partitions: [{ nodes: [1, 2, 3], joining: [2, 3, 4] }] },
  quorumsAt: () => [{ write: 2 }],
  nameOf: String,
};

test.each([
  [[1], 1],
  [[1, 2], 0],
])(
  "if the lists of nodes %j break off, %d partitions are complete, and what was listed is owed",
  async (broken, done) => {
    const node = await TestStore.open();
    const listOf = (source: number) =>
      async function* () {
        const { owner, upload, index } = keyOf(1, source);
        yield { chunks: [{ ...owner, upload, index }] };
        if (broken.includes(source)) throw new QuorumError({ code: "unavailable", message: "connection lost" });
      };
    const peers = { find: (source: number) => ({ bulk: { serverStream: listOf(source) } }) };
    const options = { self: { id: 4 }, store: { view }, chunks: node.store, peers, clock: node.clock };
    const result = await listChunks(options, partitions, never);
    await node.store.close();
    expect([result.done.length, result.blocked.size]).toEqual([done, 1 - done]);
    expect(node.store.owed.count("listed")).toBe(3);
  },
);
