/** Checks the chunks and shards of erasure-coded buckets on the disks, once the cluster has healed. */
import { Buffer } from "node:buffer";
import { schemeOfChunk, shardHolders, tableOf } from "@quorumfs/core";
import type { Cluster } from "@quorumfs/proto";
import type { Volume } from "../storage/volume.js";

/** The offset of the size field in a row of the table of chunks. */
const sizeFieldOffset = { copy: 4, shard: 20 } as const;

/** A row of the table of chunks, decoded independently of the DataNode's code. */
interface Piece {
  readonly node: number;
  readonly bucket: number;
  readonly upload: Buffer;
  readonly index: number;
  readonly bytes: number;
  /** A shard's k, m and number; empty for a full copy. */
  readonly shard: readonly number[];
}

/**
 * @param chunks the number of chunks that versions reference
 * @returns the first chunk that is stored neither as exactly N copies nor as exactly its scheme's shards on their
 *   holders
 */
export function findShardMismatch(
  cluster: Cluster,
  chunks: number,
  stores: readonly { readonly nodeId: number; readonly volume: Volume }[],
): string | undefined {
  const byChunk = new Map<string, Piece[]>();
  for (const { nodeId, volume } of stores) {
    const rows = volume.rows("chunks");
    const files = volume.filesInUse();
    if (files.size !== rows.size) return `node ${nodeId} has ${files.size} files for ${rows.size} rows`;
    for (let rowIndex = 0; rowIndex < rows.size; rowIndex += 1) {
      const key = Buffer.from(rows.keyAt(rowIndex) ?? "", "latin1");
      // A key is: bucket (4 bytes), path, NUL, upload id (16), index (4), and for a shard its k, m and number.
      const chunkKeyEnd = key.indexOf(0, 4) + 21;
      const shard = [...key.subarray(chunkKeyEnd)];
      const bytes = rows.get(key)?.readUInt32LE(sizeFieldOffset[shard.length > 0 ? "shard" : "copy"]) ?? 0;
      const name = {
        bucket: key.readUInt32BE(0),
        upload: key.subarray(chunkKeyEnd - 20, chunkKeyEnd - 4),
        index: key.readUInt32BE(chunkKeyEnd - 4),
      };
      const chunk = key.toString("hex", 0, chunkKeyEnd);
      byChunk.getOrInsert(chunk, []).push({ node: nodeId, ...name, bytes, shard });
    }
  }
  if (byChunk.size !== chunks) return `there are ${byChunk.size} chunks, but versions reference ${chunks}`;
  return [...byChunk.values()]
    .map((pieces) => findMismatch(cluster, pieces))
    .find((mismatch) => mismatch !== undefined);
}

function findMismatch(cluster: Cluster, pieces: readonly Piece[]): string | undefined {
  const [first] = pieces;
  if (!first) return undefined;
  const scheme = schemeOfChunk(cluster.buckets.find(({ id }) => id === first.bucket)?.store, first);
  const table = scheme && tableOf(cluster.shardTables?.tables ?? [], scheme);
  const actualPieces = pieces.map(({ node, shard }) => `${shard.join("/") || "a copy"} on node ${node}`).sort();
  const copies = pieces.filter(({ shard }) => shard.length === 0).length;
  if (!scheme || !table) {
    const isRight = copies === cluster.replicas && pieces.length === copies;
    return isRight ? undefined : `a chunk should be ${cluster.replicas} copies, and has ${actualPieces.join(", ")}`;
  }
  // "Crowded" shards would not survive the loss of one machine, so chunks that are still copies are not coded.
  if (table.crowded && copies === cluster.replicas) return undefined;
  const expectedPieces = shardHolders(table, first)
    .map((node, number) => `${scheme.data}/${scheme.parity}/${number} on node ${node}`)
    .sort();
  if (expectedPieces.join() === actualPieces.join()) return undefined;
  return `a chunk should be ${expectedPieces.join(", ")}, and has ${actualPieces.join(", ")}`;
}
