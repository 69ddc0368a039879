/**
 * The memory budget of a client's downloads: bytes that were requested but not yet delivered. When it runs out, it is
 * taken back from downloads whose readers are away; they fetch those bytes again later. A download with nothing in
 * flight always gets a little.
 *
 * A delivered fragment cannot be taken back. So once readers hold too much, the client is *crowded*, and delivers only
 * small fragments.
 *
 * While memory is short, downloads also take turns to request more. A thousand requests at once would all be late, be
 * hedged, and delay the client's votes until they time out.
 */
import {
  blockBytes,
  bulkFragmentBytesMax,
  chunkBytesMax,
  type Clock,
  fragmentBytesMax,
  Semaphore,
} from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";

/** The limit for one download. More would be no faster while round trips take less than 20 ms. */
export const downloadBytesMax = withinMemoryLimit(3) * chunkBytesMax;
export const readAheadBytesMax = withinMemoryLimit(16) * chunkBytesMax;
/** What a download may request when the budget is used up. Beyond `overdraftBytesMax`, it gets only one block. */
export const readBytesMin = bulkFragmentBytesMax;
const overdraftBytesMax = readAheadBytesMax / 2;
const crowdedBytes = withinMemoryLimit(8) * chunkBytesMax;
/** A reader that has not asked for more for this long may lose its read-ahead. */
const awayMs = 250;
const turnsMax = 32;
/** The sizes of pooled buffers. A request between two of them would occupy the larger one. */
const requestSizes = [chunkBytesMax, 2 * bulkFragmentBytesMax, bulkFragmentBytesMax];

/** One download's part of the budget. */
export class ReadShare {
  readonly #budget: ReadAhead;
  /** Makes the download discard and free all that it has not delivered. */
  readonly drop: () => void;
  #reservedBytes = 0;
  /** The size of the fragment that the reader has. */
  #heldBytes = 0;
  /** The limit of `#reservedBytes` while memory is short: about what the reader consumes in half of `awayMs`. */
  #windowBytes: number;
  /** Undefined while the reader waits for a fragment. */
  #awaySinceMs: number | undefined;

  constructor(budget: ReadAhead, drop: () => void) {
    this.#budget = budget;
    this.drop = drop;
    this.#windowBytes = budget.isCrowded ? readBytesMin : downloadBytesMax;
  }

  /** Whether the next request has to wait for one of the budget's turns. */
  get needsTurn(): boolean {
    return this.#reservedBytes === 0 && this.#budget.isShort;
  }

  /**
   * @param wantedBytes up to a chunk
   * @returns how many bytes the download may request now; 0 only if it has some, or its reader is not waiting
   */
  take(wantedBytes: number): number {
    const budget = this.#budget;
    const isIdle = this.#reservedBytes === 0 && this.#awaySinceMs === undefined;
    const windowBytes = budget.isShort ? this.#windowBytes : downloadBytesMax;
    // Smaller requests than this would cost more than the bytes that they save.
    const requestBytes = requestSizes.find((size) => size <= windowBytes) ?? fragmentBytesMax;
    let bytes = Math.min(wantedBytes, requestBytes);
    if (!isIdle && (this.#reservedBytes + bytes > windowBytes || budget.turns.taken === turnsMax)) return 0;
    if (!budget.makeRoom(bytes, this)) {
      if (!isIdle) return 0;
      bytes = Math.min(bytes, budget.reservedBytes < budget.limitBytes + overdraftBytesMax ? readBytesMin : blockBytes);
    }
    this.#reservedBytes += bytes;
    budget.reservedBytes += bytes;
    return bytes;
  }

  /** @param bytes by default, all that are reserved */
  free(bytes: number = this.#reservedBytes): void {
    this.#reservedBytes -= bytes;
    this.#budget.reservedBytes -= bytes;
  }

  /** The reader takes these bytes, and is away until {@link onRead}. */
  onDelivered(bytes: number): void {
    this.#heldBytes = bytes;
    this.#budget.heldBytes += bytes;
    this.#awaySinceMs = this.#budget.clock.nowMs();
    this.#budget.away.set(this, this.#awaySinceMs);
  }

  /** The reader is done with its fragment. */
  onRead(): void {
    if (this.#awaySinceMs === undefined) return;
    const decay = Math.exp((this.#awaySinceMs - this.#budget.clock.nowMs()) / awayMs);
    this.#windowBytes = Math.min(downloadBytesMax, (this.#windowBytes + this.#heldBytes / 2) * decay);
    this.#budget.heldBytes -= this.#heldBytes;
    this.#budget.away.delete(this);
    this.#awaySinceMs = undefined;
  }
}

/** The totals of all shares, which keep them up to date. */
export class ReadAhead {
  readonly clock: Clock;
  /** The shares whose readers are away, and since when; oldest first. */
  readonly away = new Map<ReadShare, number>();
  readonly turns = new Semaphore({ unitsMax: turnsMax });
  reservedBytes = 0;
  /** Delivered bytes that readers are still busy with. */
  heldBytes = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get isCrowded(): boolean {
    return this.heldBytes > crowdedBytes;
  }

  /** A crowded client reads less ahead, to make up for what its readers hold. */
  get limitBytes(): number {
    return this.isCrowded ? readAheadBytesMax / 2 : readAheadBytesMax;
  }

  /** Whether downloads have to keep to the pace of their readers. */
  get isShort(): boolean {
    return this.isCrowded || this.reservedBytes > readAheadBytesMax / 2;
  }

  /** @returns whether `bytes` fit into the budget now */
  makeRoom(bytes: number, asking: ReadShare): boolean {
    const fits = (): boolean => this.reservedBytes + bytes <= this.limitBytes;
    for (const [share, sinceMs] of this.away) {
      if (fits() || share === asking || this.clock.nowMs() - sinceMs < awayMs) break;
      this.away.delete(share);
      share.drop();
    }
    return fits();
  }
}
