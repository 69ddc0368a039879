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
};

/** One minute of three nodes. */
function minute(figures: (second: number, node: number) => Partial<Traffic & SampledLoad>): NodeTrends {
  const trends = new NodeTrends();
  for (let second = 0; second <= 60; second += 1) {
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
    const stalls = minute((second) => ({ eventLoopDelayMs: second % 10 === 0 ? 350 : 1 }));
    expect(stalls.slowness(1, 60_000)).toBe("it stalls for up to 350 ms at a time");
    expect(stalls.slowness(1, 90_000)).toBeUndefined();
    expect(minute((second) => ({ eventLoopDelayMs: second === 55 ? 900 : 1 })).slowness(1, 60_000)).toBeUndefined();
  });

  test("high latency marks a node as slow only if the other nodes are faster", () => {
    expect(minute((_, node) => ({ p50Ms: node === 1 ? 80 : 2 })).slowness(1, 60_000)).toMatch(/as long to answer/);
    expect(minute(() => ({ p50Ms: 80 })).slowness(1, 60_000)).toBeUndefined();
  });
});

describe("disk forecast", () => {
  test("counts a disk as full when its free space is used up", () => {
    const trends = minute((second) => ({ diskUsedBytes: second, diskFreeBytes: 1000 - second }));
    expect(trends.forecast(1, 60_000)).toEqual({ fullInMs: 940_000, observedMs: 60_000 });
    expect(trends.forecast(4, 60_000)).toBeUndefined();
  });

  test("never predicts a full disk if usage is not growing", () => {
    expect(minute((second) => ({ diskUsedBytes: 100 - second })).forecast(1, 60_000)?.fullInMs).toBeNull();
  });
});
