/**
 * One group of commits as stored in the journal.
 *
 * ```
 * salt 8 | crc32 4 | length 4 | number 6 | tables 1 | writes 4 | for each table: length 1, name
 *                                              | for each write: table 1, kind 1, key length 2, value length 4, key, value
 * ```
 * Little-endian. The checksum covers everything after it; the length covers the whole frame. Frames are numbered
 * without gaps.
 *
 * The salt is secret and changes each time the store is opened. It stops users from forging a frame inside a value, and
 * keeps frames of an earlier run from being mistaken for current ones.
 *
 * In an encrypted store, everything after the number is encrypted, with a tag of 16 bytes at the end. Checksum and
 * length are those of the encrypted frame, so a wrong bit is found and corrected in the same way.
 */
import { assert, AssertionError, QuorumError, type TableWrite } from "@quorumfs/core";
import { crc32 } from "@quorumfs/platform";
import type { FrameCipher } from "../encryption/frame-cipher.js";
import { flippedBit, isSingleBit } from "./flipped-bit.js";

/**
 * Frames start at multiples of the disk's write unit. So writing a frame never touches a sector that holds an
 * acknowledged frame, and a power cut can damage only the frame being written.
 */
export const frameAlign = 4096;
export const saltBytes = 8;

const crcOffset = saltBytes;
export const lengthOffset = crcOffset + 4;
const numberOffset = lengthOffset + 4;
const tablesOffset = numberOffset + 6;
const writesOffset = tablesOffset + 1;
const headerBytes = writesOffset + 4;
const writeHeaderBytes = 8;

const kindRemove = 0;
const kindPut = 1;

/** The position of a value within its frame. */
export interface FramedValue {
  readonly frame: Buffer;
  readonly start: number;
  readonly end: number;
}

export interface FramedWrite {
  readonly table: string;
  /** The key as a Latin-1 string, which sorts in byte order. */
  readonly key: string;
  /** Undefined if the key is removed. */
  readonly value: FramedValue | undefined;
}

export interface Frame {
  readonly number: number;
  readonly writes: readonly FramedWrite[];
}

/** The size of a frame with these writes, including its padding. */
export function frameBytes(writes: readonly TableWrite[]): number {
  let length = headerBytes;
  for (const name of tableNames(writes)) length += 1 + Buffer.byteLength(name);
  for (const { key, value } of writes) length += writeHeaderBytes + key.length + (value?.length ?? 0);
  return Math.ceil(length / frameAlign) * frameAlign;
}

/**
 * @param frame the memory to write to, whose size is given by {@link frameBytes}; it need not be initialized
 * @returns the frame with its padding; values are to be read with {@link framedWrites}
 */
export function encodeFrame(
  { salt, number, writes }: { salt: Uint8Array; number: number; writes: readonly TableWrite[] },
  frame: Buffer = Buffer.allocUnsafeSlow(frameBytes(writes)),
): Buffer {
  const names = tableNames(writes);
  frame.set(salt);
  frame.writeUIntLE(number, numberOffset, 6);
  frame.writeUInt8(names.length, tablesOffset);
  frame.writeUInt32LE(writes.length, writesOffset);
  let offset = headerBytes;
  for (const name of names) {
    const written = frame.write(name, offset + 1);
    frame.writeUInt8(written, offset);
    offset += 1 + written;
  }
  for (const { table, key, value } of writes) {
    frame[offset] = names.indexOf(table.name);
    frame[offset + 1] = value ? kindPut : kindRemove;
    frame.writeUInt16LE(key.length, offset + 2);
    frame.writeUInt32LE(value?.length ?? 0, offset + 4);
    offset += writeHeaderBytes;
    frame.set(key, offset);
    offset += key.length;
    if (value) frame.set(value, offset);
    offset += value?.length ?? 0;
  }
  assert(Math.ceil(offset / frameAlign) * frameAlign === frame.length, "a frame ends in its last block");
  writeLengthAndChecksum(frame, offset);
  return frame;
}

