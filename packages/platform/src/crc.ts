import { crc32 as zlibCrc32 } from "node:zlib";
import * as portable from "@node-rs/crc32";
import { loadFastCrc32c } from "./adapters/fast-crc32c.js";

/** The faster native module is loaded at the first input of at least this size, which many processes never see. */
const fastBytesMin = 16 * 1024;

let fastest: typeof portable.crc32c | undefined;

/**
 * CRC-32C (Castagnoli), hardware-accelerated where possible.
 *
 * @param from the checksum of the preceding bytes, to continue from
 */
export function crc32c(bytes: Uint8Array, from = 0): number {
  if (bytes.length >= fastBytesMin) fastest ??= loadFastCrc32c() ?? portable.crc32c;
  return (fastest ?? portable.crc32c)(bytes, from);
}

/** The standard CRC-32. `node:zlib` computes the same, but is several times slower for more than a few KiB. */
export function crc32(bytes: Uint8Array, from = 0): number {
  return portable.crc32(bytes, from);
}

/** The checksum of a text file, as eight hexadecimal digits. */
export function crc32Hex(text: string): string {
  return zlibCrc32(text).toString(16).padStart(8, "0");
}
