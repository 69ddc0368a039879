import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { cachedBytes, testCache } from "@quorumfs/test-support/page-cache";
import { JournalFile, type JournalOptions, readSegments } from "../../src/adapters/journal-file.js";
import { frameAlign } from "../../src/journal/frame.js";

let directory: TemporaryDirectory;
beforeEach(async () => {
  directory = await temporaryDirectory("quorumfs-");
});
afterEach(() => directory.remove());

/** @returns all that was appended */
async function append(options: JournalOptions, sizes: readonly number[]): Promise<Buffer> {
  const journal = new JournalFile(directory.path, options);
  const frames = sizes.map((size) => randomBytes(size));
  for (const frame of frames) await journal.append(frame);
  journal.close();
  return Buffer.concat(frames);
}

describe.each([true, false])("direct I/O (blocking writes allowed: %s)", (mayBlock) => {
  const options = { directIo: true, mayBlock };

  test("small and large frames overwrite the segment's old contents", async () => {
    await append({}, [200 * frameAlign]);
    const written = await append(
      options,
      [1, 64, 65, 1, 100, 2].map((blocks) => blocks * frameAlign),
    );
    expect(readSegments(directory.path)[0]?.subarray(frameAlign).equals(written)).toBe(true);
  });

  test("a frame that the file system refuses goes through the page cache", async () => {
    const unaligned = 100;
    const written = await append(options, [frameAlign, unaligned, frameAlign]);
    expect(readSegments(directory.path)[0]?.subarray(frameAlign).equals(written)).toBe(true);
  });

  testCache("frames stay out of the page cache", async () => {
    await append(options, [frameAlign, 8 * frameAlign]);
    expect(cachedBytes(join(directory.path, "journal-0"))).toBe(0);
  });
});
