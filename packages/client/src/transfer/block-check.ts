/**
 * Verifies a chunk block by block as it arrives. The first message carries the checksums of all blocks, which must
 * combine to the chunk's checksum in the manifest. The client thus neither trusts the DataNode nor waits for the whole
 * chunk.
 */
import { blockBytes, type ChunkPiece, combineCrc32c, QuorumError } from "@quorumfs/core";
import type { ReadChunkResponse } from "@quorumfs/proto";
import { crc32c } from "@quorumfs/platform";

/** A part of one chunk. */
export interface ChunkSpan {
  readonly offset: number;
  readonly end: number;
}

export class BlockCheck {
  readonly #chunk: ChunkPiece;
  readonly #span: ChunkSpan;
  #checksums: readonly number[] | undefined;
  /** The offset in the chunk of the next byte to deliver. */
  #position: number;

  constructor(chunk: ChunkPiece, span: ChunkSpan) {
    this.#chunk = chunk;
    this.#span = span;
    this.#position = span.offset;
  }

  /**
   * Verifies the next message and returns its bytes within the span.
   *
   * @throws QuorumError `corrupt`
   */
  take(message: ReadChunkResponse): Uint8Array {
    const { data, offset, chunkCrc32c } = message;
    this.#checksums ??= this.#verifyChecksums(chunkCrc32c);
    const start = this.#position - (this.#position % blockBytes);
    if (offset !== start || data.length === 0) throw corrupt(`it sent bytes from offset ${offset} instead of ${start}`);
    for (let at = 0; at < data.length; at += blockBytes) {
      const block = data.length <= blockBytes ? data : data.subarray(at, at + blockBytes);
      if (crc32c(block) === this.#checksums[(offset + at) / blockBytes]) continue;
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
