/** Fills a real volume of a few MiB with files that are stored inline. */
import { statfsSync } from "node:fs";
import { afterEach, expect } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { mebibyte, same, sample, startCluster } from "@quorumfs/test-support";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";

const cleanUp: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const step of cleanUp.splice(0).reverse()) await step();
});

testOnVolume("a disk that small files have filled takes large ones once two fifths are deleted", async () => {
  const volume = smallVolume({ bytes: 96 * mebibyte });
  cleanUp.push(() => volume.remove());
  // The reserve has room for the journal, and for the writes that it holds when the node finds that it is full.
  const cluster = await startCluster({ nodes: 1, replicas: 1, dataDir: volume.path, dataNode: { fullBelow: 0.3 } });
  cleanUp.push(() => cluster.close());
  const client = await cluster.client();
  const load = async () => (await client.nodes())[0]?.load;
  const [small, large] = [sample(100_000, 1), sample(2 * mebibyte, 2)];
  const names: string[] = [];
  const put = (name: string) => client.put(name, small, { timeoutMs: 3000 }).then(() => names.push(name));
  // The node looks at its volume only now and then, so a fast writer would get far beyond the limit.
  const freeShare = () => statfsSync(volume.path).bavail / statfsSync(volume.path).blocks;
  for (let round = 0; freeShare() > 0.28 && (await load())?.full !== true; round += 1) {
    await Promise.all(Array.from({ length: 10 }, (_, index) => put(`files/${round}-${index}`))).catch(
      (error: unknown) => QuorumError.from(error),
    );
  }
  await cluster.waitUntil("the node is full", async () => (await load())?.full === true);

  // What is left is too much to copy. What goes must outweigh the journal's writes and the store's ballast.
  for (const name of names.filter((_, index) => index % 5 < 2)) await client.delete(name);
  await cluster.waitUntil("the store has shrunk, so that a large file fits", async () => {
    const outcome = await client.put("files/large", large).catch((error: unknown) => QuorumError.from(error));
    if (outcome instanceof QuorumError && outcome.code !== "resource_exhausted") throw outcome;
    return !(outcome instanceof QuorumError);
  });
  await cluster.waitUntil("the node's load and the report of space agree on what is free", async () => {
    const [{ volumes }, { diskFreeBytes }] = [await client.checkup.space(), await load()];
    return Math.abs(volumes[0].freeBytes - diskFreeBytes) < mebibyte / 4;
  });
  await cluster.kill(1);
  await cluster.restart(1);
  expect(same((await client.get("files/large")).content, large)).toBe("same");
  for (const name of names.filter((_, index) => index % 5 >= 2))
    expect(same((await client.get(name)).content, small)).toBe("same");
});
