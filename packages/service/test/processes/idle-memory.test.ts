import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "@jest/globals";

const library = new URL("../../dist/process/adapters/idle-memory.js", import.meta.url).href;

/** Leaves 64 MiB of garbage. By its clock, no time passes until the first check, and a day until each of the others. */
const program = `
  const { shrinkWhenIdle } = await import(${JSON.stringify(library)});
  const { setTimeout } = await import("node:timers/promises");
  let [nowMs, cores, check] = [0];
  shrinkWhenIdle({ nowMs: () => nowMs, after: (_, action) => (check = action) }, () => cores);
  globalThis.garbage = Array.from({ length: 8192 }, () => new Array(1024).fill(0));
  gc();
  delete globalThis.garbage;
  for ([nowMs, cores] of [[0, 2], [86_400_000, 1e-9], [2 * 86_400_000, 2]]) {
    check();
    for (let turn = 0; turn < 10; turn += 1) await setTimeout(10);
    console.log(process.memoryUsage().heapTotal > 32 * 2 ** 20 ? "large" : "small");
  }
`;

test("a process returns its unused heap once it is idle, and not while it is busy or throttled", async () => {
  const args = ["--expose-gc", "--no-memory-reducer", "--input-type=module", "--eval", program];
  expect((await promisify(execFile)(process.execPath, args)).stdout).toBe("large\nlarge\nsmall\n");
});
