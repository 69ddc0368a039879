/** Counts the pieces of a file in an erasure-coded bucket, whose chunks may be copies, shards, or in conversion. */
import {
  type CancelSignal,
  type ChunkRef,
  groupBy,
  includesPiece,
  type NodeId,
  type PieceLocation,
  QuorumError,
  schemeName,
  shardsByScheme,
} from "@quorumfs/core";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import { shardLocationsOf, targetsOf } from "../../content/pieces/chunk-targets.js";
import { findChunksMax, type PiecePeers, type ReportedPiece } from "../../content/pieces/piece-peers.js";
import { matchesContent } from "../../content/pieces/piece-search.js";
import type { HeldChunks } from "./chunk-census.js";

/** How the chunks of a file are stored, and how many losses the least protected one survives. */
export interface Protection {
  /** The schemes that any of its shards have, or should have. */
  readonly schemes: ReadonlySet<string>;
  /** Chunks that have a scheme, but are still copies. */
  readonly uncodedChunks: number;
  /** How many shards or copies can be lost; -1 if a chunk is unreadable. */
  readonly sparePieces: number;
  /** How many DataNodes can be lost, in the worst case. A node may hold several shards of one chunk. */
  readonly spareNodes: number;
}

export interface PieceCensusOptions {
  readonly pieces: Pick<PiecePeers, "find">;
  readonly view: ClusterView;
  readonly owner: FileOwner;
  /** Nodes to skip, each with the reason. */
  readonly unreachableNodes: ReadonlyMap<NodeId, string>;
  readonly signal: CancelSignal;
}

interface Chunk extends ChunkKey {
  /** The chunk as the manifest describes it. */
  readonly expected: ChunkRef;
  readonly askedNodes: Set<NodeId>;
  readonly held: ReportedPiece[];
}

export class PieceCensus {
  readonly heldChunks = new Map<NodeId, HeldChunks>();
  readonly #options: PieceCensusOptions;
  readonly #failures: Map<NodeId, string>;
  readonly #protection = { schemes: new Set<string>(), uncodedChunks: 0, sparePieces: Infinity, spareNodes: Infinity };

  constructor(options: PieceCensusOptions) {
    this.#options = options;
    this.#failures = new Map(options.unreachableNodes);
  }

  get protection(): Protection {
    return this.#protection;
  }

  async count(fileChunks: readonly ChunkRef[]): Promise<void> {
    const { view, owner } = this.#options;
    const chunks = fileChunks.map((expected): Chunk => ({
      owner,
      upload: expected.upload,
      index: expected.index,
      expected,
      askedNodes: new Set(),
      held: [],
    }));
    await this.#ask(chunks, (chunk) =>
      [...targetsOf(view, chunk, chunk.expected.bytes).copies, ...shardLocationsOf(view, chunk)].map(
        ({ node }) => node,
      ),
    );
    // Missing pieces may still be on a former holder.
    const upNodes = [...view.nodes.values()].filter(({ state }) => state === "up").map(({ id }) => id);
    const incompleteChunks = chunks.filter((chunk) =>
      this.#wantedLocations(chunk).some((location) => !includesPiece(chunk.held, location)),
    );
    await this.#ask(incompleteChunks, () => upNodes);
    for (const chunk of chunks) this.#countChunk(chunk);
    for (const [node, held] of this.heldChunks)
      this.heldChunks.set(node, { ...held, failure: this.#failures.get(node) });
  }

  async #ask(chunks: readonly Chunk[], nodesOf: (chunk: Chunk) => readonly NodeId[]): Promise<void> {
    const chunksByNode = groupBy(chunks, (chunk) => nodesOf(chunk).filter((node) => !chunk.askedNodes.has(node)));
    for (const [node, asked] of chunksByNode) for (const chunk of asked) chunk.askedNodes.add(node);
    await Promise.all([...chunksByNode].map(([node, nodeChunks]) => this.#askNode(node, nodeChunks)));
  }

  async #askNode(node: NodeId, chunks: readonly Chunk[]): Promise<void> {
    const { pieces, signal } = this.#options;
    for (let at = 0; at < chunks.length && !this.#failures.has(node); at += findChunksMax) {
      const batch = chunks.slice(at, at + findChunksMax);
      try {
        for (const reportedPiece of (await pieces.find(node, batch, { signal })).pieces) {
          const chunk = batch[reportedPiece.chunk];
          if (chunk && matchesContent(reportedPiece, { size: chunk.expected.bytes, checksum: chunk.expected.checksum }))
            chunk.held.push(reportedPiece);
        }
      } catch (thrown) {
        this.#failures.set(node, QuorumError.from(thrown).message);
      }
    }
  }

  /** A chunk that has a scheme counts as copies until its shards could replace them. */
  #wantedLocations(chunk: Chunk): readonly PieceLocation<NodeId>[] {
    const { copies, shards } = targetsOf(this.#options.view, chunk, chunk.expected.bytes);
    const countsAsCopies =
      chunk.held.some(({ shard }) => !shard) &&
      shardsByScheme(chunk.held).every((group) => group.shards.size < group.scheme.data);
    return shards && !countsAsCopies ? shards : copies;
  }

  #countChunk(chunk: Chunk): void {
    const protection = this.#protection;
    const wantedLocations = this.#wantedLocations(chunk);
    for (const location of wantedLocations) {
      const counts = this.heldChunks.get(location.node) ?? nothingHeld;
      const [held, shards] = [Number(includesPiece(chunk.held, location)), location.shard ? 1 : 0];
      this.heldChunks.set(location.node, {
        ...counts,
        wanted: counts.wanted + 1,
        held: counts.held + held,
        shardsWanted: counts.shardsWanted + shards,
        shardsHeld: counts.shardsHeld + shards * held,
      });
    }
    for (const { shard } of [...wantedLocations, ...chunk.held]) if (shard) protection.schemes.add(schemeName(shard));
    if (!wantedLocations[0]?.shard && targetsOf(this.#options.view, chunk, chunk.expected.bytes).shards)
      protection.uncodedChunks += 1;
    const spare = spareOf(chunk.held);
    protection.sparePieces = Math.min(protection.sparePieces, spare.pieces);
    protection.spareNodes = Math.min(protection.spareNodes, spare.nodes);
  }
}

const nothingHeld: HeldChunks = { wanted: 0, held: 0, shardsWanted: 0, shardsHeld: 0, failure: undefined };

/**
 * How many pieces and nodes a chunk can lose in the worst case. If it is stored in several forms, the safest one
 * counts.
 */
function spareOf(held: readonly PieceLocation[]): { readonly pieces: number; readonly nodes: number } {
  const forms = [
    { needed: 1, pieces: held.filter(({ shard }) => !shard) },
    ...shardsByScheme(held).map(({ scheme, shards }) => ({ needed: scheme.data, pieces: [...shards.values()] })),
  ].filter(({ needed, pieces }) => pieces.length >= needed);
  return {
    pieces: Math.max(-1, ...forms.map(({ needed, pieces }) => pieces.length - needed)),
    nodes: Math.max(-1, ...forms.map(({ needed, pieces }) => spareNodesOf(pieces, pieces.length - needed))),
  };
}

/** Assumes the worst case, in which the nodes with the most pieces fail first. */
function spareNodesOf(pieces: readonly PieceLocation[], sparePieces: number): number {
  const counts = new Map<number, number>();
  for (const { node } of pieces) counts.set(node, (counts.get(node) ?? 0) + 1);
  let lostPieces = 0;
  return [...counts.values()].toSorted((a, b) => b - a).findIndex((count) => (lostPieces += count) > sparePieces);
}
