/** The kernel's FUSE protocol, version 7.31 with a few later flags, on little-endian machines. See `linux/fuse.h`. */
import { isUtf8 } from "node:buffer";
import { fileTypeBits } from "@quorumfs/core";
import { SystemError } from "../errno.js";
import type { Space } from "../room.js";
import type { Stat } from "../inode.js";
import type { DirectoryEntry } from "../listing.js";
import type { Lock } from "../local-locks.js";
import { type Metadata, nameBytesMax } from "../metadata.js";
import type { OpenMode } from "../open-files.js";

export const opcodes = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  setattr: 4,
  readlink: 5,
  symlink: 6,
  mknod: 8,
  mkdir: 9,
  unlink: 10,
  rmdir: 11,
  rename: 12,
  link: 13,
  open: 14,
  read: 15,
  write: 16,
  statfs: 17,
  release: 18,
  fsync: 20,
  setxattr: 21,
  getxattr: 22,
  listxattr: 23,
  removexattr: 24,
  flush: 25,
  init: 26,
  opendir: 27,
  releasedir: 29,
  fsyncdir: 30,
  getlk: 31,
  setlk: 32,
  setlkw: 33,
  create: 35,
  interrupt: 36,
  batchForget: 42,
  readdirplus: 44,
  rename2: 45,
} as const;

const writeBytesMax = 1024 * 1024;
const pageBytes = 4096;
/** The kernel refuses to read into a smaller buffer. */
export const requestBytesMax = writeBytesMax + pageBytes;
/** The kernel reads as many pages at once as it writes, and its pages have at most 64 KiB. */
export const readBytesMax = (writeBytesMax / pageBytes) * 64 * 1024;
export const requestHeaderBytes = 40;

const nsPerSecond = 1_000_000_000n;
// Shown for directory entries that have no inode yet. Programs skip entries with the number 0.
const unknownInode = 0xffffffff;

/** Its methods throw SystemError `EINVAL` if the body is too short. */
export class Request {
  readonly opcode: number;
  readonly unique: bigint;
  readonly inode: number;
  readonly uid: number;
  readonly gid: number;
  readonly pid: number;
  readonly body: Buffer;

  constructor(message: Buffer) {
    this.opcode = message.readUInt32LE(4);
    this.unique = message.readBigUInt64LE(8);
    this.inode = Number(message.readBigUInt64LE(16));
    this.uid = message.readUInt32LE(24);
    this.gid = message.readUInt32LE(28);
    this.pid = message.readUInt32LE(32);
    this.body = message.subarray(requestHeaderBytes);
  }

  u32(offset: number): number {
    this.#require(offset, 4);
    return this.body.readUInt32LE(offset);
  }

  u64(offset: number): number {
    return Number(this.bigU64(offset));
  }

  bigU64(offset: number): bigint {
    this.#require(offset, 8);
    return this.body.readBigUInt64LE(offset);
  }

  bytes(offset: number, length: number): Buffer {
    this.#require(offset, length);
    return this.body.subarray(offset, offset + length);
  }

  /**
   * The NUL-terminated string at `offset`, after skipping `skipped` strings.
   *
   * @throws SystemError `EILSEQ` unless it is UTF-8, as paths must be
   */
  text(offset: number, skipped = 0): string {
    const end = this.body.indexOf(0, offset);
    if (end < 0) throw new SystemError("EINVAL");
    if (skipped > 0) return this.text(end + 1, skipped - 1);
    const bytes = this.body.subarray(offset, end);
    if (!isUtf8(bytes)) throw new SystemError("EILSEQ");
    return bytes.toString();
  }

  #require(offset: number, length: number): void {
    if (offset < 0 || offset + length > this.body.length) throw new SystemError("EINVAL");
  }
}

/** Decodes the flags of `open(2)`. */
export function openModeOf(
  flags: number,
): Required<OpenMode> & { readonly isExclusive: boolean; readonly syncs: boolean } {
  // 0 is O_RDONLY, 1 O_WRONLY and 2 O_RDWR. O_TRUNC (0o1000) changes the file even with O_RDONLY.
  const access = flags & 3;
  return {
    reads: access !== 1,
    writes: access !== 0 || (flags & 0o1000) !== 0,
    isExclusive: (flags & 0o200) !== 0,
    truncates: (flags & 0o1000) !== 0,
    appends: access !== 0 && (flags & 0o2000) !== 0,
    syncs: (flags & 0o10000) !== 0,
  };
}

