/** Simulates bit rot on disk. */
import { existsSync } from "node:fs";
import { open, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { RandomChoices } from "../faults/random-choices.js";

/** Corrupts files in the data directory of one DataNode. */
export interface Disks {
  /** Flips bits in chunk files. The node may be running. @returns how many were flipped */
  flipInChunks(directory: string, bits: number, random: RandomChoices): Promise<number>;
  /** Flips one bit in LMDB's data file and one in the journal. The node must be stopped. */
  flipInStore(directory: string, random: RandomChoices): Promise<number>;
}

const nonChunkNames = /^(LOCK|quarantine|drafts?)$/;

export const disks: Disks = {
  flipInChunks: async (directory, bits, random) => {
    const files = await filesBelow(join(directory, "chunks"));
    let flipCount = 0;
    for (const file of random.shuffled(files).slice(0, bits)) flipCount += await flipRandomBit(file, random);
    return flipCount;
  },
  flipInStore: async (directory, random) => {
    // An encrypted store keeps its pages in a subdirectory, and only a notice at the usual path.
    const encryptedDirectory = join(directory, "records", "encrypted");
    let flipCount = await flipRandomBit(
      join(existsSync(encryptedDirectory) ? encryptedDirectory : join(directory, "records"), "data.mdb"),
      random,
    );
    const journal = random.pick(["journal-0", "journal-1"]);
    if (journal !== undefined) flipCount += await flipRandomBit(join(directory, "records", journal), random);
    return flipCount;
  },
};

async function filesBelow(directory: string): Promise<readonly string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => []);
  return entries
    .filter((entry) => entry.isFile() && !nonChunkNames.test(entry.name) && !entry.parentPath.includes("quarantine"))
    .map((entry) => join(entry.parentPath, entry.name));
}

/** Flips a random bit of a file. Returns the number of flips: 0 if the file is empty or gone. */
async function flipRandomBit(path: string, random: RandomChoices): Promise<number> {
  try {
    const { size } = await stat(path);
    if (size === 0) return 0;
    const file = await open(path, "r+");
    try {
      const offset = random.below(size);
      const byte = Buffer.alloc(1);
      await file.read(byte, 0, 1, offset);
      byte.writeUInt8(byte.readUInt8(0) ^ (1 << random.below(8)));
      await file.write(byte, 0, 1, offset);
      return 1;
    } finally {
      await file.close();
    }
  } catch {
    return 0;
  }
}
