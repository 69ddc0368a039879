/**
 * Holds the bytes of a client's incomplete chunks. An upload takes a send buffer only for a complete chunk, so a slow
 * source holds nothing but small pages with what it has delivered.
 *
 * While memory is plentiful, a chunk of known size *reserves* one buffer instead, from which it is later sent without a
 * copy. Reservations turn into pages before anybody has to wait or spill.
 *
 * When the pages run out, uploads wait, except for the oldest few, the *leaders*. If these are fast, they soon free
 * their pages, and nothing touches the disk. If one of them is slow, waiting is pointless, and pages are spilled to
 * temporary files instead.
 *
 * Sending short chunks would need no disk. But a repeated or resumed upload must cut its content at the same places.
 */
import { type CancelTimer, chunkBytesMax, type Clock, type Log, QuorumError, noop } from "@quorumfs/core";
import { copyInto, markReturned, sharedBuffers, withinMemoryLimit } from "@quorumfs/platform";
import type { TransferScope } from "../context.js";
import type { ChunkBuffer } from "./buffers.js";

/** A temporary file. One call at a time. */
export interface SpillFile {
  /** After a failure, the file has its earlier content, and the call can be repeated. */
  append(fragments: readonly Uint8Array[]): Promise<void>;
  /** Reads and verifies all of it. */
  readInto(target: Uint8Array): Promise<void>;
  close(): void;
}

export interface StagingOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly newSpillFile: () => SpillFile;
}

/** What the staging area needs of a chunk. */
export interface Spillable {
  /** How long it has waited for its source, less what the source has made up for. */
  readonly starvedMs: number;
  /** Moves its bytes from its reservation to pages. */
  compact(): void;
  /** Moves its pages to disk, and gives them back. */
  spill(): Promise<void>;
}

interface Waiter {
  readonly deadlineMs: number;
  readonly admit: () => void;
  readonly fail: (error: QuorumError) => void;
}

export const pageBytes = 16 * 1024;
/** Above this, only leaders get pages. */
const stagedBytesMax = withinMemoryLimit(12) * chunkBytesMax;
/** Spilling starts early, so that a fast upload among slow ones finds room at once. */
const spillAboveBytes = withinMemoryLimit(8) * chunkBytesMax;
const leadersMax = withinMemoryLimit(4);
/** A source is slow if a chunk has waited for it this long. */
const slowMs = 500;
/**
 * While there is room, fast sources seem slow because they share a link or a processor. So until uploads have to wait,
 * and the leaders have these for themselves, a source that keeps up this rate (1 MiB/s) makes up for its delays.
 */
const steadyBytesPerMs = 1049;
/** Each spill waits for a turn of the event loop, in which hundreds of sources may deliver. */
const spillsMax = 64;
const spillRetryMs = 5_000;
/** Also the most that one turn of the event loop counts against a source. */
const checkEveryMs = 20;
/** Free pages are kept this long after the last upload. */
const idleMs = 2_000;

export class Staging {
  readonly options: StagingOptions;
  /** Oldest first. */
  readonly #chunks = new Set<Spillable>();
  /** The chunks that have pages to spill, by the age of their first one. */
  readonly #resident = new Set<Spillable>();
  /** The size of each reservation. */
  readonly #reserved = new Map<Spillable, number>();
  readonly #waiters = new Map<Spillable, Waiter>();
  readonly #spilling = new Set<Spillable>();
  #freePages: Uint8Array[] = [];
  #takenBytes = 0;
  #spillFailure: { readonly error: QuorumError; readonly atMs: number } | undefined;
  #cancelCheck: CancelTimer | undefined;
  #checked = { atMs: 0, sourceMs: 0 };
  #cancelTrim: CancelTimer | undefined;

  constructor(options: StagingOptions) {
    this.options = options;
  }

  /** Memory in use. */
  get takenBytes(): number {
    return this.#takenBytes;
  }

