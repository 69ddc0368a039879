/** Asks the other nodes about chunks that this node owes, and works out which piece of each it lacks. */
import {
  type CancelSignal,
  chunkBytesMax,
  nextCodingStep,
  type NodeId,
  type PiecePlace,
  sameShard,
} from "@quorumfs/core";
import type { ClusterView } from "../../cluster/cluster-view.js";
import { shardPlacesOf, targetsOf } from "../../serve/coding/chunk-targets.js";
import type { PiecePeers, ReportedPiece } from "../../serve/coding/piece-peers.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import { byNode } from "../coding/survey.js";

export interface Lack {
  readonly chunk: ChunkKey;
  /** The piece that belongs here and is missing; undefined if there is none. */
  readonly piece: PiecePlace<NodeId> | undefined;
  /** How many more pieces the chunk can lose; -1 if those that were found cannot restore it. */
  readonly spare: number;
  /** Another node that has this very piece. */
  readonly source: ReportedPiece | undefined;
  /** Whether every node that is not down has answered. */
  readonly isCertain: boolean;
}

export interface ChunkSearchOptions {
  readonly self: NodeId;
  readonly view: ClusterView;
  readonly pieces: Pick<PiecePeers, "find">;
  readonly signal: CancelSignal;
}

interface Search {
  readonly chunk: ChunkKey;
  readonly found: ReportedPiece[];
  readonly asked: Set<NodeId>;
  isCertain: boolean;
}

/** One call to each holder; other nodes are asked only about what the holders lack. @param chunks at most 256 */
export async function findLacks(chunks: readonly ChunkKey[], options: ChunkSearchOptions): Promise<readonly Lack[]> {
  const { view, self } = options;
  const searches = chunks.map((chunk): Search => ({ chunk, found: [], asked: new Set(), isCertain: true }));
  await ask(searches, options, ({ chunk }) => {
    const shards = view.buckets.get(chunk.owner.bucket)?.store ? shardPlacesOf(view, chunk) : [];
    return [self, ...[...targetsOf(view, chunk, chunkBytesMax).copies, ...shards].map(({ node }) => node)];
  });
  await ask(searches, options, (search) => {
    const { piece, spare } = lackOf(search, options);
    return piece && (piece.shard || spare < 0) ? [...view.nodes.keys()] : [];
  });
  return searches.map((search) => lackOf(search, options));
}

async function ask(
  searches: readonly Search[],
  { self, view, pieces, signal }: ChunkSearchOptions,
  nodesOf: (search: Search) => readonly NodeId[],
): Promise<void> {
  const mayAnswer = (node: NodeId) => node === self || view.nodes.get(node)?.state !== "down";
  const calls = byNode(searches, (search) =>
    nodesOf(search).filter((node) => mayAnswer(node) && !search.asked.has(node)),
  );
  await Promise.all(
    [...calls].map(async ([node, asked]) => {
      const chunks = asked.map(({ chunk }) => chunk);
      const answer = await pieces.find(node, chunks, { signal }).catch(() => undefined);
      for (const piece of answer?.pieces ?? []) asked[piece.chunk]?.found.push(piece);
      for (const search of asked) {
        search.asked.add(node);
        search.isCertain &&= answer !== undefined;
      }
    }),
  );
}

function lackOf({ chunk, found, isCertain }: Search, { self, view }: ChunkSearchOptions): Lack {
  const { missing, spare = Infinity } = nextCodingStep({
    ...targetsOf(view, chunk, found[0]?.size ?? chunkBytesMax),
    self,
    held: found,
    // The holders of the copies decide when to code them. Until the shards can restore the chunk, copies are owed.
    isDue: false,
    hasAnswered: () => true,
    isInStep: () => false,
    seed: 0,
  });
  const piece = missing.find(({ node }) => node === self);
  const sources = piece ? found.filter(({ shard }) => sameShard(shard, piece.shard)) : [];
  return { chunk, piece, spare, source: sources.find(({ kept }) => kept) ?? sources[0], isCertain };
}
