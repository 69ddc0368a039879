/** Finds enough pieces of one chunk to read it, without waiting for slow nodes. */
import {
  type CancelSignal,
  type CancelTimer,
  type Clock,
  type NodeId,
  noop,
  QuorumError,
  shardsByScheme,
} from "@quorumfs/core";
import type { ClusterView } from "../../cluster/cluster-view.js";
import { wasGivenUp } from "../../cluster/given-up.js";
import { type ChunkKey, uploadName } from "../../store/chunks/chunk-key.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import { mayHaveShards, shardLocationsOf, targetsOf } from "./chunk-targets.js";
import type { PiecePeers, ReportedPiece } from "./piece-peers.js";

/** Once the chunk can be decoded, other nodes get this long to offer a copy or a data shard, which is cheaper. */
const graceMs = 20;
/** After this long, the search goes on to all other nodes, although some of the likely ones have not answered. */
const widenAfterMs = 1_000;

export interface PieceSearchOptions {
  readonly pieces: Pick<PiecePeers, "sources">;
  readonly clock: Clock;
  readonly view: ClusterView;
  readonly chunk: ChunkKey;
  /** Pieces of a chunk with other content are ignored. */
  readonly expected: ChunkContent | undefined;
  /** Waits for slower nodes too, because the pieces of the fastest could not be read. */
  readonly isThorough?: boolean;
  readonly signal: CancelSignal;
}

export function isReadable(pieces: readonly ReportedPiece[]): boolean {
  if (pieces.some(({ shard }) => !shard)) return true;
  return shardsByScheme(pieces).some(({ scheme, shards }) => shards.size >= scheme.data);
}

/**
 * @returns pieces that agree on the chunk's content and suffice to read it
 * @throws QuorumError `unavailable`: a node that did not answer may have more; `corrupt`: too few are left;
 * `not_found`: no node has any
 */
export async function searchPieces(options: PieceSearchOptions): Promise<readonly ReportedPiece[]> {
  const { view, chunk } = options;
  const shards = mayHaveShards(view, chunk) ? shardLocationsOf(view, chunk) : [];
  const likelyHolders = [...shards, ...targetsOf(view, chunk, 0).copies].map(({ node }) => node);
  const search = new Search(options);
  await search.ask(
    likelyHolders.filter((node) => view.nodes.get(node)?.state !== "down"),
    widenAfterMs,
  );
  const allNodes = [...view.nodes.keys()].filter((node) => !wasGivenUp(view.layout, node));
  // Ask all nodes: shards may be moving to new holders, and a node may be back before the SuperNode knows it.
  if (!search.readablePieces) await search.ask(allNodes, undefined);
  if (search.readablePieces) return search.readablePieces;
  throw search.failure();
}

class Search {
  readonly #options: PieceSearchOptions;
  readonly #askedNodes = new Set<NodeId>();
  readonly #foundPieces: ReportedPiece[] = [];
  #pendingRequests = 0;
  #firstFailure: QuorumError | undefined;
  #onAnswer: () => void = noop;
  readablePieces: readonly ReportedPiece[] | undefined;

  constructor(options: PieceSearchOptions) {
    this.#options = options;
  }

  /** Resolves when all nodes have answered, soon after the chunk has become readable, or after `limitMs`. */
  async ask(nodes: readonly NodeId[], limitMs: number | undefined): Promise<void> {
    const { clock, isThorough } = this.#options;
    const timers: CancelTimer[] = [];
    await new Promise<void>((resolve) => {
      if (limitMs !== undefined) timers.push(clock.after(limitMs, resolve));
      this.#onAnswer = () => {
        if (this.#pendingRequests === 0) resolve();
        else if (this.readablePieces) timers.push(clock.after(isThorough ? widenAfterMs : graceMs, resolve));
      };
      for (const node of nodes) if (!this.#askedNodes.has(node)) void this.#askOne(node);
      this.#onAnswer();
    });
    this.#onAnswer = noop;
    for (const cancel of timers) cancel();
  }

  failure(): QuorumError {
    const { upload, index } = this.#options.chunk;
    const name = `chunk ${index} of upload ${uploadName(upload)}`;
    if (this.#firstFailure) {
      const message = `too few copies or shards of ${name} can be reached: ${this.#firstFailure.message}`;
      return new QuorumError({ code: "unavailable", message, cause: this.#firstFailure });
    }
    if (this.#foundPieces.length === 0)
      return new QuorumError({ code: "not_found", message: `no DataNode has ${name}` });
    return new QuorumError({ code: "corrupt", message: `too few intact shards of ${name} are left` });
  }

  async #askOne(node: NodeId): Promise<void> {
    const { pieces, chunk, expected, signal } = this.#options;
    this.#askedNodes.add(node);
    this.#pendingRequests += 1;
    try {
      for (const piece of await pieces.sources(node, chunk, signal)) {
        if (expected && !matchesContent(piece, expected)) continue;
        this.#foundPieces.push(piece);
        const matchingPieces = this.#foundPieces.filter((other) =>
          matchesContent(other, { size: piece.size, checksum: piece.crc32c }),
        );
        if (isReadable(matchingPieces) && matchingPieces.length >= (this.readablePieces?.length ?? 0))
          this.readablePieces = matchingPieces;
      }
    } catch (thrown) {
      this.#firstFailure ??= QuorumError.from(thrown);
    }
    this.#pendingRequests -= 1;
    this.#onAnswer();
  }
}

export function matchesContent({ size, crc32c }: ReportedPiece, content: ChunkContent): boolean {
  return size === content.size && crc32c === content.checksum;
}
