/**
 * The buffer pool for all uploads of one client, up to six chunks in size. A buffer is taken for a complete chunk, and
 * returned when the last replica is done with it. A *straggler* is a chunk that is durable on a quorum but still being
 * sent to a slow replica. Stragglers may hold half of the memory, so that a slow replica gets what it can without
 * slowing the others.
 */
import { assert, type CancelTimer, chunkBytesMax, type Clock } from "@quorumfs/core";
import { crc32c, withinMemoryLimit } from "@quorumfs/platform";
import type { Lifetime } from "../lifetime.js";

/** Enough to overlap reading, hashing and sending to three replicas; with the transport's buffers, under 64 MiB. */
export const uploadBytesMax = withinMemoryLimit(6) * chunkBytesMax;
export const stragglingBytesMax = uploadBytesMax / 2;
// Small files get small buffers, so that more of them can be in flight.
const capacities = [16, 8, 4, 2, 1].map((share) => chunkBytesMax / share);
// A replica counts as slow once it lags by this much.
const straggleMs = 200;
// Buffers are kept between uploads, for programs that store one file after another. All of them are kept for this long,
// since freed memory would pile up until V8 collects it. After that, the pool keeps only enough for small files.
const idleMs = 2_000;
const idleBytesMax = chunkBytesMax;

/** A chunk that is already durable on a quorum but is still being sent to slow replicas. */
export interface Straggler {
  readonly buffer: ChunkBuffer;
  /** How long the other replicas took. */
  readonly storedWithinMs: number;
  /** Cancels the remaining sends and releases the buffer. */
  abandon(): void;
}

interface Waiter {
  readonly capacity: number;
  readonly take: (buffer: ChunkBuffer) => void;
}

