/**
 * Remembers the SHA-256 of local files, so that comparing an unchanged file does not read it again.
 *
 * A digest holds while the file's device, inode, size, mtime and ctime are the same. Programs can set the mtime back,
 * but not the ctime. That proves nothing in these cases, so their digests are not kept:
 *
 * - The file system has no ctime of its own.
 * - The ctime is a whole second. Then a tool that builds images has set it, and another image may have the same stamps.
 * - The file is read within the clock tick of its last change. A further change in that tick leaves the same ctime.
 * - Somebody may have the file open for writing. A `write` sets the ctime when it begins, and can take any time. A write
 *   through `mmap` sets it only if its page is clean.
 *
 * The cache is a hash table of a fixed size, in sparse files that are read and written in place, so no run loads it
 * into memory. There are no locks and no fsync. Instead, each entry has a checksum over its digest and the file's stamp:
 * a torn, damaged or outdated entry is just a miss.
 */
import { hash } from "node:crypto";
import { closeSync, constants, fstatSync, mkdirSync, openSync, readSync, writeSync } from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import { type Clock, noop } from "@quorumfs/core";
import { hasOwnCtime, isProvenWithoutWriters } from "@quorumfs/platform";
import type { Environment } from "../settings.js";
import type { FileStamp } from "../transfer/local-file.js";
import { cacheDirectory } from "./context-file.js";

/** Far more than a tick of the clock that sets the ctime. */
const ageMsMin = 2000;

// An entry has the digest, the checksum, and a tag that tells which file's older entry to replace; 0 means empty.
const [checksumAt, tagAt, entryBytes] = [32, 44, 48];
const rowEntries = 4;
const rowBytes = rowEntries * entryBytes;
// Four million entries, in at most 256 files of 768 KiB. A prime, because inode numbers come in aligned runs.
const rowCount = 1_048_573;
const rowsPerFile = 4096;
/** A search reads this many rows at once, since the next files usually have the next inodes. */
const rowsPerBlock = 64;

/** Part of each checksum. Raise it if earlier releases have kept digests that cannot be trusted. */
const rules = 2;

/** Most runs write only at their end. So a run that uploads the cache itself does not find it changing. */
const unsavedMax = 10_000;

type StampedFile = FileStamp & { readonly path: string };

export interface LocalDigestsOptions {
  readonly environment: Environment;
  readonly clock: Pick<Clock, "wallMs">;
  /** Replaces the check of a file's file system in tests. */
  readonly hasOwnCtime?: (path: string) => boolean;
  /** Replaces the time since the machine's boot in tests. */
  readonly uptimeMs?: number;
}

/** Never fails: without a usable cache, nothing is found. The creator closes it. */
export class LocalDigests {
  readonly #options: LocalDigestsOptions;
  readonly #directory: string | undefined;
  readonly #trustedDevices = new Map<number, boolean>();
  #unsaved: { readonly row: number; readonly entry: Buffer }[] = [];
  /** Neighbouring files have neighbouring inodes, so one open file of the table is enough. */
  #open: { readonly index: number; readonly fd: number | undefined } | undefined;
  readonly #block = Buffer.alloc(rowsPerBlock * rowBytes);
  /** The first row of `#block`, if that has been read. */
  #blockRow: number | undefined;

  constructor(options: LocalDigestsOptions) {
    const directory = cacheDirectory(options.environment);
    this.#options = options;
    this.#directory = directory && join(directory, "digests");
  }

