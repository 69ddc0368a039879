import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { invalidArgument } from "@quorumfs/core";

/**
 * The text of a file that a person has saved: UTF-8, or UTF-16 with a byte-order mark. Every line end becomes `\n`.
 * Other encodings cannot be told apart, and a wrong guess would void a rule without a word.
 *
 * @param name the file, for the message
 * @throws QuorumError `invalid_argument`
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = getBOMEncoding(bytes) ?? "utf-8";
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const cause = `is not valid ${encoding.toUpperCase()}; it may be in another encoding, such as Windows-1252`;
    throw invalidArgument(`${name} ${cause}; save it as UTF-8`);
  }
  if (text.includes("\0")) {
    throw invalidArgument(`${name} has zero bytes; it may be UTF-16 without a byte-order mark; save it as UTF-8`);
  }
  return text.replace(/\r\n?/g, "\n");
}
