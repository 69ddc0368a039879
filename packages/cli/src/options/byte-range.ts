import { invalidArgument, type QuorumError } from "@quorumfs/core";

/** A byte range as given to `--range`. Both ends are inclusive, as in HTTP. */
export type ByteRange =
  | { readonly kind: "between"; readonly start: number; readonly end: number }
  | { readonly kind: "from"; readonly start: number }
  | { readonly kind: "last"; readonly count: number };

/** Reads `100-199`, `100-`, `-100`. @throws QuorumError `invalid_argument` */
export function parseByteRange(text: string): ByteRange {
  const [, first = "", last = ""] = /^(\d*)-(\d*)$/.exec(text.trim()) ?? [];
  const [start, end] = [Number(first), Number(last)];
  const isValid = (first !== "" || last !== "") && Number.isSafeInteger(start) && Number.isSafeInteger(end);
  if (!isValid) throw badRange(text, "is not a range of bytes");
  if (first === "") {
    if (end === 0) throw badRange(text, "is empty");
    return { kind: "last", count: end };
  }
  if (last === "") return { kind: "from", start };
  if (end < start) throw badRange(text, "ends before it begins");
  return { kind: "between", start, end };
}

/**
 * Converts a range to an offset and a length, clamped to the end of the file.
 *
 * @throws QuorumError `invalid_argument` if none of it is in the file
 */
export function locateRange(range: ByteRange, size: number): { readonly offset: number; readonly length: number } {
  const offset = range.kind === "last" ? Math.max(0, size - range.count) : range.start;
  const end = range.kind === "between" ? Math.min(size, range.end + 1) : size;
  if (offset < end) return { offset, length: end - offset };
  throw invalidArgument(`the range starts at byte ${offset}, past the end of the file (${size} bytes)`);
}

function badRange(text: string, reason: string): QuorumError {
  return invalidArgument(
    `--range ${text} ${reason}; use START-END, START- or -LAST in bytes, inclusive: 0-99, 100-, -100`,
  );
}
