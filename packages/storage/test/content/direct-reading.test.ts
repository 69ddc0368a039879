import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { pageBytes } from "@quorumfs/platform";
import { cachedBytes, testCache } from "@quorumfs/test-support/page-cache";
import { testKeys } from "@quorumfs/test-support/test-keys";
import * as fc from "fast-check";
import { DirectReader } from "../../src/content/direct-reading.js";
import type { OpenFile } from "../../src/content/file-system.js";
import { openContentFiles } from "../../src/index.js";

const mebi = 2 ** 20;

describe("a file system that fails direct reads", () => {
  function opened(code: string) {
    const calls: string[] = [];
    const fileOf = (name: string, read: () => number): OpenFile => ({
      write: async () => 0,
      read: async () => (calls.push(`read ${name}`), read()),
      sync: async () => undefined,
      close: async () => void calls.push(`close ${name}`),
    });
    const file = new DirectReader({
      file: fileOf("direct", () => {
        throw Object.assign(new Error(code), { code });
      }),
      openCached: async () => fileOf("cached", () => 7),
    });
    return { file, calls };
  }

  test("after EINVAL, the file is read through the page cache", async () => {
    const { file, calls } = opened("EINVAL");
    expect([await file.read(new Uint8Array(7), 0), await file.read(new Uint8Array(7), 7)]).toEqual([7, 7]);
    await file.close();
    expect(calls).toEqual(["read direct", "read cached", "read cached", "close cached", "close direct"]);
  });

  test("EIO is reported, and not hidden by the page cache", async () => {
    await expect(opened("EIO").file.read(new Uint8Array(7), 0)).rejects.toMatchObject({ code: "EIO" });
  });
});

describe.each([
  ["plain", undefined],
  ["encrypted", testKeys()],
])("%s files on a real disk", (_kind, keys) => {
  const content = randomBytes(3 * mebi + 300);
  const uncached = { bypassCache: true };
  let directory: TemporaryDirectory;
  let files: ReturnType<typeof openContentFiles>;
  let place: string;

  beforeEach(async () => {
    directory = await temporaryDirectory("quorumfs-");
    files = openContentFiles({ directory: directory.path, keys });
    const draft = files.create("ab");
    await draft.write(content);
    place = await draft.publish();
  });

  afterEach(async () => {
    await files.close();
    await directory.remove();
  });

  test("reads any range into any buffer without writing outside it", async () => {
    const nearBlock = fc
      .tuple(fc.nat(content.length >> 12), fc.constantFrom(0, 0, 0, 1, 299, 300, 301, pageBytes - 1))
      .map(([blocks, bytes]) => blocks * pageBytes + bytes);
    const lead = fc.constantFrom(0, 1, pageBytes);
    await fc.assert(
      fc.property(nearBlock, nearBlock, lead, fc.boolean(), async (offset, length, lead, isAligned) => {
        const bytes = lead + length + pageBytes;
        const memory = (isAligned ? files.allocate?.(bytes) : undefined) ?? new Uint8Array(bytes);
        const wanted = content.subarray(offset, offset + length);
        expect(await files.read(place, offset, memory.subarray(lead, lead + length), uncached)).toBe(wanted.length);
        expect(Buffer.compare(memory.subarray(lead, lead + wanted.length), wanted)).toBe(0);
        expect([...memory.subarray(0, lead), ...memory.subarray(lead + length)].some(Boolean)).toBe(false);
      }),
    );
  });

  test("a file that was removed cannot be read", async () => {
    await files.read(place, 0, new Uint8Array(10), uncached);
    await files.remove([place]);
    expect(await files.read(place, 0, new Uint8Array(10), uncached)).toBeUndefined();
  });

  testCache("only a read that asks for it bypasses the page cache", async () => {
    const target = new Uint8Array(content.length);
    await files.read(place, 0, target, uncached);
    expect(cachedBytes(join(directory.path, place))).toBeLessThan(mebi);
    await files.read(place, 0, target);
    expect(cachedBytes(join(directory.path, place))).toBeGreaterThan(2 * mebi);
  });
});
