import { beforeEach, expect, test } from "@jest/globals";
import { WritePin } from "../../src/routing/write-pin.js";

const node = 2;
let pin: WritePin;
let nowMs = 0;
let isWell: boolean;

beforeEach(() => {
  nowMs = 0;
  isWell = true;
  const random = { fraction: () => 0, bytes: (length: number) => new Uint8Array(length) };
  pin = new WritePin({ pick: () => node, isWell: () => isWell, random });
});

/** @returns the share of them that were pinned */
function write({ seconds = 1, unpinnedMs = 10, pinnedMs = 8, everyMs = 1 }): number {
  const writes = (seconds * 1000) / everyMs;
  let pinned = 0;
  for (let count = 0; count < writes; count += 1) {
    nowMs += everyMs;
    const isPinned = pin.nodeAt(nowMs) === node;
    if (isPinned) pinned += 1;
    pin.answered({ askedAtMs: nowMs - (isPinned ? pinnedMs : unpinnedMs) }, nowMs);
  }
  return pinned / writes;
}

test("a burst of a second is not pinned, and a steady load is", () => {
  expect(write({ seconds: 1 })).toBe(0);
  expect(write({ seconds: 10 })).toBeGreaterThan(0.99);
});

test.each([
  ["few writes in flight", { unpinnedMs: 4, pinnedMs: 4 }],
  ["enough writes to fill the frames of several nodes", { unpinnedMs: 200, pinnedMs: 200 }],
  ["few writes a second", { everyMs: 3, unpinnedMs: 18, pinnedMs: 18 }],
])("%s: no pin, and an earlier one ends", (_case, load) => {
  write({ seconds: 3 });
  write({ seconds: 1, ...load });
  expect(write({ seconds: 10, ...load })).toBe(0);
});

test("a pin lapses when the writes stop", () => {
  write({ seconds: 3 });
  expect(pin.nodeAt(nowMs)).toBe(node);
  nowMs += 1000;
  expect(write({ seconds: 0.5 })).toBe(0);
});

test("where a pin makes writes slower, trials soon take 1 % of the time", () => {
  write({ seconds: 600, pinnedMs: 13 });
  const share = write({ seconds: 1800, pinnedMs: 13 });
  expect(share).toBeGreaterThan(0);
  expect(share).toBeLessThan(0.01);
});

test("a pin that makes writes much slower ends before its trial is over", () => {
  expect(write({ seconds: 4, pinnedMs: 25 })).toBeCloseTo(1 / 4);
});

test("a pin ends when its node is not well", () => {
  write({ seconds: 3 });
  isWell = false;
  write({ seconds: 0.5 });
  expect(pin.nodeAt(nowMs)).toBeUndefined();
});

test("a pin that helps is interrupted once a minute, to measure without it", () => {
  write({ seconds: 2 });
  const share = write({ seconds: 300 });
  expect(share).toBeGreaterThan(0.98);
  expect(share).toBeLessThan(0.99);
});

test("several rejections of one pin count once, and a successful trial forgets them", () => {
  for (let round = 0; round < 3; round += 1) {
    write({ seconds: 5 });
    for (let count = 0; count < 10; count += 1) pin.reject(nowMs);
    expect(write({ seconds: 1.9 })).toBe(0);
    expect(write({ seconds: 1 })).toBeGreaterThan(0);
  }
});
