import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  openSync,
  read,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { type Log, QuorumError, Semaphore } from "@quorumfs/core";
import { threadPool } from "@quorumfs/platform";
import type { RowCheck } from "../lmdb/page-cache.js";
import { type DiskRead, PageFetcher } from "../lmdb/page-fetcher.js";
import { findTreeDamage, type PageFile, unlessDamaged } from "../lmdb/tree-check.js";
import { locateFlippedBit } from "../lmdb/tree-mend.js";
import type { DamageLocation } from "../lmdb/tree-page.js";
import { occasionally, withCheckProgress } from "../salvage/progress.js";
import { openIfExists } from "./lmdb-header.js";
import { ReadAhead } from "./read-ahead.js";

/** A store up to this size is checked completely when it is opened, which takes less than 0.1 s. */
export const checkedAtStartBytesMax = 32 * 2 ** 20;

// Offset of the page size in a meta page; see lmdb-header.ts.
const pageBytesOffset = 48;
const slabBytes = 32 * 1024;
const warmReadBytes = 1024 * 1024;

const markerPathOf = (path: string): string => `${path}.damaged`;

/**
 * Checks all trees of a store that is small, or in which the last run found damage. Corrects a single flipped bit if it
 * can be identified. The store must not be in use.
 *
 * @throws QuorumError `corrupt`
 */
export function checkLmdbTrees(path: string, log?: Log, rowChecks?: Readonly<Record<string, RowCheck>>): void {
  const descriptor = openIfExists(path);
  if (descriptor === undefined) return;
  using cleanup = new DisposableStack();
  cleanup.adopt(descriptor, closeSync);
  const { size } = fstatSync(descriptor);
  if (size === 0 || !isCheckedAtStart(path)) return;
  // A bad sector in a free page does no harm.
  if (size <= checkedAtStartBytesMax) unlessDamaged(() => warmCache(descriptor, size));
  const file = pageFile(() => descriptor);
  using ahead = new ReadAhead({ path, size });
  const onProgress = occasionally(
    (fields) => log?.info("store.checking", { path, ...fields }),
    () => performance.now(),
  );
  const checked = withCheckProgress({ ...file, readAhead: ahead.ofPages(file.pageBytes) }, onProgress);
  const damage = findTreeDamage(checked, undefined, rowChecks);
  if (damage) {
    const flipped = locateFlippedBit(file, damage);
    if (!flipped) throw uncorrectableError(path, damage);
    flipBack(path, flipped.page * file.pageBytes * 8 + flipped.bit);
    log?.warn("store.bit-put-right", { path, page: flipped.page, bit: flipped.bit, damage: damage.message });
  }
  removeMark(path);
}

export function isCheckedAtStart(path: string): boolean {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  return size <= checkedAtStartBytesMax || existsSync(markerPathOf(path));
}

export const tablePathsIn = (directory: string): string[] =>
  [".", "encrypted", "plain"].map((part) => `${directory}/${part}/data.mdb`);

/** Whether a rebuild of the store in this directory may take more than seconds. */
export function isLargeStore(directory: string): boolean {
  return tablePathsIn(directory).some((path) => existsSync(path) && statSync(path).size > checkedAtStartBytesMax);
}

/** Whether the store in this directory will be checked when it is opened, however large it is. */
export function isMarkedDamaged(directory: string): boolean {
  return tablePathsIn(directory).some((path) => existsSync(markerPathOf(path)));
}

/** Makes the next start mend that location, or else check the whole store. @returns the error to report now */
export function markDamaged(path: string, cause: Error, location?: DamageLocation): QuorumError {
  try {
    writeFileSync(markerPathOf(path), `${cause.message}\n${location ? JSON.stringify(location) : ""}`);
  } catch {
    // If the marker cannot be written, the next run finds the damage when it reads that page.
  }
  const message = `${path} is damaged (${cause.message}); the next start checks the store`;
  return new QuorumError({ code: "corrupt", message, cause });
}

/** @returns undefined unless a mark names a location. That is only a hint where to look */
export function readMark(path: string): { readonly damage: string; readonly location: DamageLocation } | undefined {
  try {
    const [damage = "", location = ""] = readFileSync(markerPathOf(path), "utf8").split("\n");
    return { damage, location: JSON.parse(location) as DamageLocation };
  } catch {
    return undefined;
  }
}

export function removeMark(path: string): void {
  rmSync(markerPathOf(path), { force: true });
}

function uncorrectableError(path: string, cause: Error): QuorumError {
  const message = `${path} is damaged (${cause.message}): acknowledged writes may be missing from it`;
  return new QuorumError({ code: "corrupt", message, cause });
}

