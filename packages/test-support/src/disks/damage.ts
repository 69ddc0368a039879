/** Ways to damage a DataNode's files. */
import { open, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { openLmdbDisk } from "@quorumfs/storage";

/** Flips the lowest bit of one byte, in place. */
export function flipByte(path: string, at: number): Promise<void> {
  return flipBit(path, at * 8);
}

/** Flips one bit, in place. */
export async function flipBit(path: string, bit: number): Promise<void> {
  const at = Math.floor(bit / 8);
  const file = await open(path, "r+");
  try {
    const byte = Buffer.alloc(1);
    await file.read(byte, 0, 1, at);
    byte[0] = (byte[0] ?? 0) ^ (1 << (bit % 8));
    await file.write(byte, 0, 1, at);
  } finally {
    await file.close();
  }
}

/** The chunk files of a node, including those that are being written, largest first. */
export async function chunkFiles(nodeDirectory: string): Promise<string[]> {
  const chunks = join(nodeDirectory, "chunks");
  const subdirectories = (await readdir(chunks)).filter((name) => /^\d+$/.test(name));
  const found: { path: string; size: number }[] = [];
  for (const subdirectory of subdirectories) {
    for (const name of await readdir(join(chunks, subdirectory))) {
      const path = join(chunks, subdirectory, name);
      found.push({ path, size: (await stat(path)).size });
    }
  }
  return found.sort((a, b) => b.size - a.size || (a.path < b.path ? -1 : 1)).map(({ path }) => path);
}

/** Flips a bit in each value of one table, and returns the number of rows. The store must be closed. */
export async function damageTable(nodeDirectory: string, name: string): Promise<number> {
  const disk = openLmdbDisk({ directory: join(nodeDirectory, "records") });
  try {
    const table = disk.table(name);
    const rows: { key: Uint8Array; value: Uint8Array }[] = [];
    for (const { key, value } of table.range({ start: new Uint8Array([0]) })) {
      if (value.length > 0) rows.push({ key: Uint8Array.from(key), value: Uint8Array.from(value) });
    }
    for (const { value } of rows) value[value.length >> 1] = (value[value.length >> 1] ?? 0) ^ 4;
    await disk.commit(rows.map(({ key, value }) => ({ table, key, value })));
    return rows.length;
  } finally {
    await disk.close();
  }
}
