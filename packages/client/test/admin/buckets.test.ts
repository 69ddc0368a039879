import { afterEach, describe, expect, it } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { AdminServiceService, type Bucket, Durability } from "@quorumfs/proto";
import type { QuorumFs } from "../../src/index.js";
import { FakeCluster, superNodeAddress } from "../fakes/fake-cluster.js";

let client: QuorumFs | undefined;

afterEach(async () => {
  await client?.close();
  client = undefined;
});

const bucket: Bucket = {
  id: 2,
  name: "logs",
  readQuorum: 1,
  writeQuorum: 3,
  durability: Durability.DURABILITY_MEMORY,
  createdAtMs: 0,
  deleting: false,
};

/** A cluster whose SuperNode answers calls as the test says. */
async function open(
  answer: (path: string, request: unknown) => unknown,
): Promise<{ cluster: FakeCluster; fs: QuorumFs }> {
  const cluster = new FakeCluster();
  const superNode = cluster.network.servers.get(superNodeAddress);
  cluster.network.servers.set(superNodeAddress, {
    ...superNode,
    unary: async (path, request) => answer(path, request),
  });
  client = await cluster.connect();
  return { cluster, fs: client };
}

const lost = (mayHaveRun: boolean) =>
  new QuorumError({ code: "unavailable", message: "connection lost", details: { mayHaveRun } });

describe("buckets", () => {
  it("create returns the new bucket", async () => {
    const asked: unknown[] = [];
    const { cluster, fs } = await open((path, request) => {
      if (path === AdminServiceService.createBucket.path) asked.push(request);
      return { bucket, replicas: 3 };
    });
    const made = await cluster.clock.settle(fs.buckets.create("logs", { readQuorum: 1, durability: "memory" }));
    expect(made).toMatchObject({ name: "logs", replicas: 3, readQuorum: 1, writeQuorum: 3, durability: "memory" });
    expect(asked).toEqual([{ name: "logs", readQuorum: 1, writeQuorum: 0, durability: Durability.DURABILITY_MEMORY }]);
  });

  it("create reports an unknown outcome, without retrying, if the connection is lost", async () => {
    let calls = 0;
    const { cluster, fs } = await open(() => {
      calls += 1;
      throw lost(true);
    });
    await expect(cluster.clock.settle(fs.buckets.create("logs"))).rejects.toMatchObject({ code: "unknown_outcome" });
    expect(calls).toBe(1);
  });

  it("create fails with no effect if the SuperNode is unreachable", async () => {
    const { cluster, fs } = await open(() => {
      throw lost(false);
    });
    await expect(cluster.clock.settle(fs.buckets.create("logs"))).rejects.toMatchObject({ code: "unavailable" });
  });

  it("list retries while the SuperNode restarts", async () => {
    let calls = 0;
    const { cluster, fs } = await open(() => {
      calls += 1;
      if (calls < 4) throw lost(false);
      return { buckets: [bucket], replicas: 3 };
    });
    expect(await cluster.clock.settle(fs.buckets.list())).toHaveLength(1);
  });

  it("list eventually stops retrying", async () => {
    const { cluster, fs } = await open(() => {
      throw lost(false);
    });
    await expect(cluster.clock.settle(fs.buckets.list())).rejects.toMatchObject({ code: "unavailable" });
    expect(cluster.clock.nowMs()).toBeLessThan(7000);
  });

  it("known() returns the published buckets without calling the SuperNode", async () => {
    const { fs } = await open(() => {
      throw lost(false);
    });
    expect(fs.buckets.known()).toMatchObject([{ id: 1, name: "files", replicas: 3, readQuorum: 2, writeQuorum: 2 }]);
  });

  it.each([0, 1.5, -1])("create rejects a quorum of %d locally", async (readQuorum) => {
    const { fs } = await open(() => undefined);
    await expect(fs.buckets.create("logs", { readQuorum })).rejects.toMatchObject({ code: "invalid_argument" });
  });
});
