/**
 * The buffer pool for all uploads of one client, six chunks in size. A buffer is taken, filled, sent, and returned when
 * the last replica is done with it. A *straggler* is a chunk that is durable on a quorum but still being sent to a slow
 * replica. Stragglers may hold half of the memory, so that a slow replica gets what it can without slowing the others.
 */
import { assert, type CancelTimer, chunkBytesMax, type Clock } from "@quorumfs/core";
import { ChunkBuffer } from "./chunk-buffer.js";
import type { Lifetime } from "./lifetime.js";

/** Enough to overlap reading, hashing and sending to three replicas; with the transport's buffers, under 64 MiB. */
export const uploadBytesMax = 6 * chunkBytesMax;
export const stragglingBytesMax = uploadBytesMax / 2;
// Small files get small buffers, so that more of them can be in flight.
const capacities = [16, 8, 4, 2, 1].map((share) => chunkBytesMax / share);
// A replica counts as slow once it lags by this much.
const straggleMs = 200;
// Buffers are kept between uploads, for programs that store one file after another. All of them are kept for this long,
// since freed memory would pile up until V8 collects it. After that, the pool keeps only enough for small files.
const idleMs = 2_000;
const idleBytesMax = chunkBytesMax;

/** A chunk that is already safe but is still being sent to slow replicas. */
export interface Straggler {
  readonly buffer: ChunkBuffer;
  /** How long the other replicas took. */
  readonly storedWithinMs: number;
  /** Cancels the remaining sends and releases the buffer. */
  cut(): void;
}

interface Waiting {
  readonly capacity: number;
  readonly take: (buffer: ChunkBuffer) => void;
}

export class UploadBuffers {
  readonly #clock: Clock;
  #free: ChunkBuffer[] = [];
  #takenBytes = 0;
  readonly #waiting = new Set<Waiting>();
  /** Each straggler with the time at which it became one, oldest first. */
  readonly #stragglers = new Map<Straggler, number>();
  #cancelCut: CancelTimer | undefined;
  #cancelTrim: CancelTimer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Memory in use. */
  get takenBytes(): number {
    return this.#takenBytes;
  }

  /**
   * Whether to stop sending chunks to a replica that is already straggling. One replica is always last, so a short
   * delay does not count: fetching skipped chunks later would cost more than the wait.
   */
  get crowded(): boolean {
    if (this.#stragglingBytes < stragglingBytesMax) return false;
    const nowMs = this.#clock.nowMs();
    return [...this.#stragglers].some(
      ([{ storedWithinMs }, sinceMs]) => nowMs - sinceMs >= Math.min(storedWithinMs, straggleMs),
    );
  }

  get #stragglingBytes(): number {
    let bytes = 0;
    for (const { buffer } of this.#stragglers.keys()) bytes += buffer.capacity;
    return bytes;
  }

  /**
   * Waits for an empty buffer; callers are served in order.
   *
   * @param wanted the expected content size, if known; the buffer holds at least that, up to a chunk
   */
  async take(lifetime: Lifetime, wanted: number = chunkBytesMax): Promise<ChunkBuffer> {
    lifetime.check();
    const capacity = capacities.find((each) => each >= wanted) ?? chunkBytesMax;
    if (this.#waiting.size === 0 && this.#takenBytes + capacity <= uploadBytesMax) return this.#lend(capacity);
    return new Promise((resolve, reject) => {
      const waiting = {
        capacity,
        take: (buffer: ChunkBuffer): void => {
          forget();
          resolve(buffer);
        },
      };
      const forget = lifetime.onEnd((error) => {
        this.#waiting.delete(waiting);
        reject(error);
        this.#serve();
      });
      this.#waiting.add(waiting);
      this.#cutStragglers();
    });
  }

  #lend(capacity: number): ChunkBuffer {
    this.#takenBytes += capacity;
    const at = this.#free.findIndex((buffer) => buffer.capacity === capacity);
    const [found] = at < 0 ? [] : this.#free.splice(at, 1);
    // Drop idle buffers to keep the total below the limit.
    let idleBytes = this.#free.reduce((sum, buffer) => sum + buffer.capacity, 0);
    while (this.#takenBytes + idleBytes > uploadBytesMax) idleBytes -= this.#free.shift()?.capacity ?? idleBytes;
    return found ?? new ChunkBuffer(capacity);
  }

  give(buffer: ChunkBuffer): void {
    assert(this.#takenBytes >= buffer.capacity, "a buffer was given back that was not taken");
    buffer.clear();
    this.#takenBytes -= buffer.capacity;
    this.#free.push(buffer);
    this.#serve();
    if (this.#takenBytes > 0) return;
    this.#cancelTrim?.();
    this.#cancelTrim = this.#clock.after(idleMs, () => this.#trim());
  }

  #trim(): void {
    if (this.#takenBytes > 0) return;
    let idleBytes = 0;
    this.#free = this.#free.filter(({ capacity }) => (idleBytes += capacity) <= idleBytesMax);
  }

  #serve(): void {
    for (const waiting of this.#waiting) {
      if (this.#takenBytes + waiting.capacity > uploadBytesMax) return;
      this.#waiting.delete(waiting);
      waiting.take(this.#lend(waiting.capacity));
    }
  }

  addStraggler(straggler: Straggler): void {
    this.#stragglers.set(straggler, this.#clock.nowMs());
    this.#cutStragglers();
  }

  removeStraggler(straggler: Straggler): void {
    this.#stragglers.delete(straggler);
  }

  /**
   * Cuts off stragglers while they exceed their share and a caller is waiting. The newest go first, as they have made
   * the least progress.
   */
  #cutStragglers(): void {
    this.#cancelCut?.();
    this.#cancelCut = undefined;
    const nowMs = this.#clock.nowMs();
    while (this.#waiting.size > 0 && this.#stragglingBytes > stragglingBytesMax) {
      const late = [...this.#stragglers].filter(([, sinceMs]) => nowMs - sinceMs >= straggleMs).at(-1);
      if (!late) {
        const [sinceMs = nowMs] = this.#stragglers.values();
        this.#cancelCut = this.#clock.after(sinceMs + straggleMs - nowMs, () => this.#cutStragglers());
        return;
      }
      this.#stragglers.delete(late[0]);
      late[0].cut();
    }
  }

  /** Idempotent. */
  close(): void {
    this.#cancelCut?.();
    this.#cancelTrim?.();
    for (const straggler of [...this.#stragglers.keys()]) straggler.cut();
    this.#stragglers.clear();
    this.#free = [];
  }
}
