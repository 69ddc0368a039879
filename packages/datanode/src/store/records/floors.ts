/**
 * The floors of this node's partitions. A floor is an upper bound on the ballot counters of the partition's erased
 * records (PROTOCOL.md, ERASE). There are few, so all are kept in memory. A floor is not visible until it is durable;
 * replies about files erased under it wait for it.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import type { Disk, Table, TableWrite } from "@quorumfs/core";

const keyBytes = 4;
const rowBytes = 12;

export class Floors {
  readonly #table: Table;
  readonly #durableFloors = new Map<number, number>();
  #revision = 0;
  /** The floors, including those that are not durable yet. */
  readonly #writtenFloors = new Map<number, number>();
  /** Partitions whose floor is unreadable. The replica abstains for their files. */
  readonly #damagedPartitions = new Set<number>();

  constructor(disk: Pick<Disk, "table">) {
    this.#table = disk.table("floors");
    for (const { key, value } of this.#table.range({ start: new Uint8Array(keyBytes) })) {
      const partition = Buffer.from(key).readUInt32BE(0);
      const floor = decodeCounter(Buffer.from(value), partition);
      if (floor !== undefined) this.#durableFloors.set(partition, floor);
      else
        for (const damaged of [partition, ...originalPartitionsOf(partition, Buffer.from(value))])
          this.#damagedPartitions.add(damaged);
    }
    for (const [partition, floor] of this.#durableFloors) this.#writtenFloors.set(partition, floor);
  }

  /** Grows whenever {@link all} changes. */
  get revision(): number {
    return this.#revision;
  }

  /** The floor of each partition, omitting those that are 0. */
  get all(): ReadonlyMap<number, number> {
    return this.#durableFloors;
  }

  /** Partitions whose floor is damaged. */
  get damaged(): ReadonlySet<number> {
    return this.#damagedPartitions;
  }

  /** The highest floor; undefined if any floor is damaged. */
  get highest(): number | undefined {
    return this.#damagedPartitions.size > 0 ? undefined : Math.max(0, ...this.#durableFloors.values());
  }

  /**
   * Replaces each damaged floor with `ceiling`. This takes effect at once, because a restart before the writes are
   * durable cannot arrive at a lower floor.
   *
   * @param ceiling an upper bound on all ballot counters that this node has ever promised. Every floor was once such a
   *   counter, so the lost floor was not higher.
   */
  repair(ceiling: number): readonly TableWrite[] {
    const writes: TableWrite[] = [];
    for (const partition of this.#damagedPartitions) {
      writes.push(this.raise(partition, ceiling));
      this.#durableFloors.set(partition, ceiling);
    }
    this.#revision += 1;
    this.#damagedPartitions.clear();
    return writes;
  }

  /** The durable floor of a partition. @returns undefined if it is damaged */
  of(partition: number): number | undefined {
    if (this.#damagedPartitions.size > 0 && this.#damagedPartitions.has(partition)) return undefined;
    return this.#durableFloors.get(partition) ?? 0;
  }

  /** The write that raises a partition's floor to at least `floor`, taking pending writes into account. */
  raise(partition: number, floor: number): TableWrite {
    const highest = Math.max(floor, this.#writtenFloors.get(partition) ?? 0);
    this.#writtenFloors.set(partition, highest);
    return { table: this.#table, key: partitionKey(partition), value: encodeCounter(highest, partition) };
  }

  /** The writes that delete the floors of partitions; call {@link onDropped} afterwards. */
  drop(partitions: Iterable<number>): readonly TableWrite[] {
    return [...partitions].map((partition) => ({ table: this.#table, key: partitionKey(partition), value: undefined }));
  }

  /** Call once the writes of {@link drop} are durable. */
  onDropped(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      this.#durableFloors.delete(partition);
      this.#writtenFloors.delete(partition);
      this.#damagedPartitions.delete(partition);
    }
    this.#revision += 1;
  }

  /** Call once the write of {@link raise} is durable. */
  onDurable(partition: number, floor: number): void {
    if (floor <= (this.#durableFloors.get(partition) ?? 0)) return;
    this.#durableFloors.set(partition, floor);
    this.#revision += 1;
  }
}

/** Whether a row is the intact floor of the partition that its key names. */
export function isFloorRow(key: Buffer, row: Buffer): boolean {
  return key.length === keyBytes && decodeCounter(row, key.readUInt32BE(0)) !== undefined;
}

/** Finds the partition that a row belongs to if a bit of its key has flipped. That partition has lost its floor too. */
function originalPartitionsOf(partition: number, row: Buffer): readonly number[] {
  const candidates = Array.from({ length: keyBytes * 8 }, (_, bit) => (partition ^ (1 << bit)) >>> 0);
  return candidates.filter((candidate) => decodeCounter(row, candidate) !== undefined);
}

export function partitionKey(partition: number): Buffer {
  const key = Buffer.allocUnsafe(keyBytes);
  key.writeUInt32BE(partition, 0);
  return key;
}

/** A floor's or the ceiling's row: the counter (f64), and a CRC-32 (u32) that is seeded with a floor's partition. */
export function encodeCounter(counter: number, partition = 0): Buffer {
  const row = Buffer.allocUnsafe(rowBytes);
  row.writeDoubleLE(counter, 0);
  row.writeUInt32LE(crc32(row.subarray(0, 8), partition), 8);
  return row;
}

export function decodeCounter(row: Buffer, partition = 0): number | undefined {
  if (row.length !== rowBytes || crc32(row.subarray(0, 8), partition) !== row.readUInt32LE(8)) return undefined;
  return row.readDoubleLE(0);
}
