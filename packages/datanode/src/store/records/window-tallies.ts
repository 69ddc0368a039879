import { Buffer } from "node:buffer";
import { type Ballot, type FileHash, recordHashHigh, recordHashLow } from "@quorumfs/core";

const tallyBytes = 28;

/** Per-partition summary of a window: a digest for comparing replicas, and the number of matching files. */
export class WindowTallies {
  readonly #digestLow: Uint32Array;
  readonly #digestHigh: Uint32Array;
  readonly #files: Uint32Array;
  readonly #bytes: Float64Array;
  readonly #damagedRecords: Uint32Array;
  readonly #isTouched: Uint8Array;
  #touchedPartitions = 0;

  constructor(partitions: number) {
    this.#digestLow = new Uint32Array(partitions);
    this.#digestHigh = new Uint32Array(partitions);
    this.#files = new Uint32Array(partitions);
    this.#bytes = new Float64Array(partitions);
    this.#damagedRecords = new Uint32Array(partitions);
    this.#isTouched = new Uint8Array(partitions);
  }

  /** Adds an existing file and its version to the digest. */
  add(partition: number, file: FileHash, version: Ballot): void {
    this.#digestLow[partition] = (this.#digestLow[partition] ?? 0) ^ recordHashLow(file, version);
    this.#digestHigh[partition] = (this.#digestHigh[partition] ?? 0) ^ recordHashHigh(file, version);
    this.#touch(partition);
  }

  /** Counts an unreadable record, so that the file is checked on all replicas. */
  addDamaged(partition: number): void {
    this.#damagedRecords[partition] = (this.#damagedRecords[partition] ?? 0) + 1;
    this.#touch(partition);
  }

  /** Counts an added file that matches the query. */
  count(partition: number, bytes: number): void {
    this.#files[partition] = (this.#files[partition] ?? 0) + 1;
    this.#bytes[partition] = (this.#bytes[partition] ?? 0) + bytes;
  }

  /** The tallies in the format of `ScanWindowResponse.tallies`. */
  encoded(): Buffer {
    const encoded = Buffer.alloc(this.#touchedPartitions * tallyBytes);
    let offset = 0;
    for (let partition = 0; partition < this.#isTouched.length; partition += 1) {
      if (this.#isTouched[partition] === 0) continue;
      encoded.writeUInt32LE(partition, offset);
      encoded.writeUInt32LE(this.#files[partition] ?? 0, offset + 4);
      encoded.writeUInt32LE(this.#damagedRecords[partition] ?? 0, offset + 8);
      encoded.writeUInt32LE(this.#digestLow[partition] ?? 0, offset + 12);
      encoded.writeUInt32LE(this.#digestHigh[partition] ?? 0, offset + 16);
      encoded.writeDoubleLE(this.#bytes[partition] ?? 0, offset + 20);
      offset += tallyBytes;
    }
    return encoded;
  }

  #touch(partition: number): void {
    if (this.#isTouched[partition] === 1) return;
    this.#isTouched[partition] = 1;
    this.#touchedPartitions += 1;
  }
}
