import { describe, expect, it } from "@jest/globals";
import { LatencyEstimate } from "../../src/index.js";

const estimateOf = () => new LatencyEstimate({ meanGain: 1 / 8, p95FirstMs: 50, forgetHalfMs: 5000 });

describe("latency estimate", () => {
  it("starts with a mean of zero and the initial percentile", () => {
    const estimate = estimateOf();
    expect([estimate.expectedMs(0), estimate.p95Ms, estimate.outlierMs]).toEqual([0, 50, 0]);
  });

  it("old measurements decay", () => {
    const estimate = estimateOf();
    estimate.measured(100, 0);
    expect(estimate.expectedMs(50)).toBe(100);
    expect(estimate.expectedMs(5000)).toBeCloseTo(50);
  });

  it("approximates the 95th percentile, and adapts to a change", () => {
    const estimate = estimateOf();
    for (let index = 0; index < 2000; index += 1) estimate.measured(index % 10 === 0 ? 20 : 2, index);
    expect(estimate.p95Ms).toBeGreaterThan(10);
    expect(estimate.p95Ms).toBeLessThan(30);
    for (let index = 0; index < 1000; index += 1) estimate.measured(1, index);
    expect(estimate.p95Ms).toBeLessThan(5);
  });

  it("an unanswered request raises the 95th percentile, but not the mean", () => {
    const estimate = estimateOf();
    estimate.measured(2, 0);
    const { p95Ms } = estimate;
    estimate.missed(1000);
    expect(estimate.p95Ms).toBeGreaterThan(p95Ms);
    expect(estimate.expectedMs(0)).toBe(2);
  });

  it("the outlier threshold grows with the variance", () => {
    const [steady, varied] = [estimateOf(), estimateOf()];
    for (let index = 0; index < 100; index += 1) {
      steady.measured(10, index);
      varied.measured(index % 2 === 0 ? 5 : 15, index);
    }
    expect(steady.outlierMs).toBeCloseTo(10);
    expect(varied.outlierMs).toBeGreaterThan(40);
  });
});
