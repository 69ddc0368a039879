/** Counts the pieces of a file in an erasure-coded bucket, whose chunks may be copies, shards, or in conversion. */
import {
  type CancelSignal,
  type ChunkPiece,
  includesPiece,
  type NodeId,
  type PiecePlace,
  QuorumError,
  schemeName,
  shardsByScheme,
} from "@quorumfs/core";
import type { ClusterView } from "../../cluster/cluster-view.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import { shardPlacesOf, targetsOf } from "../coding/chunk-targets.js";
import { findChunksMax, type PiecePeers, type ReportedPiece } from "../coding/piece-peers.js";
import { isOf } from "../coding/piece-search.js";
import type { HeldChunks } from "./chunk-census.js";

/** How the chunks of a file are stored, and how many losses the least protected one survives. */
export interface Protection {
  /** The schemes that any of its shards have, or should have. */
  readonly schemes: ReadonlySet<string>;
  /** Chunks that have a scheme, but are still copies. */
  readonly waiting: number;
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
  readonly silent: ReadonlyMap<NodeId, string>;
  readonly signal: CancelSignal;
}

interface Chunk extends ChunkKey {
  readonly piece: ChunkPiece;
  readonly asked: Set<NodeId>;
  readonly held: ReportedPiece[];
}

export class PieceCensus {
  readonly heldChunks = new Map<NodeId, HeldChunks>();
  readonly #options: PieceCensusOptions;
  readonly #failures: Map<NodeId, string>;
  readonly #protection = { schemes: new Set<string>(), waiting: 0, sparePieces: Infinity, spareNodes: Infinity };

  constructor(options: PieceCensusOptions) {
    this.#options = options;
    this.#failures = new Map(options.silent);
  }

  get protection(): Protection {
    return this.#protection;
  }

  async count(pieces: readonly ChunkPiece[]): Promise<void> {
    const { view, owner } = this.#options;
    const chunks = pieces.map((piece): Chunk => ({
      owner,
      upload: piece.upload,
      index: piece.index,
      piece,
      asked: new Set(),
      held: [],
    }));
    await this.#ask(chunks, (chunk) =>
      [...targetsOf(view, chunk, chunk.piece.bytes).copies, ...shardPlacesOf(view, chunk)].map(({ node }) => node),
    );
    // Missing pieces may still be on a former holder.
    const up = [...view.nodes.values()].filter(({ state }) => state === "up").map(({ id }) => id);
    const incomplete = chunks.filter((chunk) => this.#wanted(chunk).some((one) => !includesPiece(chunk.held, one)));
    await this.#ask(incomplete, () => up);
    for (const chunk of chunks) this.#add(chunk);
    for (const [node, held] of this.heldChunks)
      this.heldChunks.set(node, { ...held, failure: this.#failures.get(node) });
  }

  async #ask(chunks: readonly Chunk[], nodesOf: (chunk: Chunk) => readonly NodeId[]): Promise<void> {
    const shares = new Map<NodeId, Chunk[]>();
    for (const chunk of chunks) {
      for (const node of nodesOf(chunk)) {
        if (chunk.asked.has(node)) continue;
        chunk.asked.add(node);
        const share = shares.get(node) ?? [];
        share.push(chunk);
        shares.set(node, share);
      }
    }
    await Promise.all([...shares].map(([node, share]) => this.#askNode(node, share)));
  }

  async #askNode(node: NodeId, chunks: readonly Chunk[]): Promise<void> {
    const { pieces, signal } = this.#options;
    for (let at = 0; at < chunks.length && !this.#failures.has(node); at += findChunksMax) {
      const batch = chunks.slice(at, at + findChunksMax);
      try {
        for (const found of (await pieces.find(node, batch, { signal })).pieces) {
          const chunk = batch[found.chunk];
          if (chunk && isOf(found, { size: chunk.piece.bytes, checksum: chunk.piece.checksum })) chunk.held.push(found);
        }
      } catch (thrown) {
        this.#failures.set(node, QuorumError.from(thrown).message);
      }
    }
  }

  /** A chunk that has a scheme counts as copies until its shards could replace them. */
  #wanted(chunk: Chunk): readonly PiecePlace<NodeId>[] {
    const { copies, shards } = targetsOf(this.#options.view, chunk, chunk.piece.bytes);
    const isCopies =
      chunk.held.some(({ shard }) => !shard) &&
      shardsByScheme(chunk.held).every((group) => group.shards.size < group.scheme.data);
    return shards && !isCopies ? shards : copies;
  }

  #add(chunk: Chunk): void {
    const protection = this.#protection;
    const wanted = this.#wanted(chunk);
    for (const place of wanted) {
      const before = this.heldChunks.get(place.node) ?? nothingHeld;
      const [held, shards] = [Number(includesPiece(chunk.held, place)), place.shard ? 1 : 0];
      this.heldChunks.set(place.node, {
        ...before,
        wanted: before.wanted + 1,
        held: before.held + held,
        shardsWanted: before.shardsWanted + shards,
        shardsHeld: before.shardsHeld + shards * held,
      });
    }
    for (const { shard } of [...wanted, ...chunk.held]) if (shard) protection.schemes.add(schemeName(shard));
    if (!wanted[0]?.shard && targetsOf(this.#options.view, chunk, chunk.piece.bytes).shards) protection.waiting += 1;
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
function spareOf(held: readonly PiecePlace[]): { readonly pieces: number; readonly nodes: number } {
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
function spareNodesOf(pieces: readonly PiecePlace[], sparePieces: number): number {
  const counts = new Map<number, number>();
  for (const { node } of pieces) counts.set(node, (counts.get(node) ?? 0) + 1);
  let lost = 0;
  return [...counts.values()].toSorted((a, b) => b - a).findIndex((count) => (lost += count) > sparePieces);
}
