import { expect, test } from "@jest/globals";
import { ClusterServiceService } from "@quorumfs/proto";
import { play } from "./recovery/disaster.js";

const { watchLayout } = ClusterServiceService;

/** The sizes of the messages that an idle cluster's watchers get in ten seconds, smallest first. */
async function watchedBytes(nodes: number): Promise<number[]> {
  const sizes: number[] = [];
  await play({ nodes, replicas: 3 }, async ({ cluster, world }) => {
    await world.sleep(10_000);
    cluster.network.observe = (path, message) => {
      if (path === watchLayout.path) sizes.push(watchLayout.responseSerialize(message).length);
    };
    await world.sleep(10_000);
  });
  return sizes.sort((a, b) => a - b);
}

test.each([3, 12])("each of %i idle DataNodes gets 10 bytes a second, and a client 15 for each node", async (nodes) => {
  const sizes = await watchedBytes(nodes);
  const toClient = sizes.splice(-10);
  expect(sizes.length).toBeLessThanOrEqual(10 * nodes);
  expect(sizes.at(-1)).toBeLessThanOrEqual(10);
  expect(toClient.at(-1)).toBeLessThanOrEqual(15 * nodes + 3);
});
