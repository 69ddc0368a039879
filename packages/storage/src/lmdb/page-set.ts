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
