/**
 * The store of a cluster of release 0.1.0, opened by today's servers. Its formats: record 1, chunk file 1, SuperNode
 * store 2. `0.1.0/make-store.mjs` says what is in it.
 */
import { rmSync } from "node:fs";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { buildOnce } from "@quorumfs/test-support";
import { patienceMs } from "./clone.js";
import { readExpected, unpackStore } from "./old-store.js";
import { ServerCluster } from "./server-cluster.js";
import { checkStore, checkVersions, hashOfContent } from "./store-checks.js";
import { untilInSync } from "./until.js";

jest.setTimeout(patienceMs);

const old = readExpected("0.1.0");
let directory: string;
let cluster: ServerCluster;
let client: QuorumFs;

beforeAll(async () => {
  buildOnce();
  directory = unpackStore("0.1.0");
  cluster = await ServerCluster.start({ directory, nodes: old.nodes.map(({ id }) => id) });
  client = cluster.client;
});

afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true });
});

checkStore(old, () => client);

// The scrub above has checked the copies of all nodes.
test("every file can be read without DataNode 1", async () => {
  // Where R or W is 3, a read may need all three: there, the test reads from a single replica.
  const isMajority = ({ readQuorum, writeQuorum }: (typeof old.buckets)[number]) =>
    readQuorum === 2 && writeQuorum === 2;
  const readable = new Set(old.buckets.filter(isMajority).map(({ name }) => name));
  await cluster.stopNode(1);
  try {
    const reads = old.files.map(async ({ name, etag }) => {
      const consistency = readable.has(name.slice(0, name.indexOf("/"))) ? "linearizable" : "relaxed";
      expect([name, await hashOfContent(client, name, consistency)]).toEqual([name, etag]);
    });
    await Promise.all(reads);
  } finally {
    await cluster.startNode(1);
    await untilInSync(client);
  }
});

checkVersions(old, () => client);

test("an upload that was interrupted can be sent to its end", async () => {
  const { name, requestId } = old.upload;
  const content = Buffer.from("interrupted ".repeat(400_000));
  const { file } = await client.put(name, content, { requestId, resume: true });
  expect(file.size).toBe(content.length);
  expect(await hashOfContent(client, name)).toBe(file.etag);
});