function tableNames(writes: readonly TableWrite[]): readonly string[] {
  const names: string[] = [];
  for (const { table } of writes) if (!names.includes(table.name)) names.push(table.name);
  return names;
}

/** @param frame the output of {@link encodeFrame} */
export function encryptFrame(frame: Buffer, cipher: FrameCipher): Buffer {
  const text = frame.subarray(tablesOffset, frame.readUInt32LE(lengthOffset));
  const body = cipher.encrypt(text, frame.readUIntLE(numberOffset, 6));
  return frameWith(frame, body);
}

function decryptFrame(frame: Buffer, cipher: FrameCipher): Buffer | undefined {
  const text = cipher.decrypt(frame.subarray(tablesOffset), frame.readUIntLE(numberOffset, 6));
  return text && frameWith(frame, text);
}

/** Copies a frame, replacing everything after its number with `body`. */
function frameWith(frame: Buffer, body: Buffer): Buffer {
  const length = tablesOffset + body.length;
  const copy = Buffer.allocUnsafeSlow(Math.ceil(length / frameAlign) * frameAlign);
  frame.copy(copy, 0, 0, tablesOffset);
  copy.set(body, tablesOffset);
  writeLengthAndChecksum(copy, length);
  return copy;
}

function writeLengthAndChecksum(frame: Buffer, length: number): void {
  frame.fill(0, length);
  frame.writeUInt32LE(length, lengthOffset);
  frame.writeUInt32LE(crc32(frame.subarray(lengthOffset, length)), crcOffset);
}

/**
 * Decodes the frame at `offset`, if it is intact.
 *
 * @throws QuorumError `corrupt` if its checksum matches, but it is not a frame that we could have written
 */
export function decodeFrame(
  bytes: Buffer,
  offset: number,
  salt: Uint8Array,
  cipher?: FrameCipher,
): { frame: Frame; end: number } | undefined {
  if (offset + headerBytes > bytes.length) return undefined;
  if (bytes.compare(salt, 0, saltBytes, offset, offset + saltBytes) !== 0) return undefined;
  const length = bytes.readUInt32LE(offset + lengthOffset);
  if (length < headerBytes || offset + length > bytes.length) return undefined;
  const frame = bytes.subarray(offset, offset + length);
  if (crc32(frame.subarray(lengthOffset)) !== frame.readUInt32LE(crcOffset)) return undefined;
  const end = offset + Math.ceil(length / frameAlign) * frameAlign;
  const text = cipher ? decryptFrame(frame, cipher) : frame;
  const number = frame.readUIntLE(numberOffset, 6);
  return text && { frame: { number, writes: checkedWrites(text, number) }, end };
}

/** The highest number of a frame in a segment, of any run; 0 if there is none. Needs neither salt nor key. */
export function highestFrameNumber(segment: Buffer): number {
  let highest = 0;
  for (let offset = 0; offset < segment.length; offset += frameAlign)
    highest = Math.max(highest, frameNumberAt(segment, offset));
  return highest;
}

/** 0 if no intact frame begins there. */
export function frameNumberAt(segment: Buffer, offset: number): number {
  if (offset + headerBytes > segment.length) return 0;
  const length = segment.readUInt32LE(offset + lengthOffset);
  if (length < headerBytes || offset + length > segment.length) return 0;
  const checksum = crc32(segment.subarray(offset + lengthOffset, offset + length));
  return checksum === segment.readUInt32LE(offset + crcOffset) ? segment.readUIntLE(offset + numberOffset, 6) : 0;
}

function checkedWrites(frame: Buffer, number: number): readonly FramedWrite[] {
  try {
    return [...framedWrites(frame)];
  } catch (cause) {
    if (!(cause instanceof RangeError || cause instanceof AssertionError)) throw cause;
    throw new QuorumError({
      code: "corrupt",
      message: `frame ${number} of the journal is malformed`,
      cause,
    });
  }
}

