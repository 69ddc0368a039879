import { describe, expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Lifetime } from "../../src/transfer/lifetime.js";
import { Progress } from "../../src/transfer/progress.js";

describe("progress", () => {
  it("is reported ten times a second, before a pause, and at the end", async () => {
    const clock = new VirtualClock();
    const told: number[] = [];
    const lifetime = new Lifetime();
    const progress = new Progress(clock, { onProgress: ({ bytes }) => told.push(bytes), totalBytes: 500, lifetime });
    for (let step = 0; step < 50; step += 1) {
      progress.add(10);
      await clock.advance(10);
    }
    await clock.advance(1000);
    progress.finish();
    progress.finish();
    expect(told.length).toBeLessThanOrEqual(7);
    expect(told.at(-1)).toBe(500);
    progress.add(10);
    progress.add(10);
    lifetime.done();
    await clock.advance(1000);
    expect(told.length).toBeLessThanOrEqual(8);
  });
});
