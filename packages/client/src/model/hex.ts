import { invalidArgument } from "@quorumfs/core";

export function toHex(bytes: Uint8Array): string {
  // Ids and hashes are short: a copy costs less than the ArrayBuffer that V8 would have to allocate for a view.
  return (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).toString("hex");
}

/** @throws QuorumError `invalid_argument` unless `text` is `byteLength` bytes in hexadecimal */
export function fromHex(text: string, options: { what: string; byteLength: number }): Uint8Array {
  const { what, byteLength } = options;
  if (text.length === 2 * byteLength && /^[0-9a-f]*$/i.test(text)) return Buffer.from(text, "hex");
  throw invalidArgument(
    `${what} must be ${2 * byteLength} hexadecimal digits, got ${JSON.stringify(text.slice(0, 80))}`,
  );
}
