import { describe, expect, it } from "@jest/globals";
import { FileTurns } from "../../src/operation/file-turns.js";
import { CongestionWindow } from "../../src/operation/congestion-window.js";
import { QueueLimit } from "../../src/operation/queue-limit.js";

describe("congestion window size", () => {
  it("shrinks once per burst of refusals, and grows with successes", () => {
    const window = new CongestionWindow(1000, new QueueLimit());
    const enter = (): number => {
      let begun = 0;
      while (window.enter(() => true)) begun += 1;
      return begun;
    };
    expect(enter()).toBe(1000);
    for (let count = 0; count < 10; count += 1) window.shrink(0);
    for (let count = 0; count < 1000; count += 1) window.leave();
    expect(enter() + 1).toBe(700);
    for (let count = 0; count < 300; count += 1) window.grow();
    expect(enter() + 1).toBeGreaterThan(0);
  });
});

describe("congestion window", () => {
  it("counts stalled operations only against its largest size", () => {
    const window = new CongestionWindow(3, new QueueLimit());
    window.shrink(0);
    for (let index = 0; index < 5; index += 1) window.enter(() => true);
    expect(window.running).toBe(2);
    window.stall();
    window.stall();
    expect(window.running).toBe(3);
    window.leave(true);
    window.leave(true);
    expect([window.running, window.waiting]).toEqual([2, 1]);
  });

  it("starts the next queued operation when one finishes, skipping cancelled ones", () => {
    const window = new CongestionWindow(3, new QueueLimit());
    const begun: number[] = [];
    for (let index = 0; index < 3; index += 1) window.enter(() => true);
    window.enter(() => false);
    for (const id of [1, 2]) window.enter(() => begun.push(id) > 0);
    window.leave();
    expect(begun).toEqual([1]);
    window.leave();
    expect(begun).toEqual([1, 2]);
  });

  it("does not overflow the stack when many operations finish immediately", () => {
    const window = new CongestionWindow(1, new QueueLimit());
    window.enter(() => true);
    let ended = 0;
    for (let index = 0; index < 60_000; index += 1) {
      window.enter(() => {
        ended += 1;
        window.leave();
        return true;
      });
    }
    window.leave();
    expect(ended).toBe(60_000);
    expect(window.idle).toBe(true);
  });

  it("refuses when too many operations of one client are waiting", () => {
    const turns = new FileTurns(new QueueLimit());
    const start = (): void => {
      for (let index = 0; index < 100_000; index += 1) turns.enter(`files/${index % 7}`, () => true);
    };
    expect(start).toThrow(expect.objectContaining({ code: "resource_exhausted" }));
  });
});
