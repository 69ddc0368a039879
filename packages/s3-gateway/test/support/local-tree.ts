/** Directory trees that clients upload and download. */
import { mkdir, readdir, readFile, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { mebibyte, sample, sha256 } from "@quorumfs/test-support";

/** A distinctive time: long ago, and not a whole number of seconds. */
export const modifiedAt = new Date("2020-01-02T03:04:05.678Z");

/** Cases that clients handle differently: empty, small and multipart files, and names that need encoding. */
const contents: Readonly<Record<string, Uint8Array>> = {
  empty: Buffer.alloc(0),
  "notes.txt": Buffer.from("Bring milk.\n"),
  "deep/er/große Datei & +1%.bin": sample(300_000, 1),
  "deep/large.bin": sample(8 * mebibyte + 1, 2),
};

export async function writeTree(directory: string): Promise<void> {
  for (const [name, content] of Object.entries(contents)) {
    const path = join(directory, name);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, content);
    await utimes(path, modifiedAt, modifiedAt);
  }
}

/** SHA-256 of each file, by its path below the directory. */
export async function readTree(directory: string): Promise<Readonly<Record<string, string>>> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  const hashes = files.sort().map(async (path) => [path.slice(directory.length + 1), sha256(await readFile(path))]);
  return Object.fromEntries(await Promise.all(hashes)) as Record<string, string>;
}
