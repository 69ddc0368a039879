import { expect, test } from "@jest/globals";
import { CreateBucketCommand, GetObjectCommand, ListBucketsCommand, PutObjectCommand } from "@aws-sdk/client-s3";
import { waitUntil } from "@quorumfs/test-support";
import { runCommand } from "../support/command.js";
import { startGatewayCluster } from "../support/gateway-cluster.js";

test("after the leader is killed, the gateway learns new keys and creates buckets, and doctor names the dead SuperNode", async () => {
  await using cluster = await startGatewayCluster({ superNodes: 3 });
  const leader = await cluster.leader();
  const { address } = cluster.superNodes.find(({ id }) => id === leader);
  await cluster.kill(leader);

  const client = await cluster.s3ClientThatMay("later", "all:*");
  // The key may be created before the gateway has found the new leader.
  await waitUntil("the gateway knows the new key", () => client.send(new ListBucketsCommand()).then(() => true));
  const object = { Bucket: "later", Key: "a" };
  await client.send(new CreateBucketCommand(object));
  await client.send(new PutObjectCommand({ ...object, Body: "kept" }));
  const { Body } = await client.send(new GetObjectCommand(object));
  expect(await Body?.transformToString()).toBe("kept");

  const { out } = await runCommand(cluster, ["doctor", "--no-disk"]);
  expect(out).toContain(`warning  supernode  the SuperNode at ${address} is down`);
});
