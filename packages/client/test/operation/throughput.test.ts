import { describe, expect, it } from "@jest/globals";
import { Throughput } from "../../src/operation/congestion-window.js";

describe("throughput", () => {
  it("estimates the wait in a queue", () => {
    const throughput = new Throughput();
    expect(throughput.expectedWaitMs(1000)).toBe(0);
    for (let ms = 0; ms < 1000; ms += 1) throughput.recordCompletion(ms);
    expect(throughput.expectedWaitMs(1000)).toBeCloseTo(1000, -2);
  });

  it("ignores an outage when measuring the rate", () => {
    const throughput = new Throughput();
    for (let ms = 0; ms < 1000; ms += 1) throughput.recordCompletion(ms);
    throughput.recordCompletion(60_000);
    expect(throughput.expectedWaitMs(1000)).toBeLessThan(2000);
  });
});
