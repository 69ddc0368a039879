import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { type Log, silentLog } from "@quorumfs/core";
import { privateFile } from "@quorumfs/platform";
import { ClusterCache } from "../../src/cluster/cluster-cache.js";
import { connect, type QuorumFs } from "../../src/index.js";
import { FakeCluster, superNodeAddress } from "../fakes/fake-cluster.js";

let directory: string;
let cacheFile: string;
let cluster: FakeCluster;
const clients: QuorumFs[] = [];
/** The names of the logged events. */
let logged: string[];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorumfs-cache-"));
  cacheFile = join(directory, "new", "cluster");
  cluster = new FakeCluster();
  logged = [];
});

afterEach(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await rm(directory, { recursive: true });
});

/** Advances time until the promise settles; it may be waiting for file I/O rather than a timer. */
async function passing<T>(promise: Promise<T>): Promise<T> {
  let settled = false;
  const mark = (): void => void (settled = true);
  promise.then(mark, mark);
  for (let round = 0; !settled && round < 5_000; round += 1) await cluster.clock.advance(10);
  return promise;
}

async function open(endpoints: readonly string[] = [superNodeAddress]): Promise<QuorumFs> {
  const { network, clock } = cluster;
  const random = { fraction: () => 0.5, bytes: (length: number) => Buffer.alloc(length, 7) };
  const note = (event: string): void => void logged.push(event);
  const log: Log = { debug: () => undefined, info: note, warn: note, error: note, child: () => log };
  const client = await passing(connect({ endpoints, network, clock, random, log, cacheFile }));
  clients.push(client);
  return client;
}

/** Fills the cache, as an earlier run of a program would. */
async function remember(): Promise<void> {
  await (await open()).close();
  logged = [];
}

it("a cluster with a DataNode before 0.9.0 is refused, also if the cache has its view", async () => {
  const [first, ...others] = cluster.cluster.nodes;
  cluster.cluster = { ...cluster.cluster, nodes: [{ ...first, clusterVersion: 10, version: "0.8.0" }, ...others] };
  const cache = new ClusterCache({ file: privateFile(cacheFile), endpoints: [superNodeAddress], log: silentLog });
  cache.save(cluster.cluster);
  await cache.settled();
  await expect(open()).rejects.toThrow(`the DataNode at ${first.address} runs a release before 0.9.0`);
});

describe("the cluster cache file", () => {
  it("is used while the SuperNode is down, until it returns", async () => {
    await remember();
    expect((await stat(cacheFile)).mode & 0o777).toBe(0o600);
    const { network, clock } = cluster;
    const superNode = network.servers.get(superNodeAddress);
    if (!superNode) throw new Error("there is a SuperNode");
    network.servers.delete(superNodeAddress);
    const client = await open();
    expect(logged).toEqual(["cluster.cached"]);
    expect((await clock.settle(client.get("files/x"))).file.version).toBe(7);
    expect(client.buckets.known().map(({ name }) => name)).toEqual(["files"]);
    const [bucket] = cluster.cluster.buckets;
    if (!bucket) throw new Error("there is a bucket");
    // Use the same revision as the cache file has.
    cluster.cluster = { ...cluster.cluster, buckets: [bucket, { ...bucket, id: 2, name: "more" }] };
    network.servers.set(superNodeAddress, superNode);
    await clock.advance(5_000);
    expect(client.buckets.known().map(({ name }) => name)).toEqual(["files", "more"]);
    expect(logged).toEqual(["cluster.cached", "cluster.found"]);
  });

  it("is overridden by a SuperNode that answers", async () => {
    await remember();
    cluster.cluster = { ...cluster.cluster, clusterId: "another", buckets: [] };
    expect((await open()).buckets.known()).toEqual([]);
    expect(logged).toEqual([]);
  });

  it("is dropped if the SuperNode that comes up belongs to a different cluster", async () => {
    await remember();
    const { network, clock } = cluster;
    const superNode = network.servers.get(superNodeAddress);
    if (!superNode) throw new Error("there is a SuperNode");
    network.servers.delete(superNodeAddress);
    const client = await open();
    cluster.cluster = { ...cluster.cluster, clusterId: "another", buckets: [] };
    network.servers.set(superNodeAddress, superNode);
    await clock.advance(5_000);
    expect(client.buckets.known()).toEqual([]);
    expect(logged).toContain("cluster.cache-ignored");
    expect((await clock.settle(client.get("files/x"))).file.version).toBe(7);
  });

  it.each<[string, () => Promise<readonly string[]>]>([
    [
      "damaged",
      async () => {
        const text = await readFile(cacheFile, "utf8");
        await writeFile(cacheFile, text.replace(/.{9}$/s, "AAAAAAAA\n"));
        return [superNodeAddress];
      },
    ],
    ["cut off", async () => writeFile(cacheFile, "quorumfs").then(() => [superNodeAddress])],
    ["of another SuperNode", async () => ["elsewhere:1"]],
  ])("is ignored: %s", async (_, change) => {
    await remember();
    cluster.network.servers.delete(superNodeAddress);
    await expect(open(await change())).rejects.toMatchObject({ code: "unavailable" });
    expect(logged).toEqual(["cluster.cache-ignored"]);
  });

  it("does not break the client if it cannot be written", async () => {
    await writeFile(join(directory, "new"), "in the way");
    const client = await open();
    expect((await cluster.clock.settle(client.get("files/x"))).file.version).toBe(7);
    await client.close();
    expect(logged).toEqual(["cluster.cache-ignored", "cluster.cache-not-written"]);
  });
});
