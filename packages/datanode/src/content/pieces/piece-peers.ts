import {
  blockBytes,
  bulkFragmentBytesMax,
  type CancelSignal,
  checksumOfBlocks,
  type ChunkRange,
  type Clock,
  invalidArgument,
  type NodeId,
  QuorumError,
} from "@quorumfs/core";
import { plainBuffers } from "@quorumfs/platform";
import {
  ChunkServiceService,
  type FindPiecesResponse,
  type FoundPiece,
  type ListRunningPutsResponse,
  type ReceiptKey,
  type StoredShard,
  SyncServiceService,
  type WithdrawReceiptRequest,
} from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Peer, Peers } from "../../cluster/peers.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ChosenVersion, ChunkContent, LocalPiece, StoredFragment } from "../../store/chunks/chunk.js";
import type { Confirmation, OwedFiles } from "../../store/chunks/tasks/owed-files.js";
import { type BuiltPiece, pushChunk } from "./chunk-push.js";
import { mayHaveShards } from "./chunk-targets.js";
import { ProgressWatch } from "./progress-watch.js";

/** Chunks in one FindPieces call. */
export const findChunksMax = 256;

// A lookup only reads rows, but may wait for one commit.
const findTimeoutMs = 5_000;
// A live peer sends a fragment in a few milliseconds. A reader can go on with other shards, so it need not wait long.
const codedStallMs = 5_000;
// Copies have few sources, and a rebuild sends many at once over a link that may be slow.
const copyStallMs = 30_000;
// Every holder of a shard must answer, so the client needs time to write copies if one has stopped.
const statShardsTimeoutMs = 2_000;
const keepTimeoutMs = 10_000;
// Half the time that a client waits for the abort of a failed upload.
const withdrawTimeoutMs = 1000;

/** A piece that a node has reported. `size` and `crc32c` are those of the whole chunk. */
export interface ReportedPiece extends FoundPiece {
  readonly node: NodeId;
}

export interface FindOptions {
  /** Asks for the block checksums of the whole chunk with each shard. */
  readonly withBlocks?: boolean;
  /** Asks the node to check whether it has work to do on these chunks. */
  readonly review?: boolean;
  readonly signal: CancelSignal;
}

