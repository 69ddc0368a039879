import { Buffer } from "node:buffer";
import type { FileColumns } from "@quorumfs/proto";
import type { StoredRecord } from "./record.js";

const numberBytes = 8;
const etagBytes = 32;
const partitionBytes = 4;
const lineFeed = 0x0a;
/** Replaces a line feed within a path; no path contains a NUL. See `splitPaths`. */
const escapedLineFeed = 0;

/** Size of a row, excluding its path. */
const rowBytes = 3 * numberBytes + etagBytes + partitionBytes + 1;
const initialRows = 256;
const initialPathBytes = 16 * 1024;

/** Collects the rows of a window, column by column, in memory that doubles when it is full. */
export class WindowRows {
  #count = 0;
  #pathsEnd = 0;
  #paths: Buffer = Buffer.allocUnsafe(initialPathBytes);
  #versions: Buffer = Buffer.allocUnsafe(initialRows * numberBytes);
  #sizes: Buffer = Buffer.allocUnsafe(initialRows * numberBytes);
  #modifiedTimes: Buffer = Buffer.allocUnsafe(initialRows * numberBytes);
  #etags: Buffer = Buffer.allocUnsafe(initialRows * etagBytes);
  #partitions: Buffer = Buffer.allocUnsafe(initialRows * partitionBytes);

  /** Approximate size of the rows in a message. */
  get bytes(): number {
    return this.#pathsEnd + this.#count * rowBytes;
  }

  /** @param row the path is the UTF-8 in `key` from `pathStart` on */
  add(row: {
    readonly key: Buffer;
    readonly pathStart: number;
    readonly record: StoredRecord;
    readonly partition: number;
  }): void {
    const { key, pathStart, record, partition } = row;
    const index = this.#count;
    if (index * numberBytes === this.#versions.length) this.#growRows();
    this.#addPath(key, pathStart);
    this.#versions.writeDoubleLE(record.versionCounter, index * numberBytes);
    this.#sizes.writeDoubleLE(record.size, index * numberBytes);
    this.#modifiedTimes.writeDoubleLE(record.modifiedAtMs, index * numberBytes);
    record.copyEtag(this.#etags, index * etagBytes);
    this.#partitions.writeUInt32LE(partition, index * partitionBytes);
    this.#count += 1;
  }

  columns(): FileColumns {
    const count = this.#count;
    return {
      count,
      paths: this.#paths.subarray(0, this.#pathsEnd),
      versions: this.#versions.subarray(0, count * numberBytes),
      sizes: this.#sizes.subarray(0, count * numberBytes),
      modifiedAtMs: this.#modifiedTimes.subarray(0, count * numberBytes),
      etags: this.#etags.subarray(0, count * etagBytes),
      partitions: this.#partitions.subarray(0, count * partitionBytes),
    };
  }

  #addPath(key: Buffer, start: number): void {
    const end = this.#pathsEnd + key.length - start + 1;
    if (end > this.#paths.length) this.#paths = doubled(this.#paths);
    if (this.#count > 0) {
      this.#paths[this.#pathsEnd] = lineFeed;
      this.#pathsEnd += 1;
    }
    const from = this.#pathsEnd;
    this.#pathsEnd += key.copy(this.#paths, from, start);
    for (let at = key.indexOf(lineFeed, start); at >= 0; at = key.indexOf(lineFeed, at + 1)) {
      this.#paths[from + at - start] = escapedLineFeed;
    }
  }

  #growRows(): void {
    this.#versions = doubled(this.#versions);
    this.#sizes = doubled(this.#sizes);
    this.#modifiedTimes = doubled(this.#modifiedTimes);
    this.#etags = doubled(this.#etags);
    this.#partitions = doubled(this.#partitions);
  }
}

function doubled(buffer: Buffer): Buffer {
  const larger = Buffer.allocUnsafe(buffer.length * 2);
  buffer.copy(larger);
  return larger;
}
