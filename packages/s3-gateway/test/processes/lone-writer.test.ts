/** What a client that writes one key again and again meets during a rolling upgrade. */
import { expect, test } from "@jest/globals";
import { ListObjectVersionsCommand, PutObjectCommand } from "@aws-sdk/client-s3";
import { buildTimeoutMs, startCluster, waitUntil } from "@quorumfs/test-support";
import { s3At } from "@quorumfs/test-support/s3";

const object = { Bucket: "history", Key: "often" };
/** More than a file remembers. */
const earlierVersions = 12;

test(
  "a PUT succeeds once although its gateway is new to the key, and a restarted DataNode misses the first attempt",
  async () => {
    await using cluster = await startCluster({ kind: "processes", nodes: 1 });
    await cluster.admin.buckets.create(object.Bucket, { versioning: "enabled" });
    for (let count = 0; count < earlierVersions; count += 1) await cluster.admin.put("history/often", `${count}`);
    const node = cluster.dataNode(1);
    await node.stop();
    await cluster.start(node);
    const key = await cluster.admin.keys.create("app", { allow: ["all:history"] });
    const { url, program } = await cluster.startGateway("new", "--log-level", "debug");
    const client = s3At(url, key);
    const put = (Key: string) => client.send(new PutObjectCommand({ ...object, Key, Body: "last" }));
    await waitUntil("the gateway serves", () => put("other").then(Boolean, () => false), buildTimeoutMs);

    node.pause();
    const answer = put(object.Key);
    await program.said(/operation\.retried .*(put|stat) history\/often/);
    node.resume();
    const { VersionId } = await answer;

    const { Versions = [] } = await client.send(new ListObjectVersionsCommand({ ...object, Prefix: object.Key }));
    expect([Versions.length, Versions[0]?.VersionId]).toEqual([earlierVersions + 1, VersionId]);
  },
  buildTimeoutMs,
);
