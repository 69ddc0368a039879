import { blockBytes, chunkBytesMax, type Clock, type ContentFiles, type Disk, QuorumError } from "@quorumfs/core";

/** Free space is cached for this long, because every client write checks it and a query takes a few microseconds. */
const sampleMs = 100;

/** With more free space than this, the bytes written since the last sample are subtracted instead of sampling again. */
const exactBelowBytes = 1024 ** 3;

/**
 * A hundredth of the volume, up to this much, of the store's free pages is not counted as room. Its commits need some,
 * and a node that large files have filled must not look as if it had room because of these.
 */
const workingBytesMax = 256 * 1024 ** 2;

const retryAfterMs = 1000;

/** Upper bound on the size of a chunk's file: the footer is smaller than a block. */
const chunkFileBytesMax = chunkBytesMax + blockBytes;

export interface DiskSpaceOptions {
  readonly files: Pick<ContentFiles, "space">;
  /** Holds the rows and records, possibly on another volume. */
  readonly disk: Pick<Disk, "space">;
  readonly clock: Clock;
  /** New content is refused when less than this fraction of a volume, its _reserve_, is free. */
  readonly fullBelow: number;
}

/**
 * Tracks whether there is disk space for new content, including space reserved for writes in progress. A node is full
 * once the largest chunk would not fit, and then refuses content of any size, so its behavior matches what it reports.
 *
 * The free pages of the store count as room too. Only inline content can use them, so until the store has shrunk, a
 * node that is not full may still refuse chunks.
 */
export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  /** Set aside for writes in progress; unrelated to the reserve. */
  #reservedBytes = 0;
  #refusals = 0;
  #sampledAtMs = -Infinity;
  /** Free bytes beyond the reserve; negative once the reserve is in use. */
  #spareBytes = Infinity;
  #totalBytes = 0;
  #isRecordVolumeFull = false;
  /** Room in the store, if that shares the volume of the chunks. */
  #reusableBytes = 0;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
  }

  get isFull(): boolean {
    this.#sample();
    return this.#isRecordVolumeFull || !this.#fitsChunk(this.#reusableBytes);
  }

  /** Less than a tenth of the volume is left for new content. */
  get isLowOnSpace(): boolean {
    return this.isFull || this.#spareBytes < this.#totalBytes / 10;
  }

  get refusals(): number {
    return this.#refusals;
  }

  /**
   * @param isConversion shards of stored chunks may use half of the reserve; otherwise a full cluster could never free space by coding
   * @throws QuorumError `resource_exhausted` if a chunk has no room
   */
  check(isConversion = false): void {
    const { isFull } = this;
    if (!isFull && this.#fitsChunk(0)) return;
    const halfReserveBytes = (this.#totalBytes * this.#options.fullBelow) / 2;
    if (isConversion && this.#fitsChunk(halfReserveBytes)) return;
    this.#refusals += 1;
    throw diskFullError(isFull);
  }

  /** Call after deleting files, so that free space is sampled again. */
  onFilesDeleted(): void {
    this.#sampledAtMs = -Infinity;
  }

  /**
   * Reserves space.
   *
   * @returns a function that releases the reservation; call it when the data is written or abandoned
   * @throws QuorumError `resource_exhausted`
   */
  reserve(bytes: number, isConversion = false): () => void {
    this.check(isConversion);
    this.#reservedBytes += bytes;
    let isReserved = true;
    return () => {
      if (!isReserved) return;
      isReserved = false;
      this.#reservedBytes -= bytes;
      this.#spareBytes -= bytes;
      if (this.#spareBytes < exactBelowBytes) this.#sampledAtMs = -Infinity;
    };
  }

  #fitsChunk(extraBytes: number): boolean {
    return this.#spareBytes + extraBytes - this.#reservedBytes >= chunkFileBytesMax;
  }

  #sample(): void {
    const { files, disk, clock } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#sampledAtMs < sampleMs) return;
    this.#sampledAtMs = nowMs;
    const space = files.space();
    this.#totalBytes = space.totalBytes;
    this.#spareBytes = this.#spareBytesOf(space);
    const recordSpace = disk.space();
    const reusableBytes = this.#reusableBytesOf(recordSpace);
    this.#isRecordVolumeFull = this.#spareBytesOf(recordSpace) + reusableBytes <= 0;
    // Mistaking two volumes of one size for the same does no harm: chunks are never counted into the store.
    this.#reusableBytes = recordSpace.totalBytes === space.totalBytes ? reusableBytes : 0;
  }

  #reusableBytesOf({ freeBytes, totalBytes, reusableBytes = 0 }: ReturnType<Disk["space"]>): number {
    // Content needs adjacent pages, so the file may grow although it has free ones. That must not fill the volume.
    if (freeBytes < (totalBytes * this.#options.fullBelow + chunkFileBytesMax) / 4) return 0;
    return Math.max(0, reusableBytes - Math.min(workingBytesMax, totalBytes / 100));
  }

  #spareBytesOf({ freeBytes, totalBytes }: ReturnType<Disk["space"]>): number {
    // A volume that does not report its size never counts as full.
    return totalBytes > 0 ? freeBytes - totalBytes * this.#options.fullBelow : Infinity;
  }
}

function diskFullError(isFull: boolean): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message: isFull
      ? "this DataNode's disk is nearly full and accepts no new content; delete files or add DataNodes"
      : "this DataNode has room only for small files until its store has shrunk; wait, delete files or add DataNodes",
    details: { retryAfterMs, mayHaveRun: false },
  });
}