/** Decodes `fuse_setattr_in`. Access times are not stored. */
export function changesOf(request: Request): Partial<Metadata> & { readonly size?: number; readonly isOpen: boolean } {
  // Tests a FATTR_* bit. Bit 6 says that the call came through an open file, as `ftruncate` does.
  const has = (bit: number): boolean => (request.u32(0) & (1 << bit)) !== 0;
  return {
    ...(has(0) && { mode: request.u32(68) }),
    ...(has(1) && { uid: request.u32(76) }),
    ...(has(2) && { gid: request.u32(80) }),
    ...(has(3) && { size: request.u64(16) }),
    ...(has(5) && { mtimeNs: BigInt.asIntN(64, request.bigU64(40)) * nsPerSecond + BigInt(request.u32(60)) }),
    isOpen: has(6),
  };
}

// In the order of F_RDLCK, F_WRLCK and F_UNLCK.
const lockTypes = ["read", "write", "unlock"] as const;

/** Decodes `fuse_lk_in`. */
export function lockOf(request: Request): Lock {
  const type = lockTypes[request.u32(32)];
  if (!type) throw new SystemError("EINVAL");
  const [owner, first, last] = [request.bigU64(8), request.bigU64(16), request.bigU64(24)];
  return { family: request.u32(40) & 1 ? "flock" : "fcntl", type, owner, first, last, pid: request.u32(36) };
}

/** Encodes `fuse_lk_out`. */
export function lockReply({ first, last, type, pid }: Lock): Buffer {
  return struct(first, last, lockTypes.indexOf(type), pid);
}

/** Packs fields: a number takes 32 bits, a bigint 64. */
export function struct(...fields: readonly (number | bigint)[]): Buffer {
  const bytes = Buffer.allocUnsafe(8 * fields.length);
  let at = 0;
  for (const field of fields) {
    at =
      typeof field === "bigint"
        ? bytes.writeBigInt64LE(BigInt.asIntN(64, field), at)
        : bytes.writeInt32LE(field | 0, at);
  }
  return bytes.subarray(0, at);
}

/**
 * Builds a message to the kernel. In a reply, `code` is 0 or a negated errno. If `unique` is 0, the message is a
 * notification, and `code` is its kind.
 */
export function message(unique: bigint, code: number, parts: readonly Uint8Array[] = []): Uint8Array[] {
  const length = parts.reduce((sum, part) => sum + part.length, 16);
  return [struct(length, code, unique), ...parts];
}

const features = {
  posixLocks: 1 << 1,
  atomicTruncate: 1 << 3,
  bigWrites: 1 << 5,
  flockLocks: 1 << 10,
  readdirPlus: 1 << 13,
  parallelLookups: 1 << 18,
  maxPages: 1 << 22,
  // We clear setuid bits ourselves, which saves a request before each write.
  killPrivileges: 1 << 28,
};

/** Whether the kernel that sent this INIT knows FUSE_EXPIRE_ONLY. Before 7.38, it ignores the flag and evicts. */
export function knowsExpireOnly(init: Request): boolean {
  return init.body.length >= 8 && init.u32(4) >= 38;
}

/** Asynchronous reads stay off: a file's reads then arrive in order, which our own read-ahead needs. */
export function initReply(request: Request): Buffer {
  const all = Object.values(features).reduce((flags, flag) => flags | flag);
  const flags = request.u32(12) & all;
  // `fuse_init_out`: version, the kernel's own read-ahead, flags, default background limits, largest write, time
  // granularity in ns, pages per request.
  return struct(7, 31, request.u32(8), flags, 0, writeBytesMax, 1, writeBytesMax / pageBytes, 0n, 0n, 0n, 0n);
}

function timeOf(ns: bigint): readonly [seconds: bigint, nanoseconds: number] {
  const rest = ((ns % nsPerSecond) + nsPerSecond) % nsPerSecond;
  return [(ns - rest) / nsPerSecond, Number(rest)];
}

/**
 * The fields of `fuse_attr`. Directories report a link count of 1, which tells `find` not to infer the number of
 * subdirectories from it.
 */
