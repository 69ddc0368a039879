import { afterEach, expect, jest, test } from "@jest/globals";
import { SharedBuffers } from "../src/adapters/shared-buffers.js";

afterEach(() => void jest.useRealTimers());

test("buffers in use never overlap, also when the arena is full, and its lowest range is used again", () => {
  const sharedBuffers = new SharedBuffers();
  const held = new Map();
  for (let turn = 0; turn < 400; turn += 1) {
    const slot = (turn * turn) % 127;
    if (held.has(slot)) sharedBuffers.giveBack(held.get(slot));
    held.set(slot, sharedBuffers.take((turn * 1_234_567) % 2 ** 22).fill(slot));
  }
  expect(new Set([...held.values()].map(({ buffer }) => buffer instanceof SharedArrayBuffer)).size).toBe(2);
  for (const [slot, bytes] of held) {
    expect(bytes.equals(Buffer.alloc(bytes.length, slot))).toBe(true);
    sharedBuffers.giveBack(bytes);
  }
  const first = sharedBuffers.take(2 ** 22);
  expect([first.buffer instanceof SharedArrayBuffer, first.byteOffset]).toEqual([true, 0]);
});

test("what has been used of the arena counts as garbage once it is idle and all of it is back", () => {
  jest.useFakeTimers();
  const sharedBuffers = new SharedBuffers();
  sharedBuffers.giveBack(sharedBuffers.take(2 ** 22));
  expect(sharedBuffers.garbageBytes).toBe(0);
  const stalled = sharedBuffers.take(1);
  jest.advanceTimersByTime(60_000);
  expect(sharedBuffers.garbageBytes).toBe(0);
  sharedBuffers.giveBack(stalled);
  expect(sharedBuffers.garbageBytes).toBe(2 ** 22);
});
