import { afterEach, describe, expect, test } from "@jest/globals";
import {
  chunksPlaced,
  type Cluster,
  expectFilled,
  fill,
  moved,
  movedSome,
  recordsPlaced,
  slowUpload,
  startCluster,
  Workers,
} from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";

let cluster: Cluster | undefined;
afterEach(() => cluster?.close());

describe("partitions that move under load", () => {
  test("adding a fourth node and draining the first causes no failure and leaves no data behind", async () => {
    cluster = await startCluster({ nodes: 3, superNode: { partitions: isSoak ? 64 : 16 } });
    const client = await cluster.client();
    await fill(client);
    const workers = new Workers({ client, count: 4 });
    const slow = slowUpload(client, "files/slow");
    await cluster.addNode();
    await client.layout.apply();
    expect(await moved(client)).toMatchObject({ state: "done" });
    // This upload's first chunks were placed according to the earlier layout.
    await slow.finish();
    await expectFilled(client);
    await client.layout.drain(1);
    expect(await moved(client)).toMatchObject({ state: "done" });
    await workers.stop();
    await slow.expectStored();
    await expectFilled(client);
    await recordsPlaced(cluster, client);
    await chunksPlaced(cluster, client, slow.chunks);
    expect(workers.failures).toEqual([]);
  }, 300_000);

  test("a move completes without loss although an old node, a new node and the SuperNode are killed", async () => {
    cluster = await startCluster({ nodes: 3 });
    const client = await cluster.client();
    await fill(client);
    await cluster.addNode();
    const workers = new Workers({ client, count: 4 });
    await client.layout.apply();
    await cluster.kill(4);
    await cluster.restart(4);
    await movedSome(client, 1);
    await cluster.kill("supernode");
    await cluster.kill(2);
    await cluster.restart("supernode");
    await cluster.restart(2);
    expect(await moved(client)).toMatchObject({ state: "done" });
    await workers.stop();
    await expectFilled(client);
    await recordsPlaced(cluster, client);
    await chunksPlaced(cluster, client);
    expect(workers.failures).toEqual([]);
  }, 300_000);
});
