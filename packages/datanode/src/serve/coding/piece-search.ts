/** Finds enough pieces of one chunk to read it, without waiting for slow nodes. */
import {
  type CancelSignal,
  type CancelTimer,
  chunkAssignmentOf,
  type Clock,
  membersOf,
  type NodeId,
  noop,
  QuorumError,
  shardsByScheme,
} from "@quorumfs/core";
import type { ClusterView } from "../../cluster/cluster-view.js";
import { wasGivenUp } from "../../cluster/given-up.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import { uploadName } from "../large-files/upload-name.js";
import { shardPlacesOf } from "./chunk-targets.js";
import type { PiecePeers, ReportedPiece } from "./piece-peers.js";

/** Once the chunk can be decoded, other nodes get this long to offer a copy or a data shard, which is cheaper. */
const graceMs = 20;
/** After this long, the search goes on to all other nodes, although some of the likely ones have not answered. */
const widenAfterMs = 1_000;

export interface PieceSearchOptions {
  readonly pieces: Pick<PiecePeers, "find">;
  readonly clock: Clock;
  readonly view: ClusterView;
  readonly chunk: ChunkKey;
  /** Pieces of a chunk with other content are ignored. */
  readonly expected: ChunkContent | undefined;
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
  const assignment = chunkAssignmentOf(view.layout, chunk.upload, chunk.index);
  const holders = shardPlacesOf(view, chunk).map(({ node }) => node);
  const likely = [...holders, ...(assignment ? membersOf(assignment) : [])];
  const search = new Search(options);
  await search.ask(
    likely.filter((node) => view.nodes.get(node)?.state !== "down"),
    widenAfterMs,
  );
  const all = [...view.nodes.keys()].filter((node) => !wasGivenUp(view.layout, node));
  // Ask all nodes: shards may be moving to new holders, and a node may be back before the SuperNode knows it.
  if (!search.readable) await search.ask(all, undefined);
  if (search.readable) return search.readable;
  throw search.failure();
}

class Search {
  readonly #options: PieceSearchOptions;
  readonly #asked = new Set<NodeId>();
  readonly #found: ReportedPiece[] = [];
  #open = 0;
  #silence: QuorumError | undefined;
  #onAnswer: () => void = noop;
  readable: readonly ReportedPiece[] | undefined;

  constructor(options: PieceSearchOptions) {
    this.#options = options;
  }

  /** Resolves when all nodes have answered, soon after the chunk has become readable, or after `limitMs`. */
  async ask(nodes: readonly NodeId[], limitMs: number | undefined): Promise<void> {
    const { clock } = this.#options;
    const timers: CancelTimer[] = [];
    await new Promise<void>((resolve) => {
      if (limitMs !== undefined) timers.push(clock.after(limitMs, resolve));
      this.#onAnswer = () => {
        if (this.#open === 0) resolve();
        else if (this.readable) timers.push(clock.after(graceMs, resolve));
      };
      for (const node of nodes) if (!this.#asked.has(node)) void this.#askOne(node);
      this.#onAnswer();
    });
    this.#onAnswer = noop;
    for (const cancel of timers) cancel();
  }

  failure(): QuorumError {
    const { upload, index } = this.#options.chunk;
    const name = `chunk ${index} of upload ${uploadName(upload)}`;
    if (this.#silence) {
      const message = `too few shards of ${name} can be reached: ${this.#silence.message}`;
      return new QuorumError({ code: "unavailable", message, cause: this.#silence });
    }
    if (this.#found.length === 0) return new QuorumError({ code: "not_found", message: `no DataNode has ${name}` });
    return new QuorumError({ code: "corrupt", message: `too few intact shards of ${name} are left` });
  }

  async #askOne(node: NodeId): Promise<void> {
    const { pieces, chunk, expected, signal } = this.#options;
    this.#asked.add(node);
    this.#open += 1;
    try {
      for (const piece of (await pieces.find(node, [chunk], { withBlocks: true, signal })).pieces) {
        if (expected && !isOf(piece, expected)) continue;
        this.#found.push(piece);
        const same = this.#found.filter((other) => isOf(other, { size: piece.size, checksum: piece.crc32c }));
        if (isReadable(same) && same.length >= (this.readable?.length ?? 0)) this.readable = same;
      }
    } catch (thrown) {
      this.#silence ??= QuorumError.from(thrown);
    }
    this.#open -= 1;
    this.#onAnswer();
  }
}

export function isOf({ size, crc32c }: Pick<ReportedPiece, "size" | "crc32c">, content: ChunkContent): boolean {
  return size === content.size && crc32c === content.checksum;
}
