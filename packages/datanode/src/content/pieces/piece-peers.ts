import {
  blockBytes,
  bulkPieceBytesMax,
  type CancelSignal,
  checksumOfBlocks,
  type Clock,
  invalidArgument,
  type NodeId,
  QuorumError,
} from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import { ChunkServiceService, type FindPiecesResponse, type FoundPiece } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Peer, Peers } from "../../cluster/peers.js";
import type { ChunkContent, LocalPiece, StoredPiece } from "../../store/chunks/chunk.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { pushChunk } from "./chunk-push.js";
import { ProgressWatch } from "./progress-watch.js";

/** Chunks in one FindPieces call. */
export const findChunksMax = 256;

// A lookup only reads rows, but may wait for one commit.
const findTimeoutMs = 5_000;
// A live peer sends a piece in a few milliseconds. A reader can go on with other shards, so it need not wait long.
const readStallMs = 5_000;

/** A piece that a node has reported. `size` and `crc32c` are those of the whole chunk. */
export interface ReportedPiece extends FoundPiece {
  readonly node: NodeId;
}

export interface FindOptions {
  /** Asks for the block checksums of the whole chunk with each shard. */
  readonly withBlocks?: boolean;
  /** Asks the node to check whether it has work to do on these chunks. */
  readonly review?: boolean;
}

export interface PiecePeersOptions {
  readonly peers: Pick<Peers, "find">;
  readonly chunks: Pick<ChunkStore, "pieces" | "read" | "begin" | "listUploads">;
  readonly store: Pick<ClusterStore, "view">;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
}

/** Access to the copies and shards that each DataNode stores: local ones directly, the others over the network. */
export class PiecePeers {
  readonly #options: PiecePeersOptions;

  constructor(options: PiecePeersOptions) {
    this.#options = options;
  }

  /**
   * The intact pieces that a node has of at most {@link findChunksMax} chunks, and its cluster revision.
   *
   * @throws QuorumError `unavailable`
   */
  async find(
    node: NodeId,
    chunks: readonly ChunkKey[],
    findOptions: FindOptions & { readonly signal: CancelSignal },
  ): Promise<{ readonly pieces: readonly ReportedPiece[]; readonly revision: number }> {
    const { withBlocks = false, review = false, signal } = findOptions;
    const request = { chunks: [...chunks], withBlocks, review };
    const { pieces, revision } = this.#options.isLocal(node)
      ? await this.findHere(chunks, withBlocks)
      : await this.#peer(node).bulk.unary(ChunkServiceService.findPieces, request, {
          timeoutMs: findTimeoutMs,
          signal,
        });
    return { pieces: pieces.map((piece) => ({ ...piece, node })), revision };
  }

  /** This node's answer to FindPieces. */
  async findHere(chunks: readonly ChunkKey[], withBlocks: boolean): Promise<FindPiecesResponse> {
    const { chunks: local, store } = this.#options;
    if (chunks.length > findChunksMax) throw invalidArgument(`a request can name at most ${findChunksMax} chunks`);
    const { pieces, revision } = await local.pieces.find(chunks, () => store.view.revision);
    return {
      pieces: pieces.flatMap((chunkPieces, chunk) =>
        chunkPieces.flatMap((piece) => reportOf(piece, chunk, withBlocks)),
      ),
      revision,
    };
  }

  /** The uploads to a file that a node holds under a lease. @throws QuorumError `unavailable` */
  async openUploads(node: NodeId, owner: FileOwner): Promise<readonly Uint8Array[]> {
    const { chunks, isLocal } = this.#options;
    const ids: Uint8Array[] = [];
    for (let after: Uint8Array = new Uint8Array(0); ;) {
      const { uploads, nextAfter } = isLocal(node)
        ? chunks.listUploads(owner, after)
        : await this.#peer(node).bulk.unary(
            ChunkServiceService.listUploads,
            { owner, after },
            { timeoutMs: findTimeoutMs },
          );
      // The path acts as a prefix, and the file itself comes first.
      const own = uploads.filter(({ path }) => path === owner.path);
      ids.push(...own.map(({ upload }) => upload));
      if (nextAfter.length === 0 || own.length < uploads.length) return ids;
      after = nextAfter;
    }
  }

  /**
   * Fills `target` from a stored piece, beginning at `offset`. The bytes are verified on their node, but not again
   * after the network: the caller checks what it assembles.
   *
   * @returns the checksums of all blocks of that piece
   * @throws QuorumError `not_found`, `corrupt`, `unavailable`; `cancelled` by `signal`
   */
  async read(node: NodeId, key: ChunkKey, destination: PieceTarget, signal: CancelSignal): Promise<readonly number[]> {
    const filler = new RangeFiller(destination);
    const range = { offset: destination.offset, length: destination.target.length };
    if (this.#options.isLocal(node)) {
      for await (const piece of this.#options.chunks.read(key, range, bulkPieceBytesMax)) {
        filler.take(piece);
        piece.release?.();
      }
    } else await this.#readRemote(node, { ...key, ...range }, filler, signal);
    return filler.finish();
  }

  /**
   * Stores a piece on a node. Resolves when it is durable there.
   *
   * @throws QuorumError as {@link pushChunk}
   */
  async write(node: NodeId, key: ChunkKey, piece: BuiltPiece, signal: CancelSignal): Promise<void> {
    const { chunks, isLocal, clock } = this.#options;
    const { content, bytes } = piece;
    if (!isLocal(node)) {
      const channel = this.#peer(node).bulk;
      return pushChunk({ channel, key, content, pieces: () => [{ data: bytes }], clock, signal });
    }
    const write = await chunks.begin(key, content, signal);
    if (write === "held") return;
    await write.write(bytes);
    await write.commit();
  }

  #readRemote(
    node: NodeId,
    request: ChunkKey & { readonly offset: number; readonly length: number },
    filler: RangeFiller,
    signal: CancelSignal,
  ): Promise<void> {
    // No deadline, because bulk connections do not support one.
    const stream = this.#peer(node).bulk.duplex(ChunkServiceService.readChunk, { signal });
    return new Promise((resolve, reject) => {
      const onStall = () => {
        reject(new QuorumError({ code: "unavailable", message: `DataNode ${node} is not sending any data` }));
        stream.cancel();
      };
      const watch = new ProgressWatch({ clock: this.#options.clock, limitMs: readStallMs, onStall });
      stream.onMessage(({ offset, data, chunkCrc32c }) => {
        watch.wait();
        filler.take({ offset, data, chunkChecksums: chunkCrc32c });
        plainBuffers.giveBack(data);
      });
      stream.onEnd((error) => {
        watch.end();
        if (error) reject(error);
        else resolve();
      });
      watch.wait();
      stream.write({ ...request, stored: true, largePieces: stream.isBulk });
      stream.end();
    });
  }

  #peer(node: NodeId): Peer {
    const peer = this.#options.peers.find(node);
    if (peer) return peer;
    throw new QuorumError({ code: "unavailable", message: `the address of DataNode ${node} is unknown` });
  }
}

