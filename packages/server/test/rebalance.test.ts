import { expect, test } from "@jest/globals";
import { rebalanceIfNew } from "../src/rebalance.js";

const self = { host: "10.0.0.14", port: 7000 };
const config = { self, peers: [self], replicas: 3, rebalances: true };

test.each(["suspect", "down"])(
  "a new DataNode gets its share although a new leader first calls it %s",
  async (first) => {
    const states = [first, "up"];
    let applied = 0;
    const cluster = {
      status: async () => ({
        replicas: 3,
        nodes: [{ id: 4, address: "10.0.0.14:7001", role: "active", state: states.shift() }],
      }),
      layout: {
        show: async () => ({ shares: [{ node: 4, partitions: 0 }] }),
        plan: async () => ({ baseLayout: 1 }),
        apply: async () => void (applied += 1),
      },
    };
    const clock = { after: (_delayMs: number, callback: () => void) => (queueMicrotask(callback), () => undefined) };
    await rebalanceIfNew(cluster, {
      config,
      signal: new AbortController().signal,
      clock,
      log: { info: () => undefined },
    });
    expect(applied).toBe(1);
  },
);