function attributeFields({ id, kind, size, mode, uid, gid, mtimeNs, ctimeNs, links }: Stat): (number | bigint)[] {
  const [[mtime, mtimeRest], [ctime, ctimeRest]] = [timeOf(mtimeNs), timeOf(ctimeNs)];
  const sizes = [id, size, Math.ceil(size / 512)].map(BigInt);
  const times = [mtime, mtime, ctime, mtimeRest, mtimeRest, ctimeRest];
  return [...sizes, ...times, fileTypeBits[kind] | mode, links, uid, gid, 0, writeBytesMax, 0];
}

export function attributesReply(stat: Stat, validMs: number): Buffer {
  return struct(...timeOf(BigInt(Math.floor(validMs * 1e6))), 0, ...attributeFields(stat));
}

export function entryReply(stat: Stat, validMs: number, { nameMsMax }: { readonly nameMsMax: number }): Buffer {
  const [seconds, rest] = timeOf(BigInt(Math.floor(validMs * 1e6)));
  const [nameSeconds, nameRest] = timeOf(BigInt(Math.floor(Math.min(validMs, nameMsMax) * 1e6)));
  return struct(BigInt(stat.id), 0n, nameSeconds, seconds, nameRest, rest, ...attributeFields(stat));
}

export function openReply(handle: number, { isDirect = false, keepsCache = false, skipsFlush = true } = {}): Buffer {
  return struct(BigInt(handle), Number(isDirect) | (Number(keepsCache) << 1) | (Number(skipsFlush) << 5), 0);
}

/** Encodes `fuse_kstatfs`. The numbers of total and free inodes are reported as 0. */
export function spaceReply({ totalBytes, freeBytes }: Space): Buffer {
  const blocks = (bytes: number): bigint => BigInt(Math.floor(bytes / pageBytes));
  const [total, free] = [blocks(totalBytes), blocks(freeBytes)];
  return struct(total, free, free, 0n, 0n, pageBytes, nameBytesMax, pageBytes, 0, 0n, 0n, 0n);
}

const entryReplyBytes = 128;

/** An entry reply, the 24 bytes of `fuse_dirent`, and the name padded to a multiple of 8. */
export function directoryEntryBytes({ name }: DirectoryEntry): number {
  return entryReplyBytes + 24 + 8 * Math.ceil(Buffer.byteLength(name) / 8);
}

/**
 * Encodes `fuse_direntplus`.
 *
 * @param next the position of the following entry
 * @param lookup an {@link entryReply}, if the entry has an inode
 */
export function directoryEntry(entry: DirectoryEntry, next: number, lookup: Buffer | undefined): Buffer {
  const bytes = Buffer.alloc(directoryEntryBytes(entry));
  lookup?.copy(bytes);
  const id = lookup?.readBigUInt64LE(0) ?? BigInt(unknownInode);
  const nameBytes = bytes.write(entry.name, entryReplyBytes + 24);
  struct(id, BigInt(next), nameBytes, fileTypeBits[entry.kind] >> 12).copy(bytes, entryReplyBytes);
  return bytes;
}

/** The negative offset leaves the cached pages alone, so the kernel takes no lock that a pending request could hold. */
export function expireAttributesNotification(id: number): Uint8Array[] {
  return message(0n, 2, [struct(BigInt(id), -1n, 0n)]);
}

/** FUSE_NOTIFY_INVAL_INODE. The length 0 means up to the end of the file. */
export function expirePagesNotification(id: number, offset: number): Uint8Array[] {
  return message(0n, 2, [struct(BigInt(id), BigInt(offset), 0n)]);
}

/** FUSE_NOTIFY_STORE, at offset 0. */
export function storePagesNotification(id: number, content: Uint8Array): Uint8Array[] {
  return message(0n, 4, [struct(BigInt(id), 0n, content.length, 0), content]);
}

/** FUSE_NOTIFY_INVAL_ENTRY, with the flag FUSE_EXPIRE_ONLY unless `evict` is set. */
export function expireNameNotification(directory: number, name: string, evict: boolean): Uint8Array[] {
  const bytes = Buffer.from(`${name}\0`);
  return message(0n, 3, [struct(BigInt(directory), bytes.length - 1, Number(!evict)), bytes]);
}
