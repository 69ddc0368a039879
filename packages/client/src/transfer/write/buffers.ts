/**
 * The buffer pool for all uploads of one client. A buffer is taken for a complete chunk, and
 * returned when the last replica is done with it. A *straggler* is a chunk that is durable on a quorum but still being
 * sent to a slow replica. Stragglers may hold three chunks, so that a slow replica gets what it can without
 * slowing the others.
 */
import { assert, type CancelTimer, chunkBytesMax, type Clock } from "@quorumfs/core";
import { copyInto, crc32c, isMemoryScarce, sharedBuffers, withinMemoryLimit } from "@quorumfs/platform";
import type { Lifetime } from "../lifetime.js";

/** Enough to overlap reading, hashing and sending to three replicas; with the transport's buffers, under 64 MiB. */
export const uploadBytesMax = withinMemoryLimit(6) * chunkBytesMax;
export const stragglingBytesMax = uploadBytesMax / 2;
/** More, for the chunks that wait for a hash thread. There are no such threads while memory is scarce. */
const hashingBytesMax = isMemoryScarce ? 0 : withinMemoryLimit(5) * chunkBytesMax;
// Small files get small buffers, so that more of them can be in flight.
const capacities = [16, 8, 4, 2, 1].map((share) => chunkBytesMax / share);
// A replica counts as slow once it lags by this much.
const straggleMs = 200;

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
  readonly #bytesMax: number;
  #takenBytes = 0;
  readonly #waiters = new Set<Waiter>();
  /** Each straggler with the time at which it became one, oldest first. */
  readonly #stragglers = new Map<Straggler, number>();
  #cancelAbandonTimer: CancelTimer | undefined;

  constructor(clock: Clock, { hashOnThreads }: { readonly hashOnThreads?: boolean | undefined } = {}) {
    this.#bytesMax = uploadBytesMax + (hashOnThreads ? hashingBytesMax : 0);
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
    return this.#waiters.size === 0 && this.#takenBytes + capacity <= this.#bytesMax ? this.#lend(capacity) : undefined;
  }

  #lend(capacity: number): ChunkBuffer {
    this.#takenBytes += capacity;
    return new ChunkBuffer(capacity);
  }

  giveBack(buffer: ChunkBuffer): void {
    const release = (): void => {
      assert(this.#takenBytes >= buffer.capacity, "a buffer was given back that was not taken");
      sharedBuffers.giveBack(buffer.bytes);
      this.#takenBytes -= buffer.capacity;
      this.#serveWaiters();
    };
    if (buffer.hashing) void buffer.hashing.then(release);
    else release();
  }

  #serveWaiters(): void {
    for (const waiter of this.#waiters) {
      if (this.#takenBytes + waiter.capacity > this.#bytesMax) return;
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
    for (const straggler of [...this.#stragglers.keys()]) straggler.abandon();
    this.#stragglers.clear();
  }
}

function capacityFor(bytes: number): number {
  return capacities.find((capacity) => capacity >= bytes) ?? chunkBytesMax;
}

/** The bytes of one chunk being uploaded. The hashes and all replicas read the same memory. */
export class ChunkBuffer {
  readonly capacity: number;
  /** Set if other threads read the bytes. The memory is reused only after them, even if the upload fails. */
  hashing: Promise<unknown> | undefined;
  #memory: Buffer;
  #size = 0;

  /** @param capacity bytes, up to a chunk */
  constructor(capacity: number) {
    this.capacity = capacity;
    this.#memory = sharedBuffers.take(capacity);
  }

  /** Bytes of content. */
  get size(): number {
    return this.#size;
  }

  /** Continues in a shared buffer whose first `size` bytes are filled, and owns it from now on. */
  adopt(memory: Buffer, size: number): void {
    assert(this.#size === 0, "only an empty buffer adopts memory");
    sharedBuffers.giveBack(this.#memory);
    this.#memory = memory;
    this.#size = size;
  }

  /** Takes as many bytes as there is room for. @returns how many */
  append(bytes: Uint8Array): number {
    const taken = Math.min(bytes.length, this.#memory.length - this.#size);
    copyInto(this.#memory, taken === bytes.length ? bytes : bytes.subarray(0, taken), this.#size);
    this.#size += taken;
    return taken;
  }

  /** Adds `bytes` to the size. @returns the memory for them, which the caller fills */
  extend(bytes: number): Buffer {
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
