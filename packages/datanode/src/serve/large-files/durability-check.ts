/** Checks that chunks are stored on their replicas, or as all their shards, and renews their leases. */
import {
  type CancelSignal,
  CancelSource,
  type ChunkRef,
  type Clock,
  type Electorate,
  type Extent,
  groupBy,
  hasQuorum,
  type NodeFailure,
  type NodeId,
  QuorumError,
  quorumShortfall,
  sameShard,
  type ShardLocation,
} from "@quorumfs/core";
import type { StoredShard } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView, ClusterView } from "../../cluster/cluster-view.js";
import { batchChunks, batchesOf, rangesOf } from "../../content/pieces/chunk-batches.js";
import { chunkVoters } from "../../content/pieces/chunk-locations.js";
import { shardsAtOnce } from "../../content/pieces/chunk-targets.js";
import type { PiecePeers } from "../../content/pieces/piece-peers.js";
import { uploadName } from "../../store/chunks/chunk-key.js";
import type { ChunkContent } from "../../store/chunks/chunk.js";
import type { Receipt } from "../../store/chunks/retention/receipt.js";
import type { ReceiptCheck } from "./receipt-check.js";

/** The file that owns the chunks. */
export interface CheckedFile {
  readonly bucket: BucketView;
  readonly path: string;
}

export class DurabilityCheck {
  readonly #options: DurabilityCheckOptions;

  constructor(options: DurabilityCheckOptions) {
    this.#options = options;
  }

  /**
   * Resolves once each chunk of `extents` is found with the right size and checksum: on W of its replicas, or, if it may
   * be written as shards at once, on the holders of all of them.
   *
   * @throws QuorumError `unavailable`, naming a chunk to resend and its replicas' responses; `cancelled`
   */
  async check(file: CheckedFile, extents: readonly Extent[], signal: CancelSignal): Promise<void> {
    for (const batch of batchesOf(extents)) {
      await this.#checkBatch(file, batch, signal);
      if (batch.length < batchChunks) return;
      await new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
    }
  }

  /** Whether receipts prove for an extent of one chunk what {@link check} would find. */
  isProved({ bucket, path }: CheckedFile, extent: Extent, receipts: readonly Receipt[]): boolean {
    const { store, receipts: check } = this.#options;
    const { upload, first: index, lastBytes: size, checksums } = extent;
    const [checksum] = checksums;
    if (checksum === undefined || checksums.length > 1) return false;
    const key = { owner: { bucket: bucket.id, path }, upload, index };
    const hasShard = ({ node, shard }: ShardLocation<NodeId>) =>
      check.redeem(receipts, node, { ...key, shard }, { size, checksum });
    // Without a short cut, so that the keys of all holders are fetched for later puts.
    if (shardsAtOnce(store.view, bucket, { upload, index, bytes: size })?.map(hasShard).every(Boolean)) return true;
    const voters = chunkVoters(store.view, bucket, key);
    const holders = voters.members.filter((node) => check.redeem(receipts, node, key, { size, checksum }));
    return hasQuorum(voters, "write", (node) => holders.includes(node));
  }

  #checkBatch(file: CheckedFile, refs: readonly ChunkRef[], signal: CancelSignal): Promise<void> {
    const { pieces: holders, store } = this.#options;
    return new Promise((resolve, reject) => {
      const round = new Round({ view: store.view, bucket: file.bucket, refs });
      const abort = new CancelSource();
      const end = (error: QuorumError | undefined) => {
        signal.removeEventListener("abort", onAbort);
        // Cancel the requests that are still open.
        abort.abort(error);
        if (error) reject(error);
        else resolve();
      };
      function onAbort(): void {
        end(new QuorumError({ code: "cancelled", message: "cancelled by the caller" }));
      }
      if (signal.aborted) return onAbort();
      signal.addEventListener("abort", onAbort, { once: true });
      const owner = { bucket: file.bucket.id, path: file.path };
      const rangesFor = (chunks: readonly CheckedChunk[]) => rangesOf(chunks.map(({ ref }) => ref));
      const ask = <Answer>(node: NodeId, question: Promise<Answer>, record: (answer: Answer) => void): void => {
        const count = (note: () => void): void => {
          try {
            note();
            if (round.isDurable) end(undefined);
            else if (round.allAnswered) end(round.shortfallError());
          } catch (thrown) {
            end(QuorumError.from(thrown));
          }
        };
        question.then(
          (answer) => count(() => record(answer)),
          (thrown: unknown) => count(() => round.recordFailure(node, QuorumError.from(thrown).message)),
        );
      };
      for (const [node, chunks] of round.chunksByNode) {
        const question = holders.stat(node, owner, rangesFor(chunks), { renew: true, forVote: true, signal: abort });
        ask(node, question, (states) => round.recordAnswer(node, chunks, states));
      }
      for (const [node, chunks] of round.chunksByShardHolder) {
        const question = holders.statShards(node, owner, rangesFor(chunks), abort);
        ask(node, question, (shards) => round.recordShards(node, chunks, shards));
      }
    });
  }
}

