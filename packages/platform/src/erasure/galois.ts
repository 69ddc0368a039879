/** Arithmetic in GF(256) with the polynomial 0x11d. Addition is XOR. */

const polynomial = 0x11d;

export function multiply(a: number, b: number): number {
  let product = 0;
  for (let shifted = a, bits = b; bits > 0; bits >>= 1) {
    if (bits & 1) product ^= shifted;
    shifted = (shifted << 1) ^ (shifted & 0x80 ? polynomial : 0);
  }
  return product;
}

/** @param b not zero */
export function divide(a: number, b: number): number {
  // The inverse of b is b^254, which is b^2 * b^4 * ... * b^128.
  let quotient = a;
  for (let power = b, step = 0; step < 7; step += 1) {
    power = multiply(power, power);
    quotient = multiply(quotient, power);
  }
  return quotient;
}
