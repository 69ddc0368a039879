import { expect, test } from "@jest/globals";
import {
  chunksPlaced,
  expectFilled,
  fill,
  moved,
  recordsPlaced,
  slowUpload,
  startCluster,
  Workers,
} from "@quorumfs/test-support";

test("partitions move under load without a failure, a loss or leftovers, although three members are killed", async () => {
  await using cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 } });
  const client = await cluster.client();
  await fill(client);
  const slow = slowUpload(client, "files/slow");
  await cluster.addNode();
  const workers = new Workers({ client, count: 1 });
  await client.layout.drain(1);
  await cluster.kill(4);
  await cluster.restart(4);
  await cluster.kill("supernode");
  await cluster.kill(2);
  await cluster.restart("supernode");
  await cluster.restart(2);
  expect(await moved(client)).toMatchObject({ state: "done" });
  await workers.stop();
  // This upload's first chunks were placed according to the earlier layout.
  await slow.finish();
  await slow.expectStored();
  await expectFilled(client);
  await recordsPlaced(cluster, client);
  await chunksPlaced(cluster, client, slow.chunks);
  expect(workers.failures).toEqual([]);
});
