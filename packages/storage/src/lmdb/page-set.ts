const pagesPerBlock = 512;
const blockBytes = pagesPerBlock / 8;

/**
 * A set of page numbers whose cost follows its members, not the file's size: a bitmap of which only the blocks in use
 * exist. Each commit makes sets of a few pages, and a full check makes one of all, for which a `Set` is too large.
 */
export class PageSet {
  /** By block number: where the block begins in `#bits`. */
  readonly #offsets = new Map<number, number>();
  #bits = new Uint8Array(blockBytes);

  has(page: number): boolean {
    const offset = this.#offsets.get(Math.floor(page / pagesPerBlock));
    if (offset === undefined) return false;
    const bit = page % pagesPerBlock;
    return ((this.#bits[offset + (bit >>> 3)] ?? 0) & (1 << (bit & 7))) !== 0;
  }

  add(page: number): void {
    const block = Math.floor(page / pagesPerBlock);
    const bit = page % pagesPerBlock;
    const at = (this.#offsets.get(block) ?? this.#addBlock(block)) + (bit >>> 3);
    this.#bits[at] = (this.#bits[at] ?? 0) | (1 << (bit & 7));
  }

  addRun(first: number, count: number): void {
    for (let page = first; page < first + count; page += 1) this.add(page);
  }

  copy(): PageSet {
    const copy = new PageSet();
    for (const [block, offset] of this.#offsets) copy.#offsets.set(block, offset);
    copy.#bits = this.#bits.slice();
    return copy;
  }

  /** The members from `first` on, in ascending order. */
  *from(first: number): Generator<number> {
    for (const block of Float64Array.from(this.#offsets.keys()).sort()) {
      const end = (block + 1) * pagesPerBlock;
      for (let page = Math.max(first, end - pagesPerBlock); page < end; page += 1) if (this.has(page)) yield page;
    }
  }

  #addBlock(block: number): number {
    const offset = this.#offsets.size * blockBytes;
    if (offset === this.#bits.length) {
      const bits = new Uint8Array(2 * offset);
      bits.set(this.#bits);
      this.#bits = bits;
    }
    this.#offsets.set(block, offset);
    return offset;
  }
}

export interface PageRun {
  readonly first: number;
  readonly count: number;
}

/** Joins adjacent pages. @param pages in ascending order */
export function* runsOf(pages: Iterable<number>): Generator<PageRun> {
  let [first, count] = [0, 0];
  for (const page of pages) {
    if (page !== first + count) {
      if (count > 0) yield { first, count };
      [first, count] = [page, 0];
    }
    count += 1;
  }
  if (count > 0) yield { first, count };
}
