/**
 * Lets a reader of the feed find out whether this store has gone back since it last read from it.
 *
 * Positions cannot show that: a restored log catches up with them, and trimming removes the evidence. So each process
 * draws a random number, its run, and stores how many stamps it has given out. A copy of the store from before a stamp
 * lacks that run or has a lower count for it, and later processes never change that row. The rows are kept for good,
 * since cursors do not age: about 30 bytes for each start during which a feed was read.
 *
 * A single bucket goes back when its lost files are given up. It then gets a random salt, which is added to the run in
 * its stamps, so that the earlier ones are no longer recognized.
 */
import { Buffer } from "node:buffer";
import type { Disk, Random } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import type { LogStamp } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import type { FeedId } from "./change-row.js";

const numberBytes = 6;
const numberLimit = 2 ** (8 * numberBytes);

export class LogStamps {
  readonly #disk: Disk;
  readonly #table: SealedTable;
  readonly #random: Random;
  /** The last stamp of each bucket, so that reading an idle log writes nothing. */
  readonly #latest = new Map<number, { epoch: number; head: number; stamp: Promise<LogStamp> }>();
  #run: number | undefined;
  #count = 0;

  constructor({ disk, random }: { readonly disk: Disk; readonly random: Random }) {
    this.#disk = disk;
    this.#table = new SealedTable(disk.table("node"));
    this.#random = random;
  }

  /** A stamp that no copy of this store from before `head` has. Call it only when `head` is durable. */
  async stamp(feed: FeedId, head: number): Promise<LogStamp> {
    const { run, count } = await this.#unsalted(feed, head);
    return { run: (run + this.#saltOf(feed.bucket)) % numberLimit, count };
  }

  #unsalted({ bucket, epoch }: FeedId, head: number): Promise<LogStamp> {
    const latest = this.#latest.get(bucket);
    if (latest?.epoch === epoch && latest.head >= head) return latest.stamp;
    const stamp = this.#next();
    this.#latest.set(bucket, { epoch, head, stamp });
    return stamp;
  }

  /** Whether this store continues the one that gave out the stamp. @throws QuorumError `corrupt` */
  has({ bucket }: FeedId, { run, count }: LogStamp): boolean {
    const row = this.#table.get(keyOf((run + numberLimit - this.#saltOf(bucket)) % numberLimit));
    return row !== undefined && count <= asBuffer(row).readUIntLE(0, numberBytes);
  }

  #saltOf(bucket: number): number {
    const row = this.#table.get(saltKeyOf(bucket));
    return row ? asBuffer(row).readUIntLE(0, numberBytes) : 0;
  }

  async #next(): Promise<LogStamp> {
    this.#run ??= asBuffer(this.#random.bytes(numberBytes)).readUIntLE(0, numberBytes);
    const stamp = { run: this.#run, count: (this.#count += 1) };
    const row = Buffer.alloc(numberBytes);
    row.writeUIntLE(stamp.count, 0, numberBytes);
    await this.#disk.commit([this.#table.write(keyOf(stamp.run), row)]);
    return stamp;
  }
}

/** Makes the present cursors of these buckets expire as gone back. */
export async function revokeStamps(
  { disk, random }: { readonly disk: Disk; readonly random: Random },
  buckets: readonly number[],
): Promise<void> {
  const table = new SealedTable(disk.table("node"));
  if (buckets.length > 0)
    await disk.commit(buckets.map((bucket) => table.write(saltKeyOf(bucket), random.bytes(numberBytes))));
}

function saltKeyOf(bucket: number): Buffer {
  return Buffer.from(`feed-salt-${bucket}`);
}

function keyOf(run: number): Buffer {
  return Buffer.from(`feed-run-${run.toString(16)}`);
}
