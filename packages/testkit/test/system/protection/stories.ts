/** The cluster's default store (PROTOCOL.md, "Erasure coding"). */
import assert from "node:assert/strict";
import { type Disaster, play } from "../recovery/disaster.js";

/** Four DataNodes and no bucket. To survive one of them, they get 2+1. */
function withoutBuckets(survives: number, story: (disaster: Disaster) => Promise<void>): Promise<void> {
  const superNode = { survives, hasFirstBucket: false };
  return play({ nodes: 4, replicas: 3, superNode, dataNode: { scrubPeriodMs: 0 } }, story);
}

async function assertNewBucket({ fs }: Disaster, holders: number[]): Promise<void> {
  const made = await fs.buckets.create("box");
  assert.equal(made.store?.scheme, "2+1");
  const { shardTables } = await fs.layout.placement();
  assert.deepEqual(new Set(shardTables?.tables[0]?.nodes), new Set(holders));
}

export const stories = {
  "a first bucket has shards on a node that is down": () =>
    withoutBuckets(1, async (it) => {
      await it.kill(4);
      await assertNewBucket(it, [1, 2, 3, 4]);
    }),
  "so does one after quorumfs protect": () =>
    withoutBuckets(0, async (it) => {
      await it.fs.layout.protect({ machines: 1 });
      await it.kill(4);
      await assertNewBucket(it, [1, 2, 3, 4]);
    }),
  "a first bucket has no shards on a node that was drained": () =>
    withoutBuckets(1, async (it) => {
      await it.fs.layout.drain(4);
      await it.untilLayoutSettled();
      await assertNewBucket(it, [1, 2, 3]);
    }),
  "a bucket may return to a default that no longer fits": () =>
    withoutBuckets(1, async (it) => {
      await it.fs.buckets.create("box", { store: { scheme: "2x" } });
      await it.fs.layout.apply(
        [3, 4].map((node) => ({ node, role: "draining" })),
        { replicas: 2 },
      );
      await it.untilLayoutSettled();
      await assert.doesNotReject(it.fs.buckets.setStore("box", { scheme: "default" }));
    }),
  "a reseed restores the default": () =>
    withoutBuckets(0, async (it) => {
      const { superNode } = it.cluster;
      const before = superNode.volume.snapshot();
      await it.fs.layout.protect({ machines: 1 });
      await it.world.sleep(2000);
      superNode.kill("killed");
      superNode.volume.restore(before);
      await superNode.start();
      await it.connect();
      await it.world.sleep(5000);
      await it.fs.superNodes.reseed();
      await it.world.sleep(6000);
      await assertNewBucket(it, [1, 2, 3, 4]);
    }),
};
