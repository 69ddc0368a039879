import { invalidArgument } from "../errors/invalid-argument.js";
import { checkBucketName } from "./bucket-name.js";
import { quote } from "./quote.js";
import { utf8Length } from "./utf8.js";

export const pathBytesMax = 1024;

// Invalid UTF-8 arrives here as lone surrogates.
const notUtf8 = /[\ud800-\udfff]/u;
// The fast path: nearly all paths are ASCII.
const plainPath = /^[\u0001-\u007f]+$/;

/**
 * Validates a path; every entry point uses this check. It accepts every key that S3 accepts. A path is an opaque name
 * without directory semantics: `a`, `a/`, `/a`, `a//b` and `./a` are five files. Code that turns a path into a local
 * file name must therefore check where it points.
 *
 * @returns the path unchanged: nothing is normalised
 * @throws QuorumError `invalid_argument` unless it is 1 to 1024 bytes of UTF-8 without NUL
 */
export function checkPath(path: string): string {
  if (path.length <= pathBytesMax && plainPath.test(path)) return path;
  if (path === "") throw invalidArgument("path is empty");
  return checkText(path, "path");
}

function checkText(text: string, what: "path" | "prefix"): string {
  const fault = faultOf(text);
  if (fault !== undefined) throw invalidArgument(`${what} ${quote(text)} ${fault}`);
  return text;
}

function faultOf(text: string): string | undefined {
  const bytes = utf8Length(text);
  if (bytes > pathBytesMax) return `is ${bytes} bytes long; the limit is ${pathBytesMax}`;
  if (notUtf8.test(text)) return "is not valid UTF-8";
  return text.includes("\0") ? "has a NUL character" : undefined;
}

/** A file as users name it: `bucket/path`. */
export interface FileName {
  readonly bucket: string;
  readonly path: string;
}

/**
 * Splits `bucket/path` at the first slash and checks both parts.
 *
 * @throws QuorumError `invalid_argument`
 */
export function parseFileName(name: string): FileName {
  const slash = name.indexOf("/");
  if (slash < 0)
    throw invalidArgument(`file name ${quote(name)} has no bucket; write it as BUCKET/PATH, for example files/${name}`);
  return { bucket: checkBucketName(name.slice(0, slash)), path: checkPath(name.slice(slash + 1)) };
}

export function formatFileName(file: FileName): string {
  return `${file.bucket}/${file.path}`;
}

/** A prefix may end anywhere, even in the middle of a segment; empty means every path. */
export function checkPrefix(prefix: string): string {
  return checkText(prefix, "prefix");
}

/** Whether {@link checkPrefix} accepts it. No path begins with any other text. */
export function isValidPrefix(prefix: string): boolean {
  return faultOf(prefix) === undefined;
}

/** Compares in UTF-8 byte order, which equals code point order and differs from JavaScript's `<`. */
export function comparePaths(a: string, b: string): number {
  if (a === b) return 0;
  const length = Math.min(a.length, b.length);
  for (let index = 0; index < length; index += 1) {
    const x = a.charCodeAt(index);
    const y = b.charCodeAt(index);
    // Surrogates stand for code points above all others, though their own numbers are lower than U+E000 to U+FFFF.
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

function rank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit;
}
