import type { ReadableStream } from "node:stream/web";
import { type ByteSink, hasEnvelope, type OperationTrace, plaintextSizeOf } from "@quorumfs/core";
import type { FileInfo as WireFile, VersionLock, Vote } from "@quorumfs/proto";
import { lockFromWire } from "@quorumfs/rpc";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { type DurabilityClass, toDurability } from "./durability.js";
import { required } from "./required.js";

export type { ByteSink, ByteSource } from "@quorumfs/core";

/**
 * What can be stored: bytes in memory (not to be changed until the put has ended), text as UTF-8, a Blob, a web stream,
 * or anything that yields bytes when iterated, such as a Node stream (`fs.createReadStream`, `process.stdin`).
 */
export type FileContent =
  | Uint8Array
  | string
  | Blob
  | ReadableStream<Uint8Array>
  | AsyncIterable<Uint8Array>
  | Iterable<Uint8Array>;

/** The metadata of a version that was current at some instant during the call. */
export interface FileInfo {
  /** `bucket/path`. */
  readonly name: string;
  readonly bucket: string;
  readonly path: string;
  /** Strictly increasing from write to write of one file, with gaps; the count continues after a delete. */
  readonly version: number;
  /** Bytes as stored; but those of the plaintext from a call that has encrypted or decrypted with a named key. */
  readonly size: number;
  /** Only for an encrypted file: the bytes that a reader gets. */
  readonly plaintextSize?: number;
  /**
   * SHA-256 of the content, 64 lower-case hexadecimal digits. For a file uploaded in parts, it is derived from the
   * parts instead and begins with 16 zeros. For an encrypted file, it identifies the ciphertext.
   */
  readonly etag: string;
  /** The coordinator's wall clock at the write: for people to read, never for ordering. */
  readonly modifiedAt: WallDate;
  /** The name-value pairs that the writer attached. */
  readonly attributes: Readonly<Record<string, string>>;
  /** Set if `attributes` lacks tags or an ACL that the caller may not read. */
  readonly hasHiddenAttributes?: true | undefined;
  /** Above 128 KiB: a restore has made it, without copying content. `list` may leave this out. */
  readonly isRestored?: boolean;
  /**
   * In a bucket that has been versioned, except in `list`: decimal digits, or `"null"` for the one version that was
   * written while versioning was off or suspended. Unlike `version`, it never changes.
   */
  readonly versionId?: string;
  /** Present if the version has a retention or a legal hold. */
  readonly lock?: FileLock;
}

/** Prevents a version from being purged before `until`. */
export interface FileRetention {
  /** `governance`: a key with the `bypass` right can shorten or override it. `compliance`: it can only be extended. */
  readonly mode: "governance" | "compliance";
  readonly until: WallDate;
}

export interface FileLock {
  readonly retention?: FileRetention;
  /** The version cannot be purged until the hold is lifted, whatever its retention. */
  readonly legalHold: boolean;
}

/** The replicas that voted for an answer. */
export interface VoteInfo {
  /** Ids of the DataNodes that held this exact version when the answer was given; the others may get it later. */
  readonly acknowledged: readonly number[];
  /** Ids of the DataNodes that hold the file in a healthy cluster. */
  readonly replicas: readonly number[];
  /** `fsync`: on the disks of W replicas before the acknowledgement; `memory`: in their memory only. */
  readonly durability: DurabilityClass;
}

/** Present for operations with `trace: true`. */
export interface Traced {
  readonly trace?: OperationTrace;
}

export interface PutResult extends VoteInfo, Traced {
  readonly file: FileInfo;
}

export interface StatResult extends VoteInfo, Traced {
  readonly file: FileInfo;
}

export interface GetResult extends VoteInfo, Traced {
  readonly file: FileInfo;
  /** The file, or the requested range. It is verified, and the caller may keep or modify it. */
  readonly content: Uint8Array;
  /** The byte offset of `content` in the file. */
  readonly offset: number;
}