/**
 * Decodes the frame at `offset`, if it is intact except for a single bit.
 *
 * @returns what {@link decodeFrame} would, had the bit not flipped
 */
export function decodeCorrectedFrame(
  bytes: Buffer,
  offset: number,
  salt: Uint8Array,
  cipher?: FrameCipher,
): { frame: Frame; end: number } | undefined {
  if (offset + headerBytes > bytes.length) return undefined;
  const head = bytes.subarray(offset, offset + headerBytes);
  const saltDifferences = salt.reduce((count, byte, index) => count + countSetBits(byte ^ (head[index] ?? 0)), 0);
  if (saltDifferences > 1) return undefined;
  for (const length of candidateLengths(head.readUInt32LE(lengthOffset))) {
    if (length < headerBytes || offset + length > bytes.length) continue;
    // Work on a copy, so that the correction does not change the input.
    const frame = Buffer.from(bytes.subarray(offset, offset + length));
    frame.set(salt);
    frame.writeUInt32LE(length, lengthOffset);
    if (saltDifferences === 0 && length === head.readUInt32LE(lengthOffset)) correctByChecksum(frame);
    const decoded = tryDecode(frame, salt, cipher);
    if (decoded) return { frame: decoded, end: offset + Math.ceil(length / frameAlign) * frameAlign };
  }
  return undefined;
}

/** Corrects a single flipped bit in the checksum or in the bytes that it covers. */
function correctByChecksum(frame: Buffer): void {
  const checked = frame.subarray(lengthOffset);
  const difference = crc32(checked) ^ frame.readUInt32LE(crcOffset);
  if (isSingleBit(difference)) {
    frame.writeUInt32LE(crc32(checked), crcOffset);
    return;
  }
  const bit = flippedBit(checked.length, difference);
  if (bit !== undefined) checked[bit >>> 3] = (checked[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
}

/** Decodes a frame whose checksum may match only by chance. */
function tryDecode(frame: Buffer, salt: Uint8Array, cipher: FrameCipher | undefined): Frame | undefined {
  try {
    return decodeFrame(frame, 0, salt, cipher)?.frame;
  } catch (error) {
    if (error instanceof QuorumError && error.code === "corrupt") return undefined;
    throw error;
  }
}

/** The length itself, then every value that differs from it by one bit. */
function candidateLengths(length: number): readonly number[] {
  return [length, ...Array.from({ length: 32 }, (_, bit) => (length ^ (1 << bit)) >>> 0)];
}

function countSetBits(byte: number): number {
  let count = 0;
  for (let remainingBits = byte; remainingBits !== 0; remainingBits &= remainingBits - 1) count += 1;
  return count;
}

export function writeCountOf(frame: Buffer): number {
  return frame.readUInt32LE(writesOffset);
}

/** Iterates over the writes of a frame that is known to be intact. */
export function* framedWrites(frame: Buffer): Generator<FramedWrite> {
  const names: string[] = [];
  let offset = headerBytes;
  for (let remaining = frame.readUInt8(tablesOffset); remaining > 0; remaining -= 1) {
    const end = offset + 1 + frame.readUInt8(offset);
    names.push(frame.toString("utf8", offset + 1, end));
    offset = end;
  }
  for (let remaining = writeCountOf(frame); remaining > 0; remaining -= 1) {
    const table = names[frame.readUInt8(offset)];
    assert(table !== undefined, "a frame's writes are to its tables");
    const isPut = frame.readUInt8(offset + 1) === kindPut;
    const start = offset + writeHeaderBytes + frame.readUInt16LE(offset + 2);
    const end = start + frame.readUInt32LE(offset + 4);
    const key = frame.toString("latin1", offset + writeHeaderBytes, start);
    yield { table, key, value: isPut ? { frame, start, end } : undefined };
    offset = end;
  }
  assert(offset === frame.readUInt32LE(lengthOffset), "a frame ends with its last write");
}
