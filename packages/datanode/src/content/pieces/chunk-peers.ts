import { type Ballot, type CancelSignal, type ChunkRange, type NodeId, QuorumError } from "@quorumfs/core";
import {
  type ChunkOwner,
  ChunkServiceService,
  type ReadChunkResponse,
  type ReceiptKey,
  type WithdrawReceiptRequest,
  type StoredShard,
  SyncServiceService,
} from "@quorumfs/proto";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChosenVersion, ChunkContent, StoredPiece } from "../../store/chunks/chunk.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { Confirmation, OwedFiles } from "../../store/chunks/debts/owed-files.js";
import type { Peer, Peers } from "../../cluster/peers.js";
import { type ByteRange, checkedBytes } from "./chunk-blocks.js";

// A live peer sends a chunk in about 20 ms; one that is silent for this long has stalled.
const readTimeoutMs = 30_000;
// A stat only reads rows, most of which are in memory.
const statTimeoutMs = 5_000;
// Every holder of a shard must answer, so the client needs time to write copies if one has stopped.
const statShardsTimeoutMs = 2_000;
const keepTimeoutMs = 10_000;
// Half the time that a client waits for the abort of a failed upload.
const withdrawTimeoutMs = 1000;

/** Access to the chunks of every DataNode: local ones directly, the others over the network. */
export class ChunkPeers {
  readonly #options: ChunkPeersOptions;

  constructor(options: ChunkPeersOptions) {
    this.#options = options;
  }

  /**
   * The bytes of a range, in order, checked against the checksums of their blocks. Leaving the loop ends the call.
   *
   * @throws QuorumError `not_found`: the node does not have the chunk; `corrupt`: its copy is damaged; `unavailable`
   */
  read(node: NodeId, key: ChunkKey, range: ByteRange, signal: CancelSignal): AsyncIterable<Uint8Array> {
    return checkedBytes(this.#pieces(node, key, range, signal), range);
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
    if (this.#isLocal(node)) return await this.#options.chunks.stat(owner, ranges, { renew, forVote });
    const { chunks } = await this.#peer(node).chunks.stat(
      { owner: ownerMessage(owner), ranges: [...ranges], renew, forVote },
      { timeoutMs: statTimeoutMs, ...(signal && { signal }) },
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
    if (this.#isLocal(node))
      return await this.#options.chunks.statShards(owner, ranges, { ...forVote, reliedOn: true });
    const { shards } = await this.#peer(node).chunks.stat(
      { owner: ownerMessage(owner), ranges: [...ranges], ...forVote, withShards: true },
      { timeoutMs: statShardsTimeoutMs, signal },
    );
    return shards?.shards ?? [];
  }

  /**
   * Notifies the node of the chunks that the chosen version of a file references.
   *
   * @param options.adds the file has other versions, whose chunks are not listed, so the node retires none
   * @throws QuorumError `unavailable`
   */
  async keep(
    node: NodeId,
    owner: FileOwner,
    version: Ballot,
    ranges: readonly ChunkRange[],
    { adds, check }: Pick<KeepNotice, "adds" | "check"> = {},
  ): Promise<void> {
    await this.keepAll(node, [{ owner, version, ranges, adds, check }]);
  }

  /** Like {@link keep}, in one message and one commit. If it fails, some of the notices may have been applied. */
  keepAll(node: NodeId, notices: readonly KeepNotice[]): Promise<void> {
    if (this.#isLocal(node)) return applyNotices(notices, this.#options);
    const requests = notices.map((notice) => ({ ...notice, ranges: [...notice.ranges] }));
    const peer = this.#options.peers.find(node);
    return peer?.chunks.keep(requests, { timeoutMs: keepTimeoutMs }) ?? Promise.reject(unknownAddressError(node));
  }

  /** The same object for as long as the node is known to have kept running. Undefined if it is not connected. */
  connectionTo(node: NodeId): object | undefined {
    return this.#isLocal(node) ? this : this.#options.peers.find(node)?.chunks.connection;
  }

  /** @throws QuorumError `unavailable`; `invalid_argument` if the node's release has no receipts */
  async receiptKey(node: NodeId): Promise<ReceiptKey> {
    if (this.#isLocal(node)) return this.#options.chunks.receipts.keyFor(node);
    return this.#peer(node).chunks.receiptKey({ timeoutMs: statTimeoutMs });
  }

  /** For another node than this one. @returns whether it has never used the receipt; false without an answer */
  async withdrawReceipt(node: NodeId, receipt: WithdrawReceiptRequest): Promise<boolean> {
    try {
      return await this.#peer(node).chunks.withdrawReceipt(receipt, { timeoutMs: withdrawTimeoutMs });
    } catch {
      return false;
    }
  }

  /** Tells a replica of these files that their notices have been delivered. @throws QuorumError `unavailable` */
  async confirm(node: NodeId, confirmations: readonly Confirmation[]): Promise<void> {
    if (this.#isLocal(node)) {
      for (const confirmation of confirmations) this.#options.owedFiles.confirm(confirmation);
      return;
    }
    const request = { notices: [...confirmations] };
    await this.#peer(node).bulk.unary(SyncServiceService.confirmNotices, request, { timeoutMs: keepTimeoutMs });
  }

  #pieces(node: NodeId, key: ChunkKey, range: ByteRange, signal: CancelSignal): AsyncIterable<StoredPiece> {
    if (this.#isLocal(node)) return this.#options.chunks.read(key, range);
    const { owner, upload, index } = key;
    const request = { owner: ownerMessage(owner), upload, index, ...range };
    const options = { timeoutMs: readTimeoutMs, signal };
    return piecesOf(this.#peer(node).bulk.serverStream(ChunkServiceService.readChunk, request, options));
  }

  #isLocal(node: NodeId): boolean {
    return this.#options.isLocal(node);
  }

  #peer(node: NodeId): Peer {
    const peer = this.#options.peers.find(node);
    if (peer) return peer;
    throw unknownAddressError(node);
  }
}

export interface ChunkPeersOptions {
  readonly peers: Peers;
  readonly chunks: ChunkStore;
  readonly owedFiles: Pick<OwedFiles, "owe" | "confirm">;
  readonly isLocal: (node: NodeId) => boolean;
}

export interface KeepNotice extends ChosenVersion {
  /** The sender cannot tell which chunks may go, so a node that has any of the file reads it itself. */
  readonly check?: boolean | undefined;
}

/** Resolves when the notices have had their effect on this node, durably. */
export function applyNotices(
  notices: readonly KeepNotice[],
  { chunks, owedFiles }: Pick<ChunkPeersOptions, "chunks" | "owedFiles">,
): Promise<void> {
  const keeping = chunks.keepAll(notices);
  if (!notices.some(({ check }) => check)) return keeping;
  return keeping.then(() => {
    const toCheck = notices.filter(({ check, owner }) => check && chunks.knowsOwner(owner)).map(({ owner }) => owner);
    return owedFiles.owe(toCheck, "check", { isRoutine: true });
  });
}

function unknownAddressError(node: NodeId): QuorumError {
  return new QuorumError({ code: "unavailable", message: `the address of DataNode ${node} is unknown` });
}

function ownerMessage({ bucket, path }: FileOwner): ChunkOwner {
  return { bucket, path };
}

async function* piecesOf(responses: AsyncIterable<ReadChunkResponse>): AsyncGenerator<StoredPiece> {
  for await (const { offset, data, blockCrc32c } of responses) yield { offset, data, checksums: blockCrc32c };
}
