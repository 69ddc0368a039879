/**
 * A block of parity behind a frame, with which the frame survives the loss of any one of its blocks.
 *
 * After a crash, the journal has the only copy of the last commits. A bad sector would undo one of them, and in the last
 * frame it would look like a write that the crash has torn, so that nobody would even be told.
 *
 * The parity is the XOR of the frame's blocks and of a hash of its salt and offset. The hash keeps the block from being
 * taken for a frame, also by a release that knows no parity. And neither the frame of an earlier run nor one that a user
 * has hidden in a value can be "rebuilt" in its place.
 */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { frameAlign, frameNumberAt, lengthOffset, saltBytes } from "./frame.js";

const wordsPerBlock = frameAlign / 4;

/** A whole segment. Each block of a torn frame is tried, which takes some seconds at this size. */
const blocksMax = 2048;

/** @param frame with its padding */
export function withParity(frame: Buffer, offset: number): Buffer {
  const bytes = Buffer.allocUnsafeSlow(frame.length + frameAlign);
  frame.copy(bytes);
  bytes.fill(0, frame.length);
  maskOf(frame.subarray(0, saltBytes), offset).copy(bytes, frame.length);
  addOtherBlocks(bytes, frame.length);
  return bytes;
}

/** The frame at `offset` with its padding, if it has parity and only one of its blocks is damaged. */
export function rebuiltFrame(segment: Buffer, offset: number, salt: Uint8Array): Buffer | undefined {
  const mask = maskOf(salt, offset);
  for (const { blocks, damaged } of suspects(segment.subarray(offset), { salt: Buffer.from(salt), mask })) {
    const bytes = Buffer.allocUnsafeSlow((blocks + 1) * frameAlign);
    segment.copy(bytes, 0, offset);
    // What is left after adding all blocks is the damage itself, wherever it is.
    const damage = Buffer.alloc(frameAlign);
    const parityAt = blocks * frameAlign;
    addOtherBlocks(bytes, parityAt);
    bytes.copy(damage, 0, parityAt);
    add(damage, mask);
    for (const block of damaged) {
      const suspect = bytes.subarray(block * frameAlign);
      add(suspect, damage);
      if (frameNumberAt(bytes, 0) > 0) return bytes.subarray(0, parityAt);
      add(suspect, damage);
    }
  }
  return undefined;
}

/** The lengths that a frame at the start of `bytes` may have, and which of its blocks would then be the damaged one. */
function* suspects(
  bytes: Buffer,
  { salt, mask }: { readonly salt: Buffer; readonly mask: Buffer },
): Generator<{ readonly blocks: number; readonly damaged: Iterable<number> }> {
  const blocksHere = Math.min(blocksMax, Math.floor(bytes.length / frameAlign));
  if (blocksHere < 2) return;
  // The first block says how long the frame is. If it is the damaged one, the others say so, once their sum is complete.
  const head = new Int32Array(lengthOffset / 4 + 1).map((_, word) => mask.readInt32LE(4 * word));
  for (let blocks = 1; blocks < blocksHere; blocks += 1) {
    for (let word = 0; word < head.length; word += 1)
      head[word] = (head[word] ?? 0) ^ bytes.readInt32LE(blocks * frameAlign + 4 * word);
    const hasSalt = head[0] === salt.readInt32LE(0) && head[1] === salt.readInt32LE(4);
    if (hasSalt && Math.ceil((head.at(-1) ?? 0) / frameAlign) === blocks) yield { blocks, damaged: [0] };
  }
  const blocks = Math.ceil(bytes.readUInt32LE(lengthOffset) / frameAlign);
  if (salt.equals(bytes.subarray(0, saltBytes)) && blocks < blocksHere) yield { blocks, damaged: Array(blocks).keys() };
}

function maskOf(salt: Uint8Array, offset: number): Buffer {
  return hash("sha256", `${salt.toHex()} ${offset}`, "buffer");
}

/** XORs all blocks before `parityAt` into the one there. `bytes` must own its memory, so that words are aligned. */
function addOtherBlocks(bytes: Buffer, parityAt: number): void {
  const words = new Int32Array(bytes.buffer, 0, parityAt / 4);
  const parity = new Int32Array(bytes.buffer, parityAt, wordsPerBlock);
  for (let start = 0; start < words.length; start += wordsPerBlock) {
    for (let word = 0; word < wordsPerBlock; word += 1) parity[word] = (parity[word] ?? 0) ^ (words[start + word] ?? 0);
  }
}

function add(target: Buffer, bytes: Buffer): void {
  for (let at = 0; at < bytes.length; at += 1) target[at] = (target[at] ?? 0) ^ (bytes[at] ?? 0);
}
