import { describe, expect, test } from "@jest/globals";
import { SimulatedCluster } from "../../src/system/cluster/simulated-cluster.js";
import { drawSystemPlan } from "../../src/system/plan/system-plan.js";
import { runSystem } from "../../src/system/run-system.js";
import { World } from "../../src/system/world/world.js";

async function smallRun(seed: number) {
  const world = new World({ seed });
  const cluster = new SimulatedCluster({ world, nodes: 3, superNode: { replicas: 3 }, dataNode: {} });
  const results = await world.run(
    (async () => {
      await cluster.start();
      const { client } = await cluster.connect();
      await client.buckets.create("box");
      await client.put("box/a", "hello");
      const large = new Uint8Array(140_000).fill(7);
      await client.put("box/large", large);
      const { content } = await client.get("box/a");
      const largeFile = await client.get("box/large");
      const listed: string[] = [];
      for await (const entry of client.list("box")) listed.push(entry.name);
      await client.close();
      return { text: Buffer.from(content).toString(), large: largeFile.content.length, listed };
    })(),
  );
  return { world, results };
}

describe("a simulated cluster", () => {
  test("serves puts, gets and listings", async () => {
    const { world, results } = await smallRun(1);
    expect(results).toEqual({ text: "hello", large: 140_000, listed: ["box/a", "box/large"] });
    expect(world.nowMs).toBeGreaterThan(0);
  });

  test("runs differently with another seed", async () => {
    const [first, second] = [await smallRun(1), await smallRun(2)];
    expect(second.world.trace.checksum).not.toBe(first.world.trace.checksum);
  });

  test("runs exactly the same way with the same seed, also amid faults and while it is traced", async () => {
    const { checksum, events, virtualMs } = await runSystem(drawSystemPlan(27));
    expect(await runSystem(drawSystemPlan(27), { traced: true })).toMatchObject({ checksum, events, virtualMs });
  });

  // Seeds that once found a bug.
  test.each([
    ["a client that dies while connecting does not block the run", 32_070],
    ["a chunk that arrives after its partition has moved is deleted", 40_905],
  ])("%s", async (_, seed) => {
    const { violation } = await runSystem(drawSystemPlan(seed));
    expect(violation).toBeUndefined();
  });
});