/** `trace` keeps growing until `body` has ended; read it again then. */
export interface ReadResult extends VoteInfo, Traced {
  /** The version that `body` delivers, regardless of concurrent writes. */
  readonly file: FileInfo;
  /** The byte offset of `body` in the file. */
  readonly offset: number;
  /** Bytes that `body` will deliver. */
  readonly length: number;
  /**
   * The bytes, in order, each verified before it is handed out. Nothing is fetched far ahead of the reader. Read it to
   * its end or cancel it. A web stream: iterate it with `for await`, or turn it into a Node stream with
   * `Readable.fromWeb`. Fails with a `QuorumError`: `unavailable`, `corrupt`, `cancelled`.
   */
  readonly body: ReadableStream<Uint8Array>;
  /**
   * The same bytes as `body`, if they came with the answer: those of a file of up to 128 KiB. Undefined for a larger
   * one. Cheaper than a stream; a caller that uses it can ignore `body`.
   */
  readonly content?: Uint8Array | undefined;
  /**
   * Passes the bytes to `sink` in order, in place of `body` and at a fraction of its cost. Each piece is verified
   * against the checksums in the file's manifest first.
   *
   * @param options.checksHash also compares a whole file with its SHA-256 after the last piece, as `body` does. Default:
   * false
   * @throws what `sink` throws, which ends the download; otherwise the same errors as `body`
   */
  writeTo(sink: ByteSink, options?: { readonly checksHash?: boolean }): Promise<void>;
}

/** One version of a file. It stays readable until the handle is closed, even if the file is overwritten or deleted. */
export interface FileHandle extends Disposable {
  readonly file: FileInfo;
  /**
   * Reads `length` bytes, or fewer if the file ends first. They are verified, and the caller may keep or modify them.
   * Reads may run at the same time. One that begins where another has ended makes the handle read ahead.
   *
   * @throws QuorumError `invalid_argument` for an `offset` past the end, `unavailable`, `corrupt`, `cancelled`
   */
  read(options: {
    readonly offset: number;
    readonly length: number;
    readonly signal?: AbortSignal;
  }): Promise<Uint8Array>;
  /** Cancels its reads. Idempotent. */
  close(): void;
}

export interface DeleteResult extends VoteInfo, Traced {
  /**
   * The version number of the delete itself, which is higher than any that it deleted. For a purge, the number of the
   * purged version.
   */
  readonly version: number;
  /** In a versioned bucket: the id of the new delete marker, or of the purged version. */
  readonly versionId?: string;
  /** Whether `versionId` names a delete marker. It may be false for one that an earlier attempt has purged. */
  readonly deleteMarker?: boolean;
}

export const noAttributes: Readonly<Record<string, string>> = Object.freeze({});

export function toFileInfo(bucket: string, file: WireFile): FileInfo {
  const info = addPlaintextSize<FileInfo>({
    name: `${bucket}/${file.path}`,
    bucket,
    path: file.path,
    version: file.version,
    size: file.size,
    etag: file.etag.toHex(),
    modifiedAt: wallDate(file.modifiedAtMs),
    // fromEntries defines properties rather than assigning them, so that `__proto__` is a name like any other.
    attributes: file.attributes.size === 0 ? noAttributes : Object.fromEntries(file.attributes),
    ...(file.hasHiddenAttributes && { hasHiddenAttributes: true }),
    ...(file.restored && { isRestored: true }),
  });
  const { versionId, lock } = file;
  return versionId === undefined ? info : { ...info, versionId, ...(lock && { lock: toFileLock(lock) }) };
}

/** Changes `file`, which must be new: a listing would otherwise copy each entry. */
export function addPlaintextSize<File extends FileInfo>(file: File): File {
  return hasEnvelope(file) ? Object.assign(file, { plaintextSize: plaintextSizeOf(file) }) : file;
}

/** The end of 9999. Release 0.2.0 has stored later ends, with which the AWS SDKs cannot read an object. */
const untilMsMax = 253_402_300_799_999;

function toFileLock(lock: VersionLock): FileLock {
  const { retention, legalHold = false } = lockFromWire(lock);
  return retention
    ? { retention: { mode: retention.mode, until: wallDate(Math.min(retention.untilMs, untilMsMax)) }, legalHold }
    : { legalHold };
}

export function toVoteInfo(vote: Vote | undefined): VoteInfo {
  const { nodes, replicas, durability } = required(vote, "vote");
  return { acknowledged: nodes, replicas, durability: toDurability(durability) };
}
