import {
  blockBytes,
  type CancelSignal,
  chunkBytesMax,
  type Clock,
  type ContentFiles,
  type Disk,
  formatBytes,
  pause,
  QuorumError,
} from "@quorumfs/core";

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

/**
 * Retired content gives way until a fifth of the volume, up to this much, is left. So writes rarely wait, and even a
 * small volume has the room that its ballast needs to be written again.
 */
const headroomBytesMax = 4 * 1024 ** 3;

/** Stores, logs and repairs need only a few files, however large the volume is. */
const reserveInodesMax = 4096;

/** Enough for a KEEP to arrive and its chunks to give way, and well within a client's default timeout. */
const waitMsMax = 15_000;
const pollMs = 50;

/** Upper bound on the size of a chunk's file: the footer is smaller than a block. */
const chunkFileBytesMax = chunkBytesMax + blockBytes;

/**
 * The same content never takes quite the same space twice: rows, directories and logs differ. So new content stops this
 * part of what is stored before the reserve, and a new drive gets all of it. On small disks, the largest chunk is more.
 */
const marginFraction = 0.005;

/** Why background work stays owed. */
export const lacksRoomText = "the disk is nearly full, and lacks room for a chunk that belongs on it";

/** Each chunk takes one inode. */
export interface Amount {
  readonly bytes: number;
  readonly inodes: number;
}

/** A write that needs room. Its purpose decides how much must be free. */
export interface Demand {
  /**
   * - `new`: a client's content. The largest chunk must fit, and the margin must stay.
   * - `link`: the same, for a chunk that shares the bytes of another.
   * - `owed`: content that the cluster has accepted. Only the piece itself must fit, or the last ones never would.
   * - `repair`: the same, but the chunk counts already, so it may take the room that is reserved for copies.
   * - `shrinking`: a shard that lets larger pieces go. It may borrow half of the reserve, or a full cluster could never
   *   free space by coding.
   */
  readonly purpose: "new" | "link" | "owed" | "repair" | "shrinking";
  readonly bytes: number;
}

export interface DiskSpaceOptions {
  readonly files: Pick<ContentFiles, "space">;
  /** Holds the rows and records, possibly on another volume. */
  readonly disk: Pick<Disk, "space">;
  readonly clock: Clock;
  /** New content is refused when less than this fraction of a volume, its _reserve_, is free. */
  readonly fullBelow: number;
  /** How much more the chunks would take if none shared its bytes. */
  readonly sharedBytes: () => number;
  /** The full size of all chunks. */
  readonly storedBytes: () => number;
  /** The DataNodes that use the volume. They get the same load, so each assumes that all store what it does. */
  readonly nodesOnVolume: () => number;
  /** Whether a KEEP is about to retire chunks. */
  readonly expectsKeep: () => boolean;
  readonly reaper: () => { readonly freeable: Amount; hurry(): void };
}

/**
 * Tracks whether there is disk space for new content, including space reserved for writes in progress. A node is full
 * once the largest chunk would not fit, and then refuses content of any size, so its behavior matches what it reports.
 *
 * Every chunk counts at its full size, even if it shares its bytes. Only this disk has the link, and whatever stores the
 * chunk anew needs all of it: a new disk, a repair, coding, a restore.
 *
 * Retired chunks that nobody reads count as room, since they give way within seconds; new chunks wait for that.
 *
 * The free pages of the store count as room too. Only inline content can use them, so until the store has shrunk, a
 * node that is not full may still refuse chunks.
 */
