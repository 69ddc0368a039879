/** Which scheme a chunk should have, and which nodes should hold its shards. */
import { partitionOfChunk } from "../content/chunk-partition.js";
import { firstPageIndex } from "../content/manifest.js";
import { mix32 } from "../layout/hash.js";
import { sameScheme, type Scheme, widthOf } from "./scheme.js";

/**
 * How a bucket stores the content of its large files (its erasure coding settings). An absent scheme means N copies.
 */
export interface BucketStore {
  readonly scheme?: Scheme | undefined;
  /** How long a new chunk is kept as N full copies before it is erasure-coded. */
  readonly afterMs: number;
  /** S3 storage classes, which override `scheme` for their files. */
  readonly classes: readonly { readonly name: string; readonly scheme?: Scheme | undefined }[];
}

/** Which nodes hold the shards of one scheme. */
export interface ShardTable<Node extends number = number> {
  /** Every table has one. It is optional only so that the protobuf message fits this type. */
  readonly scheme?: Scheme | undefined;
  /** For each partition in turn, one node per shard. */
  readonly nodes: readonly Node[];
  /** True if the shards would not survive the loss of one host, although N copies would. */
  readonly crowded: boolean;
}

interface SizedChunk {
  /** The 16-byte upload id. */
  readonly upload: Uint8Array;
  readonly index: number;
  readonly bytes: number;
}

// Chunks below these sizes stay as copies, because small shards waste disk blocks and slow down reads. The limit is
// lower for the last chunk of a multi-chunk file, since three copies of it would add noticeably to the file's cost.
const firstChunkBytesMin = 256 * 1024;
const laterChunkBytesMin = 64 * 1024;

const classTagOffset = 12;

/** The scheme that a chunk should have, or undefined for N copies. Small chunks and manifest pages are never coded. */
export function schemeOfChunk(
  store: BucketStore | undefined,
  { upload, index, bytes }: SizedChunk,
): Scheme | undefined {
  if (!store || index >= firstPageIndex || bytes < (index === 0 ? firstChunkBytesMin : laterChunkBytesMin)) {
    return undefined;
  }
  return (store.classes.find(({ name }) => isOfClass(upload, name)) ?? store).scheme;
}

/**
 * Marks an upload id with a storage class, by replacing its last four bytes with a hash of the others and of the class.
 * DataNodes and readers can then derive a chunk's class from its name, and the class never changes.
 *
 * @param upload 16 bytes
 */
export function withStorageClass(upload: Uint8Array, name: string): Uint8Array {
  const marked = Uint8Array.from(upload);
  new DataView(marked.buffer).setUint32(classTagOffset, classTag(upload, name));
  return marked;
}

function isOfClass(upload: Uint8Array, name: string): boolean {
  return new DataView(upload.buffer, upload.byteOffset).getUint32(classTagOffset) === classTag(upload, name);
}

function classTag(upload: Uint8Array, name: string): number {
  let hash = 0;
  for (const byte of upload.subarray(0, classTagOffset)) hash = mix32(hash + byte + 1);
  for (let position = 0; position < name.length; position += 1) hash = mix32(hash + name.charCodeAt(position));
  return hash;
}

export function tableOf<Table extends ShardTable>(tables: readonly Table[], scheme: Scheme): Table | undefined {
  return tables.find((table) => sameScheme(table.scheme, scheme));
}

/** The nodes that should hold the shards of a chunk, by shard number. One node may appear more than once. */
export function shardHolders<Node extends number>(
  { scheme, nodes }: ShardTable<Node>,
  { upload, index }: Omit<SizedChunk, "bytes">,
): readonly Node[] {
  if (!scheme) return [];
  const width = widthOf(scheme);
  const start = partitionOfChunk(upload, index, nodes.length / width) * width;
  return nodes.slice(start, start + width);
}
