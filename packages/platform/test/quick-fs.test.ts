import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { CallPlacement, quickFs } from "../src/adapters/quick-fs.js";

/** @returns a function that makes 10,000 calls of a given duration, and tells how many ran on this thread */
function disk() {
  let nowMs = 0;
  const placement = new CallPlacement(() => nowMs);
  return async (callMs: number) => {
    let here = 0;
    const runHere = () => {
      nowMs += callMs;
      here += 1;
    };
    for (let call = 0; call < 10_000; call += 1) await placement.run(runHere, async () => undefined);
    return here;
  };
}

test("quick calls stay on this thread but let the event loop turn, slow ones go to the pool, and back", async () => {
  const calls = disk();
  const quick = await calls(0.02);
  expect(quick).toBeGreaterThan(9900);
  expect(quick).toBeLessThan(10_000);
  expect(await calls(5)).toBeLessThan(500);
  expect(await calls(0.02)).toBeGreaterThan(9500);
});

test("a file is closed only after its running calls, and takes no more", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-test-"));
  try {
    const path = join(directory, "file");
    const file = await quickFs.open(path, "wx");
    const ended = [];
    const writing = file.write(Buffer.alloc(2 ** 20), 0).then(() => ended.push("write"));
    await Promise.all([file.close().then(() => ended.push("close")), file.close(), writing]);
    expect(ended).toEqual(["write", "close"]);
    await expect(file.write(Buffer.alloc(1), 0)).rejects.toThrow("must be open");
    expect(readFileSync(path)).toHaveLength(2 ** 20);
  } finally {
    await rm(directory, { recursive: true });
  }
});
