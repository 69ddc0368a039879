import { afterEach, beforeEach, expect, test } from "@jest/globals";
import type { PutOptions, QuorumFs } from "../../src/index.js";
import { FakeCluster, resultOf, type Seen } from "../fakes/fake-cluster.js";

const roundMs = 20;
const names = Array.from({ length: 16 }, (_, index) => `files/${index}`);

let cluster: FakeCluster;
let client: QuorumFs;

beforeEach(async () => {
  cluster = new FakeCluster();
  cluster.react = (_node, request) => ({ afterMs: roundMs, result: resultOf(request) });
  client = await cluster.connect();
});
afterEach(() => client.close());

/** @returns the requests that were sent */
async function requestsOf(perform: (name: string) => Promise<unknown>): Promise<readonly Seen[]> {
  const before = cluster.operations.length;
  await cluster.clock.settle(Promise.all(names.map(perform)));
  return cluster.operations.slice(before);
}

const putAll = (content = "x", options: PutOptions = {}) => requestsOf((name) => client.put(name, content, options));
const nodesOf = (requests: readonly Seen[]) => [...new Set(requests.map(({ node }) => node))];
const pathOf = ({ request: { operation } }: Seen) => (operation?.$case === "put" ? operation.value.path : undefined);
const routesOf = (requests: readonly Seen[]) => new Map(requests.map((seen) => [pathOf(seen), seen.node]));

/** @returns the requests of the last round */
async function keepBusy(): Promise<readonly Seen[]> {
  for (let ms = 0; ms < 1500; ms += roundMs) await putAll();
  return putAll();
}

test("a busy client sends its puts to one node, marked as pinned unless that is their first replica", async () => {
  const first = await putAll();
  expect(nodesOf(first)).toHaveLength(3);
  const pinned = await keepBusy();
  expect(nodesOf(pinned)).toHaveLength(1);
  const firstReplicas = routesOf(first);
  for (const seen of pinned) expect(seen.request.pinned ?? false).toBe(seen.node !== firstReplicas.get(pathOf(seen)));
});

test("with pinWrites off, a busy client keeps sending each put to its first replica", async () => {
  await client.close();
  client = await cluster.connect({ pinWrites: false });
  const firstReplicas = routesOf(await putAll());
  const requests = await keepBusy();
  expect(routesOf(requests)).toEqual(firstReplicas);
  expect(nodesOf(requests)).toHaveLength(3);
});

test("reads go to the same node as the pinned puts", async () => {
  const pinned = nodesOf(await keepBusy());
  for (let round = 0; round < 10; round += 1)
    expect(nodesOf(await requestsOf((name) => client.get(name)))).toEqual(pinned);
});

test("a burst of puts that exceeds the pinned node's limit overflows to the other nodes", async () => {
  await keepBusy();
  const burst = (name: string) =>
    Promise.all(Array.from({ length: 20 }, (_, index) => client.put(`${name}/${index}`, "x")));
  expect(nodesOf(await requestsOf(burst))).toHaveLength(3);
});

test("deletes go to the same node as the pinned puts", async () => {
  const pinned = nodesOf(await keepBusy());
  expect(nodesOf(await requestsOf((name) => client.delete(name)))).toEqual(pinned);
});

test("conditional writes and larger puts still go to their first replicas", async () => {
  await keepBusy();
  expect(nodesOf(await putAll("x", { ifAbsent: true }))).toHaveLength(3);
  expect(nodesOf(await putAll("x".repeat(5000)))).toHaveLength(3);
  expect(nodesOf(await requestsOf((name) => client.delete(name, { ifVersion: 7 })))).toHaveLength(3);
});

test("a pinned put that is declined goes to its first replica as a fresh attempt, and so do later puts", async () => {
  const firstReplicas = routesOf(await putAll());
  await keepBusy();
  const { react } = cluster;
  cluster.react = (node, request) => (request.pinned ? "decline" : react(node, request));
  const requests = await putAll();
  expect(requests.length).toBeGreaterThan(names.length);
  expect(routesOf(requests)).toEqual(firstReplicas);
  for (const { request } of requests)
    expect(request.operation?.value).toMatchObject({ mutation: { mayHaveRun: false } });
  expect(await putAll()).toHaveLength(names.length);
});

test("a put that was not pinned fails after a few attempts if the nodes decline it", async () => {
  cluster.react = () => "decline";
  await expect(cluster.clock.settle(client.put("files/a", "x"))).rejects.toBeDefined();
  expect(cluster.operations.length).toBeLessThan(10);
});

test("if the pinned node dies, its puts are retried elsewhere with may_have_run", async () => {
  const [pinned = 0] = nodesOf(await keepBusy());
  cluster.clock.after(roundMs / 2, () => cluster.killNode(pinned));
  const repeated = (await putAll()).filter(({ node }) => node !== pinned);
  expect(repeated).toHaveLength(names.length);
  for (const { request } of repeated)
    expect(request.operation?.value).toMatchObject({ mutation: { mayHaveRun: true } });
});

test.each([
  ["a second write of a file waits for the pinned one, and is pinned too", 2],
  ["writes that queue up for a file go to its first replica", 10],
])("%s", async (_title, writes) => {
  const firstReplicas = routesOf(await putAll());
  const [pinned] = nodesOf(await keepBusy());
  const [path, firstReplica] = [...firstReplicas].find(([, node]) => node !== pinned) ?? [];
  const before = cluster.operations.length;
  const putting = Promise.all(Array.from({ length: writes }, () => client.put(`files/${path}`, "x")));
  await cluster.clock.quiet();
  expect(cluster.operations.length - before).toBe(1);
  await cluster.clock.settle(putting);
  const later = Array.from({ length: writes - 1 }, () => (writes === 2 ? pinned : firstReplica));
  expect(cluster.operations.slice(before).map(({ node }) => node)).toEqual([pinned, ...later]);
});
