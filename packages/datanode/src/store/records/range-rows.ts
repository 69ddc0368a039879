/**
 * The records of a page, packed into one buffer. A page spends most of its life waiting for the disk or for other
 * nodes, and a thousand long-lived objects would cost more in garbage collection than it took to read them.
 *
 * A row is the record's _vote_, followed by a byte of flags and the record's header. Votes are also what replicas send
 * to a node that has the values itself (`RangeReadResponse.shared_votes`):
 *
 *     u16 bytes of the path (little-endian), the path in UTF-8, the accepted ballot as in a record
 */
import { Buffer } from "node:buffer";
import {
  type Ballot,
  type BucketId,
  comparePaths,
  invalidArgument,
  partitionOfUtf8,
  type PartitionId,
  type RangeEntry,
} from "@quorumfs/core";
import { ballotBytes } from "./ballot-codec.js";
import { ListedValue } from "./listed-value.js";
import { bucketBytes } from "./record-key.js";
import { StoredRecord } from "./record.js";

const lengthBytes = 2;
const damagedFlag = 1;
/** Set on the first live file of a common prefix: the later paths with that prefix are not in the page. */
const restSkippedFlag = 2;
/** Room for about fifty rows. */
const initialBytes = 8 * 1024;
/** Most folders fill a small part of a page. V8 counts unused room too, and answers it with full collections. */
const growthFactor = 3;
/** Limits each growth step, so that a full page does not take several times its size. */
const growthBytesMax = 512 * 1024;

export interface RangeRowsOptions {
  readonly bucket: BucketId;
  /** The highest ballot that is known to be chosen for a file. */
  readonly committedOf: (path: string) => Ballot;
}

export class RangeRows {
  readonly #options: RangeRowsOptions;
  #bytes = Buffer.allocUnsafe(initialBytes);
  /** Where each row starts, and where the last one ends. */
  readonly #offsets = [0];
  #entries: readonly RangeEntry[] | undefined;

  constructor(options: RangeRowsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#offsets.length - 1;
  }

