/** Writers race with the deletion of their bucket, while a DataNode is dead or cut off from the SuperNode. */
import assert from "node:assert/strict";
import { expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { play } from "../recovery/disaster.js";

const seeds = Array.from({ length: isSoak ? 50 : 2 }, (_, index) => index + 1);
const rounds = 12;

test.each(seeds)("a bucket with an acknowledged file is never deleted: seed %i", async (seed) => {
  const deletions = { done: 0, refused: 0 };
  await play({ seed, nodes: 4, replicas: 3 }, async (disaster) => {
    const { cluster, world, fs } = disaster;
    const random = world.random.fork();
    const { client: writer } = await cluster.connect();
    for (let round = 0; round < rounds; round += 1) {
      const [bucket, id] = [`box${round}`, random.pick([1, 2, 3, 4])];
      await fs.buckets.create(bucket);
      await world.sleep(500);
      const isKilled = random.pick([true, false]);
      const heal = isKilled ? () => disaster.restart(id) : disaster.separate(cluster.superNode, disaster.node(id));
      if (isKilled) disaster.node(id).kill("killed");
      await world.sleep(random.pick([0, 2400, 4000]));
      const after = async (call) => (await world.sleep(random.pick([0, 0.5, 1, 2, 5, 20])), call());
      const [put, deletion] = await Promise.allSettled([
        after(() => writer.put(`${bucket}/a`, "a", { timeoutMs: 3000 })),
        after(() => fs.buckets.delete(bucket)),
      ]);
      await heal();
      await world.sleep(5000);
      deletions[deletion.status === "fulfilled" ? "done" : "refused"] += 1;
      if (put.status === "fulfilled") assert.equal(await disaster.read(`${bucket}/a`), "a", `round ${round}`);
    }
  });
  expect(deletions.done).toBeGreaterThan(0);
  expect(deletions.refused).toBeGreaterThan(0);
});
