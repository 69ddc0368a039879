/** A single range from `Range: bytes=…`. S3 ignores any other form. */
export type ByteRange =
  | { readonly kind: "from"; readonly offset: number; readonly length: number | undefined }
  /** A suffix range: the last `length` bytes. */
  | { readonly kind: "last"; readonly length: number };

export function rangeOfHeader(header: string | undefined): ByteRange | undefined {
  const [, first = "", last = ""] = /^bytes=(\d*)-(\d*)$/.exec(header?.trim() ?? "") ?? [];
  if (first === "") return last === "" ? undefined : { kind: "last", length: Number(last) };
  const offset = Number(first);
  if (last === "") return { kind: "from", offset, length: undefined };
  // Some clients send an end far beyond any object's size.
  const length = Math.min(Number(last) - offset + 1, Number.MAX_SAFE_INTEGER);
  return length <= 0 ? undefined : { kind: "from", offset, length };
}
