/**
 * Computes the CRC-32C of two concatenated fragments from the CRCs of the fragments, so that a chunk's checksum follows
 * from its block checksums without a second pass over the bytes. A CRC is a remainder modulo a polynomial, and
 * appending bytes multiplies it by a power of x. The method is Mark Adler's from zlib (`crc32_combine`), with
 * Castagnoli's polynomial.
 */
import { blockBytes } from "./manifest.js";

/** Castagnoli's polynomial, with the lowest power in the highest bit. */
const polynomial = 0x82f63b78;
/** The polynomial 1, in the same bit order. */
const one = 0x8000_0000;

/** Element n is x to the power of 2^n. With this polynomial, the sequence repeats after 31 elements. */
const squares: readonly number[] = squaresOfX();

/**
 * @param first CRC-32C of the first fragment
 * @param second CRC-32C of the second fragment
 * @param secondBytes length of the second fragment
 */
export function combineCrc32c(first: number, second: number, secondBytes: number): number {
  let power = one;
  // A byte has eight bits, so start at x^8.
  for (let rest = secondBytes, square = 3; rest > 0; rest = Math.floor(rest / 2), square += 1) {
    if (rest % 2 === 1) power = multiply(power, squares[square % squares.length] ?? one);
  }
  return (multiply(power, first) ^ second) >>> 0;
}

/** The CRC-32C of `size` bytes, from those of their blocks. */
export function checksumOfBlocks({
  size,
  blocks,
}: {
  readonly size: number;
  readonly blocks: readonly number[];
}): number {
  return blocks.reduce(
    (whole, block, index) => combineCrc32c(whole, block, Math.min(blockBytes, size - index * blockBytes)),
    0,
  );
}

function squaresOfX(): number[] {
  const powers: number[] = [];
  let power = one >>> 1;
  for (let n = 0; n < 31; n += 1) {
    powers.push(power);
    power = multiply(power, power);
  }
  return powers;
}

/** The product of two polynomials; `a` must not be zero. */
function multiply(a: number, b: number): number {
  let product = 0;
  // Signed words and masks: V8 would box the larger unsigned ones, and no processor can predict these bits.
  for (let rest = a | 0, shifted = b | 0; rest !== 0; rest <<= 1) {
    product ^= shifted & (rest >> 31);
    shifted = (shifted >>> 1) ^ (polynomial & -(shifted & 1));
  }
  return product >>> 0;
}
