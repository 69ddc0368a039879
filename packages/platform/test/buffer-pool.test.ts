import { afterEach, expect, jest, test } from "@jest/globals";
import { alignedBuffers, BufferPool, isAligned } from "../src/index.js";

const bytes = 256 * 1024;
const newPool = () => new BufferPool((length) => new ArrayBuffer(length));

afterEach(() => void jest.useRealTimers());

test("a buffer can be returned through any view, and is not lent twice if it is returned twice", () => {
  const pool = newPool();
  const first = pool.take(bytes);
  pool.giveBack(first.subarray(9, 99));
  pool.giveBack(first);
  const second = pool.take(bytes - 1);
  expect(second.buffer === first.buffer).toBe(true);
  expect(second.length).toBe(bytes - 1);
  expect(pool.take(bytes).buffer === first.buffer).toBe(false);
});

test("in tests, a use after the return finds other bytes, through every view", () => {
  const pool = newPool();
  const buffer = pool.take(bytes).fill(0);
  pool.giveBack(buffer.subarray(9, 99));
  expect(buffer.includes(0)).toBe(false);
});

test("never hands out memory from outside the pool", () => {
  const pool = newPool();
  const foreign = newPool().take(bytes);
  pool.giveBack(foreign);
  expect(pool.take(bytes).buffer === foreign.buffer).toBe(false);
});

test("buffers that are not needed for a while are released", () => {
  jest.useFakeTimers();
  const pool = newPool();
  const first = pool.take(bytes);
  pool.giveBack(first);
  jest.advanceTimersByTime(20_000);
  expect(pool.take(bytes).buffer === first.buffer).toBe(false);
});

test("a view counts as aligned only if it begins at a page boundary of an aligned buffer", () => {
  const buffer = alignedBuffers.take(bytes);
  const parts = [buffer, buffer.subarray(4096), buffer.subarray(1), new Uint8Array(bytes)];
  expect(parts.map(isAligned)).toEqual([true, true, false, false]);
});
