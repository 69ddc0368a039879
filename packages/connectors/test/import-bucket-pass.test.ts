import { setImmediate } from "node:timers/promises";
import { expect, test } from "@jest/globals";
import { inlineBytesMax } from "@quorumfs/core";
import { forEachKey } from "../src/import/bucket-pass.js";

function passOver(size: number, stopping = new AbortController().signal) {
  async function* listing(count: number) {
    for (let at = 0; at < count; at += 1) yield { key: String(100 + at), size, isLatest: true };
  }
  const [source, target] = [{ versions: () => listing(30) }, { versions: () => listing(0) }];
  return { source, target, parallel: 2, smallFilesAsOne: 4, stopping };
}

test.each([
  [inlineBytesMax, 8],
  [inlineBytesMax + 1, 2],
])("keys of %i bytes are worked on %i at once", async (size, expected) => {
  let [running, peak, done] = [0, 0, 0];
  await forEachKey(passOver(size), async () => {
    peak = Math.max(peak, (running += 1));
    await setImmediate();
    running -= 1;
    done += 1;
  });
  expect({ peak, done }).toEqual({ peak: expected, done: 30 });
});

test("a key that waits for its turn is not begun after a stop", async () => {
  const stop = new AbortController();
  let begun = 0;
  const pass = forEachKey(passOver(inlineBytesMax + 1, stop.signal), async () => {
    begun += 1;
    await setImmediate();
    stop.abort();
  });
  await expect(pass).rejects.toMatchObject({ name: "AbortError" });
  expect(begun).toBe(2);
});
