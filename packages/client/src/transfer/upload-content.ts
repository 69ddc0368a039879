import { createHash } from "node:crypto";
import { assert, chunkBytesMax, type Extent } from "@quorumfs/core";
import type { ChunkBuffer } from "./chunk-buffer.js";
import type { Upload } from "./upload.js";

/** Bytes, one piece after another; undefined at the end. */
export type NextPiece = () => Promise<Uint8Array | undefined>;

/** A hash that is updated incrementally. */
export interface IncrementalHash {
  update(bytes: Uint8Array): void;
}

export interface UploadedContent {
  /** One extent of the upload; undefined if there were no bytes. */
  readonly extent: Extent | undefined;
  readonly size: number;
}

/**
 * Splits content into chunks, numbered from `first`, and waits until all are durable on a quorum. Reading and hashing
 * overlap with sending.
 *
 * @param options.size the total length, if known
 * @throws QuorumError the error that ended the upload's lifetime, or what `next` throws
 */
export async function uploadContent(
  upload: Upload,
  next: NextPiece,
  options: { readonly first: number; readonly hash?: IncrementalHash; readonly size?: number | undefined },
): Promise<UploadedContent> {
  const { first, hash, size: declaredSize } = options;
  const { lifetime } = upload.options;
  const checksums: number[] = [];
  let size = 0;
  let buffer: ChunkBuffer | undefined;
  const send = async (filled: ChunkBuffer): Promise<void> => {
    buffer = undefined;
    checksums.push(await upload.send(first + checksums.length, filled));
  };
  try {
    for (let piece = await lifetime.race(next()); piece; piece = await upload.waitForSource(buffer, next())) {
      for (let from = 0; from < piece.length;) {
        buffer ??= await upload.buffer(declaredSize === undefined ? undefined : declaredSize - size);
        const taken = buffer.append(piece.subarray(from));
        hash?.update(piece.subarray(from, from + taken));
        from += taken;
        size += taken;
        if (buffer.full) await send(buffer);
      }
    }
    if (buffer) await send(buffer);
  } finally {
    if (buffer) upload.giveBack(buffer);
  }
  await upload.settle();
  return { extent: extentOf(upload.options.upload, { first, checksums, size }), size };
}

function extentOf(
  upload: Uint8Array,
  chunks: { readonly first: number; readonly checksums: readonly number[]; readonly size: number },
): Extent | undefined {
  const { first, checksums, size } = chunks;
  assert(checksums.length === Math.ceil(size / chunkBytesMax), "only the last chunk is shorter than the others");
  if (checksums.length === 0) return undefined;
  const lastBytes = size - (checksums.length - 1) * chunkBytesMax;
  return { upload, first, chunkBytes: chunkBytesMax, lastBytes, checksums };
}

/** An incremental SHA-256. */
export function incrementalSha256(): IncrementalHash & { digest(): Uint8Array } {
  const hash = createHash("sha256");
  return {
    update: (bytes) => {
      hash.update(bytes);
    },
    digest: () => hash.digest(),
  };
}
