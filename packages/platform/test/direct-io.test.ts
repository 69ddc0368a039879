import { randomBytes } from "node:crypto";
import { statfsSync } from "node:fs";
import { mkdtemp, open, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { readUncached } from "../src/index.js";

const mebibyte = 2 ** 20;
const content = randomBytes(4 * mebibyte + 17);
const directory = await mkdtemp(join(tmpdir(), "quorumfs-test-"));
afterAll(() => rm(directory, { recursive: true }));

const isOnExt4 = process.platform === "linux" && statfsSync(directory).type === 0xef53;

/** @param claimedSize what the file had when its size was taken */
async function read(size: number, claimedSize = size) {
  const path = join(directory, `${size}-${claimedSize}`);
  await writeFile(path, content.subarray(0, size));
  await using file = await open(path);
  let cachedBytes = 0;
  const bytes = await readUncached({
    fd: file.fd,
    stat: async () => ({ size: claimedSize }),
    read: (buffer, at, length, position) => ((cachedBytes += length), file.read(buffer, at, length, position)),
  });
  return { bytes, cachedBytes };
}

test.each([0, 1, 300_001, 2 * mebibyte, 4 * mebibyte - 1, content.length])(
  "a file of %i bytes is read whole, and bypasses the page cache if it is large",
  async (size) => {
    const { bytes, cachedBytes } = await read(size);
    expect(bytes.equals(content.subarray(0, size))).toBe(true);
    expect(cachedBytes).toBe(isOnExt4 && size > 1 ? 0 : size);
  },
);

test.each([
  [2 * mebibyte, 3 * mebibyte],
  [300_001, mebibyte],
  [mebibyte, 300_001],
])("a file that has %i bytes instead of %i yields none from other memory", async (size, claimedSize) => {
  const { bytes } = await read(size, claimedSize);
  expect(bytes.equals(content.subarray(0, Math.min(size, claimedSize)))).toBe(true);
});
