import { bisect, type ChunkRange, invalidArgument } from "@quorumfs/core";
import { uploadIdBytes, uploadName } from "../chunk-key.js";

/** More chunks than the largest file can have, including its manifest pages. */
const chunksMax = 8 * 1024 * 1024;

interface Span {
  readonly first: number;
  /** The end of the span, exclusive. */
  readonly end: number;
}

/** The set of a file's chunks that a list of ranges covers. */
export class ChunkSet {
  /** The spans of each upload, keyed by its id in hexadecimal. They are sorted by index and do not overlap. */
  readonly #spans = new Map<string, readonly Span[]>();
  readonly uploads: readonly Uint8Array[];

  /** @throws QuorumError `invalid_argument` */
  constructor(ranges: readonly ChunkRange[]) {
    checkRanges(ranges, chunksMax);
    const byUpload = new Map<string, { readonly upload: Uint8Array; readonly spans: Span[] }>();
    for (const { upload, first, count } of ranges) {
      const hexId = uploadName(upload);
      const entry = byUpload.getOrInsertComputed(hexId, () => ({ upload, spans: [] }));
      entry.spans.push({ first, end: first + count });
    }
    for (const [hexId, { spans }] of byUpload) this.#spans.set(hexId, mergeSpans(spans));
    this.uploads = [...byUpload.values()].map(({ upload }) => upload);
  }

  spansOf(upload: Uint8Array): readonly Span[] {
    return this.#spans.get(uploadName(upload)) ?? [];
  }

  /** Uploads whose chunks differ between this set and `next`, including those that only one of them has. */
  uploadsChangedIn(next: ChunkSet): readonly Uint8Array[] {
    const added = next.uploads.filter((upload) => !this.#spans.has(uploadName(upload)));
    return [...this.uploads, ...added].filter((upload) => {
      const [before, after] = [this.spansOf(upload), next.spansOf(upload)];
      return (
        before.length !== after.length ||
        before.some(({ first, end }, at) => first !== after[at]?.first || end !== after[at]?.end)
      );
    });
  }

  has(upload: Uint8Array, index: number): boolean {
    const spans = this.spansOf(upload);
    // Binary search for the first span that ends after the index.
    const at = bisect(spans.length, (one) => (spans[one]?.end ?? 0) <= index);
    return (spans[at]?.first ?? Infinity) <= index;
  }
}

/** @throws QuorumError `invalid_argument` */
export function checkRanges(ranges: readonly ChunkRange[], max: number): void {
  let chunks = 0;
  for (const { upload, first, count } of ranges) {
    if (upload.length !== uploadIdBytes) throw invalidArgument(`an upload id must have ${uploadIdBytes} bytes`);
    if (count < 1 || first + count > 2 ** 32)
      throw invalidArgument("a range of chunks is empty or its indices are too high");
    chunks += count;
  }
  if (chunks > max) throw invalidArgument(`a request can name at most ${max} chunks, got ${chunks}`);
}

function mergeSpans(spans: readonly Span[]): readonly Span[] {
  const result: Span[] = [];
  for (const span of [...spans].sort((a, b) => a.first - b.first)) {
    const last = result.at(-1);
    if (last && span.first <= last.end)
      result[result.length - 1] = { first: last.first, end: Math.max(last.end, span.end) };
    else result.push(span);
  }
  return result;
}
