import { createHash, randomBytes } from "node:crypto";
import { expect, test } from "@jest/globals";
import { bytesOf, digestOf, downloading, fileSource, hashed, iteratedSource, lendOnce } from "../src/index.js";

const mebibyte = 2 ** 20;
const content = randomBytes(3 * mebibyte + 17);

/** Gives at most `bytesMax` for each read, as a pipe does. */
function handleOf(bytes, bytesMax = Infinity) {
  let position = 0;
  return {
    async read(target, start, length, offset) {
      const from = offset ?? position;
      const bytesRead = bytes.copy(target, start, from, Math.min(bytes.length, from + Math.min(length, bytesMax)));
      position += bytesRead;
      return { bytesRead };
    },
  };
}

test("a file is read to its end in short reads, or in a range", async () => {
  expect((await bytesOf(fileSource(handleOf(content, 70_001)))).equals(content)).toBe(true);
  const range = await bytesOf(fileSource(handleOf(content), { offset: 5, length: mebibyte + 1 }));
  expect(range.equals(content.subarray(5, mebibyte + 6))).toBe(true);
});

test("a file's buffer is reused, unless its sink has failed and may still have it", async () => {
  const buffers = new Set();
  const read = (sink) => fileSource(handleOf(content)).writeTo(sink);
  for (let turn = 0; turn < 3; turn += 1) await read(({ buffer }) => void buffers.add(buffer));
  expect(buffers.size).toBe(1);
  await expect(read(() => Promise.reject(new Error("gone")))).rejects.toThrow("gone");
  await read(({ buffer }) => expect(buffers.has(buffer)).toBe(false));
});

test("content that is larger than all before it has the right digest, although its thread has yet to start", async () => {
  const fragments = Array.from({ length: 12 }, () => content);
  const expected = createHash("sha256").update(Buffer.concat(fragments)).digest("hex");
  await expect(digestOf(iteratedSource(fragments), { size: 12 * content.length })).resolves.toBe(expected);
});

test("content that is in memory is hashed in slices, so that no thread gets a copy of it all", async () => {
  const lengths = [];
  const source = hashed(iteratedSource([content]), { update: ({ length }) => void lengths.push(length) });
  expect((await bytesOf(source)).equals(content)).toBe(true);
  expect(lengths).toEqual([mebibyte, mebibyte, mebibyte, 17]);
});

test("a buffer is freed only after its sink, and a part of a larger one never", async () => {
  const [own, shared] = [new Uint8Array(content), new Uint8Array(content)];
  const seen = [];
  await lendOnce([own, shared.subarray(1)], async (fragment) => {
    await new Promise(setImmediate);
    seen.push(fragment.length);
  });
  expect(seen).toEqual([content.length, content.length - 1]);
  expect([own.length, shared.length]).toEqual(["transfer" in own.buffer ? 0 : content.length, content.length]);
});

test("lending to a sink that never waits needs no promise", () => {
  const seen = [];
  expect(
    lendOnce(
      [content, content.subarray(1)].map((fragment) => new Uint8Array(fragment)),
      (fragment) => void seen.push(fragment.length),
    ),
  ).toBeUndefined();
  expect(seen).toEqual([content.length, content.length - 1]);
});

test("a download that nobody reads is cancelled", async () => {
  let isCancelled = false;
  const download = { body: { cancel: async () => void (isCancelled = true) } };
  await expect(downloading(download, () => Promise.reject(new Error("no room")))).rejects.toThrow("no room");
  expect(isCancelled).toBe(true);
});
