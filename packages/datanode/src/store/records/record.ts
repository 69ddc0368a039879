/**
 * A file's record as it is stored on disk. Part of the storage format; numbers are little-endian.
 *
 *     0  u32  CRC-32 of bytes 4 to the header's end, started from the key's seed
 *     4  u8   format, 1          5  u8  flags          6  u16  bytes of the header
 *     8  promised                                      (a ballot: f64 counter, u32 node, u32 incarnation)
 *    24  accepted
 *    40  version
 *    56  f64 size               64  f64 modified at, ms
 *    72  u32 bytes of content   76  u32 CRC-32 of content, started from the key's seed
 *    80  etag, 32 bytes         112  u8 marks in the ring   113  u8 unused   114  u16 attributes
 *   116  the ring (16 bytes of id, f64 counter each), the attributes (u16, u16 lengths, name, value each)
 *        the content, unless it has a row of its own
 *
 * The ring lists the file's most recent requests, one mark each, so that a retry can be recognized.
 *
 * Content has its own checksum: votes and listings need not read it, and a flipped bit in it costs the replica its copy
 * but not its vote. Larger content is in a second table under the same key, so that listings do not scan it. The
 * content's length is in the checksummed header, so a truncated record is detected too.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import {
  assert,
  type Ballot,
  type Content,
  hasBlock,
  type Register,
  type RequestMark,
  type Value,
} from "@quorumfs/core";
import { crc32 as bulkCrc32 } from "@quorumfs/platform";
import { ballotAt, ballotBytes, unboxed, writeBallot } from "./ballot-codec.js";
import type { RecordKey } from "./record-key.js";

/**
 * Content up to this size is stored in the record. LMDB keeps a row of up to about 2,000 bytes within a page of its
 * tree and gives larger ones pages of their own; this leaves room for the header with a full ring.
 */
export const contentInRecordBytesMax = 1536;

const format = 1;
const tombstoneFlag = 1;
const manifestFlag = 2;
const contentInTableFlag = 4;
/** Set if the record's attributes include a version block. */
const versionedFlag = 8;

const offsets = {
  checksum: 0,
  format: 4,
  flags: 5,
  headerBytes: 6,
  promised: 8,
  accepted: 24,
  version: 40,
  size: 56,
  modifiedAt: 64,
  contentBytes: 72,
  contentChecksum: 76,
  etag: 80,
  marks: 112,
  unused: 113,
  attributes: 114,
  rest: 116,
} as const;
const headerBytesMax = 0xffff;
const etagBytes = 32;
const markIdBytes = 16;
const markBytes = markIdBytes + 8;
/** Extra bytes that an attribute takes in a message compared with a record. */
const attributeTagBytes = 8;

const omitted: Content = Object.freeze({ kind: "omitted" });
const none: Content = Object.freeze({ kind: "none" });
const noBytes = new Uint8Array(0);
const noRing: readonly RequestMark[] = Object.freeze([]);
const noAttributes: ReadonlyMap<string, string> = new Map();

/** A register that has a value, and so can be stored as a record. */
export interface ValuedRegister extends Register {
  readonly value: Value;
}

/** A record with a verified header, decoded lazily. Immutable. */
export class StoredRecord {
  readonly bytes: Buffer;
  #register: ValuedRegister | undefined;
  #promised: Ballot | undefined;
  #accepted: Ballot | undefined;

