import { blockBytes, type ChunkRef, type Clock, type Duplex, QuorumError, combineCrc32c } from "@quorumfs/core";
import { ChunkServiceService, type ReadChunkRequest, type ReadChunkResponse } from "@quorumfs/proto";
import { crc32c } from "@quorumfs/platform";
import type { BulkPeer } from "../../routing/bulk-peer.js";
import type { ChunkOwner } from "../context.js";

export interface ChunkStreamOptions {
  readonly peer: BulkPeer;
  readonly owner: ChunkOwner;
  readonly chunkRef: ChunkRef;
  /** The requested byte range of the chunk. */
  readonly span: ChunkSpan;
  readonly clock: Clock;
  /** The next verified bytes of the span, in order. */
  readonly onBytes: (bytes: Uint8Array) => void;
  /** Called once, without an error if the whole span was delivered. Never called after {@link ChunkStream.cancel}. */
  readonly onEnd: (error: QuorumError | undefined) => void;
}

/** Reads a byte range of one chunk from one replica. */
export class ChunkStream {
  readonly #options: ChunkStreamOptions;
  #stream: Duplex<ReadChunkRequest, ReadChunkResponse>;
  readonly #blockCheck: BlockCheck;
  #position: number;
  /** How much of the next fragment has been counted as progress. */
  #countedBytes = 0;
  #ended = false;
  /** When bytes last arrived, or the attempt began. */
  lastProgressAtMs: number;
  readonly sentAtMs: number;
  /** Whether any bytes have arrived. Set by the `SpanRead` that opened this stream. */
  hasBegun = false;

  constructor(options: ChunkStreamOptions) {
    const { peer, chunkRef, span, clock } = options;
    this.#options = options;
    this.#blockCheck = new BlockCheck(chunkRef, span);
    this.#position = span.offset;
    this.sentAtMs = clock.nowMs();
    this.lastProgressAtMs = this.sentAtMs;
    peer.pendingReadBytes += span.end - span.offset;
    this.#stream = this.#ask({ isFirst: true });
  }

  /** A DataNode in this process leaves the check to us at first. After damage it is asked again, so that it notices. */
  #ask({ isFirst }: { readonly isFirst: boolean }): Duplex<ReadChunkRequest, ReadChunkResponse> {
    const { peer, owner, chunkRef, span } = this.#options;
    const { upload, index } = chunkRef;
    // No deadline here: the reader switches to another replica if no bytes arrive.
    const stream = peer.channel.duplex(ChunkServiceService.readChunk, {});
    const callerVerifies = isFirst && stream.isHandedOver !== undefined;
    let isReplaced = false;
    stream.onMessage((message) => {
      const error = isReplaced ? undefined : this.#take(message);
      if (!error) return;
      isReplaced = callerVerifies && error.code === "corrupt" && !this.#ended;
      stream.cancel();
      if (isReplaced) this.#stream = this.#ask({ isFirst: false });
      else this.#end(error);
    });
    stream.onEnd((error) => {
      if (!this.#ended && !isReplaced) this.#end(this.#failureOf(error));
    });
    stream.write({
      owner: { bucket: owner.bucket, path: owner.path },
      contentProof: owner.contentProof,
      upload,
      index,
      offset: this.#position,
      length: span.end - this.#position,
      largePieces: (stream.isBulk && peer.isFast) || undefined,
      callerVerifies: callerVerifies || undefined,
    });
    stream.end();
    return stream;
  }

  get peer(): BulkPeer {
    return this.#options.peer;
  }

