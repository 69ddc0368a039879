import { invalidArgument } from "@quorumfs/core";

/** @throws QuorumError `invalid_argument` unless `text` is `byteLength` bytes in hexadecimal */
export function fromHex(text: string, options: { what: string; byteLength: number }): Uint8Array {
  const { what, byteLength } = options;
  if (text.length === 2 * byteLength && /^[0-9a-f]*$/i.test(text)) return Buffer.from(text, "hex");
  throw invalidArgument(
    `${what} must be ${2 * byteLength} hexadecimal digits, got ${JSON.stringify(text.slice(0, 80))}`,
  );
}