function flipBack(path: string, bit: number): void {
  using cleanup = new DisposableStack();
  const descriptor = cleanup.adopt(openSync(path, "r+"), closeSync);
  const byte = Buffer.alloc(1);
  const position = Math.floor(bit / 8);
  readSync(descriptor, byte, 0, 1, position);
  byte.writeUInt8(byte.readUInt8() ^ (1 << (bit % 8)));
  writeSync(descriptor, byte, 0, 1, position);
  fsyncSync(descriptor);
}

/** How a store reads its file, and the clock that times it. Both reads return the number of bytes. */
export interface FileReads {
  readonly readSync: (descriptor: number, into: Buffer, position: number) => number;
  readonly read: (descriptor: number, into: Buffer, position: number) => Promise<number>;
  /** Limits the calls of `read` in flight. */
  readonly threads: Semaphore;
  readonly nowMs: () => number;
  /** See `CacheMisses`. */
  readonly waitedForCoreMs?: () => number;
}

const nodeReads: FileReads = {
  readSync: (descriptor, into, position) => readSync(descriptor, into, 0, into.length, position),
  read: (descriptor, into, position) =>
    new Promise((resolve, reject) => {
      read(descriptor, into, 0, into.length, position, (error, length) => (error ? reject(error) : resolve(length)));
    }),
  threads: new Semaphore({ unitsMax: threadPool.forPages }),
  nowMs: () => performance.now(),
  waitedForCoreMs: () => {
    try {
      return Number(readFileSync("/proc/thread-self/schedstat", "latin1").split(" ")[1]) / 1e6;
    } catch {
      // Only Linux tells.
      return 0;
    }
  },
};

export interface ReadOptions {
  /** Default: those of Node.js. Tests model a slow disk here. */
  readonly reads?: FileReads | undefined;
  /** Called for each read that may have gone to the disk. */
  readonly onRead?: ((read: DiskRead) => void) | undefined;
}

/** The file of a store that is in use, and the fetcher of its pages. For `descriptor`, see {@link pageFile}. */
export function fetchedFile(
  descriptor: () => number,
  { reads = nodeReads, onRead }: ReadOptions,
): { readonly file: () => PageFile; readonly fetcher: PageFetcher } {
  // A file that replaces this one may have pages of another size.
  let pageBytes = pageBytesOf(descriptor());
  const fetcher = new PageFetcher({
    read: async (page, count) => {
      const bytes = allocate(count * pageBytes);
      return bytes.subarray(0, await reads.read(descriptor(), bytes, page * pageBytes));
    },
    threads: reads.threads,
    nowMs: reads.nowMs,
    waitedForCoreMs: reads.waitedForCoreMs,
    endOfTurn: (action) => void setImmediate(action),
    onRead,
  });
  return { file: () => pageFile(descriptor, (pageBytes = pageBytesOf(descriptor())), reads), fetcher };
}

/**
 * Opens a view of the file at its current size.
 *
 * @param descriptor returns the file descriptor; it throws once the file is closed, since the number may then be reused
 */
export function pageFile(descriptor: () => number, pageBytes = pageBytesOf(descriptor()), reads = nodeReads): PageFile {
  const { size } = fstatSync(descriptor());
  return {
    pageBytes,
    pages: Math.floor(size / pageBytes),
    read: (page, count) => {
      const bytes = allocate(count * pageBytes);
      const length = reads.readSync(descriptor(), bytes, page * pageBytes);
      return length === bytes.length ? bytes : bytes.subarray(0, length);
    },
  };
}

function pageBytesOf(descriptor: number): number {
  const head = Buffer.alloc(pageBytesOffset + 4);
  readSync(descriptor, head, 0, head.length, 0);
  return head.readUInt32LE(pageBytesOffset);
}

let slab = Buffer.alloc(0);

/**
 * Cuts buffers from a slab. Node.js does not pool buffers as large as a page, and allocating one costs as much as
 * reading into it.
 */
function allocate(length: number): Buffer {
  if (length > slabBytes / 4) return Buffer.allocUnsafe(length);
  if (slab.length < length) slab = Buffer.allocUnsafe(slabBytes);
  const bytes = slab.subarray(0, length);
  slab = slab.subarray(length);
  return bytes;
}

/** Reads the file sequentially to warm the page cache, so that the check does not wait for each page. */
function warmCache(descriptor: number, size: number): void {
  const bytes = Buffer.alloc(Math.min(size, warmReadBytes));
  for (let position = 0; position < size; position += bytes.length) {
    if (readSync(descriptor, bytes, 0, bytes.length, position) === 0) return;
  }
}