  /** Whether another block of an incomplete fragment has arrived since this method last returned true. */
  countPartialProgress(): boolean {
    const { partialBytes = 0 } = this.#stream;
    if (partialBytes - this.#countedBytes < blockBytes) return false;
    this.#countedBytes = partialBytes;
    return true;
  }

  /** @returns why the message could not be delivered */
  #take(message: ReadChunkResponse): QuorumError | undefined {
    if (this.#ended) return undefined;
    this.#countedBytes = 0;
    const { span, clock, peer, onBytes } = this.#options;
    try {
      const bytes = this.#blockCheck.take(message, this.#stream);
      this.#position += bytes.length;
      this.lastProgressAtMs = clock.nowMs();
      peer.pendingReadBytes -= bytes.length;
      onBytes(bytes);
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      return new QuorumError({ code, message: `DataNode ${peer.id} at ${peer.address}: ${message}`, cause: thrown });
    }
    if (this.#position < span.end) return undefined;
    peer.recordTransfer(span.end - span.offset, this.lastProgressAtMs - this.sentAtMs);
    this.#end(undefined);
    return undefined;
  }

  #failureOf(error: Error | undefined): QuorumError {
    if (error) return QuorumError.from(error);
    const { id, address } = this.#options.peer;
    return new QuorumError({
      code: "corrupt",
      message: `DataNode ${id} at ${address} sent only part of a chunk`,
    });
  }

  #end(error: QuorumError | undefined): void {
    if (!this.#markEnded()) return;
    this.#options.onEnd(error);
  }

  /** Idempotent; does nothing after the end. */
  cancel(): void {
    if (this.#markEnded()) this.#stream.cancel();
  }

  #markEnded(): boolean {
    if (this.#ended) return false;
    this.#ended = true;
    this.#options.peer.pendingReadBytes -= this.#options.span.end - this.#position;
    return true;
  }
}

/**
 * Verifies a chunk block by block as it arrives. The first message carries the checksums of all blocks, which must
 * combine to the chunk's checksum in the manifest. The client thus neither trusts the DataNode nor waits for the whole
 * chunk.
 */

/** A part of one chunk. */
export interface ChunkSpan {
  readonly offset: number;
  readonly end: number;
}

export class BlockCheck {
  readonly #chunk: ChunkRef;
  readonly #span: ChunkSpan;
  #checksums: readonly number[] | undefined;
  /** The offset in the chunk of the next byte to deliver. */
  #position: number;

  constructor(chunk: ChunkRef, span: ChunkSpan) {
    this.#chunk = chunk;
    this.#span = span;
    this.#position = span.offset;
  }

  /**
   * Verifies the next message and returns its bytes within the span.
   *
   * @param transport.isHandedOver any checksums in the message were just computed from this very memory, so they only
   * have to be compared
   * @throws QuorumError `corrupt`
   */
  take(message: ReadChunkResponse, transport: { readonly isHandedOver?: boolean } = {}): Uint8Array {
    const { data, offset, chunkCrc32c } = message;
    this.#checksums ??= this.#verifyChecksums(chunkCrc32c);
    const start = this.#position - (this.#position % blockBytes);
    if (offset !== start || data.length === 0) throw corrupt(`it sent bytes from offset ${offset} instead of ${start}`);
    for (let at = 0; at < data.length; at += blockBytes) {
      const block = data.length <= blockBytes ? data : data.subarray(at, at + blockBytes);
      const computed = transport.isHandedOver ? message.blockCrc32c[at / blockBytes] : undefined;
      if ((computed ?? crc32c(block)) === this.#checksums[(offset + at) / blockBytes]) continue;
      throw corrupt(`the block at ${offset + at} does not match its checksum`);
    }
    const bytes = data.subarray(this.#position - offset, Math.min(data.length, this.#span.end - offset));
    this.#position += bytes.length;
    return bytes;
  }

  #verifyChecksums(checksums: readonly number[]): readonly number[] {
    const { bytes, checksum } = this.#chunk;
    let combined = 0;
    for (const [index, block] of checksums.entries()) {
      combined = combineCrc32c(combined, block, Math.min(blockBytes, bytes - index * blockBytes));
    }
    if (checksums.length === Math.ceil(bytes / blockBytes) && combined === checksum) return checksums;
    throw corrupt("its copy of the chunk does not match the manifest");
  }
}

function corrupt(reason: string): QuorumError {
  return new QuorumError({ code: "corrupt", message: reason });
}
