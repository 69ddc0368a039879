/** Counts, for each DataNode, how many of a file's chunks it should have and how many it has. */
import {
  type CancelSignal,
  type ChunkRef,
  type Clock,
  type Extent,
  groupBy,
  type Manifest,
  type NodeId,
  QuorumError,
} from "@quorumfs/core";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { ManifestPages } from "../../content/files/manifest-pages.js";
import { batchesOf, rangesOf } from "../../content/pieces/chunk-batches.js";
import { chunkVoters } from "../../content/pieces/chunk-locations.js";
import type { PiecePeers } from "../../content/pieces/piece-peers.js";
import { PieceCensus, type Protection } from "./piece-census.js";

export interface HeldChunks {
  /** How many copies and shards the node should have. */
  readonly wanted: number;
  readonly held: number;
  readonly shardsWanted: number;
  readonly shardsHeld: number;
  /** Why the node did not answer; undefined if it did. */
  readonly failure: string | undefined;
}

export interface Census {
  readonly chunks: number;
  readonly heldChunks: ReadonlyMap<NodeId, HeldChunks>;
  /** Only in an erasure-coded bucket. */
  readonly protection?: Protection;
}

export interface CensusOptions {
  readonly pieces: Pick<PiecePeers, "find" | "stat">;
  readonly pages: Pick<ManifestPages, "extentsOf">;
  readonly clock: Clock;
}

export interface CensusFile {
  readonly view: ClusterView;
  readonly bucket: BucketView;
  readonly path: string;
  readonly manifest: Manifest;
  readonly size: number;
  /** Nodes to skip, each with the reason. */
  readonly unreachableNodes: ReadonlyMap<NodeId, string>;
}

/**
 * Asks the nodes which of the file's chunks they have. Does not renew leases, so a census never extends a chunk's
 * lifetime.
 *
 * @throws QuorumError `unavailable`: the manifest's pages cannot be read; `cancelled`
 */
export async function takeChunkCensus(options: CensusOptions, file: CensusFile, signal: CancelSignal): Promise<Census> {
  const { manifest, bucket, path, size } = file;
  const owner = { bucket: bucket.id, path };
  const extents = await options.pages.extentsOf(owner, { manifest, size }, signal);
  // A long list of extents is itself stored in chunks, the manifest's `pages`. Count those too.
  const allExtents: readonly Extent[] = manifest.pages ? [...extents, manifest.pages] : extents;
  const { view, unreachableNodes } = file;
  const pieceCensus =
    bucket.store && new PieceCensus({ pieces: options.pieces, view, owner, unreachableNodes, signal });
  const heldChunks = pieceCensus?.heldChunks ?? new Map<NodeId, HeldChunks>();
  let chunks = 0;
  for (const batch of batchesOf(allExtents)) {
    chunks += batch.length;
    if (pieceCensus) await pieceCensus.count(batch);
    else await countOnNodes(options, { file, batch, heldChunks }, signal);
    await new Promise<void>((resolve) => options.clock.endOfTurn(resolve));
  }
  return { chunks, heldChunks, ...(pieceCensus && { protection: pieceCensus.protection }) };
}

async function countOnNodes(
  { pieces }: CensusOptions,
  { file, batch, heldChunks }: { file: CensusFile; batch: readonly ChunkRef[]; heldChunks: Map<NodeId, HeldChunks> },
  signal: CancelSignal,
): Promise<void> {
  const { view, bucket, path, unreachableNodes } = file;
  const owner = { bucket: bucket.id, path };
  const chunksByNode = groupBy(batch, (chunk) => chunkVoters(view, bucket, chunk).members);
  await Promise.all(
    [...chunksByNode].map(async ([node, chunks]) => {
      const counts = heldChunks.get(node) ?? {
        wanted: 0,
        held: 0,
        shardsWanted: 0,
        shardsHeld: 0,
        failure: unreachableNodes.get(node),
      };
      const wanted = counts.wanted + chunks.length;
      // Do not wait again for a node that has failed once.
      if (counts.failure !== undefined) return void heldChunks.set(node, { ...counts, wanted });
      try {
        const storedChunks = await pieces.stat(node, owner, rangesOf(chunks), { renew: false, signal });
        const held = storedChunks.filter((chunk, index) => chunk?.checksum === chunks[index]?.checksum).length;
        heldChunks.set(node, { ...counts, wanted, held: counts.held + held });
      } catch (thrown) {
        heldChunks.set(node, { ...counts, wanted, failure: QuorumError.from(thrown).message });
      }
    }),
  );
}
