/** Bad sectors, in a store's content or in a backup. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { flipByte } from "@quorumfs/test-support/disks";

export function filesIn(directory: string | undefined): Set<string> {
  if (!directory || !existsSync(directory)) return new Set();
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  return new Set(entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name)));
}

/** Changes a byte in each. A DataNode may delete one meanwhile. @returns whether there was any */
export async function damage(files: Iterable<string>): Promise<boolean> {
  let isDone = false;
  for (const file of files) {
    const size = statSync(file, { throwIfNoEntry: false })?.size;
    if (size)
      await flipByte(file, size >> 1).then(
        () => (isDone = true),
        () => undefined,
      );
  }
  return isDone;
}

/** The files in which the store has put content during `work`. None are known of MinIO. */
export async function chunksAdded({ chunksDirectory }, work: () => Promise<void>): Promise<string[]> {
  const before = filesIn(chunksDirectory);
  await work();
  return [...filesIn(chunksDirectory).difference(before)];
}