export class UploadBuffers {
  readonly #clock: Clock;
  #free: ChunkBuffer[] = [];
  #takenBytes = 0;
  readonly #waiters = new Set<Waiter>();
  /** Each straggler with the time at which it became one, oldest first. */
  readonly #stragglers = new Map<Straggler, number>();
  #cancelAbandonTimer: CancelTimer | undefined;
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
  get isUnderPressure(): boolean {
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
   * @param expectedBytes the expected content size, if known; the buffer holds at least that, up to a chunk
   */
  async take(lifetime: Lifetime, expectedBytes: number = chunkBytesMax): Promise<ChunkBuffer> {
    const free = this.tryTake(lifetime, expectedBytes);
    if (free) return free;
    return new Promise((resolve, reject) => {
      const waiter = {
        capacity: capacityFor(expectedBytes),
        take: (buffer: ChunkBuffer): void => {
          unsubscribe();
          resolve(buffer);
        },
      };
      const unsubscribe = lifetime.onEnd((error) => {
        this.#waiters.delete(waiter);
        reject(error);
        this.#serveWaiters();
      });
      this.#waiters.add(waiter);
      this.#abandonStragglers();
    });
  }

  /** Like {@link take}, but returns undefined instead of waiting. */
  tryTake(lifetime: Lifetime, expectedBytes: number): ChunkBuffer | undefined {
    lifetime.check();
    const capacity = capacityFor(expectedBytes);
    return this.#waiters.size === 0 && this.#takenBytes + capacity <= uploadBytesMax ? this.#lend(capacity) : undefined;
  }

  #lend(capacity: number): ChunkBuffer {
    this.#takenBytes += capacity;
    const at = this.#free.findIndex((buffer) => buffer.capacity === capacity);
    const [freeBuffer] = at < 0 ? [] : this.#free.splice(at, 1);
    // Drop idle buffers to keep the total below the limit.
    let idleBytes = this.#free.reduce((sum, buffer) => sum + buffer.capacity, 0);
    while (this.#takenBytes + idleBytes > uploadBytesMax) idleBytes -= this.#free.shift()?.capacity ?? idleBytes;
    return freeBuffer ?? new ChunkBuffer(capacity);
  }

  giveBack(buffer: ChunkBuffer): void {
    assert(this.#takenBytes >= buffer.capacity, "a buffer was given back that was not taken");
    buffer.clear();
    this.#takenBytes -= buffer.capacity;
    this.#free.push(buffer);
    this.#serveWaiters();
    if (this.#takenBytes > 0) return;
    this.#cancelTrim?.();
    this.#cancelTrim = this.#clock.after(idleMs, () => this.#trim());
  }

  #trim(): void {
    if (this.#takenBytes > 0) return;
    let idleBytes = 0;
    this.#free = this.#free.filter(({ capacity }) => (idleBytes += capacity) <= idleBytesMax);
  }

  #serveWaiters(): void {
    for (const waiter of this.#waiters) {
      if (this.#takenBytes + waiter.capacity > uploadBytesMax) return;
      this.#waiters.delete(waiter);
      waiter.take(this.#lend(waiter.capacity));
    }
  }

  addStraggler(straggler: Straggler): void {
    this.#stragglers.set(straggler, this.#clock.nowMs());
    this.#abandonStragglers();
  }

  removeStraggler(straggler: Straggler): void {
    this.#stragglers.delete(straggler);
  }

  /**
   * Abandons stragglers while they exceed their share and a caller is waiting. The newest go first, as they have made
   * the least progress.
   */
  #abandonStragglers(): void {
    this.#cancelAbandonTimer?.();
    this.#cancelAbandonTimer = undefined;
    const nowMs = this.#clock.nowMs();
    while (this.#waiters.size > 0 && this.#stragglingBytes > stragglingBytesMax) {
      const newestLate = [...this.#stragglers].filter(([, sinceMs]) => nowMs - sinceMs >= straggleMs).at(-1);
      if (!newestLate) {
        const [sinceMs = nowMs] = this.#stragglers.values();
        this.#cancelAbandonTimer = this.#clock.after(sinceMs + straggleMs - nowMs, () => this.#abandonStragglers());
        return;
      }
      this.#stragglers.delete(newestLate[0]);
      newestLate[0].abandon();
    }
  }

  /** Idempotent. */
  close(): void {
    this.#cancelAbandonTimer?.();
    this.#cancelTrim?.();
    for (const straggler of [...this.#stragglers.keys()]) straggler.abandon();
    this.#stragglers.clear();
    this.#free = [];
  }
}

function capacityFor(bytes: number): number {
  return capacities.find((capacity) => capacity >= bytes) ?? chunkBytesMax;
}

/** The bytes of one chunk being uploaded. All replicas are sent from the same memory. */
export class ChunkBuffer {
  readonly capacity: number;
  readonly #memory: Buffer;
  #size = 0;

  /** @param capacity bytes, up to a chunk */
  constructor(capacity: number) {
    this.capacity = capacity;
    this.#memory = Buffer.allocUnsafeSlow(capacity);
  }

  /** Bytes of content. */
  get size(): number {
    return this.#size;
  }

  clear(): void {
    this.#size = 0;
  }

  /** Takes as many bytes as there is room for. @returns how many */
  append(bytes: Uint8Array): number {
    const taken = Math.min(bytes.length, this.capacity - this.#size);
    this.#memory.set(taken === bytes.length ? bytes : bytes.subarray(0, taken), this.#size);
    this.#size += taken;
    return taken;
  }

  /** Adds `bytes` to the size. @returns the memory for them, which the caller fills */
  extend(bytes: number): Uint8Array {
    this.#size += bytes;
    return this.#memory.subarray(this.#size - bytes, this.#size);
  }

  /** The content; not a copy, so it is valid until the buffer is reused. */
  get bytes(): Uint8Array {
    return this.#memory.subarray(0, this.#size);
  }

  /** CRC-32C of the content. */
  checksum(): number {
    return crc32c(this.bytes);
  }
}
