/**
 * Lets a reader of the feed find out whether this store has gone back since it last read from it.
 *
 * Positions cannot show that: a restored log catches up with them, and trimming removes the evidence. So each process
 * draws a random number, its run, and stores how many stamps it has given out. A copy of the store from before a stamp
 * lacks that run or has a lower count for it, and later processes never change that row. The rows are kept for good,
 * since cursors do not age: about 30 bytes for each start during which a feed was read.
 */
import { Buffer } from "node:buffer";
import type { Disk, Random } from "@quorumfs/core";
import type { LogStamp } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { asBuffer } from "../records/as-buffer.js";
import type { FeedId } from "./change-row.js";

const numberBytes = 6;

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
  stamp({ bucket, epoch }: FeedId, head: number): Promise<LogStamp> {
    const latest = this.#latest.get(bucket);
    if (latest?.epoch === epoch && latest.head >= head) return latest.stamp;
    const stamp = this.#next();
    this.#latest.set(bucket, { epoch, head, stamp });
    return stamp;
  }

  /** Whether this store continues the one that gave out the stamp. @throws QuorumError `corrupt` */
  has({ run, count }: LogStamp): boolean {
    const row = this.#table.get(keyOf(run));
    return row !== undefined && count <= asBuffer(row).readUIntLE(0, numberBytes);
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

function keyOf(run: number): Buffer {
  return Buffer.from(`feed-run-${run.toString(16)}`);
}
