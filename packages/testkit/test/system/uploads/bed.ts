/** What the stories and the random histories about the end of uploads share. All use the default lease of a day. */
import assert from "node:assert/strict";
import type { Disaster } from "../recovery/disaster.js";

export const idOf = (number: number): string => number.toString(16).padStart(32, "0");

export function rowsIn({ cluster }: Disaster, table: string): number {
  return cluster.dataNodes.reduce((sum, { volume }) => sum + volume.rows(table).size, 0);
}

/** Waits until the disks have so many copies that are not retired, and nothing in quarantine. */
export async function untilCopies(disaster: Disaster, wanted: number, withinMs = 3000): Promise<void> {
  const copies = () => rowsIn(disaster, "chunks") - rowsIn(disaster, "chunk-retired");
  const endMs = disaster.world.nowMs + withinMs;
  do await disaster.world.sleep(1000);
  while (copies() !== wanted && disaster.world.nowMs < endMs);
  assert.equal(rowsIn(disaster, "chunk-quarantine"), 0, "space has not come back: chunks are in quarantine");
  assert(copies() <= wanted, `space has not come back: there are ${copies()} copies instead of ${wanted}`);
  assert(copies() >= wanted, `needed chunks were retired: there are ${copies()} copies instead of ${wanted}`);
}

export function sendParts(fs, name: string, uploadId: string, contents: readonly Uint8Array[]) {
  return Promise.all(contents.map((content, at) => fs.uploads.part(name, { uploadId, number: at + 1, content })));
}
