import { mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { chunkBytesMax, silentLog } from "@quorumfs/core";
import { DiskChunkCache } from "../../src/adapters/disk-chunk-cache.js";

test("the cache stays within its size limit, keeps recently used chunks, and ignores other files", async () => {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-cache-"));
  try {
    await writeFile(join(directory, "notes"), "");
    const bytesMax = 16 * chunkBytesMax;
    const cache = await DiskChunkCache.open({ directory, bytesMax }, silentLog);
    const keyOf = (index) => String(index).padStart(64, "0");
    const cachedBytes = async (index) => (await cache.read(keyOf(index), { offset: 0, end: 65_536 })).length;
    const chunk = Buffer.alloc(chunkBytesMax, 1);
    for (let index = 0; index < 18; index += 1) {
      cache.write(keyOf(index), 0, chunk);
      await cache.close();
      expect(await cachedBytes(0)).toBe(65_536);
    }
    const names = await readdir(directory);
    const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThanOrEqual(bytesMax);
    expect(names).toContain("notes");
    expect(await cachedBytes(17)).toBe(65_536);
  } finally {
    await rm(directory, { recursive: true });
  }
});
