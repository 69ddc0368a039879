/** Verifies chunk data as it is read: whole blocks, against the checksums stored with them. */
import { blockBytes, QuorumError } from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import type { StoredPiece } from "../../store/chunks/chunk.js";

/** Part of a chunk, at least one byte. */
export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/**
 * Yields exactly the bytes of `range`, in order, verifying each block first.
 *
 * @throws QuorumError `corrupt`: a block fails its checksum, or data is missing
 */
export async function* checkedBytes(pieces: AsyncIterable<StoredPiece>, range: ByteRange): AsyncGenerator<Uint8Array> {
  const end = range.offset + range.length;
  let nextOffset = range.offset - (range.offset % blockBytes);
  for await (const piece of pieces) {
    if (piece.offset !== nextOffset)
      throw corrupt(`expected bytes at offset ${nextOffset}, got offset ${piece.offset}`);
    checkBlocks(piece);
    nextOffset += piece.data.byteLength;
    const bytesInRange = piece.data.subarray(Math.max(0, range.offset - piece.offset), Math.max(0, end - piece.offset));
    if (bytesInRange.byteLength > 0) yield bytesInRange;
  }
  if (nextOffset < end) throw corrupt(`the stream ended after ${nextOffset} bytes`);
}

function checkBlocks({ data, checksums, offset }: StoredPiece): void {
  if (checksums.length !== Math.ceil(data.byteLength / blockBytes)) throw corrupt("some blocks have no checksum");
  for (const [block, checksum] of checksums.entries()) {
    const start = block * blockBytes;
    if (crc32c(data.subarray(start, start + blockBytes)) === checksum) continue;
    throw corrupt(`the block at offset ${offset + start} does not match its checksum`);
  }
}

function corrupt(reason: string): QuorumError {
  return new QuorumError({ code: "corrupt", message: `could not read the whole chunk: ${reason}` });
}
