import { createHash } from "node:crypto";
import { assert, chunkBytesMax, type Extent } from "@quorumfs/core";
import type { ChunkBuffer } from "./chunk-buffer.js";
import type { StagedChunk } from "./staged-chunk.js";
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
 * @param options.head a whole chunk that precedes what `next` yields
 * @throws QuorumError the error that ended the upload's lifetime, or what `next` throws
 */
export async function uploadContent(
  upload: Upload,
  next: NextPiece,
  options: {
    readonly first: number;
    readonly hash?: IncrementalHash;
    readonly size?: number | undefined;
    readonly head?: StagedChunk;
  },
): Promise<UploadedContent> {
  const { first, hash, head, size: declaredSize } = options;
  const { lifetime } = upload.options;
  const checksums: number[] = [];
  let size = 0;
  let staged = upload.stage();
  const send = async (buffer: ChunkBuffer): Promise<void> => {
    staged = upload.stage();
    checksums.push(await upload.send(first + checksums.length, buffer));
  };
  try {
    if (head) {
      const buffer = await upload.assemble(head);
      hash?.update(buffer.bytes);
      size = buffer.size;
      await send(buffer);
    }
    for (let piece = await lifetime.race(next()); piece; piece = await lifetime.race(next())) {
      for (let from = 0; from < piece.length;) {
        const part = piece.subarray(from, from + chunkBytesMax - staged.size);
        hash?.update(part);
        from += part.length;
        size += part.length;
        // The part that completes a chunk is not staged, so content that is in memory already is copied only once.
        if (size % chunkBytesMax === 0 || size === declaredSize) await send(await upload.assemble(staged, part));
        else {
          const waiting = staged.append(part);
          if (waiting) await waiting;
        }
      }
    }
    if (staged.size > 0) await send(await upload.assemble(staged));
  } finally {
    staged.close();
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