/** A copy or a shard in memory. */
export interface BuiltPiece {
  readonly content: ChunkContent;
  readonly bytes: Uint8Array;
}

interface PieceTarget {
  readonly offset: number;
  /** The buffer to fill; at least one byte long. */
  readonly target: Uint8Array;
}

/** Copies the wanted bytes out of the whole blocks that a read yields. */
class RangeFiller {
  readonly #destination: PieceTarget;
  #nextOffset: number;
  #blockChecksums: readonly number[] | undefined;

  constructor(destination: PieceTarget) {
    this.#destination = destination;
    this.#nextOffset = destination.offset - (destination.offset % blockBytes);
  }

  take(piece: Pick<StoredPiece, "offset" | "data"> & { readonly chunkChecksums?: Iterable<number> }): void {
    const { offset, target } = this.#destination;
    if (piece.offset !== this.#nextOffset || piece.offset >= offset + target.length) return;
    this.#blockChecksums ??= [...(piece.chunkChecksums ?? [])];
    this.#nextOffset += piece.data.length;
    const bytesInRange = piece.data.subarray(Math.max(0, offset - piece.offset), offset + target.length - piece.offset);
    target.set(bytesInRange, Math.max(0, piece.offset - offset));
  }

  finish(): readonly number[] {
    if (this.#blockChecksums && this.#nextOffset >= this.#destination.offset + this.#destination.target.length)
      return this.#blockChecksums;
    throw new QuorumError({ code: "corrupt", message: `the piece ended after ${this.#nextOffset} bytes` });
  }
}

/** Reports nothing for a damaged piece. @param chunk the chunk's position in the request */
export function reportOf({ key, content, isKept }: LocalPiece, chunk: number, withBlocks = false): FoundPiece[] {
  if (!content) return [];
  const { whole } = content;
  const size = whole?.size ?? content.size;
  const crc32c = whole ? checksumOfBlocks(whole) : content.checksum;
  const blockCrc32c = withBlocks && whole ? [...whole.blocks] : [];
  return [{ chunk, shard: key.shard, size, crc32c, blockCrc32c, kept: isKept }];
}
