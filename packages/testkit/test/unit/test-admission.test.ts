import { expect, jest, test } from "@jest/globals";
import { Admission } from "@quorumfs/test-support";

test("two test files always run, and further ones start one by one while processor time is spare", async () => {
  jest.useFakeTimers();
  const times = { spareMs: 0, usedMs: 0 };
  const admission = new Admission({}, { readTimes: () => ({ ...times }) });
  let started = 0;
  for (let file = 0; file < 6; file += 1) void admission.onTestFileStart().then(() => (started += 1));
  const startedAfter = async (kind: keyof typeof times) => {
    times[kind] += 3000;
    await jest.advanceTimersByTimeAsync(1500);
    return started;
  };
  expect(await startedAfter("usedMs")).toBe(2);
  expect(await startedAfter("spareMs")).toBe(3);
  expect(await startedAfter("usedMs")).toBe(3);
  admission.onTestFileResult();
  expect(await startedAfter("usedMs")).toBe(3);
  admission.onTestFileResult();
  expect(await startedAfter("usedMs")).toBe(4);
});

test("a file that ends is replaced at once while some processor time is spare", async () => {
  jest.useFakeTimers();
  const times = { spareMs: 0, usedMs: 0 };
  const admission = new Admission({}, { readTimes: () => ({ ...times }) });
  let started = 0;
  for (let file = 0; file < 6; file += 1) void admission.onTestFileStart().then(() => (started += 1));
  for (const spareMs of [3000, 500]) {
    times.spareMs += spareMs;
    times.usedMs += 3000 - spareMs;
    await jest.advanceTimersByTimeAsync(1500);
  }
  expect(started).toBe(3);
  admission.onTestFileResult();
  await jest.advanceTimersByTimeAsync(0);
  expect(started).toBe(4);
});
