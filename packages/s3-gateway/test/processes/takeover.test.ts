import { expect, test } from "@jest/globals";
import { CreateBucketCommand, GetObjectCommand, ListBucketsCommand, PutObjectCommand } from "@aws-sdk/client-s3";
import { binaryScript } from "@quorumfs/local-cluster";
import { buildTimeoutMs, Program, startCluster, waitUntil } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";

test(
  "after the leader is killed, the gateway learns new keys and creates buckets, and doctor names the dead SuperNode",
  async () => {
    await using cluster = await startCluster({ kind: "processes", s3: true, superNodes: 3, nodes: isSoak ? 3 : 1 });
    const { superNodes, endpoints } = cluster;
    const leader = (await cluster.admin.superNodes.list()).find((one) => one.leader)?.address;
    await superNodes.find(({ address }) => address === leader)?.kill();

    const client = await cluster.s3ClientThatMay("later", "all:*");
    // The key may be created before the gateway has found the new leader.
    await waitUntil("the gateway knows the new key", () => client.send(new ListBucketsCommand()).then(() => true));
    const object = { Bucket: "later", Key: "a" };
    await client.send(new CreateBucketCommand(object));
    await client.send(new PutObjectCommand({ ...object, Body: "kept" }));
    const { Body } = await client.send(new GetObjectCommand(object));
    expect(await Body?.transformToString()).toBe("kept");

    await using doctor = new Program(binaryScript("client"), ["doctor", "--no-disk", "--endpoint", endpoints.join()]);
    await doctor.said(/\d+ passed/);
    expect(doctor.stdout).toContain(`warning  supernode  the SuperNode at ${leader} is down`);
  },
  buildTimeoutMs,
);
