import { chunksOf, type Extent } from "@quorumfs/core";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { FileInfo } from "./file.js";

export interface ChunkInfo {
  /** The chunk's byte offset in the file. */
  readonly offset: number;
  /** Bytes. */
  readonly size: number;
  readonly crc32c: number;
  /** Index into `layout.partitions()`, which names the nodes that hold it. */
  readonly partition: number;
}

/** The chunks of one version of a file. A small file that is stored inline has none. */
export interface FileChunks {
  readonly file: FileInfo;
  readonly count: number;
  /** The chunks in file order. They are computed lazily, since a file can have more than a million. */
  readonly chunks: Iterable<ChunkInfo>;
}

export function toFileChunks(file: FileInfo, extents: readonly Extent[], view: ClusterView): FileChunks {
  function* each(): Generator<ChunkInfo> {
    for (const { fileOffset, bytes, checksum, upload, index } of chunksOf(extents, { offset: 0, length: file.size })) {
      yield { offset: fileOffset, size: bytes, crc32c: checksum, partition: view.partitionOfChunk(upload, index) };
    }
  }
  const count = extents.reduce((sum, { checksums }) => sum + checksums.length, 0);
  return { file, count, chunks: { [Symbol.iterator]: each } };
}
