/**
 * The rows and file names that a DataNode has for many files of one chunk each. Each is computed when it is asked for,
 * so a million take 4 MB. The chunks have no content.
 */
import { Buffer } from "node:buffer";
import { type Ballot, type BucketId, nodeId, partitionOfChunk, tombstoneAt } from "@quorumfs/core";
import {
  chunkKeyBytes,
  digestEntryOf,
  encodeChunkRow,
  encodeKeptRow,
  encodeOwnerRow,
  encodeRecord,
  ownerPartOf,
  recordKey,
  uploadPartOf,
} from "@quorumfs/datanode";
import { encodeManifest } from "@quorumfs/rpc";
import type { GeneratedTable } from "../system/storage/generated-rows.js";

export const photoBytes = 200 * 1024;
const filesPerSubdirectory = 4096;

const version: Ballot = { counter: 1, node: nodeId(1), incarnation: 1 };
const noBytes = Buffer.alloc(0);
const etag = new Uint8Array(32);

export interface GeneratedPhotos {
  readonly tables: ReadonlyMap<string, GeneratedTable>;
  /** Lists the places of each subdirectory. */
  readonly subdirectories: ReadonlyMap<string, () => readonly string[]>;
}

/** @param count at most two million */
export function generatePhotos(bucket: BucketId, count: number, partitions?: number): GeneratedPhotos {
  const pathOf = (photo: number) => `photos/${String(photo).padStart(7, "0")}.jpg`;
  const chunkOf = (photo: number) =>
    chunkKeyBytes({ owner: { bucket, path: pathOf(photo) }, upload: uploadOf(photo), index: 0 });
  const partitionOf = (upload: Uint8Array, index: number) => partitionOfChunk(upload, index, partitions);
  const entryOf = (photo: number) => digestEntryOf(chunkOf(photo), partitionOf) ?? noBytes;
  const table = (keyAt: (at: number) => Buffer, valueAt: GeneratedTable["valueAt"]) => ({ count, keyAt, valueAt });
  const byEntry = sortedByEntry(count, entryOf);
  const tables = {
    records: table(
      (photo) => recordKey(bucket, pathOf(photo)).bytes,
      (photo) => recordOf(recordKey(bucket, pathOf(photo)), uploadOf(photo)),
    ),
    chunks: table(chunkOf, (photo, key) =>
      encodeChunkRow(key, { size: photoBytes, checksum: 0, retiredAtMs: 0, place: placeOf(photo) }),
    ),
    "chunk-places": table((photo) => Buffer.from(placeOf(photo), "latin1"), chunkOf),
    "chunk-kept": table(
      (photo) => uploadPartOf(chunkOf(photo)),
      (_, key) => encodeKeptRow(key),
    ),
    "chunk-owners": table(
      (photo) => ownerPartOf(uploadPartOf(chunkOf(photo))),
      (_, key) => encodeOwnerRow(key, version),
    ),
    "chunk-digests": table(
      (at) => entryOf(byEntry[at] ?? 0),
      () => noBytes,
    ),
  };
  const subdirectories = new Map<string, () => readonly string[]>();
  for (let first = 0; first < count; first += filesPerSubdirectory) {
    const length = Math.min(filesPerSubdirectory, count - first);
    subdirectories.set(subdirectoryOf(first), () => Array.from({ length }, (_, at) => placeOf(first + at)));
  }
  return { tables: new Map(Object.entries(tables)), subdirectories };
}

function uploadOf(photo: number): Buffer {
  const upload = Buffer.allocUnsafe(16);
  for (let word = 0; word < 4; word += 1) upload.writeInt32LE(Math.imul(4 * photo + word, 0x9e3779b1), 4 * word);
  return upload;
}

function subdirectoryOf(photo: number): string {
  return String(Math.floor(photo / filesPerSubdirectory)).padStart(6, "0");
}

function placeOf(photo: number): string {
  return `${subdirectoryOf(photo)}/${photo.toString(16).padStart(64, "0")}`;
}

function recordOf(key: ReturnType<typeof recordKey>, upload: Uint8Array): Buffer {
  const extent = { upload, first: 0, chunkBytes: photoBytes, lastBytes: photoBytes, checksums: [0] };
  const content = { kind: "manifest", bytes: encodeManifest({ extents: [extent], hashState: noBytes }) } as const;
  const value = { ...tombstoneAt(version, 0), kind: "live", size: photoBytes, etag, content } as const;
  return encodeRecord(key, { promised: version, accepted: version, value }).record.bytes;
}

/** Sorts by the partition and the first five bytes of the hash, which tell a million entries apart. */
function sortedByEntry(count: number, entryOf: (photo: number) => Buffer): Uint32Array {
  const ranks = Float64Array.from({ length: count }, (_, photo) => {
    const entry = entryOf(photo);
    return entry.readUInt32BE(0) * 2 ** 40 + entry.readUIntBE(4, 5);
  });
  return Uint32Array.from(ranks.keys()).sort((a, b) => (ranks[a] ?? 0) - (ranks[b] ?? 0));
}
