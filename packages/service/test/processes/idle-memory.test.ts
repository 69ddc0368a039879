import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "@jest/globals";

const library = new URL("../../dist/process/adapters/idle-memory.js", import.meta.url).href;

/** Leaves 64 MiB of garbage, and prints the heap's size after each check. @param checks the time and the cores of each */
const programOf = (checks) => `
  const { shrinkWhenIdle } = await import(${JSON.stringify(library)});
  const { setTimeout } = await import("node:timers/promises");
  let [nowMs, cores, check] = [0];
  shrinkWhenIdle({ nowMs: () => nowMs, after: (_, action) => (check = action) }, () => cores);
  globalThis.garbage = Array.from({ length: 8192 }, () => new Array(1024).fill(0));
  gc();
  delete globalThis.garbage;
  for ([nowMs, cores] of ${JSON.stringify(checks)}) {
    check();
    for (let turn = 0; turn < 10; turn += 1) await setTimeout(10);
    console.log(process.memoryUsage().heapTotal > 32 * 2 ** 20 ? "large" : "small");
  }
`;

async function heapAfter(...checks) {
  const args = ["--expose-gc", "--no-memory-reducer", "--input-type=module", "--eval", programOf(checks)];
  return (await promisify(execFile)(process.execPath, args)).stdout.trim().split("\n");
}

const dayMs = 86_400_000;
/** No time has passed, so any use of the processor is load. */
const underLoad = [0, 2];

test("a process returns its unused heap once it is idle, and not while it is busy or throttled", async () => {
  expect(await heapAfter(underLoad, [dayMs, 1e-9], [2 * dayMs, 2])).toEqual(["large", "large", "small"]);
});

test("after load it waits for a minute, and without load it does not", async () => {
  expect(await heapAfter(underLoad, [45_000, 2], [90_000, 2])).toEqual(["large", "large", "small"]);
  expect(await heapAfter([45_000, 2])).toEqual(["small"]);
});
