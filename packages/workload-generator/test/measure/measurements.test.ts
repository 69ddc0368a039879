import { describe, expect, test } from "@jest/globals";
import { Measurements, type Sample } from "../../src/measure/measurements.js";
import { commonPauses, longestPause } from "../../src/measure/pauses.js";
import { summarize } from "../../src/measure/latency.js";

function sample(endedAt: number, latencyMs: number, overrides: Partial<Sample> = {}): Sample {
  return { kind: "get", startedAt: endedAt - latencyMs, endedAt, ending: "ok", bytes: 10, ...overrides };
}

describe("measurements", () => {
  test("computes percentiles from the recorded latencies", () => {
    const measurements = new Measurements(1000);
    for (let index = 1; index <= 1000; index += 1) measurements.record(sample(1000 + index, index));
    const latency = measurements.kinds.get("get")?.latency;
    if (!latency) throw new Error("nothing recorded");
    const { count, p50Ms, p99Ms, maxMs, minMs, meanMs } = summarize(latency);
    expect(count).toBe(1000);
    expect([p50Ms, p99Ms, maxMs].map(Math.round)).toEqual([500, 990, 1000]);
    expect(minMs).toBe(1);
    expect(meanMs).toBeCloseTo(500.5, 0);
    expect(measurements.endedMs).toBe(1000);
  });

  test("counts failures by code and ignores their latencies", () => {
    const measurements = new Measurements(0);
    measurements.record(sample(5, 5));
    measurements.record(sample(9000, 8000, { ending: { code: "unavailable", message: "first" } }));
    measurements.record(sample(9001, 8000, { ending: { code: "unavailable", message: "second" } }));
    measurements.record(sample(9002, 1, { ending: "missed" }));
    expect(measurements.errors).toEqual(new Map([["unavailable", { count: 2, example: "first" }]]));
    expect(measurements.kinds.get("get")).toMatchObject({ missed: 1, failed: 2 });
    expect(measurements.kinds.get("get")?.latency.totalCount).toBe(2);
  });

  test("merges the measurements of several processes", () => {
    const parts = [new Measurements(500), new Measurements(500)];
    parts.forEach((part, index) => {
      for (let at = 1; at <= 400; at += 1) part.record(sample(500 + at * 2 + index, 2, { intendedAt: 490 }));
      part.record(sample(1400, 1, { kind: "put", ending: { code: "corrupt", message: "bits" } }));
    });
    const merged = Measurements.merge(parts.map((part) => part.encode()));
    expect(merged.kinds.get("get")?.latency.totalCount).toBe(800);
    expect(merged.kinds.get("get")?.corrected.totalCount).toBe(800);
    expect(merged.answered).toBe(800);
    expect(merged.failed).toBe(2);
    expect(merged.bytes).toBe(8000);
    expect(merged.errors.get("corrupt")).toEqual({ count: 2, example: "bits" });
    const points = merged.series.points(merged.endedMs);
    expect(points.reduce((sum, { reads }) => sum + (reads?.totalCount ?? 0), 0)).toBe(800);
    // Neither process has a success between its last answer and the failure at the end.
    expect(longestPause(merged.pauses)).toEqual({ fromMs: 801, toMs: 900 });
  });

  test("fits an hour into 300 points without losing an operation", () => {
    const measurements = new Measurements(0);
    for (let at = 0; at < 3_600_000; at += 1000) measurements.record(sample(at + 1, 1));
    const points = measurements.series.points(Infinity);
    expect(points.length).toBeLessThanOrEqual(300);
    expect(points.reduce((sum, { reads }) => sum + (reads?.totalCount ?? 0), 0)).toBe(3600);
  });
});

describe("pauses", () => {
  test("an interval counts as a pause only if all processes paused during it", () => {
    const first = [
      { fromMs: 0, toMs: 10 },
      { fromMs: 20, toMs: 60 },
    ];
    const second = [
      { fromMs: 5, toMs: 30 },
      { fromMs: 50, toMs: 55 },
    ];
    expect(commonPauses([first, second])).toEqual([
      { fromMs: 5, toMs: 10 },
      { fromMs: 20, toMs: 30 },
      { fromMs: 50, toMs: 55 },
    ]);
    expect(commonPauses([first, []])).toEqual([]);
    expect(commonPauses([first])).toEqual(first);
  });
});
