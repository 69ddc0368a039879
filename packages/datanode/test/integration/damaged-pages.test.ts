import { existsSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { bucketId, type QuorumError } from "@quorumfs/core";
import { startCluster } from "@quorumfs/test-support";
import { countBit, flipInFile, inMemory, pathTo, readStore } from "@quorumfs/test-support/disks";
import { recordKey } from "../../src/store/records/record-key.js";

test("a node whose large store lost keys to a flipped bit does not report those files as absent, and recovers", async () => {
  await using cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 } });
  const client = await cluster.client();
  const names = Array.from({ length: 9 }, (_, index) => `files/${index}`);
  const bucket = bucketId((await client.buckets.info("files")).id);
  // Node 1 never gets the files. If node 2 reported them absent, the two would form a quorum for that answer.
  await cluster.stop(1);
  for (const name of names) await client.put(name, name);
  await cluster.stop(2);
  await cluster.stop(3);

  const directory = join(cluster.nodes[1]?.dataDir ?? "", "records");
  const path = join(directory, "data.mdb");
  const [leaf] = pathTo(inMemory(readStore(directory)), "records", recordKey(bucket, "8").bytes);
  if (leaf?.page.count !== names.length) throw new Error("the records should fill one leaf");
  flipInFile(path, countBit(leaf));
  truncateSync(path, statSync(path).size + 2 ** 30);
  await cluster.restart(1);
  await cluster.restart(2).catch(() => undefined);
  const read = () =>
    client.get("files/8", { timeoutMs: 1000 }).then(
      ({ content }) => Buffer.from(content).toString(),
      (error: QuorumError) => error.code,
    );
  const answers: string[] = [];
  await cluster.waitUntil(
    "node 2 has found the damage",
    async () => answers.push(await read()) > 0 && existsSync(`${path}.damaged`),
  );
  expect(answers).not.toContain("not_found");

  await cluster.restart(2);
  await cluster.waitUntil("the file can be read again", async () => (await read()) === "files/8");
});