  /** Takes ownership of bytes that {@link encodeRecord} made or {@link openRecord} has checked. */
  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  /** The register, whose value has no content: `omitted`, or `none` for a tombstone. */
  get register(): ValuedRegister {
    return (this.#register ??= this.decode());
  }

  /**
   * Like {@link register}, but the result is not cached in the record. A record that is about to be replaced is usually
   * in V8's old generation, where it would keep the decoded ring alive until a full collection.
   */
  decode(): ValuedRegister {
    const { bytes, promised, accepted } = this;
    return this.#register ?? { promised, accepted, value: valueIn(bytes, this.etag, ringIn(bytes)) };
  }

  get promised(): Ballot {
    return (this.#promised ??= ballotAt(this.bytes, offsets.promised));
  }

  get accepted(): Ballot {
    return (this.#accepted ??= ballotAt(this.bytes, offsets.accepted));
  }

  get version(): Ballot {
    return ballotAt(this.bytes, offsets.version);
  }

  get versionCounter(): number {
    return this.bytes.readDoubleLE(offsets.version);
  }

  get isTombstone(): boolean {
    return this.#has(tombstoneFlag);
  }

  /** Whether the file's bytes are in chunks, and not in the store. */
  get hasManifest(): boolean {
    return this.#has(manifestFlag);
  }

  get isVersioned(): boolean {
    return this.#has(versionedFlag);
  }

  /** Size of the file in bytes. */
  get size(): number {
    return this.bytes.readDoubleLE(offsets.size);
  }

  /** When the value was written, by the wall clock of its coordinator. */
  get modifiedAtMs(): number {
    return this.bytes.readDoubleLE(offsets.modifiedAt);
  }

  get etag(): Uint8Array {
    return this.isTombstone ? noBytes : this.bytes.subarray(offsets.etag, offsets.etag + etagBytes);
  }

  get attributes(): ReadonlyMap<string, string> {
    return attributesIn(this.bytes);
  }

  /** The record's size, excluding the content. */
  get headerBytes(): number {
    return this.bytes.readUInt16LE(offsets.headerBytes);
  }

  get ringSize(): number {
    return this.bytes[offsets.marks] ?? 0;
  }

  /** Validates a record from another node: the header's parts must add up, and its numbers must be safe integers. */
  get isWellFormed(): boolean {
    const { bytes, headerBytes } = this;
    let offset: number = offsets.rest;
    for (let left = this.ringSize; left > 0; left -= 1, offset += markBytes) {
      if (offset + markBytes > headerBytes || !isCount(bytes.readDoubleLE(offset + markIdBytes))) return false;
    }
    for (let left = bytes.readUInt16LE(offsets.attributes); left > 0; left -= 1) {
      if (offset + 4 > headerBytes) return false;
      offset += 4 + bytes.readUInt16LE(offset) + bytes.readUInt16LE(offset + 2);
    }
    return offset === headerBytes && isCount(this.modifiedAtMs);
  }

  /** Copies the file's SHA-256 (zeros for a tombstone) to `target` at `offset`. */
  copyEtag(target: Buffer, offset: number): void {
    this.bytes.copy(target, offset, offsets.etag, offsets.etag + etagBytes);
  }

  /** The value without its ring, for lists; it shares no memory with the record. */
  listedValue(): Value {
    // V8 keeps an array this small on its heap, and filling it byte by byte needs no view.
    const etag = new Uint8Array(etagBytes);
    for (let index = 0; index < etagBytes; index += 1) etag[index] = this.bytes[offsets.etag + index] ?? 0;
    return valueIn(this.bytes, etag, noRing);
  }

  get attributeCount(): number {
    return this.bytes.readUInt16LE(offsets.attributes);
  }

  /** Like core's `attributesMessageBytes`, but without decoding the attributes. */
  get attributesMessageBytes(): number {
    return this.headerBytes - attributesStart(this.bytes) + this.attributeCount * attributeTagBytes;
  }

  /** Copies the encoded attributes to `target` at `offset`. @returns the end offset */
  copyAttributes(target: Buffer, offset: number): number {
    return offset + this.bytes.copy(target, offset, attributesStart(this.bytes), this.headerBytes);
  }

  /** Copies the encoded accepted ballot to `target` at `offset`. */
  copyAccepted(target: Buffer, offset: number): void {
    for (let index = 0; index < ballotBytes; index += 1)
      target[offset + index] = this.bytes[offsets.accepted + index] ?? 0;
  }

  get contentInTable(): boolean {
    return this.#has(contentInTableFlag);
  }

  /** The content stored in the record, not verified. */
  get contentInRecord(): Uint8Array {
    return this.bytes.subarray(this.headerBytes);
  }

  /** @returns undefined if these are not the bytes that the record was stored with */
  checkedContent(key: RecordKey, bytes: Uint8Array): Content | undefined {
    if (bytes.length !== this.bytes.readUInt32LE(offsets.contentBytes)) return undefined;
    if (contentChecksum(key, bytes) !== this.bytes.readUInt32LE(offsets.contentChecksum)) return undefined;
    return { kind: this.#has(manifestFlag) ? "manifest" : "inline", bytes };
  }

  #has(flag: number): boolean {
    return ((this.bytes[offsets.flags] ?? 0) & flag) !== 0;
  }
}

/** Checks what was found under `key`. @returns undefined if it is damaged */
export function openRecord(key: Pick<RecordKey, "seed">, bytes: Buffer): StoredRecord | undefined {
  if (bytes.length < offsets.rest) return undefined;
  const headerBytes = bytes.readUInt16LE(offsets.headerBytes);
  if (headerBytes < offsets.rest || headerBytes > bytes.length) return undefined;
  const header = bytes.subarray(offsets.format, headerBytes);
  if (crc32(header, key.seed) !== bytes.readUInt32LE(offsets.checksum) || header[0] !== format) return undefined;
  const record = new StoredRecord(bytes);
  const contentBytes = record.contentInTable ? 0 : bytes.readUInt32LE(offsets.contentBytes);
  return bytes.length === headerBytes + contentBytes ? record : undefined;
}

/** @returns the record, and the content if it belongs in the contents table */
export function encodeRecord(
  key: RecordKey,
  register: ValuedRegister,
): { readonly record: StoredRecord; readonly tableContent: Uint8Array | undefined } {
  const { promised, accepted, value } = register;
  const content = bytesOf(value.content);
  const inTable = content.length > contentInRecordBytesMax;
  const headerBytes = offsets.rest + value.ring.length * markBytes + attributesBytes(value.attributes);
  assert(headerBytes <= headerBytesMax, "attributes must be checked before they are stored");

  const bytes = Buffer.allocUnsafe(headerBytes + (inTable ? 0 : content.length));
  bytes[offsets.format] = format;
  bytes[offsets.flags] =
    (value.kind === "tombstone" ? tombstoneFlag : 0) |
    (value.content.kind === "manifest" ? manifestFlag : 0) |
    (inTable ? contentInTableFlag : 0) |
    (hasBlock(value) ? versionedFlag : 0);
  bytes.writeUInt16LE(headerBytes, offsets.headerBytes);
  writeBallot(bytes, offsets.promised, promised);
  writeBallot(bytes, offsets.accepted, accepted);
  writeBallot(bytes, offsets.version, value.version);
  bytes.writeDoubleLE(value.size, offsets.size);
  bytes.writeDoubleLE(value.modifiedAtMs, offsets.modifiedAt);
  bytes.writeUInt32LE(content.length, offsets.contentBytes);
  bytes.writeUInt32LE(contentChecksum(key, content), offsets.contentChecksum);
  if (value.kind === "tombstone") bytes.fill(0, offsets.etag, offsets.etag + etagBytes);
  else bytes.set(value.etag, offsets.etag);
  bytes[offsets.marks] = value.ring.length;
  bytes[offsets.unused] = 0;
  bytes.writeUInt16LE(value.attributes.size, offsets.attributes);
  writeAttributes(bytes, writeRing(bytes, offsets.rest, value.ring), value.attributes);
  bytes.writeUInt32LE(crc32(bytes.subarray(offsets.format, headerBytes), key.seed), offsets.checksum);
  if (!inTable) bytes.set(content, headerBytes);
  return { record: new StoredRecord(bytes), tableContent: inTable ? content : undefined };
}

function contentChecksum({ seed }: Pick<RecordKey, "seed">, content: Uint8Array): number {
  // For empty input, Node's `crc32` returns either the seed or 0, depending on how the array was created.
  if (content.length === 0) return seed;
  return content.length <= contentInRecordBytesMax ? crc32(content, seed) : bulkCrc32(content, seed);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function bytesOf(content: Content): Uint8Array {
  assert(content.kind !== "omitted", "a value must be stored with its content");
  return content.kind === "none" ? noBytes : content.bytes;
}

function valueIn(bytes: Buffer, etag: Uint8Array, ring: readonly RequestMark[]): Value {
  const tombstone = ((bytes[offsets.flags] ?? 0) & tombstoneFlag) !== 0;
  return {
    kind: tombstone ? "tombstone" : "live",
    version: ballotAt(bytes, offsets.version),
    size: unboxed(bytes.readDoubleLE(offsets.size)),
    etag: tombstone ? noBytes : etag,
    modifiedAtMs: bytes.readDoubleLE(offsets.modifiedAt),
    content: tombstone ? none : omitted,
    attributes: attributesIn(bytes),
    ring,
  };
}

function ringIn(bytes: Buffer): readonly RequestMark[] {
  const marks = bytes[offsets.marks] ?? 0;
  const { buffer, byteOffset } = bytes;
  const ring: RequestMark[] = [];
  for (let mark = 0, offset: number = offsets.rest; mark < marks; mark += 1, offset += markBytes) {
    const requestId = new Uint8Array(buffer, byteOffset + offset, markIdBytes);
    ring.push({ requestId, counter: unboxed(bytes.readDoubleLE(offset + markIdBytes)) });
  }
  return ring;
}

function writeRing(bytes: Buffer, start: number, ring: readonly RequestMark[]): number {
  let offset = start;
  for (const { requestId, counter } of ring) {
    assert(requestId.length === markIdBytes, "a request id must have 16 bytes");
    bytes.set(requestId, offset);
    bytes.writeDoubleLE(counter, offset + markIdBytes);
    offset += markBytes;
  }
  return offset;
}

function attributesBytes(attributes: ReadonlyMap<string, string>): number {
  let length = 0;
  for (const [name, value] of attributes) length += 4 + Buffer.byteLength(name) + Buffer.byteLength(value);
  return length;
}

function attributesStart(bytes: Buffer): number {
  return offsets.rest + (bytes[offsets.marks] ?? 0) * markBytes;
}

function attributesIn(bytes: Buffer): ReadonlyMap<string, string> {
  const count = bytes.readUInt16LE(offsets.attributes);
  if (count === 0) return noAttributes;
  const attributes = new Map<string, string>();
  let offset = attributesStart(bytes);
  for (let index = 0; index < count; index += 1) {
    const nameEnd = offset + 4 + bytes.readUInt16LE(offset);
    const valueEnd = nameEnd + bytes.readUInt16LE(offset + 2);
    attributes.set(bytes.toString("utf8", offset + 4, nameEnd), bytes.toString("utf8", nameEnd, valueEnd));
    offset = valueEnd;
  }
  return attributes;
}

/** @returns the end offset */
export function writeAttributes(bytes: Buffer, start: number, attributes: ReadonlyMap<string, string>): number {
  let offset = start;
  for (const [name, value] of attributes) {
    const nameBytes = bytes.write(name, offset + 4, "utf8");
    const valueBytes = bytes.write(value, offset + 4 + nameBytes, "utf8");
    bytes.writeUInt16LE(nameBytes, offset);
    bytes.writeUInt16LE(valueBytes, offset + 2);
    offset += 4 + nameBytes + valueBytes;
  }
  return offset;
}
