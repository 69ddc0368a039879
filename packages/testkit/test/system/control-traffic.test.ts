import { expect, test } from "@jest/globals";
import { ClusterServiceService } from "@quorumfs/proto";
import { play } from "./recovery/disaster.js";

const { heartbeat, watchLayout } = ClusterServiceService;

test.each([3, 12])(
  "each of %i idle DataNodes gets 10 bytes every three seconds, and a client 15 a second for each",
  (nodes) =>
    play({ nodes, replicas: 3 }, async ({ cluster, world }) => {
      const bytes = { dataNodes: [], client: [] };
      const beats = { sent: 0, answered: 0 };
      await world.sleep(10_000);
      cluster.network.observe = (path, message) => {
        if (path === heartbeat.path) beats[message.nodeId ? "sent" : "answered"] += 1;
        if (path !== watchLayout.path) return;
        bytes[message.update.value.inSync ? "dataNodes" : "client"].push(watchLayout.responseSerialize(message).length);
      };
      await world.sleep(12_000);
      expect(beats).toEqual({ sent: 24 * nodes, answered: 0 });
      expect(bytes.dataNodes).toEqual(Array(4 * nodes).fill(10));
      // Timers and messages are a little late, so a report at either end may fall inside or outside the twelve seconds.
      expect([11, 12, 13]).toContain(bytes.client.length);
      expect(Math.max(...bytes.client)).toBeLessThanOrEqual(15 * nodes + 3);
    }),
);
