import { existsSync } from "node:fs";
import { describe, expect, test } from "@jest/globals";
import { startCluster } from "../../src/index.js";
import { temporaryDirectory } from "../../src/adapters/temporary-directory.js";

describe("start", () => {
  test("until the cluster has formed, writes fail and say how many DataNodes have joined", async () => {
    await using cluster = await startCluster({ nodes: 3, initiallyStopped: [3] });
    const client = await cluster.client();
    const put = client.put("files/early", "x", { timeoutMs: 500 });
    await expect(put).rejects.toMatchObject({ code: "unavailable" });
    await expect(put).rejects.toThrow("the cluster is still forming: 2 of 3 DataNodes have joined");
    expect(await client.status()).toMatchObject({
      ready: false,
      condition: "the cluster is still forming: 2 of 3 DataNodes have joined",
      layout: undefined,
    });
    await cluster.restart(3);
    await cluster.ready();
    await client.put("files/early", "x");
    expect(await client.status()).toMatchObject({ ready: true, layout: 1 });
  });

  test("an explicit data directory is kept, and reused without the 30 s that a node waits at a new address", async () => {
    const directory = await temporaryDirectory("quorumfs-test-");
    try {
      {
        await using cluster = await startCluster({ nodes: 3, dataDir: directory.path });
        await (await cluster.client()).put("files/kept", "x");
      }
      const startedMs = performance.now();
      await using cluster = await startCluster({ nodes: 3, dataDir: directory.path });
      expect(performance.now() - startedMs).toBeLessThan(29_000);
      const { content } = await (await cluster.client()).get("files/kept");
      expect(new TextDecoder().decode(content)).toBe("x");
    } finally {
      await directory.remove();
    }
  });

  test("close removes temporary data, stops all nodes, and cancels what its clients do", async () => {
    const cluster = await startCluster({ nodes: 1 });
    await using client = await cluster.client();
    const { dataDir } = cluster;
    expect(existsSync(dataDir)).toBe(true);
    await cluster.close();
    await cluster.close();
    expect(existsSync(dataDir)).toBe(false);
    expect(cluster.nodes.map(({ running }) => running)).toEqual([false]);
    await expect(client.put("files/a", "x", { timeoutMs: 500 })).rejects.toMatchObject({ code: "cancelled" });
  });

  test("keeps as many replicas as asked for, also on more DataNodes than that", async () => {
    await using cluster = await startCluster({ nodes: 3, replicas: 2 });
    const client = await cluster.client();
    expect(await client.nodes()).toHaveLength(3);
    expect((await client.put("files/a", "x")).replicas).toHaveLength(2);
  });

  test.each([
    [{ nodes: 0 }],
    [{ nodes: 51 }],
    [{ nodes: 2.5 }],
    [{ nodes: 3, replicas: 4 }],
    [{ nodes: 3, replicas: 0 }],
  ])("refuses %j", async (options) => {
    await expect(startCluster(options)).rejects.toMatchObject({ code: "invalid_argument" });
  });
});