  /** @returns the SHA-256 in hexadecimal, if the file is unchanged since that was remembered */
  find(file: StampedFile): string | undefined {
    if (!this.#isTrusted(file)) return undefined;
    try {
      const { row, tag } = slotOf(file);
      const rows = this.#blockWith(row);
      const at = offsetOf(tag, rows, (row % rowsPerBlock) * rowBytes);
      if (at === undefined) return undefined;
      const entry = rows.toString("hex", at, at + tagAt);
      const digest = entry.slice(0, 2 * checksumAt);
      return entry.endsWith(checksumOf(file, digest)) ? digest : undefined;
    } catch {
      return undefined;
    }
  }

  /**
   * Call this before the first byte is read. A change after that gives the file another stamp.
   *
   * @param file as the descriptor `fd` shows it, since the path may lead to another file by now
   * @returns takes the SHA-256 of all the file's bytes
   */
  reading(file: StampedFile, fd: number): (digest: string) => void {
    const ageMs = this.#options.clock.wallMs() - file.changedMs;
    if (ageMs < ageMsMin || file.size === undefined || !this.#isTrusted(file)) return noop;
    // No write outlasts a boot.
    const isOlderThanBoot = ageMs > (this.#options.uptimeMs ?? uptime() * 1000) + ageMsMin;
    if (!isOlderThanBoot && !isProvenWithoutWriters(fd)) return noop;
    return (digest) => {
      const { row, tag } = slotOf(file);
      const entry = Buffer.from(digest + checksumOf(file, digest) + tag.toString(16).padStart(8, "0"), "hex");
      if (this.#unsaved.push({ row, entry }) >= unsavedMax) this.close();
    };
  }

  /** Saves the new digests. Idempotent. */
  close(): void {
    const unsaved = this.#unsaved.sort((a, b) => a.row - b.row);
    this.#unsaved = [];
    this.#blockRow = undefined;
    try {
      this.#closeFile();
      if (this.#directory === undefined || unsaved.length === 0) return;
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      for (const { row, entry } of unsaved) this.#write(row, entry);
      this.#closeFile();
    } catch {
      // The next run reads these files again.
    }
  }

  #write(row: number, entry: Buffer): void {
    const current = this.#block.subarray(0, rowBytes);
    const fd = this.#read(row, current, constants.O_RDWR | constants.O_CREAT);
    if (fd === undefined) return;
    const anyOffset = (entry.readUInt8(checksumAt) % rowEntries) * entryBytes;
    const at = offsetOf(entry.readUInt32BE(tagAt), current) ?? offsetOf(0, current) ?? anyOffset;
    writeSync(fd, entry, 0, entryBytes, (row % rowsPerFile) * rowBytes + at);
  }

  #blockWith(row: number): Buffer {
    const first = row - (row % rowsPerBlock);
    if (this.#blockRow !== first) this.#read(first, this.#block, constants.O_RDONLY);
    this.#blockRow = first;
    return this.#block;
  }

  /** Fills `rows` from `row` on. @returns their file, unless that is missing or unusable */
  #read(row: number, rows: Buffer, flags: number): number | undefined {
    const index = Math.floor(row / rowsPerFile);
    if (this.#open?.index !== index) {
      this.#closeFile();
      this.#open = { index, fd: this.#directory ? openPrivate(join(this.#directory, `${index}`), flags) : undefined };
    }
    const { fd } = this.#open;
    rows.fill(0);
    if (fd !== undefined) readSync(fd, rows, 0, rows.length, (row % rowsPerFile) * rowBytes);
    return fd;
  }

  #closeFile(): void {
    const fd = this.#open?.fd;
    this.#open = undefined;
    if (fd !== undefined) closeSync(fd);
  }

  #isTrusted({ device, path, changedMs }: StampedFile): boolean {
    if (changedMs % 1000 === 0) return false;
    return this.#trustedDevices.getOrInsertComputed(device, () => (this.#options.hasOwnCtime ?? hasOwnCtime)(path));
  }
}

/** Where the row that begins at `start` has the entry with this tag. */
function offsetOf(tag: number, rows: Buffer, start = 0): number | undefined {
  for (let at = start; at < start + rowBytes; at += entryBytes) if (rows.readUInt32BE(at + tagAt) === tag) return at;
  return undefined;
}

function slotOf({ device, inode }: FileStamp): { readonly row: number; readonly tag: number } {
  const key = inode + (device % rowCount) * 2 ** 32;
  return { row: key % rowCount, tag: 1 + (Math.floor(key / rowCount) % (2 ** 32 - 1)) };
}

function checksumOf({ device, inode, size, modifiedMs, changedMs }: FileStamp, digest: string): string {
  const text = `${rules} ${device} ${inode} ${size} ${modifiedMs} ${changedMs} ${digest}`;
  return hash("sha256", text, "hex").slice(0, 2 * (tagAt - checksumAt));
}

/** A forged entry could make a changed file pass for unchanged, so only the user's own files count. */
function openPrivate(path: string, flags: number): number | undefined {
  try {
    const fd = openSync(path, flags | constants.O_NOFOLLOW | constants.O_NONBLOCK, 0o600);
    const { uid, mode } = fstatSync(fd);
    if (uid === process.geteuid?.() && (mode & 0o022) === 0) return fd;
    closeSync(fd);
  } catch {
    // It counts as empty.
  }
  return undefined;
}