export interface PiecePeersOptions {
  readonly peers: Pick<Peers, "find">;
  readonly chunks: ChunkStore;
  readonly owedFiles: Pick<OwedFiles, "owe" | "confirm">;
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
    { withBlocks = false, review = false, signal }: FindOptions,
  ): Promise<{ readonly pieces: readonly ReportedPiece[]; readonly revision: number }> {
    const request = { chunks: [...chunks], withBlocks, review };
    const { pieces, revision } = this.#options.isLocal(node)
      ? await this.findHere(chunks, withBlocks)
      : await this.#peer(node).bulk.unary(ChunkServiceService.findPieces, request, {
          timeoutMs: findTimeoutMs,
          signal,
        });
    return { pieces: pieces.map((piece) => ({ ...piece, node })), revision };
  }

  /** The pieces of one chunk that a node can deliver. @throws QuorumError `unavailable` */
  async sources(node: NodeId, chunk: ChunkKey, signal: CancelSignal): Promise<readonly ReportedPiece[]> {
    const { store, peers } = this.#options;
    // A machine that is off may not refuse a call, and a reader would wait for its timeout.
    if (store.view.nodes.get(node)?.state === "down" && peers.find(node)?.votes.up === false)
      throw new QuorumError({ code: "unavailable", message: `${store.view.nameOf(node)} is down` });
    if (mayHaveShards(store.view, chunk)) return (await this.find(node, [chunk], { withBlocks: true, signal })).pieces;
    // This goes on the lane, and so needs no stream of its own.
    const ranges = [{ upload: chunk.upload, first: chunk.index, count: 1 }];
    const [content] = await this.stat(node, chunk.owner, ranges, { renew: false, signal });
    return content ? [copyAt(node, content)] : [];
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
      for await (const fragment of this.#options.chunks.read(key, range, bulkFragmentBytesMax)) {
        filler.take(fragment);
        fragment.release?.();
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
    if (!isLocal(node)) return pushChunk({ ...piece, channel: this.#peer(node).bulk, key, clock, signal });
    const write = await chunks.begin(key, piece.content, signal, { fromClient: false, freesSpace: piece.freesSpace });
    if (write === "held") return;
    await write.write(piece.bytes);
    await write.commit();
  }

  /**
   * The size and checksum of each chunk in `ranges`, in order; undefined if the node lacks it. At most 65,536 chunks.
   *
   * @param options.renew renews the lease of chunks that no version references
   * @param options.forVote omits chunks that a new version must not reference
   * @throws QuorumError `unavailable`
   */
  async stat(
    node: NodeId,
    owner: FileOwner,
    ranges: readonly ChunkRange[],
    options: { readonly renew: boolean; readonly forVote?: boolean; readonly signal?: CancelSignal },
  ): Promise<readonly (ChunkContent | undefined)[]> {
    const { renew, forVote = false, signal } = options;
    if (this.#options.isLocal(node)) return await this.#options.chunks.stat(owner, ranges, { renew, forVote });
    const { chunks } = await this.#peer(node).chunks.stat(
      { owner, ranges: [...ranges], renew, forVote },
      { timeoutMs: findTimeoutMs, ...(signal && { signal }) },
    );
    if (chunks.length !== ranges.reduce((sum, { count }) => sum + count, 0)) {
      throw new QuorumError({ code: "internal", message: `DataNode ${node} did not answer for every chunk` });
    }
    return chunks.map(({ size, crc32c: checksum }) => (size === 0 ? undefined : { size, checksum }));
  }

  /**
   * The shards of these chunks that the node has and a new version may reference. Renews their leases.
   *
   * @throws QuorumError `unavailable`
   */
  async statShards(
    node: NodeId,
    owner: FileOwner,
    ranges: readonly ChunkRange[],
    signal: CancelSignal,
  ): Promise<readonly StoredShard[]> {
    const forVote = { renew: true, forVote: true };
    if (this.#options.isLocal(node))
      return await this.#options.chunks.statShards(owner, ranges, { ...forVote, reliedOn: true });
    const { shards } = await this.#peer(node).chunks.stat(
      { owner, ranges: [...ranges], ...forVote, withShards: true },
      { timeoutMs: statShardsTimeoutMs, signal },
    );
    return shards?.shards ?? [];
  }

  /**
   * Tells a node which chunks the chosen versions of some files reference, in one message and one commit.
   *
   * @throws QuorumError `unavailable`; some of the notices may have been applied
   */
  keepAll(node: NodeId, notices: readonly KeepNotice[]): Promise<void> {
    if (this.#options.isLocal(node)) return applyNotices(notices, this.#options);
    const requests = notices.map((notice) => ({
      ...notice,
      ranges: [...notice.ranges],
      closed: notice.closed && Buffer.concat(notice.closed),
    }));
    const peer = this.#options.peers.find(node);
    return peer?.chunks.keep(requests, { timeoutMs: keepTimeoutMs }) ?? Promise.reject(unknownAddressError(node));
  }

  /** The same object for as long as the node is known to have kept running. Undefined if it is not connected. */
  connectionTo(node: NodeId): object | undefined {
    return this.#options.isLocal(node) ? this : this.#options.peers.find(node)?.chunks.connection;
  }

  /** @throws QuorumError `unavailable` */
  async receiptKey(node: NodeId): Promise<ReceiptKey> {
    if (this.#options.isLocal(node)) return this.#options.chunks.receipts.keyFor(node);
    return this.#peer(node).chunks.receiptKey({ timeoutMs: findTimeoutMs });
  }

  /** For another node than this one. @returns whether it has never used the receipt; false without an answer */
  async withdrawReceipt(node: NodeId, receipt: WithdrawReceiptRequest): Promise<boolean> {
    try {
      return await this.#peer(node).chunks.withdrawReceipt(receipt, { timeoutMs: withdrawTimeoutMs });
    } catch {
      return false;
    }
  }

  /** For another node than this one. @throws QuorumError `unavailable` */
  async listRunningPuts(node: NodeId, signal: CancelSignal): Promise<ListRunningPutsResponse> {
    return await this.#peer(node).bulk.unary(
      ChunkServiceService.listRunningPuts,
      {},
      { timeoutMs: findTimeoutMs, signal },
    );
  }

  /** Tells a replica of these files that their notices have been delivered. @throws QuorumError `unavailable` */
  async confirm(node: NodeId, confirmations: readonly Confirmation[]): Promise<void> {
    if (this.#options.isLocal(node)) {
      for (const confirmation of confirmations) this.#options.owedFiles.confirm(confirmation);
      return;
    }
    const request = { notices: [...confirmations] };
    await this.#peer(node).bulk.unary(SyncServiceService.confirmNotices, request, { timeoutMs: keepTimeoutMs });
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
        const message = `${this.#options.store.view.nameOf(node)} is not sending any data`;
        reject(new QuorumError({ code: "unavailable", message }));
        stream.cancel();
      };
      const limitMs = mayHaveShards(this.#options.store.view, request) ? codedStallMs : copyStallMs;
      const watch = new ProgressWatch({ clock: this.#options.clock, limitMs, onStall });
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
    throw unknownAddressError(node);
  }
}

export interface KeepNotice extends ChosenVersion {
  /** The sender cannot tell which chunks may go, so a node that has any of the file reads it itself. */
  readonly check?: boolean | undefined;
}

/** Resolves when the notices have had their effect on this node, durably. */
export function applyNotices(
  notices: readonly KeepNotice[],
  { chunks, owedFiles }: Pick<PiecePeersOptions, "chunks" | "owedFiles">,
): Promise<void> {
  return chunks.keepAll(notices).then((overtaken) => {
    const toCheck = notices
      .filter(({ check, owner }) => check && chunks.owners.knowsOwner(owner))
      .map(({ owner }) => owner);
    toCheck.push(...overtaken);
    return toCheck.length > 0 ? owedFiles.owe(toCheck, "check", { isRoutine: true }) : undefined;
  });
}

function unknownAddressError(node: NodeId): QuorumError {
  return new QuorumError({ code: "unavailable", message: `the address of DataNode ${node} is unknown` });
}

/** A copy that a node is said to have. */
export function copyAt(node: NodeId, { size, checksum }: ChunkContent): ReportedPiece {
  return { node, chunk: 0, size, crc32c: checksum, blockCrc32c: [], kept: false };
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

  take(fragment: Pick<StoredFragment, "offset" | "data"> & { readonly chunkChecksums?: Iterable<number> }): void {
    const { offset, target } = this.#destination;
    if (fragment.offset !== this.#nextOffset || fragment.offset >= offset + target.length) return;
    this.#blockChecksums ??= [...(fragment.chunkChecksums ?? [])];
    this.#nextOffset += fragment.data.length;
    const bytesInRange = fragment.data.subarray(
      Math.max(0, offset - fragment.offset),
      offset + target.length - fragment.offset,
    );
    target.set(bytesInRange, Math.max(0, fragment.offset - offset));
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
