/** Fills up a real volume of a few MiB. */
import { afterEach, describe, expect } from "@jest/globals";
import { inFragments, mebibyte, same, sample, startCluster } from "@quorumfs/test-support";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";

const cleanUp: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const step of cleanUp.splice(0).reverse()) await step();
});

describe("a full disk", () => {
  // serve/large-files/space.test.ts checks one full node among three in memory.
  testOnVolume("fails the upload and keeps the old version; deletes free space without a restart", async () => {
    const { path: dataDir, remove } = smallVolume({ bytes: 96 * mebibyte });
    cleanUp.push(remove);
    const cluster = await startCluster({
      nodes: 1,
      dataDir,
      superNode: { partitions: 16 },
      dataNode: { retireAfterMs: 1000, fullBelow: 0.3 },
    });
    cleanUp.push(() => cluster.close());
    const client = await cluster.client();
    const old = sample(5 * mebibyte, 1);
    await client.put("files/a", old);
    await client.put("files/b", sample(28 * mebibyte, 5));
    const huge = sample(48 * mebibyte, 2);
    const refused = { code: "resource_exhausted" };
    const unfinished = async () => (await client.uploads.list("files")).uploads;
    const areFull = (full: boolean) => async () => (await client.nodes()).every(({ load }) => load?.full === full);

    await expect(client.put("files/a", inFragments(huge, mebibyte), { timeoutMs: 5_000 })).rejects.toMatchObject(
      refused,
    );
    expect(same((await client.get("files/a")).content, old)).toBe("same");
    expect(await unfinished()).toEqual([]);
    await cluster.waitUntil("the failed upload has made room again", areFull(false));

    const resumable = { requestId: "00112233445566778899aabbccddeeff", resume: true, timeoutMs: 5_000 };
    await expect(client.put("files/a", inFragments(huge, mebibyte), resumable)).rejects.toMatchObject(refused);
    expect(await unfinished()).toMatchObject([{ name: "files/a", uploadId: resumable.requestId }]);
    await cluster.waitUntil("the node that refuses chunks says that it is full", areFull(true));
    await expect(client.put("files/small", "x", { timeoutMs: 2_000 })).rejects.toMatchObject(refused);
    await expect(client.stat("files/small")).rejects.toMatchObject({ code: "not_found" });

    await client.delete("files/b");
    await expect(client.get("files/b")).rejects.toMatchObject({ code: "not_found" });
    expect(same((await client.get("files/a")).content, old)).toBe("same");
    const content = sample(6 * mebibyte, 4);
    await client.put("files/c", content, { timeoutMs: 120_000 });
    expect(same((await client.get("files/c")).content, content)).toBe("same");
    expect(cluster.nodes.every(({ running, failure }) => running && !failure)).toBe(true);
  });
});
