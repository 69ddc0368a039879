import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "@jest/globals";
import { type Disk, QuorumError, type TableWrite } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { openLmdbDisk } from "../../src/adapters/lmdb-disk.js";

export const tables = ["chunks", "contents", "records"];

/** Short and long values; every table has the same keys. */
export function write(disk: Disk, index: number, generation = 0): TableWrite[] {
  const key = Buffer.from(`secret-path/${String(index).padStart(6, "0")}`);
  const value = Buffer.from(`secret-content ${index} ${generation} `.repeat(index % 20 === 0 ? 300 : 3));
  return tables.map((name) => ({ table: disk.table(name), key, value }));
}

/** All rows, as text. */
export function rowsOf(disk: Disk): readonly string[] {
  return tables.flatMap((name) =>
    [...disk.table(name).range({ start: Buffer.of(0) })].map(
      ({ key, value }) => `${name} ${Buffer.from(key).toString()} ${Buffer.from(value).toString()}`,
    ),
  );
}

/**
 * Flips bits all over an encrypted store, one at a time. Each flip must be corrected, be reported, or damage only one
 * value.
 */
export async function expectNoKeyLost(flips: number): Promise<void> {
  const directory = await temporaryDirectory("quorumfs-");
  const disk = openLmdbDisk({ directory: directory.path, keys: testKeys() });
  for (let index = 0; index < 300; index += 1) void disk.commit(write(disk, index));
  await disk.commit([]);
  const rows = rowsOf(disk);
  await disk.close();
  const path = join(directory.path, "encrypted", "data.mdb");
  const content = await readFile(path);
  const outcomes = { whole: 0, damaged: 0, refused: 0 };
  for (let bit = 4711; bit < content.length * 8; bit += Math.floor((content.length * 8) / flips)) {
    const damaged = Buffer.from(content);
    damaged[bit >>> 3] = (damaged[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
    await writeFile(path, damaged);
    try {
      const reopened = openLmdbDisk({ directory: directory.path, keys: testKeys() });
      try {
        const found = rowsOf(reopened);
        const keysOf = (all: readonly string[]): string[] => all.map((row) => row.split(" ", 2).join(" "));
        expect(keysOf(found)).toEqual(keysOf(rows));
        // Callers protect their values with checksums, so one wrong value is acceptable.
        const wrong = found.filter((row, index) => row !== rows[index]).length;
        expect(wrong).toBeLessThanOrEqual(1);
        outcomes[wrong === 0 ? "whole" : "damaged"] += 1;
      } finally {
        await reopened.close();
      }
    } catch (error) {
      if (!(error instanceof QuorumError)) throw error;
      expect(error.code).toBe("corrupt");
      outcomes.refused += 1;
    }
  }
  expect(outcomes.whole).toBeGreaterThanOrEqual(Math.floor(flips * 0.9));
  await directory.remove();
}
