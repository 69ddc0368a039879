/** Files with the largest possible attributes, and more of them than fit in one message. */
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, startCluster } from "@quorumfs/test-support";

const names = Array.from({ length: 300 }, (_, index) => `files/${String(index).padStart(4, "0")}`);
/** 16 KiB each: one value of three-byte characters, and 128 separate pairs. */
const long = { a: "日".repeat(5461) };
const many = Object.fromEntries(
  Array.from({ length: 128 }, (_, index) => [String(index).padStart(3, "0"), "v".repeat(125)]),
);
const attributesOf = (index: number) => (index % 2 === 0 ? long : many);

const timeoutMs = 120_000;
jest.setTimeout(3 * timeoutMs);

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, superNode: { partitions: 16 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

test("files with large attributes can be written and read concurrently, and listed", async () => {
  await cluster.kill(3);
  await Promise.all(names.map((name, index) => client.put(name, "x", { attributes: attributesOf(index), timeoutMs })));
  const found = await Promise.all(names.map((name) => client.stat(name)));
  for (const [index, { file }] of found.entries()) expect(file.attributes).toEqual(attributesOf(index));
  let listed = 0;
  for await (const entry of client.list("files", { pageSize: 1000 })) {
    expect(entry).toMatchObject({ name: names[listed], attributes: attributesOf(listed) });
    listed += 1;
  }
  expect(listed).toBe(names.length);
});

test("the node that was down meanwhile catches up on them", async () => {
  await cluster.restart(3);
  const isComplete = async () => (await client.state({ totalsOnly: true }).totals()).underReplicated === 0;
  await cluster.waitUntil("every file is on three nodes", isComplete, timeoutMs);
});
