import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "@jest/globals";

const library = new URL("../../dist/process/adapters/idle-memory.js", import.meta.url).href;

/** Leaves 64 MiB of garbage. By its clock, no time passes until the first check, and a day until the second. */
const program = `
  const { shrinkWhenIdle } = await import(${JSON.stringify(library)});
  const { setTimeout } = await import("node:timers/promises");
  let [nowMs, check] = [0];
  shrinkWhenIdle({ nowMs: () => nowMs, after: (_, action) => (check = action) });
  globalThis.garbage = Array.from({ length: 8192 }, () => new Array(1024).fill(0));
  gc();
  delete globalThis.garbage;
  for (nowMs of [0, 86_400_000]) {
    check();
    for (let turn = 0; turn < 10; turn += 1) await setTimeout(10);
    console.log(process.memoryUsage().heapTotal > 32 * 2 ** 20 ? "large" : "small");
  }
`;

test("a process returns its unused heap once it is idle, and not while it is busy", async () => {
  const args = ["--expose-gc", "--no-memory-reducer", "--input-type=module", "--eval", program];
  expect((await promisify(execFile)(process.execPath, args)).stdout).toBe("large\nsmall\n");
});
