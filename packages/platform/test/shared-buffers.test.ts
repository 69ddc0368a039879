import { expect, test } from "@jest/globals";
import { SharedBuffers } from "../src/adapters/shared-buffers.js";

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
