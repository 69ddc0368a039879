/**
 * Locates a single flipped bit in a frame or row from its CRC-32. A CRC is linear: the effect of a flipped bit depends
 * only on its distance from the end, and is unique for up to 2^32 bits. So a frame with one wrong bit can be corrected,
 * and a killed node with a flipped bit in its journal still recovers everything it acknowledged.
 *
 * A frame torn by a crash is mistaken for one with a flipped bit with a probability of about (its length in bits) /
 * 2^32. It was never acknowledged, so either outcome is valid, and any garbage rows from it fail their own checksums.
 */
import { Buffer } from "node:buffer";

/** The reflected polynomial of zlib's CRC-32. */
const polynomial = 0xedb88320;

const crcTable = Uint32Array.from({ length: 256 }, (_, byte) => {
  let register = byte;
  for (let bit = 0; bit < 8; bit += 1) register = (register >>> 1) ^ (register & 1 ? polynomial : 0);
  return register;
});

/**
 * @param length the number of bytes that the checksum covers
 * @param difference the XOR of the actual and expected checksums
 * @returns the index of the bit to flip, from the first byte's lowest bit; undefined if no single bit explains it
 */
export function flippedBit(length: number, difference: number): number | undefined {
  // The effect on the checksum of each bit of the current byte.
  const effects = Uint32Array.from({ length: 8 }, (_, bit) => crcTable[1 << bit] ?? 0);
  for (let byte = length - 1; byte >= 0; byte -= 1) {
    for (let bit = 0; bit < 8; bit += 1) {
      const effect = effects[bit] ?? 0;
      if (effect === difference >>> 0) return byte * 8 + bit;
      effects[bit] = (effect >>> 8) ^ (crcTable[effect & 0xff] ?? 0);
    }
  }
  return undefined;
}

/** By the highest byte of an entry of `crcTable`, which no two have in common: its index. */
const crcIndexes = new Uint8Array(256);
for (const [index, entry] of crcTable.entries()) crcIndexes[entry >>> 24] = index;

/** Runs a CRC-32 backwards. @returns the initial value with which these bytes have this checksum */
export function crcBefore(bytes: Uint8Array, checksum: number): number {
  let register = ~checksum;
  for (let at = bytes.length - 1; at >= 0; at -= 1) {
    const index = crcIndexes[register >>> 24] ?? 0;
    register = ((register ^ (crcTable[index] ?? 0)) << 8) | (index ^ (bytes[at] ?? 0));
  }
  return ~register >>> 0;
}

export function flip(bytes: Uint8Array, bit: number): void {
  bytes[bit >>> 3] = (bytes[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
}

/** Whether exactly one bit is set. */
export function isSingleBit(number: number): boolean {
  return number !== 0 && (number & (number - 1)) === 0;
}

export function differByOneBit(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && differsByOneBitAt(a, b, 0);
}

/** Whether `a` differs by exactly one bit from the same number of bytes of `b`, starting at `offset`. */
export function differsByOneBitAt(a: Uint8Array, b: Uint8Array, offset: number): boolean {
  let hasDifference = false;
  for (let index = a.length - 1; index >= 0; index -= 1) {
    const difference = (a[index] ?? 0) ^ (b[offset + index] ?? 0);
    if (difference === 0) continue;
    if (hasDifference || !isSingleBit(difference)) return false;
    hasDifference = true;
  }
  return hasDifference;
}

export function keysOneBitAway(key: Uint8Array): readonly Buffer[] {
  return Array.from({ length: key.length * 8 }, (_, bit) => {
    const candidate = Buffer.from(key);
    flip(candidate, bit);
    return candidate;
  });
}
