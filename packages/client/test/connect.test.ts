import { afterEach, describe, expect, it } from "@jest/globals";
import { connect, type QuorumFs } from "../src/index.js";
import { FakeCluster, superNodeAddress } from "./fakes/fake-cluster.js";

let client: QuorumFs | undefined;

afterEach(async () => {
  await client?.close();
  client = undefined;
});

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

describe("connect", () => {
  it("suggests starting a cluster if no SuperNode answers", async () => {
    const cluster = new FakeCluster();
    const { network, clock } = cluster;
    const random = { fraction: () => 0, bytes: (length: number) => new Uint8Array(length) };
    const attempt = connect({ endpoints: ["nowhere:1"], timeoutMs: 3000, network, clock, random });
    await expect(clock.settle(attempt)).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringMatching(/^no SuperNode answers at nowhere:1 .*quorumfs login HOST/),
    });
    expect(clock.nowMs()).toBe(3000);
  });

  it.each([0, 100])("gives up at once when its signal is aborted, after %i ms", async (afterMs) => {
    const { network, clock } = new FakeCluster();
    const random = { fraction: () => 0, bytes: (length: number) => new Uint8Array(length) };
    const stop = new AbortController();
    if (afterMs === 0) stop.abort();
    else clock.after(afterMs, () => stop.abort());
    const attempt = connect({ endpoints: ["nowhere:1"], signal: stop.signal, network, clock, random });
    await expect(clock.settle(attempt)).rejects.toMatchObject({ code: "cancelled" });
    expect(clock.nowMs()).toBe(afterMs);
  });

  it("succeeds if one of several endpoints answers", async () => {
    const { network, clock } = new FakeCluster();
    const random = { fraction: () => 0, bytes: (length: number) => new Uint8Array(length) };
    client = await clock.settle(connect({ endpoints: ["nowhere:1", superNodeAddress], network, clock, random }));
    expect(clock.nowMs()).toBeLessThan(1000);
  });

  it.each(["nowhere", "nowhere:0", "nowhere:70000", ":1"])("rejects the endpoint %s", async (endpoint) => {
    await expect(connect({ endpoints: [endpoint] })).rejects.toMatchObject({ code: "invalid_argument" });
  });

  it("accepts an endpoint written as a URL", async () => {
    const { network, clock } = new FakeCluster();
    const random = { fraction: () => 0, bytes: (length: number) => new Uint8Array(length) };
    client = await clock.settle(connect({ endpoints: [`http://${superNodeAddress}/`], network, clock, random }));
  });

  it("keeps the known cluster if another one takes over the address", async () => {
    const { cluster, fs } = await open(() => undefined);
    cluster.publish({ $case: "cluster", value: { ...cluster.cluster, clusterId: "other", nodes: [], revision: 9 } });
    await cluster.clock.quiet();
    const { file } = await cluster.clock.settle(fs.get("files/x"));
    expect(file.version).toBe(7);
  });
});