export interface DurabilityCheckOptions {
  readonly receipts: Pick<ReceiptCheck, "redeem">;
  readonly pieces: Pick<PiecePeers, "stat" | "statShards">;
  readonly store: Pick<ClusterStore, "view">;
  readonly clock: Clock;
}

/** One chunk and the nodes that hold it. */
interface CheckedChunk {
  /** The whole chunk as the manifest describes it, not a copy or a shard. */
  readonly ref: ChunkRef;
  readonly voters: Electorate;
  readonly holders: NodeId[];
  /** The shards that have not been confirmed; undefined if only copies count. */
  missingShards: readonly ShardLocation<NodeId>[] | undefined;
  durable: boolean;
}

/** The queries for one batch of chunks. */
class Round {
  readonly chunksByNode: ReadonlyMap<NodeId, readonly CheckedChunk[]>;
  readonly chunksByShardHolder: ReadonlyMap<NodeId, readonly CheckedChunk[]>;
  readonly #chunks: readonly CheckedChunk[];
  readonly #failures = new Map<NodeId, string>();
  #notDurableCount: number;
  #answerCount = 0;

  constructor(options: {
    readonly view: ClusterView;
    readonly bucket: BucketView;
    readonly refs: readonly ChunkRef[];
  }) {
    const { view, bucket, refs } = options;
    this.#chunks = refs.map((ref) => ({
      ref,
      voters: chunkVoters(view, bucket, ref),
      holders: [],
      missingShards: shardsAtOnce(view, bucket, ref),
      durable: false,
    }));
    this.#notDurableCount = refs.length;
    this.chunksByNode = groupBy(this.#chunks, ({ voters }) => voters.members);
    this.chunksByShardHolder = groupBy(this.#chunks, ({ missingShards = [] }) => missingShards.map(({ node }) => node));
  }

  get isDurable(): boolean {
    return this.#notDurableCount === 0;
  }

  get allAnswered(): boolean {
    return this.#answerCount === this.chunksByNode.size + this.chunksByShardHolder.size;
  }

  recordAnswer(node: NodeId, chunks: readonly CheckedChunk[], states: readonly (ChunkContent | undefined)[]): void {
    this.#answerCount += 1;
    for (const [index, chunk] of chunks.entries()) {
      const state = states[index];
      if (state?.size !== chunk.ref.bytes || state.checksum !== chunk.ref.checksum) continue;
      chunk.holders.push(node);
      if (chunk.durable || !hasQuorum(chunk.voters, "write", (voter) => chunk.holders.includes(voter))) continue;
      chunk.durable = true;
      this.#notDurableCount -= 1;
    }
  }

  recordShards(node: NodeId, chunks: readonly CheckedChunk[], shards: readonly StoredShard[]): void {
    this.#answerCount += 1;
    for (const { chunk: position, shard, size, crc32c } of shards) {
      const chunk = chunks[position];
      if (!chunk?.missingShards || size !== chunk.ref.bytes || crc32c !== chunk.ref.checksum) continue;
      chunk.missingShards = chunk.missingShards.filter(
        (location) => location.node !== node || !sameShard(location.shard, shard),
      );
      if (chunk.durable || chunk.missingShards.length > 0) continue;
      chunk.durable = true;
      this.#notDurableCount -= 1;
    }
  }

  recordFailure(node: NodeId, reason: string): void {
    this.#answerCount += 1;
    this.#failures.set(node, reason);
  }

  shortfallError(): QuorumError {
    const incompleteChunk = this.#chunks.find(({ durable }) => !durable);
    if (!incompleteChunk) throw new QuorumError({ code: "internal", message: "no chunk is missing" });
    const { ref, voters, holders, missingShards = [] } = incompleteChunk;
    const { needed, got } = quorumShortfall(voters, "write", (node) => holders.includes(node));
    const nodes: NodeFailure[] = voters.members
      .filter((node) => !holders.includes(node))
      .map((node) => ({ node, reason: this.#failures.get(node) ?? "does not have it, or has different bytes" }));
    const nodeReasons = nodes.map(({ node, reason }) => `node ${node}: ${reason}`).join("; ");
    const name = `chunk ${ref.index} of upload ${uploadName(ref.upload)}`;
    const shardReasons = missingShards.map(
      ({ node, shard }) => `; node ${node} has not confirmed shard ${shard.number}`,
    );
    const totalText = this.#notDurableCount > 1 ? `; ${this.#notDurableCount} chunks are incomplete in total` : "";
    return new QuorumError({
      code: "unavailable",
      message: `${name} needs ${needed} replicas and has ${got} (${nodeReasons}${shardReasons.join("")})${totalText}; send the missing chunks again`,
      details: { needed, got, nodes },
    });
  }
}
