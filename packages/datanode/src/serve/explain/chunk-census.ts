/** Counts, for each DataNode, how many of a file's chunks it should have and how many it has. */
import {
  type CancelSignal,
  type ChunkPiece,
  chunksOf,
  type Clock,
  type Extent,
  extentsBytes,
  type Manifest,
  type NodeId,
  QuorumError,
} from "@quorumfs/core";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import type { ChunkPeers } from "../large-files/chunk-peers.js";
import { chunkVoters } from "../large-files/chunk-places.js";
import type { ManifestPages } from "../large-files/manifest-pages.js";
import type { PiecePeers } from "../coding/piece-peers.js";
import { PieceCensus, type Protection } from "./piece-census.js";

// Chunks per request. Far below the request limit, so that placing and comparing them takes a few milliseconds.
const batchChunks = 8192;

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
  readonly pieces: Pick<PiecePeers, "find">;
  readonly peers: Pick<ChunkPeers, "stat">;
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
  readonly silent: ReadonlyMap<NodeId, string>;
}

/** The chunks of one node in one batch. */
interface Share {
  readonly ranges: { upload: Uint8Array; first: number; count: number }[];
  readonly checksums: number[];
}

/**
 * Does not renew leases, so a census never extends a chunk's lifetime.
 *
 * @throws QuorumError `unavailable`: the manifest's pages cannot be read; `cancelled`
 */
export async function takeChunkCensus(options: CensusOptions, file: CensusFile, signal: CancelSignal): Promise<Census> {
  const { manifest, bucket, path, size } = file;
  const owner = { bucket: bucket.id, path };
  const extents = await options.pages.extentsOf(owner, { manifest, size }, signal);
  const all: readonly Extent[] = manifest.pages ? [...extents, manifest.pages] : extents;
  const { view, silent } = file;
  const coded = bucket.store && new PieceCensus({ pieces: options.pieces, view, owner, silent, signal });
  const heldChunks = coded?.heldChunks ?? new Map<NodeId, HeldChunks>();
  let chunks = 0;
  for (const batch of batchesOf(all)) {
    chunks += batch.length;
    if (coded) await coded.count(batch);
    else await countShares(options, { owner, shares: sharesOf(file, batch), heldChunks, silent }, signal);
    await new Promise<void>((resolve) => options.clock.endOfTurn(resolve));
  }
  return { chunks, heldChunks, ...(coded && { protection: coded.protection }) };
}

function* batchesOf(extents: readonly Extent[]): Generator<readonly ChunkPiece[], void, undefined> {
  let batch: ChunkPiece[] = [];
  for (const piece of chunksOf(extents, { offset: 0, length: extentsBytes(extents) })) {
    if (batch.push(piece) < batchChunks) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

function sharesOf({ view, bucket }: CensusFile, batch: readonly ChunkPiece[]): ReadonlyMap<NodeId, Share> {
  const shares = new Map<NodeId, Share>();
  for (const piece of batch) for (const node of chunkVoters(view, bucket, piece).members) addTo(shares, node, piece);
  return shares;
}

function addTo(
  shares: Map<NodeId, Share>,
  node: NodeId,
  piece: { readonly upload: Uint8Array; readonly index: number; readonly checksum: number },
): void {
  let share = shares.get(node);
  if (!share) shares.set(node, (share = { ranges: [], checksums: [] }));
  const last = share.ranges.at(-1);
  if (last?.upload === piece.upload && last.first + last.count === piece.index) last.count += 1;
  else share.ranges.push({ upload: piece.upload, first: piece.index, count: 1 });
  share.checksums.push(piece.checksum);
}

async function countShares(
  { peers }: CensusOptions,
  batch: {
    readonly owner: { readonly bucket: BucketView["id"]; readonly path: string };
    readonly shares: ReadonlyMap<NodeId, Share>;
    readonly heldChunks: Map<NodeId, HeldChunks>;
    readonly silent: ReadonlyMap<NodeId, string>;
  },
  signal: CancelSignal,
): Promise<void> {
  const { owner, shares, heldChunks, silent } = batch;
  await Promise.all(
    [...shares].map(async ([node, { ranges, checksums }]) => {
      const before = heldChunks.get(node) ?? {
        wanted: 0,
        held: 0,
        shardsWanted: 0,
        shardsHeld: 0,
        failure: silent.get(node),
      };
      const wanted = before.wanted + checksums.length;
      // Do not wait again for a node that has failed once.
      if (before.failure !== undefined) return void heldChunks.set(node, { ...before, wanted });
      try {
        const found = await peers.stat(node, owner, ranges, { renew: false, signal });
        const held = found.filter((chunk, index) => chunk?.checksum === checksums[index]).length;
        heldChunks.set(node, { ...before, wanted, held: before.held + held });
      } catch (thrown) {
        heldChunks.set(node, { ...before, wanted, failure: QuorumError.from(thrown).message });
      }
    }),
  );
}
