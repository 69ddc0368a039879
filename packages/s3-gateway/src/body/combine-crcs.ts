/**
 * Computes the CRC of `AB` from those of `A` and `B`: a CRC is the remainder of a division of polynomials over GF(2),
 * so `A` counts as if it were multiplied by x for each bit of `B`.
 *
 * Bits are reflected, as these CRCs define them: the highest bit of `high` is the coefficient of x⁰. CRCs of 32 bits
 * have no `low`.
 *
 * https://www.zlib.net/crc_v3.txt, and crc32_combine of zlib
 */
/** Stored as signed 32-bit words, which are fastest in the JS engine. */
interface Polynomial {
  readonly high: number;
  readonly low: number;
}

const divisors = {
  CRC32: { bits: 32, high: 0xedb88320 | 0, low: 0 },
  CRC32C: { bits: 32, high: 0x82f63b78 | 0, low: 0 },
  CRC64NVME: { bits: 64, high: 0x9a6c9329 | 0, low: 0xac4bc9b5 | 0 },
} as const;

export type CrcAlgorithm = keyof typeof divisors;

export interface CrcOfPart {
  /** In bytes. */
  readonly size: number;
  /** Big-endian. */
  readonly crc: Buffer;
}

export function combineCrcs(algorithm: CrcAlgorithm, parts: readonly CrcOfPart[]): Buffer {
  const { bits } = divisors[algorithm];
  const shifts = new Shifts(algorithm);
  let whole: Polynomial = { high: 0, low: 0 };
  for (const { size, crc } of parts) {
    const { high, low } = multiply(shifts.of(size), whole, algorithm);
    whole = { high: high ^ crc.readUInt32BE(0), low: bits === 64 ? low ^ crc.readUInt32BE(4) : 0 };
  }
  const bytes = Buffer.alloc(bits / 8);
  bytes.writeInt32BE(whole.high);
  if (bits === 64) bytes.writeInt32BE(whole.low, 4);
  return bytes;
}

/** Caches the multiplier that shifts a CRC by a number of bytes. Nearly all parts of an upload have the same size. */
class Shifts {
  readonly #algorithm: CrcAlgorithm;
  readonly #bySize = new Map<number, Polynomial>();
  /** The multipliers for 1, 2, 4, 8… bytes. */
  readonly #powers: Polynomial[] = [{ high: 0x80000000 >>> 8, low: 0 }];

  constructor(algorithm: CrcAlgorithm) {
    this.#algorithm = algorithm;
  }

  of(size: number): Polynomial {
    const cached = this.#bySize.get(size);
    if (cached) return cached;
    // Start with the polynomial 1.
    let shift: Polynomial = { high: 0x80000000 | 0, low: 0 };
    for (let rest = size, index = 0; rest > 0; rest = Math.floor(rest / 2), index += 1) {
      if (rest % 2 === 1) shift = multiply(this.#power(index), shift, this.#algorithm);
    }
    this.#bySize.set(size, shift);
    return shift;
  }

  #power(index: number): Polynomial {
    const cached = this.#powers[index];
    if (cached) return cached;
    const half = this.#power(index - 1);
    const power = multiply(half, half, this.#algorithm);
    this.#powers[index] = power;
    return power;
  }
}

function multiply(a: Polynomial, b: Polynomial, algorithm: CrcAlgorithm): Polynomial {
  const { bits, high: divisorHigh, low: divisorLow } = divisors[algorithm];
  let { high, low } = b;
  let productHigh = 0;
  let productLow = 0;
  for (let bit = 0; bit < bits; bit += 1) {
    const word = bit < 32 ? a.high : a.low;
    if ((word >>> (31 - (bit % 32))) & 1) {
      productHigh ^= high;
      productLow ^= low;
    }
    // Multiply by x, modulo the generator polynomial.
    const overflows = ((bits === 64 ? low : high) & 1) === 1;
    low = bits === 64 ? (low >>> 1) | (high << 31) : 0;
    high >>>= 1;
    if (overflows) {
      high ^= divisorHigh;
      low ^= divisorLow;
    }
  }
  return { high: productHigh, low: productLow };
}
