/** Stores one chunk on its holders. An upload knows nothing more about how that is done. */
import type { QuorumError, ShardLocation } from "@quorumfs/core";
import type { ChunkPlacement } from "../../cluster/chunk-placement.js";
import type { ChunkOwner, TransferContext } from "../context.js";
import type { ChunkBuffer } from "./buffers.js";
import { ChunkUpload } from "./replication.js";
import { ShardUpload } from "./shards.js";

export interface OutgoingChunk {
  /** For messages: `chunk 17 of files/x`. */
  readonly title: string;
  readonly owner: ChunkOwner;
  readonly upload: Uint8Array;
  readonly shortLease?: true | undefined;
  readonly index: number;
  readonly checksum: number;
  /** Already filled. Returned to the pool once all sends have ended. */
  readonly buffer: ChunkBuffer;
  /** The chunk's replicas and write quorum. Called before every attempt, since the layout may change. */
  readonly placement: () => ChunkPlacement;
  /** The shards that may be written in place of copies, if any. */
  readonly shards?: readonly ShardLocation[] | undefined;
  /** The longest time without progress. */
  readonly timeoutMs: number;
  /** If set, the holders are asked for receipts, which it gets before the chunk counts as stored on them. */
  readonly onReceipt?: ((receipt: Uint8Array) => void) | undefined;
  /** Called once, when the chunk has its quorum or has failed for good. */
  readonly onSettled: (error: QuorumError | undefined) => void;
  /** Called once, when the buffer has been given back. */
  readonly onReleased: () => void;
}

export interface ChunkStorage {
  /** To be called once. The chunk's callbacks may run before it returns. */
  start(): void;
  /** Abandons the chunk on all holders. Idempotent. */
  cancel(error: QuorumError): void;
}

export function storageOf(context: TransferContext, chunk: OutgoingChunk): ChunkStorage {
  return chunk.shards ? new ShardUpload(context, chunk, chunk.shards) : new ChunkUpload(context, chunk);
}
