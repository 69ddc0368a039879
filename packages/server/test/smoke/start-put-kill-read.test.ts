/** The one test of `npm test` that runs a cluster of real processes, those of `npm start`. */
import { beforeAll, expect, test } from "@jest/globals";
import { buildOnce, buildTimeoutMs, same, sample, startCluster } from "@quorumfs/test-support";

beforeAll(buildOnce, buildTimeoutMs);

test("three DataNodes serve reads and writes after one that holds the file is killed", async () => {
  await using cluster = await startCluster({ kind: "processes", nodes: 3 });
  const { admin: client } = cluster;
  // Large enough to be stored in a chunk.
  const [first, second] = [sample(200_000, 1), sample(200_000, 2)];
  const [holder] = (await client.put("files/a", first)).acknowledged;

  await cluster.dataNode(holder).kill();

  expect(same((await client.get("files/a")).content, first)).toBe("same");
  expect((await client.put("files/a", second)).acknowledged).not.toContain(holder);
  expect(same((await client.get("files/a")).content, second)).toBe("same");
});