  /** Whether uploads are waiting for pages. */
  get isCrowded(): boolean {
    return this.#waiters.size > 0;
  }

  /**
   * The clock by which sources are timed. It leaves out the time by which checks are late: when this
   * process is too busy to read, all sources would seem slow, and spilling them would make it busier still.
   */
  get sourceMs(): number {
    const sinceMs = this.options.clock.nowMs() - this.#checked.atMs;
    return this.#checked.sourceMs + (this.#cancelCheck ? Math.min(sinceMs, checkEveryMs) : sinceMs);
  }

  /**
   * Calls `write`, which may take pages, as soon as there is room.
   *
   * @returns undefined if that was at once
   * @throws QuorumError `resource_exhausted` after `timeoutMs` if spilling fails, or the error that ended the lifetime
   */
  admit(chunk: Spillable, write: () => void, { lifetime, timeoutMs }: TransferScope): Promise<void> | undefined {
    lifetime.check();
    this.#chunks.add(chunk);
    if (this.#takenBytes >= stagedBytesMax) this.#compact();
    if (this.#takenBytes < stagedBytesMax || this.#leaders().includes(chunk)) {
      write();
      this.#spill();
      return undefined;
    }
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        unsubscribe();
        this.#waiters.delete(chunk);
      };
      const fail = (error: QuorumError): void => {
        leave();
        reject(error);
      };
      const admit = (): void => {
        leave();
        write();
        resolve();
      };
      const unsubscribe = lifetime.onEnd(fail);
      this.#waiters.set(chunk, { deadlineMs: this.options.clock.nowMs() + timeoutMs, admit, fail });
    });
  }

  /** @returns a shared buffer that the caller owns, or undefined unless memory is plentiful */
  reserve(chunk: Spillable, bytes: number): Buffer | undefined {
    if (this.#takenBytes + bytes > spillAboveBytes) return undefined;
    this.#reserved.set(chunk, bytes);
    this.#takenBytes += bytes;
    return sharedBuffers.take(bytes);
  }

  #unreserve(chunk: Spillable): void {
    this.#takenBytes -= this.#reserved.get(chunk) ?? 0;
    this.#reserved.delete(chunk);
  }

  #compact(): void {
    for (const chunk of this.#reserved.keys()) {
      this.#unreserve(chunk);
      chunk.compact();
    }
  }

  takePage(chunk: Spillable): Uint8Array {
    this.#resident.add(chunk);
    this.#takenBytes += pageBytes;
    return this.#freePages.pop() ?? new Uint8Array(pageBytes);
  }

  giveBack(pages: readonly Uint8Array[]): void {
    this.#takenBytes -= pages.length * pageBytes;
    for (const page of pages) markReturned(page.buffer);
    this.#freePages.push(...pages);
    for (const leader of this.#leaders()) this.#waiters.get(leader)?.admit();
    for (const waiter of this.#waiters.values()) {
      if (this.#takenBytes >= stagedBytesMax) break;
      waiter.admit();
    }
    this.#spill();
    if (this.#takenBytes > 0) return;
    this.#cancelTrim?.();
    this.#cancelTrim = this.options.clock.after(idleMs, () => (this.#freePages = []));
  }

  /** Starts no further spill of the chunk. The caller then gives its pages back, even if it has none. */
  remove(chunk: Spillable): void {
    this.#unreserve(chunk);
    this.#chunks.delete(chunk);
    this.#resident.delete(chunk);
  }

  #leaders(): Spillable[] {
    const leaders: Spillable[] = [];
    for (const chunk of this.#chunks) if (leaders.push(chunk) === leadersMax) break;
    return leaders;
  }

  get #hasSlowLeader(): boolean {
    return this.#leaders().some(({ starvedMs }) => starvedMs >= slowMs);
  }

  #spill(): void {
    if (this.#takenBytes <= chunkBytesMax) return;
    const { clock } = this.options;
    if (!this.#cancelCheck) this.#setCheck(clock.after(checkEveryMs, () => this.#check()));
    if (this.#takenBytes <= spillAboveBytes) return;
    if (this.#spillFailure && clock.nowMs() - this.#spillFailure.atMs < spillRetryMs) return;
    if (!this.#hasSlowLeader) return;
    this.#compact();
    // The fuller the memory, the more spills run at once.
    const wanted = spillsMax * Math.min(1, (this.#takenBytes - spillAboveBytes) / (stagedBytesMax - spillAboveBytes));
    for (const chunk of this.#resident) {
      if (this.#spilling.size >= wanted) return;
      if (!this.#spilling.has(chunk)) void this.#spillChunk(chunk);
    }
  }

  async #spillChunk(chunk: Spillable): Promise<void> {
    this.#resident.delete(chunk);
    this.#spilling.add(chunk);
    try {
      await chunk.spill();
      this.#spillFailure = undefined;
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (!this.#spillFailure) this.options.log.warn("upload.not-spilled", { error });
      this.#spillFailure = { error, atMs: this.options.clock.nowMs() };
      if (this.#chunks.has(chunk)) this.#resident.add(chunk);
    }
    this.#spilling.delete(chunk);
    this.#spill();
  }

  #setCheck(cancel: CancelTimer | undefined): void {
    this.#checked = { atMs: this.options.clock.nowMs(), sourceMs: this.sourceMs };
    this.#cancelCheck = cancel;
  }

  /** A source becomes slow by doing nothing, so only a timer can notice it. */
  #check(): void {
    this.#setCheck(undefined);
    this.#spill();
    if (!this.#spillFailure || !this.#hasSlowLeader) return;
    const { error: cause } = this.#spillFailure;
    const message = `slow uploads fill this client's memory, and cannot be spilled to disk: ${cause.message}`;
    for (const { deadlineMs, fail } of this.#waiters.values()) {
      if (this.options.clock.nowMs() >= deadlineMs)
        fail(new QuorumError({ code: "resource_exhausted", message, cause }));
    }
  }

  /** Idempotent. */
  close(): void {
    this.#cancelCheck?.();
    this.#cancelTrim?.();
    this.#freePages = [];
  }
}

/** The bytes of a chunk that have arrived so far: the older ones possibly in a spill file, the rest in pages. */
export class StagedChunk implements Spillable {
  readonly #staging: Staging;
  readonly #scope: TransferScope;
  readonly #pages: { readonly memory: Uint8Array; size: number }[] = [];
  readonly #expectedBytes: number | undefined;
  /** If set, it has all the bytes, and there are neither pages nor a file. */
  #reservation: Buffer | undefined;
  /** The number of pages, from the first, that a spill is writing. They take no more bytes. */
  #spillingPages = 0;
  /** Never rejects. */
  #spilling: Promise<void> | undefined;
  #file: SpillFile | undefined;
  #spilledBytes = 0;
  #size = 0;
  #starvedMs = 0;
  #starvedSinceMs: number | undefined;
  #isOpen = false;

  /** @param expectedBytes the size of the complete chunk, if known */
  constructor(staging: Staging, scope: TransferScope, expectedBytes?: number) {
    this.#expectedBytes = expectedBytes;
    this.#staging = staging;
    this.#scope = scope;
  }

  get size(): number {
    return this.#size;
  }

  get isSpilled(): boolean {
    return this.#file !== undefined;
  }

  get starvedMs(): number {
    const sinceMs = this.#starvedSinceMs;
    return this.#starvedMs + (sinceMs === undefined ? 0 : this.#staging.sourceMs - sinceMs);
  }

  /** Copies the bytes. @returns a promise only if the caller has to wait for room */
  append(bytes: Uint8Array): Promise<void> | undefined {
    this.#isOpen = true;
    // The source has delivered, so the time until the write is not its fault.
    this.#starvedMs = Math.max(0, this.starvedMs - (this.#staging.isCrowded ? 0 : bytes.length / steadyBytesPerMs));
    this.#starvedSinceMs = undefined;
    return this.#staging.admit(this, () => this.#write(bytes), this.#scope);
  }

  /** The chunk now waits only for a send buffer. However slow its source was, that is no reason to spill others. */
  markComplete(): void {
    this.#starvedMs = 0;
    this.#starvedSinceMs = undefined;
  }

  #write(bytes: Uint8Array): void {
    if (this.#size === 0 && this.#expectedBytes) this.#reservation ??= this.#staging.reserve(this, this.#expectedBytes);
    if (this.#reservation) copyInto(this.#reservation, bytes, this.#size);
    else this.#fillPages(bytes);
    this.#size += bytes.length;
    this.#starvedSinceMs = this.#staging.sourceMs;
  }

  compact(): void {
    if (this.#reservation) this.#fillPages(this.#reservation.subarray(0, this.#size));
    this.#dropReservation();
  }

  #dropReservation(): void {
    if (this.#reservation) sharedBuffers.giveBack(this.#reservation);
    this.#reservation = undefined;
  }

  #fillPages(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length;) {
      let page = this.#pages.at(-1);
      if (!page || page.size === pageBytes || this.#pages.length === this.#spillingPages) {
        page = { memory: this.#staging.takePage(this), size: 0 };
        this.#pages.push(page);
      }
      const part = bytes.subarray(from, from + pageBytes - page.size);
      page.memory.set(part, page.size);
      page.size += part.length;
      from += part.length;
    }
  }

  spill(): Promise<void> {
    const spilling = this.#spill();
    this.#spilling = spilling.catch(noop);
    return spilling;
  }

  async #spill(): Promise<void> {
    const size = this.#size;
    const fragments = this.#pages.map((page) => page.memory.subarray(0, page.size));
    this.#spillingPages = fragments.length;
    try {
      await (this.#file ??= this.#staging.options.newSpillFile()).append(fragments);
    } finally {
      this.#spillingPages = 0;
    }
    this.#spilledBytes = size;
    this.#giveBack(fragments.length);
  }

  /** Like {@link moveTo}, for an empty send buffer. That takes over a reservation without a copy. */
  fill(buffer: ChunkBuffer): Promise<void> | undefined {
    if (!this.#reservation) return this.moveTo(buffer.extend(this.#size));
    buffer.adopt(this.#reservation, this.#size);
    this.#reservation = undefined;
    this.close();
    return undefined;
  }

  /**
   * Copies all bytes to `target`, and closes the chunk.
   *
   * @returns a promise only if some were spilled
   * @throws QuorumError `unavailable` if the disk has lost them
   */
  moveTo(target: Buffer): Promise<void> | undefined {
    this.compact();
    this.#staging.remove(this);
    if (this.#file) return this.#readBack(this.#file, target);
    this.#movePages(target);
    return undefined;
  }

  async #readBack(file: SpillFile, target: Buffer): Promise<void> {
    try {
      await this.#spilling;
      await file.readInto(target.subarray(0, this.#spilledBytes));
    } catch (cause) {
      this.close();
      const message = `spilled content could not be read back (${QuorumError.from(cause).message}); upload it again`;
      throw new QuorumError({ code: "unavailable", message, cause });
    }
    this.#movePages(target);
  }

  #movePages(target: Buffer): void {
    let at = this.#spilledBytes;
    for (const { memory, size } of this.#pages) {
      copyInto(target, size === pageBytes ? memory : memory.subarray(0, size), at);
      at += size;
    }
    this.close();
  }

  /** Idempotent. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#staging.remove(this);
    this.#dropReservation();
    const release = (): void => {
      this.#file?.close();
      this.#giveBack(this.#pages.length);
    };
    if (this.#spilling) void this.#spilling.then(release);
    else release();
  }

  #giveBack(pages: number): void {
    this.#staging.giveBack(this.#pages.splice(0, pages).map(({ memory }) => memory));
  }
}
