import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { combineCrc32c } from "../../src/index.js";

/** Bit by bit, straight from the definition. */
function crc32c(bytes: Uint8Array): number {
  let remainder = 0xffff_ffff;
  for (const byte of bytes) {
    remainder ^= byte;
    for (let bit = 0; bit < 8; bit += 1)
      remainder = (remainder & 1) === 1 ? (remainder >>> 1) ^ 0x82f63b78 : remainder >>> 1;
  }
  return (remainder ^ 0xffff_ffff) >>> 0;
}

describe("combining two CRC-32Cs", () => {
  test("gives the standard check value wherever its input is split", () => {
    const digits = new TextEncoder().encode("123456789");
    for (let cut = 0; cut <= digits.length; cut += 1) {
      const combined = combineCrc32c(
        crc32c(digits.subarray(0, cut)),
        crc32c(digits.subarray(cut)),
        digits.length - cut,
      );
      expect(combined).toBe(0xe3069283);
    }
  });

  test("equals the CRC of the concatenation for random fragments", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.uint8Array({ maxLength: 3000 }), (first, second) => {
        const whole = Uint8Array.from([...first, ...second]);
        return combineCrc32c(crc32c(first), crc32c(second), second.length) === crc32c(whole);
      }),
    );
  });

  test("gives the same result for one fragment of 1 GiB as for four of 256 MiB", () => {
    const quarters = [1, 2, 3, 4].reduce((crc) => combineCrc32c(crc, 0, 2 ** 28), 0xe3069283);
    expect(combineCrc32c(0xe3069283, 0, 2 ** 30)).toBe(quarters);
  });

  test("works for fragments as long as blocks and chunks", () => {
    for (const length of [65_536, 65_537, 1_048_576]) {
      const zeros = new Uint8Array(length);
      const whole = new Uint8Array(length + 1).fill(7, 0, 1);
      expect(combineCrc32c(crc32c(Uint8Array.of(7)), crc32c(zeros), length)).toBe(crc32c(whole));
    }
  });
});
