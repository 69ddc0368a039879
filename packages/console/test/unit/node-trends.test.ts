import { describe, expect, test } from "@jest/globals";
import type { SampledLoad, Traffic } from "../../src/api/index.js";
import { NodeTrends } from "../../src/health/node-trends.js";

const traffic: Traffic = {
  answeredPerSecond: 9,
  errorsPerSecond: 0,
  refusedPerSecond: 0,
  p50Ms: 2,
  p95Ms: 2,
  p99Ms: 2,
};
const load: SampledLoad = {
  eventLoopDelayMs: 1,
  inFlight: 0,
  cpuFraction: 0,
  residentBytes: 0,
  diskUsedBytes: 0,
  diskFreeBytes: 1000,
  records: 0,
  chunkBytes: 0,
};

/** Three nodes, sampled every second. */
function observe(figures: (second: number, node: number) => Partial<Traffic & SampledLoad>, seconds = 60): NodeTrends {
  const trends = new NodeTrends();
  for (let second = 0; second <= seconds; second += 1) {
    const nodes = [1, 2, 3].map((node) => {
      const own = figures(second, node);
      return { node, state: "up" as const, traffic: { ...traffic, ...own }, load: { ...load, ...own } };
    });
    trends.add({
      atMs: second * 1000,
      total: traffic,
      kinds: {},
      bytesReadPerSecond: 0,
      bytesWrittenPerSecond: 0,
      nodes,
    });
  }
  return trends;
}

describe("slow nodes", () => {
  test("repeated stalls mark a node as slow for 30 seconds, but a single stall does not", () => {
    const stalls = observe((second) => ({ eventLoopDelayMs: second % 10 === 0 ? 350 : 1 }));
    expect(stalls.slowness(1, 60_000)).toBe("it stalls for up to 350 ms at a time");
    expect(stalls.slowness(1, 90_000)).toBeUndefined();
    expect(observe((second) => ({ eventLoopDelayMs: second === 55 ? 900 : 1 })).slowness(1, 60_000)).toBeUndefined();
  });

  test("high latency marks a node as slow only if the other nodes are faster", () => {
    expect(observe((_, node) => ({ p50Ms: node === 1 ? 80 : 2 })).slowness(1, 60_000)).toMatch(/as long to answer/);
    expect(observe(() => ({ p50Ms: 80 })).slowness(1, 60_000)).toBeUndefined();
  });
});

describe("disk forecast", () => {
  const filling = (second: number) => ({ diskUsedBytes: second, diskFreeBytes: 1000 - second });

  test.each(["chunkBytes", "records"])("extends ten minutes in which the %s grew, but not six", (field) => {
    const figures = (second: number) => ({ ...filling(second), [field]: second });
    expect(observe(figures, 600).forecast(1, 600_000)).toEqual({ fullInMs: 400_000, observedMs: 600_000 });
    expect(observe(figures, 600).forecast(4, 600_000)).toBeUndefined();
    expect(observe(figures, 360).forecast(1, 360_000)).toBeUndefined();
  });

  test("predicts nothing from other programs' writes", () => {
    expect(observe(filling, 600).forecast(1, 600_000)?.fullInMs).toBeNull();
  });

  test("takes one large upload for no trend", () => {
    const stored = (second: number) => (second < 300 ? 0 : 500);
    const trends = observe((second) => ({ ...filling(stored(second)), chunkBytes: stored(second) }), 600);
    expect(trends.forecast(1, 600_000)?.fullInMs).toBeNull();
  });

  test("counts the growth of all nodes that share a disk", () => {
    const trends = observe((second) => ({ ...filling(second), chunkBytes: second / 3 }), 600);
    expect(trends.forecast(1, 600_000)?.fullInMs).toBe(400_000);
  });

  test("never predicts a full disk if usage is not growing", () => {
    const trends = observe((second) => ({ diskUsedBytes: 600 - second, records: second }), 600);
    expect(trends.forecast(1, 600_000)?.fullInMs).toBeNull();
  });
});
