import { expect, test } from "@jest/globals";
import { noop, QuorumError, silentLog } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { NodeAccess } from "../../src/cluster/access/node-access.js";

test("a node takes a peer's later view, which announces new policies, only while it reaches no SuperNode", async () => {
  const clock = new VirtualClock();
  const view = { position: { revision: 4 } };
  const unary = async (_method, { position }) => ({ revokedAtMs: new Map(), cluster: position && { revision: 5 } });
  let isInReach = true;
  const access = new NodeAccess({
    ...{ clock, self: { certificateId: "a" }, disk: new MemoryDisk(), random: { fraction: () => 0 }, log: silentLog },
    store: { view, onInstalled: () => noop, install: async (cluster) => (view.position = cluster) },
    peers: { all: () => [{ bulk: { unary } }] },
    superNode: {
      isInReach: async () => isInReach,
      accessKeys() {
        throw new QuorumError({ code: "unavailable", message: "the stream has ended" });
      },
    },
  });
  await clock.settle(access.start());
  await clock.advance(10_000);
  expect(view.position.revision).toBe(4);
  isInReach = false;
  await clock.advance(10_000);
  expect(view.position.revision).toBe(5);
  await clock.settle(access.close());
});
