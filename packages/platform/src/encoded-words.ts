/**
 * Encoded words of RFC 2047, such as `=?UTF-8?B?Sm9zw6k=?=`, with which S3 carries any text in an ASCII header. The
 * library `postal-mime` takes 22 ms to load, and garbles a malformed word, which must stay as it is.
 */
import { unlessThrown } from "@quorumfs/core";

const word = String.raw`=\?([\w-]+)(?:\*[\w-]+)?\?([bq])\?([!->@-~]+)\?=`;
const eachWord = new RegExp(word, "gi");
/** Encoded words must be delimited by whitespace, and whitespace between two of them is not part of the text. */
const adjacentWords = new RegExp(String.raw`(?<=^|[ \t])${word}(?:[ \t]*${word})*(?=$|[ \t])`, "gi");
const base64 = /^[a-z0-9+/]+={0,2}$/i;
/** Printable ASCII without leading or trailing whitespace, which HTTP would strip. */
const plainHeaderValue = /^(?![ \t])[\t -~]*(?<![ \t])$/;

/** Decodes encoded words. Malformed ones, and those in an unknown character set, are left unchanged. */
export function decodeWords(value: string): string {
  if (!value.includes("=?")) return value;
  return value.replace(adjacentWords, (words) => {
    const texts = [...words.matchAll(eachWord)].map(textOfWord);
    return texts.includes(undefined) ? words : texts.join("");
  });
}

/** Encodes text, unless a header can carry it unchanged. */
export function encodeWord(text: string): string {
  return plainHeaderValue.test(text) ? text : `=?UTF-8?B?${Buffer.from(text).toString("base64")}?=`;
}

function textOfWord([, charset, encoding, encoded = ""]: RegExpMatchArray): string | undefined {
  const isBase64 = encoding?.toUpperCase() === "B";
  if (isBase64 && !base64.test(encoded)) return undefined;
  const bytes = isBase64 ? Buffer.from(encoded, "base64") : bytesOfQuoted(encoded);
  return unlessThrown(() => new TextDecoder(charset, { fatal: true, ignoreBOM: true }).decode(bytes));
}

function bytesOfQuoted(encoded: string): Buffer {
  const latin1 = encoded
    .replaceAll("_", " ")
    .replace(/=([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  return Buffer.from(latin1, "latin1");
}
