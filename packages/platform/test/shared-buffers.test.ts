import { afterEach, expect, jest, test } from "@jest/globals";
import { SharedBuffers } from "../src/adapters/shared-buffers.js";

afterEach(() => void jest.useRealTimers());

const overlap = (a: Buffer, b: Buffer) =>
  a.buffer === b.buffer && a.byteOffset < b.byteOffset + b.length && b.byteOffset < a.byteOffset + a.length;

test("buffers in use never overlap, also when the arena is full, and its lowest range is used again", () => {
  const sharedBuffers = new SharedBuffers();
  const held = new Map();
  for (let turn = 0; turn < 400; turn += 1) {
    const slot = (turn * turn) % 127;
    if (held.has(slot)) sharedBuffers.giveBack(held.get(slot));
    held.delete(slot);
    const taken = sharedBuffers.take((turn * 1_234_567) % 2 ** 22);
    expect([turn, [...held.values()].some((other) => overlap(taken, other))]).toEqual([turn, false]);
    held.set(slot, taken);
  }
  expect(new Set([...held.values()].map(({ buffer }) => buffer instanceof SharedArrayBuffer)).size).toBe(2);
  for (const bytes of held.values()) sharedBuffers.giveBack(bytes);
  const first = sharedBuffers.take(2 ** 22);
  expect([first.buffer instanceof SharedArrayBuffer, first.byteOffset]).toEqual([true, 0]);
});

test("in tests, a use after the return finds other bytes, and the neighbor keeps its own", () => {
  const sharedBuffers = new SharedBuffers();
  const [first, second] = [sharedBuffers.take(4096), sharedBuffers.take(4096)];
  sharedBuffers.giveBack(first);
  expect([first.includes(0), second.some(Boolean)]).toEqual([false, false]);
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
