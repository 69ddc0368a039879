import { getActiveResourcesInfo } from "node:process";
import { describe, expect, test } from "@jest/globals";
import { waitUntil } from "@quorumfs/test-support";
import { startCluster } from "../../src/index.js";

/** Sockets, servers and other handles that keep a process alive. Our timers never do, so they are left out. */
const openHandles = () => getActiveResourcesInfo().filter((kind) => /TCP|Pipe|UDP|FSEvent|Worker|Http2/i.test(kind));

describe("after close", () => {
  test("no handle is leaked, whatever happened to the cluster", async () => {
    const before = openHandles().length;
    {
      await using cluster = await startCluster({ nodes: 3 });
      const client = await cluster.client();
      await client.put("files/a", "x");
      expect(openHandles().length).toBeGreaterThan(before + 6);
      await cluster.kill(1);
      await cluster.kill("supernode");
      cluster.partition([2], [3]);
      const put = client.put("files/b", "x", { timeoutMs: 500 });
      await expect(put).rejects.toMatchObject({ code: expect.stringMatching(/quorum_unavailable|unknown_outcome/) });
      cluster.heal();
      await cluster.restart(1);
      await cluster.restart("supernode");
      // This put is still in flight when the cluster closes.
      client.put("files/c", "x").catch(() => undefined);
    }
    await waitUntil(`only ${before} handles are open`, () => openHandles().length <= before, 10_000);
  });
});
