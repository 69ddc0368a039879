/**
 * Remembers the pages that have passed their checks, so that a page that has not changed is not checked again.
 *
 * It relies on nothing that LMDB says about a page: after each commit, and before each write, the page is read from the
 * file again, and counts as checked only if every byte is the same. So damage is found as early as without this cache.
 */
import type { Buffer } from "node:buffer";
import type { TreePage } from "./tree-page.js";

/** The leaves of some 30,000 records, and the branches above a million. */
const bytesMax = 8 * 2 ** 20;

/**
 * Whether a row matches a checksum that covers its key. It reveals two kinds of damage that leave the pages
 * well-formed: a changed key that is still in order, and a pointer to a page of another table with similar keys.
 */
export type RowCheck = (key: Buffer, row: Buffer) => boolean;

/** A page whose nodes fill it, and whose keys are in order. Whether it fits its place in a tree is not recorded. */
export interface SoundPage {
  readonly page: TreePage;
  /** By row: the check that the row has passed under its own key. */
  readonly passed: (RowCheck | undefined)[];
  /** Whether it has passed `checkKeysAcrossSectors`. */
  areKeysChecked?: true;
  /** The last reading of the file in which it had these bytes. */
  reading: number;
}

export class PageCache {
  /** By page number, oldest first. Pages that were read together share memory, so they also leave together. */
  readonly #pages = new Map<number, SoundPage>();
  #reading = 0;

  /** From now on, each page must be compared with the file once more. */
  expire(): void {
    this.#reading += 1;
  }

  /** The page, if it has been read since {@link expire}. */
  current(number: number): SoundPage | undefined {
    const sound = this.#pages.get(number);
    return sound?.reading === this.#reading ? sound : undefined;
  }

  /** The page, if it had these bytes when it was checked. */
  unchanged(number: number, bytes: Buffer): SoundPage | undefined {
    const sound = this.#pages.get(number);
    if (!sound) return undefined;
    if (!sound.page.hasBytes(bytes)) return void this.#pages.delete(number);
    sound.reading = this.#reading;
    return sound;
  }

  /** @param options.mayEvict false for a scan, which would replace every page and return to none */
  add(number: number, page: TreePage, { mayEvict }: { readonly mayEvict: boolean }): SoundPage {
    const sound = { page, passed: [], reading: this.#reading };
    const pagesMax = bytesMax / page.byteLength;
    if (this.#pages.size >= pagesMax && mayEvict) this.#evict(pagesMax);
    if (this.#pages.size < pagesMax) this.#pages.set(number, sound);
    return sound;
  }

  /** Drops many pages at once, because a Map finds its first entry only by passing over the deleted ones. */
  #evict(pagesMax: number): void {
    for (const number of this.#pages.keys()) {
      if (this.#pages.size <= pagesMax - pagesMax / 8) return;
      this.#pages.delete(number);
    }
  }
}