  /** Empty if there are no rows. */
  get lastPath(): string {
    return this.count === 0 ? "" : pathIn(this.#bytes, this.#startOf(this.count - 1));
  }

  /** @param record undefined if the record is damaged */
  add(key: Buffer, record: StoredRecord | undefined, isRestSkipped: boolean): void {
    const start = this.#startOf(this.count);
    const pathBytes = key.length - bucketBytes;
    const flagsAt = start + lengthBytes + pathBytes + ballotBytes;
    const end = flagsAt + 1 + (record?.headerBytes ?? 0);
    const bytes = this.#ensureCapacity(end);
    bytes[start] = pathBytes & 0xff;
    bytes[start + 1] = pathBytes >>> 8;
    copy(key, bucketBytes, key.length, bytes, start + lengthBytes);
    if (record) record.copyAccepted(bytes, flagsAt - ballotBytes);
    else bytes.fill(0, flagsAt - ballotBytes, flagsAt);
    bytes[flagsAt] = (record ? 0 : damagedFlag) | (isRestSkipped ? restSkippedFlag : 0);
    record?.bytes.copy(bytes, flagsAt + 1, 0, record.headerBytes);
    this.#offsets.push(end);
  }

  /** Decodes all rows, once. */
  entries(): readonly RangeEntry[] {
    return (this.#entries ??= this.#offsets.slice(1).map((_, row) => this.#entryOf(row)));
  }

  /**
   * Encodes the rows for a caller that holds some partitions itself: only votes for those partitions, and full entries
   * for the others. A row that is damaged, or after which paths were skipped, is always an entry, since a vote cannot
   * express that.
   */
  split(
    partitionCount: number,
    isShared: (partition: PartitionId) => boolean,
  ): { readonly votes: Uint8Array; readonly entries: readonly RangeEntry[] } {
    const bytes = this.#bytes;
    const starts: number[] = [];
    const entries: RangeEntry[] = [];
    let votesBytes = 0;
    for (let row = 0; row < this.count; row += 1) {
      const start = this.#startOf(row);
      const end = voteEnd(bytes, start);
      const path = { start: start + lengthBytes, end: end - ballotBytes, partitions: partitionCount };
      const hasFlags = bytes[end] !== 0;
      if (!hasFlags && isShared(partitionOfUtf8(this.#options.bucket, bytes, path))) {
        starts.push(start);
        votesBytes += end - start;
      } else entries.push(this.#entryOf(row));
    }
    const votes = Buffer.allocUnsafe(votesBytes);
    let offset = 0;
    for (const start of starts) offset = copy(bytes, start, voteEnd(bytes, start), votes, offset);
    return { votes, entries };
  }

  /**
   * Turns another node's votes into entries. A ballot has only one value, so an equal vote means an equal entry. Any
   * other vote counts as an abstention, and the file is read separately if necessary.
   *
   * @throws QuorumError `invalid_argument`: the last vote is cut off
   */
  entriesOfVotes(votes: Buffer): readonly RangeEntry[] {
    const localEntries = this.entries();
    const entries: RangeEntry[] = [];
    for (let start = 0, row = 0; start < votes.length; start = voteEnd(votes, start)) {
      if (start + lengthBytes > votes.length || voteEnd(votes, start) > votes.length) {
        throw invalidArgument("the votes of a page are cut off");
      }
      let isEqual = this.#hasVote(row, votes, start);
      if (!isEqual) {
        const path = pathIn(votes, start);
        while (comparePaths(localEntries[row]?.path ?? path, path) < 0) row += 1;
        isEqual = this.#hasVote(row, votes, start);
      }
      const entry = isEqual ? localEntries[row++] : undefined;
      entries.push(entry ?? { kind: "corrupt", path: pathIn(votes, start) });
    }
    return entries;
  }

  #hasVote(row: number, votes: Buffer, start: number): boolean {
    if (row >= this.count) return false;
    const shift = this.#startOf(row) - start;
    for (let at = start, end = voteEnd(votes, start); at < end; at += 1) {
      if (votes[at] !== this.#bytes[at + shift]) return false;
    }
    return true;
  }

  #entryOf(row: number): RangeEntry {
    const start = this.#startOf(row);
    const path = pathIn(this.#bytes, start);
    const flagsAt = voteEnd(this.#bytes, start);
    const flags = this.#bytes[flagsAt];
    if (flags === damagedFlag) return { kind: "corrupt", path };
    const record = new StoredRecord(this.#bytes.subarray(flagsAt + 1, this.#startOf(row + 1)));
    return new RowEntry(path, new ListedValue(record), flags === restSkippedFlag, this.#options);
  }

  #startOf(row: number): number {
    return this.#offsets[row] ?? 0;
  }

  #ensureCapacity(length: number): Buffer {
    if (length <= this.#bytes.length) return this.#bytes;
    const larger = Buffer.allocUnsafe(Math.min(length * growthFactor, length + growthBytesMax));
    this.#bytes.copy(larger);
    return (this.#bytes = larger);
  }
}

/** An entry that decodes and looks up its ballots lazily, since they are needed only if the replicas disagree. */
class RowEntry {
  readonly kind = "record";
  readonly path: string;
  readonly value: ListedValue;
  readonly isRestSkipped: boolean;
  readonly #page: RangeRowsOptions;

  constructor(path: string, value: ListedValue, isRestSkipped: boolean, page: RangeRowsOptions) {
    this.path = path;
    this.value = value;
    this.isRestSkipped = isRestSkipped;
    this.#page = page;
  }

  get accepted(): Ballot {
    return this.value.record.accepted;
  }

  get committed(): Ballot {
    return this.#page.committedOf(this.path);
  }
}

function voteEnd(bytes: Buffer, start: number): number {
  return start + lengthBytes + ((bytes[start] ?? 0) | ((bytes[start + 1] ?? 0) << 8)) + ballotBytes;
}

function pathIn(bytes: Buffer, start: number): string {
  return bytes.toString("utf8", start + lengthBytes, voteEnd(bytes, start) - ballotBytes);
}

/** For a few dozen bytes, this is faster than `Buffer.copy`. @returns the end offset in `target` */
function copy(source: Buffer, start: number, end: number, target: Buffer, offset: number): number {
  for (let at = start; at < end; at += 1) target[offset + at - start] = source[at] ?? 0;
  return offset + end - start;
}
