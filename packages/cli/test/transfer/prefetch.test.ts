import { describe, expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { prefetch } from "../../src/transfer/prefetch.js";

describe("prefetch", () => {
  async function* count(to: number, seen: number[]): AsyncGenerator<number> {
    for (let at = 0; at < to; at += 1) {
      seen.push(at);
      yield at;
    }
  }

  it("yields every item in order", async () => {
    const taken: number[] = [];
    for await (const item of prefetch(count(100, []), 7)) taken.push(item);
    expect(taken).toEqual(Array.from({ length: 100 }, (_, at) => at));
  });

  it("runs ahead up to its limit and no further", async () => {
    const clock = new VirtualClock();
    const seen: number[] = [];
    const items = prefetch(count(100, seen), 7);
    await items.next();
    await clock.quiet();
    expect(seen.length).toBeGreaterThanOrEqual(7);
    expect(seen.length).toBeLessThanOrEqual(9);
    await items.return();
  });

  it("yields the items before a failure, then throws", async () => {
    const failing = async function* (): AsyncGenerator<number> {
      yield 1;
      throw new Error("the disk has gone");
    };
    const taken: number[] = [];
    const take = async (): Promise<void> => {
      for await (const item of prefetch(failing(), 7)) taken.push(item);
    };
    await expect(take()).rejects.toThrow("the disk has gone");
    expect(taken).toEqual([1]);
  });

  it("closes the source if the consumer stops early", async () => {
    let left = false;
    const endless = async function* (): AsyncGenerator<number> {
      try {
        for (let at = 0; ; at += 1) yield at;
      } finally {
        left = true;
      }
    };
    for await (const item of prefetch(endless(), 7)) if (item === 3) break;
    expect(left).toBe(true);
  });
});
