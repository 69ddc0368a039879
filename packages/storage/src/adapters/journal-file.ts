import { closeSync, constants, fdatasync, fstatSync, fsyncSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { noop } from "@quorumfs/core";
import { alignedBuffer, volumeSpace } from "@quorumfs/platform";
import { isMissing, systemCodeOf } from "../content/system-error.js";
import { BlockingCalls } from "../blocking-calls.js";
import { frameAlign } from "../journal/frame.js";
import { withParity } from "../journal/parity.js";
import type { HoleBallast } from "./hole-ballast.js";
import { writeAll } from "./node-file-system.js";
import { syncDirectory } from "./sync-directory.js";

/**
 * At this size a segment is closed and its frames are applied to the tables. Larger segments would save some work,
 * since a repeatedly written file is applied only once, but up to two segments are also held in memory.
 */
export const segmentBytes = 8 * 1024 * 1024;

/** Frames begin after the label. */
const labelBytes = frameAlign;

// With O_DSYNC, a durable write costs one system call. Other platforms lack the flag, or (macOS) it does not flush the
// disk's cache, which fdatasync does there.
const usesDsync = process.platform === "linux";

// Larger frames always go through the thread pool, since even a fast disk would block the main thread for too long.
// They also skip direct I/O, for which they would have to be copied.
const smallFrameBytesMax = 256 * 1024;

/** For the blocks in which the file system notes the new ones. */
const growthMarginBytes = 16 * 1024;

export interface JournalOptions {
  /**
   * Whether the main thread may wait for a fast disk. Set it only if nothing else shares the process; default false.
   */
  readonly mayBlock?: boolean;
  /** While this is true, the main thread does not wait even then, because the disk may hang. */
  readonly isSuspect?: () => boolean;
  /** Whether the journal bypasses the page cache where it can, which saves a third of the CPU time; default false. */
  readonly directIo?: boolean;
  /** While this is true, each frame is followed by a block of parity, since no other store has its commits. */
  readonly isOnlyCopy?: () => boolean;
}

type End = (error: unknown) => void;

type Segments = readonly [number, number];

/**
 * Two alternating segment files: one is written while the other's frames are applied to the tables. They are never
 * truncated, because overwriting allocated blocks needs no metadata update.
 */
export class JournalFile {
  readonly #directory: string;
  readonly #files: Segments;
  /** The same files opened for direct I/O, and the aligned buffer used to write them. */
  #direct: { readonly files: Segments; readonly buffer: Uint8Array } | undefined;
  readonly #blocking: BlockingCalls | undefined;
  readonly #isSuspect: () => boolean;
  readonly #isOnlyCopy: () => boolean;
  readonly #ballast: HoleBallast | undefined;
  readonly #fileBytes: [number, number];
  #current: 0 | 1 = 0;
  #offset = labelBytes;

  constructor(directory: string, options: JournalOptions & { readonly ballast?: HoleBallast } = {}) {
    const { mayBlock = false, isSuspect = () => false, directIo = false, isOnlyCopy = () => false } = options;
    this.#directory = directory;
    this.#isOnlyCopy = isOnlyCopy;
    this.#isSuspect = isSuspect;
    this.#blocking = mayBlock && usesDsync ? new BlockingCalls() : undefined;
    const flags = constants.O_RDWR | constants.O_CREAT | (usesDsync ? constants.O_DSYNC : 0);
    this.#files = openSegments(directory, flags);
    this.#ballast = options.ballast;
    this.#fileBytes = [fstatSync(this.#files[0]).size, fstatSync(this.#files[1]).size];
    if (!directIo || !usesDsync) return;
    try {
      const files = openSegments(directory, flags | constants.O_DIRECT);
      this.#direct = { files, buffer: alignedBuffer(smallFrameBytesMax) };
    } catch (error) {
      if (!isDirectIoUnsupported(error)) throw error;
    }
  }

  /** Whether appending `bytes` would overflow the current segment. */
  wouldFill(bytes: number): boolean {
    return this.#offset > labelBytes && this.#offset + bytes > segmentBytes;
  }

  /** Whether a frame of this size would need blocks that neither the volume nor a ballast has. */
  lacksRoomFor(bytes: number): boolean {
    // One more block may hold its parity.
    const growthBytes = this.#offset + bytes + frameAlign - this.#fileBytes[this.#current];
    if (growthBytes <= 0) return false;
    const { freeBytes, totalBytes } = volumeSpace(this.#directory);
    return totalBytes > 0 && freeBytes < growthBytes + growthMarginBytes && !this.#ballast?.bytes;
  }

  /**
   * Resolves when the frame is durable. Calls must not overlap.
   *
   * @param onDurable runs first; what it throws fails the append
   */
  append(bareFrame: Buffer, onDurable: () => void = noop): Promise<void> {
    const offset = this.#offset;
    const frame = this.#isOnlyCopy() ? withParity(bareFrame, offset) : bareFrame;
    this.#offset += frame.length;
    return new Promise((resolve, reject) => {
      this.#growTo(this.#offset);
      const fail: End = reject;
      const end: End = (error) => {
        if (error) return fail(error);
        try {
          onDurable();
          resolve();
        } catch (thrown) {
          fail(thrown);
        }
      };
      const writeCached = () => this.#write(this.#files[this.#current], frame, offset, end);
      if (!this.#direct || frame.length > smallFrameBytesMax) return writeCached();
      const { files, buffer } = this.#direct;
      buffer.set(frame);
      this.#write(files[this.#current], buffer.subarray(0, frame.length), offset, (error) => {
        if (!error || !isDirectIoUnsupported(error)) return end(error);
        try {
          this.#closeDirect();
          writeCached();
        } catch (thrown) {
          fail(thrown);
        }
      });
    });
  }

  /** Switches to the start of the other segment, whose contents must already be in the tables. */
  switchSegment(): void {
    this.#current = this.#current === 0 ? 1 : 0;
    this.#offset = labelBytes;
  }

  close(): void {
    this.#closeDirect();
    for (const file of this.#files) closeSync(file);
  }

  /** On a full volume, takes the blocks for a frame from the ballast. Otherwise its own write extends the file. */
  #growTo(end: number): void {
    const [file, start] = [this.#files[this.#current], this.#fileBytes[this.#current]];
    if (end <= start) return;
    this.#fileBytes[this.#current] = end;
    const bytes = end - start + growthMarginBytes;
    if (this.#ballast?.isNeededFor(bytes))
      this.#ballast.lend(bytes, () => writeAllSync(file, Buffer.alloc(end - start), start));
  }

  #closeDirect(): void {
    for (const file of this.#direct?.files ?? []) closeSync(file);
    this.#direct = undefined;
  }

  #write(file: number, frame: Uint8Array, offset: number, end: End): void {
    const fromMs = performance.now();
    if (frame.length > smallFrameBytesMax || !this.#blocking?.isAllowed(fromMs) || this.#isSuspect())
      return writeAll(file, [frame], offset, (error) => (error || usesDsync ? end(error) : fdatasync(file, end)));
    try {
      writeAllSync(file, frame, offset);
    } catch (error) {
      return end(error);
    }
    this.#blocking.record({ fromMs, untilMs: performance.now() });
    end(null);
  }
}

function openSegments(directory: string, flags: number): Segments {
  return [openSync(pathOf(directory, 0), flags, 0o644), openSync(pathOf(directory, 1), flags, 0o644)];
}

/**
 * Whether the file system has no direct I/O, or needs larger blocks. Unlike an I/O error, that is no sign of a bad
 * disk.
 */
function isDirectIoUnsupported(error: unknown): boolean {
  return systemCodeOf(error) === "EINVAL";
}

/**
 * Creates the segments if necessary, and durably labels them with the store's id.
 *
 * @param options.wipe overwrites the rest with zeros, so that it cannot be recovered
 */
export function resetSegments(
  directory: string,
  { id, wipe }: { readonly id: Uint8Array; readonly wipe: boolean },
): void {
  for (const number of [0, 1]) {
    const file = openSync(pathOf(directory, number), constants.O_RDWR | constants.O_CREAT, 0o644);
    try {
      if (wipe) writeAllSync(file, Buffer.alloc(fstatSync(file).size), 0);
      writeAllSync(file, Buffer.alloc(labelBytes, id), 0);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
  }
  syncDirectory(directory);
}

/** The label repeats the id, so damage to a part of it does no harm. */
export function isLabelled(segment: Buffer, id: Uint8Array): boolean {
  return segment.subarray(0, labelBytes).includes(Buffer.from(id));
}

/** Reads both segments; undefined for one that is missing. */
export function readSegments(directory: string): readonly (Buffer | undefined)[] {
  return [0, 1].map((number) => {
    try {
      return readFileSync(pathOf(directory, number));
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw error;
    }
  });
}

export function writeAllSync(file: number, bytes: Uint8Array, offset: number): void {
  for (let totalWritten = 0; totalWritten < bytes.length;) {
    const written = writeSync(file, bytes, totalWritten, bytes.length - totalWritten, offset + totalWritten);
    if (written === 0) throw new Error("the disk accepted no bytes");
    totalWritten += written;
  }
}

function pathOf(directory: string, number: number): string {
  return join(directory, `journal-${number}`);
}
