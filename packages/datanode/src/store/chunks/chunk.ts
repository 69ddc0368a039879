import { checksumOfBlocks } from "@quorumfs/core";
import type { Ballot, ChunkRange, UploadEnd } from "@quorumfs/core";
import type { ChunkKey, FileOwner } from "./chunk-key.js";

/** The size and checksum of a chunk, which the sender computed from the same bytes. */
export interface ChunkContent {
  /** From 1 byte to 4 MiB. */
  readonly size: number;
  /** CRC-32C of the whole chunk. */
  readonly checksum: number;
  /** Shards only: the size and checksums of the whole chunk. The fields above describe the shard itself. */
  readonly whole?: ChunkDigest | undefined;
}

/** The size and checksum of the chunk that a copy or shard belongs to. */
export function wholeContentOf({ size, checksum, whole }: ChunkContent): ChunkContent {
  return whole ? { size: whole.size, checksum: checksumOfBlocks(whole) } : { size, checksum };
}

export interface ChunkDigest {
  readonly size: number;
  /** CRC-32C of each block. */
  readonly blocks: readonly number[];
}

/** A copy or a shard on this node. */
export interface LocalPiece {
  readonly key: ChunkKey;
  /** Undefined if the piece is known to be damaged. */
  readonly content: ChunkContent | undefined;
  /** Whether a chosen version references the piece's upload, and the piece is not retired. */
  readonly isKept: boolean;
  /**
   * When this node first heard of that version, by the wall clock; 0 if the bucket was not erasure-coded at the time.
   */
  readonly keptAtMs: number;
}

/** Part of a chunk, made of whole, verified blocks. */
export interface StoredFragment {
  /** Where in the chunk `data` begins. */
  readonly offset: number;
  /** The caller owns this buffer. */
  readonly data: Uint8Array;
  /** Returns `data` to its pool; without this call, it is garbage-collected. */
  readonly release?: () => void;
  /** CRC-32C of each block of `data`. Empty if the reader has asked for unverified blocks. */
  readonly checksums: readonly number[];
  /** CRC-32C of every block of the chunk, if available. */
  readonly chunkChecksums?: Uint32Array;
}

/** A new chunk with the same bytes as another. */
export interface ChunkLink {
  readonly source: ChunkKey;
  readonly key: ChunkKey;
  readonly content: ChunkContent;
}

export interface ChunkSender {
  /** False for another DataNode, which may delete its own copy afterwards. */
  readonly fromClient: boolean;
  /** See `ChunkHeader.short_lease`. */
  readonly shortLease?: boolean | undefined;
  /** See `ChunkHeader.frees_space`. */
  readonly freesSpace?: boolean | undefined;
}

export interface CommitOptions {
  readonly wantsReceipt?: boolean | undefined;
}

/** A chunk being written. The caller must end it with `commit` or `discard`. */
export interface ChunkWrite {
  /**
   * Appends; resolves when the bytes may be reused. One write at a time.
   *
   * @throws QuorumError `invalid_argument`: more bytes than were announced; `resource_exhausted`: the disk is full;
   *   the chunk is then discarded
   */
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Appends in memory, until the next {@link flush}, {@link write} or {@link commit}. Allowed during a flush.
   *
   * @param onWritten called when the bytes may be reused; never if the chunk is discarded first
   */
  gather(bytes: Uint8Array, onWritten: () => void): void;
  /** Writes what has been gathered. One at a time. @throws as {@link write} */
  flush(): Promise<void>;
  /**
   * Makes the chunk durable: first its bytes, then the row that points to them.
   *
   * @returns a receipt, if one is wanted and this is the first piece of its upload here
   * @throws QuorumError `corrupt`: the size or checksum is not as announced; `unavailable`: the disk failed. The chunk
   * is then discarded
   */
  commit(options?: CommitOptions): Promise<Uint8Array | undefined>;
  /** Lets another write begin. The caller accounts for the memory of this one from now on. Idempotent. */
  releaseBufferSpace(): void;
  /** Drops what was written. Does nothing after `commit`. Never throws. */
  discard(): Promise<void>;
}

/** A chunk that this node has, or should have. */
export interface ChunkEntry {
  readonly key: ChunkKey;
  /** Pass this to `ChunkStore.entries` to resume after this entry. */
  readonly position: Uint8Array;
  /** Undefined if the row is damaged, so that only the key is known. */
  readonly content: ChunkContent | undefined;
  /** No version needs the chunk, and it will be deleted soon. */
  readonly isRetired: boolean;
}

/** What this node holds. */
export interface ChunkUsage {
  /** The number of stored chunks. */
  readonly chunks: number;
  readonly bytes: number;
  /** Bytes of retired chunks and of uploads with expired leases. */
  readonly reclaimableBytes: number;
  /** Bytes of uploads that no version references yet. */
  readonly uploadingBytes: number;
}

export interface ChosenVersion extends Pick<KeepOptions, "adds"> {
  readonly owner: FileOwner;
  readonly version: Ballot;
  /** All chunks that this version references, including manifest pages. */
  readonly ranges: readonly ChunkRange[];
  /** See `KeepChunksRequest.closed`. */
  readonly closed?: readonly Uint8Array[] | undefined;
}

/** An upload with chunks here whose mutation is not known to have taken effect. */
export interface LeasedUpload {
  /** Set if the lease is short. It changes with each chunk, renewal or announcement. */
  readonly signOfLife: string | undefined;
  readonly owner: FileOwner;
  readonly upload: Uint8Array;
  /** See `UploadStanding`. */
  readonly abortId: number | undefined;
  /** The size of its chunks here; undefined if its lease is damaged. */
  readonly bytes: number | undefined;
  /** All its chunks here are retired. */
  readonly isRetired: boolean;
}

export interface KeepOptions {
  /** Uploads of which no version needs any chunk but those that are listed. */
  readonly ended?: readonly UploadEnd[] | undefined;
  /** Set if the file has other versions, whose chunks are not listed. Only `ended` retires any then. */
  readonly adds?: boolean | undefined;
  /**
   * Set if an identity round has just found this version, so that no older one can still be chosen. Uploads that it
   * does not reference are then retired if their lease has expired.
   */
  readonly afterIdentityRound?: boolean;
  /**
   * Set if nothing shows that a version with chunks was removed. Chunks that a vote or a node has relied on are then
   * quarantined, not retired.
   */
  readonly quarantines?: boolean | undefined;
}