export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  /** Set aside for writes in progress; unrelated to the reserve. */
  #reservedBytes = 0;
  #reservedInodes = 0;
  #closedBy: QuorumError | undefined;
  #refusals = 0;
  #sampledAtMs = -Infinity;
  /** Free bytes beyond the reserve, the margin and the room for copies; negative once those are in use. */
  #spareBytes = Infinity;
  #marginBytes = 0;
  #spareInodes = Infinity;
  #totalBytes = 0;
  #reserveInodes = 0;
  /** Only if the store has a volume of its own. */
  #isRecordVolumeFull = false;
  /** Room in the store, if that shares the volume of the chunks. */
  #reusableBytes = 0;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
  }

  /** Whether new content is refused. Cheap enough to call for every operation. */
  get isFull(): boolean {
    this.#sample();
    if (this.#fitsChunk(this.#reusableBytes)) return false;
    // Small files do not wait, so they may borrow only half of the reserve.
    if (this.#spareBytes + this.#lentBytes < -this.#halfReserveBytes) return true;
    const { bytes, inodes } = this.#options.reaper().freeable;
    return !this.#fitsChunk(this.#reusableBytes + Math.max(bytes, this.#lentBytes), inodes);
  }

  /** How much more this node's chunks would take if none shared its bytes. */
  get sharedBytes(): number {
    return this.#options.sharedBytes();
  }

  /** The free bytes of the volume that are reserved for copies. */
  get copiesBytes(): number {
    return this.#options.sharedBytes() * this.#options.nodesOnVolume();
  }

  /** The part of the volume that new content leaves free: the reserve and the margin. */
  get reserveFraction(): number {
    this.#sample();
    return this.#options.fullBelow + this.#marginBytes / Math.max(1, this.#totalBytes);
  }

  /** Whether less than the reserve is really free. */
  get isReserveInUse(): boolean {
    return !this.#hasRoom({ purpose: "repair", bytes: 0 });
  }

  /** If the copies would not fit with bytes of their own: how much this node must lose to take new content. Else 0. */
  get overbookedBytes(): number {
    this.#sample();
    if (this.copiesBytes === 0 || this.#spareBytes >= 0 || !this.isFull) return 0;
    return Math.ceil((chunkFileBytesMax - this.#spareBytes) / this.#options.nodesOnVolume());
  }

  /** The final refusal of new content. */
  get fullError(): QuorumError {
    const bytes = this.overbookedBytes;
    if (bytes === 0) return storageFullError();
    return storageFullError(
      "this DataNode's disk is nearly full and accepts no new content, since copied files count at their full size; " +
        `free ${formatBytes(bytes)} on it, or add DataNodes`,
    );
  }

  /** Whether the store's volume is down to the last room, which is left to deletes. Manifests are refused then. */
  get isReserveSpent(): boolean {
    if (!this.isFull) return false;
    const { freeBytes, totalBytes } = this.#options.disk.space();
    return freeBytes < Math.min(workingBytesMax, (totalBytes * this.#options.fullBelow) / 2);
  }

  /** Whether a chunk has room, or will have within seconds. */
  get expectsSpace(): boolean {
    const { reaper, expectsKeep } = this.#options;
    this.#sample();
    const { bytes, inodes } = reaper().freeable;
    // Writes in progress may fail, and what they have written so far counts twice.
    return expectsKeep() || this.#fitsChunk(bytes + this.#reservedBytes, inodes + this.#reservedInodes);
  }

  /** How much retired content should give way; zero or less if none. */
  get shortfall(): Amount {
    this.#sample();
    const headroomBytes = Math.min(headroomBytesMax, this.#totalBytes / 5);
    return {
      bytes: chunkFileBytesMax + headroomBytes + this.#reservedBytes - this.#spareBytes,
      inodes: 1 + this.#reserveInodes + this.#reservedInodes - this.#spareInodes,
    };
  }

  /** Less than a tenth of the volume is left for new content. */
  get isLowOnSpace(): boolean {
    return this.isFull || this.#spareBytes < this.#totalBytes / 10;
  }

  /** Chunks that were refused because the disk was full, since the start. */
  get refusals(): number {
    return this.#refusals;
  }

  /** @throws QuorumError `resource_exhausted` if a chunk has no room, and none is about to be freed */
  check(demand: Demand): void {
    if (this.#hasRoom(demand) || this.expectsSpace) return;
    this.#refusals += 1;
    if (demand.purpose !== "new" && demand.purpose !== "link") throw storageFullError(lacksRoomText);
    if (this.isFull) throw this.fullError;
    throw storageFullError(
      "this DataNode has room only for small files until its store has shrunk; wait, delete files or add DataNodes",
    );
  }

  /** Whether content of this size, which the cluster has accepted, is refused. */
  lacksRoomFor(bytes: number): boolean {
    return this.isFull && !this.#hasRoom({ purpose: "owed", bytes });
  }

  #hasRoom({ purpose, bytes }: Demand): boolean {
    this.#sample();
    switch (purpose) {
      case "new":
      case "link":
        return this.#fitsChunk(this.#lentBytes);
      case "owed":
        return !this.#isRecordVolumeFull && this.#fitsVolume(bytes - this.#marginBytes, 0);
      case "repair":
        return this.#fitsVolume(bytes - this.#marginBytes - this.copiesBytes, 0);
      case "shrinking":
        return this.#fitsVolume(bytes - this.#marginBytes - this.#halfReserveBytes, this.#reserveInodes / 2);
    }
  }

  /** Rejects the writers that wait. */
  close(reason: QuorumError): void {
    this.#closedBy ??= reason;
  }

  /** Call it after deleting files, or whenever the last sample may be too old. */
  resample(): void {
    this.#sampledAtMs = -Infinity;
  }

  /**
   * Like {@link tryReserve}, but waits for space that is about to be freed.
   *
   * @throws QuorumError `resource_exhausted`; `cancelled` by `signal`
   */
  async reserve(demand: Demand, signal: CancelSignal): Promise<() => void> {
    const { clock, reaper } = this.#options;
    for (const untilMs = clock.nowMs() + waitMsMax; clock.nowMs() < untilMs;) {
      this.check(demand);
      reaper().hurry();
      await pause(clock, pollMs, signal);
      if (this.#closedBy) throw this.#closedBy;
      if (signal.aborted)
        throw new QuorumError({ code: "cancelled", message: "cancelled while waiting for disk space" });
      const release = this.tryReserve(demand);
      if (release) return release;
    }
    this.#refusals += 1;
    throw new QuorumError({
      code: "resource_exhausted",
      message: "this DataNode's disk is nearly full, and space is being freed too slowly; try again",
      details: { retryAfterMs, mayHaveRun: false },
    });
  }

  /** @returns a function to call when the data is written or abandoned; undefined if there is no room now */
  tryReserve(demand: Demand): (() => void) | undefined {
    if (!this.#hasRoom(demand)) return undefined;
    const bytes = demand.bytes * (demand.purpose === "link" ? this.#options.nodesOnVolume() : 1);
    this.#reservedBytes += bytes;
    this.#reservedInodes += 1;
    let isReserved = true;
    return () => {
      if (!isReserved) return;
      isReserved = false;
      this.#reservedBytes -= bytes;
      this.#spareBytes -= bytes;
      this.#reservedInodes -= 1;
      this.#spareInodes -= 1;
      if (this.#spareBytes < exactBelowBytes || this.#spareInodes < 1) this.#sampledAtMs = -Infinity;
    };
  }

  /**
   * The room for copies is empty. As much of it as retired chunks are about to give back can be used now, so that the
   * next file of a move need not wait for the source of the last.
   */
  get #lentBytes(): number {
    const { reaper, nodesOnVolume } = this.#options;
    return Math.min(this.copiesBytes, reaper().freeable.bytes * nodesOnVolume());
  }

  get #halfReserveBytes(): number {
    return (this.#totalBytes * this.#options.fullBelow) / 2;
  }

  #fitsChunk(extraBytes: number, extraInodes = 0): boolean {
    return !this.#isRecordVolumeFull && this.#fitsVolume(chunkFileBytesMax - extraBytes, extraInodes);
  }

  #fitsVolume(bytes: number, extraInodes: number): boolean {
    if (this.#spareInodes + extraInodes - this.#reservedInodes < 1) return false;
    return this.#spareBytes - this.#reservedBytes >= bytes;
  }

  #sample(): void {
    const { files, disk, clock, storedBytes, nodesOnVolume } = this.#options;
    const nowMs = clock.nowMs();
    if (nowMs - this.#sampledAtMs < sampleMs) return;
    this.#sampledAtMs = nowMs;
    const space = files.space();
    this.#totalBytes = space.totalBytes;
    this.#marginBytes = Math.max(0, storedBytes() * nodesOnVolume() * marginFraction - chunkFileBytesMax);
    this.#spareBytes = this.#spareBytesOf(space) - this.copiesBytes - this.#marginBytes;
    const { inodes = { free: Infinity, total: 0 } } = space;
    this.#reserveInodes = Math.min(reserveInodesMax, inodes.total * this.#options.fullBelow);
    this.#spareInodes = inodes.free - this.#reserveInodes;
    const recordSpace = disk.space();
    const reusableBytes = this.#reusableBytesOf(recordSpace);
    const isSameSize = recordSpace.totalBytes === space.totalBytes;
    // On a shared volume, the room for chunks decides. Its two samples differ by what was written between them.
    const isShared = isSameSize && Math.abs(recordSpace.freeBytes - space.freeBytes) < 2 * chunkFileBytesMax;
    this.#isRecordVolumeFull = !isShared && this.#spareBytesOf(recordSpace) + reusableBytes <= 0;
    // Mistaking two volumes of one size for the same does no harm: chunks are never counted into the store.
    this.#reusableBytes = isSameSize ? reusableBytes : 0;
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

/** A final refusal. */
export function storageFullError(
  message = "this DataNode's disk is nearly full and accepts no new content; delete files or add DataNodes",
): QuorumError {
  return new QuorumError({
    code: "resource_exhausted",
    message,
    details: { storageFull: true, mayHaveRun: false },
  });
}
