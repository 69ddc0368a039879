import { describe, expect, it } from "@jest/globals";
import { isSlow, OutlierDetector } from "../../src/routing/outlier-detector.js";

describe("outlier detector", () => {
  it("judges a node by its fastest answer, so that one slow file does not count", () => {
    const detector = new OutlierDetector();
    for (let index = 0; index < 100; index += 1) detector.recordAnswer("write", index % 3 === 0 ? 2 : 200, index * 10);
    expect(detector.usualMs("write", 1000)).toBe(2);
    expect(isSlow(detector.usualMs("write", 1000) ?? 0, 1)).toBe(false);
  });

  it("each relapse doubles the ejection time, but a failed probe does not", () => {
    const detector = new OutlierDetector();
    const rests: number[] = [];
    for (let round = 0; round < 7; round += 1) {
      rests.push(detector.eject(round * 1000));
      expect(detector.eject(round * 1000)).toBe(rests.at(-1));
      detector.readmit(round * 1000);
    }
    expect(rests).toEqual([1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]);
  });

  it("the ejection time resets after a healthy period", () => {
    const detector = new OutlierDetector();
    detector.eject(0);
    detector.readmit(1000);
    expect(detector.eject(2000)).toBe(2000);
    detector.readmit(4000);
    expect(detector.eject(60_000)).toBe(1000);
  });
});
