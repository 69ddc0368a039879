import { beforeEach, expect, test } from "@jest/globals";
import { WritePin } from "../../src/routing/write-pin.js";

const node = 2;
let pin: WritePin;
let nowMs = 0;
let isHealthy: boolean;
let picks: number;

beforeEach(() => {
  nowMs = 0;
  isHealthy = true;
  picks = 0;
  const pick = () => {
    picks += 1;
    return node;
  };
  const random = { fraction: () => 0, bytes: (length: number) => new Uint8Array(length) };
  pin = new WritePin({ pick, isHealthy: () => isHealthy, random });
});

/** @returns the fraction of the writes that were pinned */
function write({ seconds = 1, unpinnedMs = 10, pinnedMs = 8, everyMs = 1 }): number {
  const writes = (seconds * 1000) / everyMs;
  let pinned = 0;
  for (let count = 0; count < writes; count += 1) {
    nowMs += everyMs;
    const isPinned = pin.nodeAt(nowMs) === node;
    if (isPinned) pinned += 1;
    pin.recordAnswer({ sentAtMs: nowMs - (isPinned ? pinnedMs : unpinnedMs) }, nowMs);
  }
  return pinned / writes;
}

test("pins writes to one node under a steady load, but not for a one-second burst", () => {
  expect(write({ seconds: 1 })).toBe(0);
  expect(write({ seconds: 10 })).toBeGreaterThan(0.99);
});

const oneAtATime = { everyMs: 4, unpinnedMs: 4, pinnedMs: 3 };

test("writes are pinned even if the client sends them one at a time", () => {
  write({ seconds: 2, ...oneAtATime });
  expect(write({ seconds: 10, ...oneAtATime })).toBe(1);
});

test.each([
  ["grows", oneAtATime, {}],
  ["shrinks", {}, oneAtATime],
])(
  "when the load %s, the client measures without the pin and then pins the same node again",
  (_case, before, after) => {
    write({ seconds: 5, ...before });
    expect(write({ seconds: 2, ...after })).toBeCloseTo(0.5, 1);
    expect(write({ seconds: 10, ...after })).toBe(1);
    expect(picks).toBe(1);
  },
);

test("a pin that helped under heavy load is dropped if it hurts under light load", () => {
  write({ seconds: 5 });
  expect(write({ seconds: 20, ...oneAtATime, pinnedMs: 6 })).toBeLessThan(0.6);
});

test("if writes get slower while their rate stays the same, the pin ends and a node is picked afresh", () => {
  write({ seconds: 5 });
  write({ seconds: 1, pinnedMs: 25 });
  expect(write({ seconds: 1 })).toBe(0);
  write({ seconds: 2 });
  expect(picks).toBe(2);
});

test("an unhealthy node does not get the pin back after the load has changed", () => {
  write({ seconds: 5 });
  write({ seconds: 1, ...oneAtATime });
  isHealthy = false;
  write({ seconds: 1, ...oneAtATime });
  expect(picks).toBe(2);
});

test("if pinning hurts and the load keeps changing, it is still tried less and less often", () => {
  const alternate = () => write({ pinnedMs: 13 }) + write({ ...oneAtATime, pinnedMs: 6 });
  const shares = Array.from({ length: 900 }, alternate).slice(300);
  expect(shares.reduce((sum, share) => sum + share) / (2 * shares.length)).toBeLessThan(0.02);
});

test.each([
  ["mostly no write in flight", { unpinnedMs: 0.4, pinnedMs: 0.4 }],
  ["enough writes to fill the frames of several nodes", { unpinnedMs: 200, pinnedMs: 200 }],
  ["few writes a second", { everyMs: 8, unpinnedMs: 18, pinnedMs: 18 }],
])("does not pin, and ends an existing pin, with %s", (_case, load) => {
  write({ seconds: 3 });
  write({ seconds: 1, ...load });
  expect(write({ seconds: 10, ...load })).toBe(0);
});

test("a pin lapses when the writes stop, and returns to the same node", () => {
  write({ seconds: 3 });
  expect(pin.nodeAt(nowMs)).toBe(node);
  nowMs += 1000;
  expect(write({ seconds: 0.5 })).toBe(0);
  write({ seconds: 2 });
  expect([pin.nodeAt(nowMs), picks]).toEqual([node, 1]);
});

test("if pinning makes writes slower, it is soon tried only 1 % of the time", () => {
  write({ seconds: 600, pinnedMs: 13 });
  const share = write({ seconds: 1800, pinnedMs: 13 });
  expect(share).toBeGreaterThan(0);
  expect(share).toBeLessThan(0.01);
});

test("a pin that makes writes much slower ends before its trial is over", () => {
  expect(write({ seconds: 4, pinnedMs: 25 })).toBeCloseTo(1 / 4);
});

test("a pin ends when its node is unhealthy", () => {
  write({ seconds: 3 });
  isHealthy = false;
  write({ seconds: 0.5 });
  expect(pin.nodeAt(nowMs)).toBeUndefined();
});

test("a pin that helps is interrupted once a minute, to measure without it", () => {
  write({ seconds: 2 });
  const share = write({ seconds: 300 });
  expect(share).toBeGreaterThan(0.98);
  expect(share).toBeLessThan(0.99);
});

test("several rejections of one pin count once, and a successful trial resets the back-off", () => {
  for (let round = 0; round < 3; round += 1) {
    write({ seconds: 5 });
    for (let count = 0; count < 10; count += 1) pin.reject(nowMs);
    expect(write({ seconds: 1.9 })).toBe(0);
    expect(write({ seconds: 1 })).toBeGreaterThan(0);
  }
});
