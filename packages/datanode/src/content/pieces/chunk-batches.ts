import { type ChunkRef, type ChunkRange, chunksOf, type Extent, extentsBytes } from "@quorumfs/core";

/** 32 GiB of a file, far below the limit of a request. Placing and counting them takes a few milliseconds. */
export const batchChunks = 8192;

export function* batchesOf(extents: readonly Extent[]): Generator<readonly ChunkRef[], void, undefined> {
  let batch: ChunkRef[] = [];
  for (const chunk of chunksOf(extents, { offset: 0, length: extentsBytes(extents) })) {
    if (batch.push(chunk) < batchChunks) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

export function rangesOf(chunks: readonly ChunkRef[]): readonly ChunkRange[] {
  const ranges: { upload: Uint8Array; first: number; count: number }[] = [];
  for (const { upload, index } of chunks) {
    const last = ranges.at(-1);
    if (last?.upload === upload && last.first + last.count === index) last.count += 1;
    else ranges.push({ upload, first: index, count: 1 });
  }
  return ranges;
}
