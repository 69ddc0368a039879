/** Direct access to the DataNode's store on a volume whose server is stopped. */
import { existsSync, readSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { assert, type BucketId, bucketId, type Disk, Semaphore } from "@quorumfs/core";
import { recordKey } from "@quorumfs/datanode";
import { readKey } from "@quorumfs/platform";
import { openLmdbDisk, readDataKeys } from "@quorumfs/storage";
import { contentOf, keyOf } from "./objects.js";
import { keyFileIn } from "./server.js";

const bucketsMax = 64;
const pageBytes = 4096;

const directoryIn = (volume: string): string => join(volume, "data/_quorumfs/datanode");
const isEncrypted = (volume: string): boolean => existsSync(keyFileIn(volume));
const tablesIn = (volume: string): string =>
  join(directoryIn(volume), "records", isEncrypted(volume) ? "encrypted" : "", "data.mdb");

/** @param use gets the bucket that has object 0 */
export async function withStore(
  volume: string,
  use: (disk: Disk, bucket: BucketId) => unknown,
  reads?: Parameters<typeof openLmdbDisk>[0]["reads"],
): Promise<void> {
  const keys = isEncrypted(volume) ? readDataKeys(directoryIn(volume), await readKey(keyFileIn(volume))) : undefined;
  assert(typeof keys !== "string", "the server has just used this key");
  const disk = openLmdbDisk({ directory: join(directoryIn(volume), "records"), keys, reads, isOnlyCopy: () => false });
  try {
    const buckets = Array.from({ length: bucketsMax }, (_, index) => bucketId(index + 1));
    const bucket = buckets.find((id) => disk.table("records").get(recordKey(id, keyOf(0)).bytes));
    assert(bucket !== undefined, "the server has stored object 0");
    await use(disk, bucket);
  } finally {
    await disk.close();
  }
}

/** Makes the next start count everything again, as after a run of 0.4.0. */
export function forgetDigests(volume: string): Promise<void> {
  const key = Buffer.from("summarized");
  return withStore(volume, (disk) => disk.commit([{ table: disk.table("node"), key, value: undefined }]));
}

/** An object from this one down whose content has a row of its own, so that the last page that its lookup reads is a leaf. */
export function objectInLeaf(from: number): number {
  return contentOf(from).length > pageBytes ? from : objectInLeaf(from - 1);
}

/** Zeroes the leaf of an {@link objectInLeaf}. If records survived in it, a rebuild would run to save them. */
export async function spoilLeaf(volume: string, object: number): Promise<void> {
  let [last, leaf] = [0, 0];
  const read = (descriptor: number, into: Buffer, position: number): number =>
    readSync(descriptor, into, 0, into.length, (last = position));
  const lookUp = (disk: Disk, bucket: BucketId): void => {
    last = 0;
    disk.table("records").get(recordKey(bucket, keyOf(object)).bytes);
    leaf = last;
  };
  const threads = new Semaphore({ unitsMax: 1 });
  await withStore(volume, lookUp, { readSync: read, read: async (...args) => read(...args), threads, nowMs: () => 0 });
  assert(leaf > 0, "the leaf was not in the store's cache");
  await using file = await open(tablesIn(volume), "r+");
  await file.write(Buffer.alloc(pageBytes), 0, pageBytes, leaf);
}

/** A mark that names no place leaves the next start nothing but a rebuild. */
export function markDamaged(volume: string): void {
  writeFileSync(`${tablesIn(volume)}.damaged`, "");
}
