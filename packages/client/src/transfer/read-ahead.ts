/**
 * The memory budget of a client's downloads: bytes that were requested but not yet delivered. It is shared first come,
 * first served. A download with nothing in flight always gets a little, so that a stalled reader cannot block the
 * others.
 */
import { blockBytes, bulkPieceBytesMax, chunkBytesMax } from "@quorumfs/core";

/** The limit for one download. More would be no faster while round trips take less than 20 ms. */
export const downloadBytesMax = 3 * chunkBytesMax;
export const readAheadBytesMax = 16 * chunkBytesMax;
/** What a download may request when the budget is used up. At twice the budget, it gets only one block. */
export const readBytesMin = bulkPieceBytesMax;

export class ReadAhead {
  #used = 0;

  get used(): number {
    return this.#used;
  }

  /**
   * @param wantedBytes up to a chunk
   * @param download.reservedBytes bytes that the download has reserved already
   * @param download.isIdle whether the download has no request in flight
   * @returns how many bytes it may request now, possibly 0; release them with {@link free}
   */
  take(wantedBytes: number, download: { readonly reservedBytes: number; readonly isIdle: boolean }): number {
    const freeBytes = readAheadBytesMax - this.#used;
    const fallbackBytes = freeBytes > -readAheadBytesMax ? readBytesMin : blockBytes;
    const fits = wantedBytes <= freeBytes && download.reservedBytes + wantedBytes <= downloadBytesMax;
    const grantedBytes = fits ? wantedBytes : download.isIdle ? Math.min(wantedBytes, fallbackBytes) : 0;
    this.#used += grantedBytes;
    return grantedBytes;
  }

  free(bytes: number): void {
    this.#used -= bytes;
  }
}
