import { afterEach, beforeEach, expect, test } from "@jest/globals";
import type { QuorumFs } from "../../src/index.js";
import { FakeCluster, resultOf } from "../fakes/fake-cluster.js";

let cluster: FakeCluster;
let client: QuorumFs;

beforeEach(async () => {
  cluster = new FakeCluster();
  cluster.react = (_node, request) => ({ afterMs: 2, result: resultOf(request) });
  client = await cluster.connect();
  // Opens the lanes.
  await nodesAsked(30);
});
afterEach(() => client.close());

async function nodesAsked(reads: number): Promise<number[]> {
  const before = cluster.operations.length;
  await cluster.clock.settle(Promise.all(Array.from({ length: reads }, (_, index) => client.get(`files/${index}`))));
  return [...new Set(cluster.operations.slice(before).map(({ node }) => node))];
}

test("reads that start together go to one node", async () => {
  expect(await nodesAsked(20)).toHaveLength(1);
});

test("reads that do not fit one frame are spread over all nodes", async () => {
  expect(await nodesAsked(200)).toHaveLength(3);
});

test("the node is chosen again for each frame", async () => {
  const nodes = [];
  for (let turn = 0; turn < 20; turn += 1) nodes.push(...(await nodesAsked(5)));
  expect(new Set(nodes).size).toBe(3);
});
