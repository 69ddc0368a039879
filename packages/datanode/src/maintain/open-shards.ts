/**
 * Looks after the shards of uploads that no version names yet, such as the parts of an S3 upload that stays open for
 * days. Their copies would move with their partitions; the repair of shards sees only what a version names.
 *
 * When holders or schemes change, each such chunk is brought into the form that a coordinator will count. Nothing is
 * dropped: a surplus piece goes after the vote, or with its lease.
 */
import { setMaxListeners } from "node:events";
import {
  hasQuorum,
  includesPiece,
  nextCodingStep,
  type NodeId,
  partitionOfChunk,
  type PiecePlace,
  QuorumError,
  sameShard,
} from "@quorumfs/core";
import type { ClusterStore } from "../cluster/cluster-store.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { LocalNode } from "../cluster/local-node.js";
import type { Job } from "../jobs/job.js";
import type { Jobs } from "../jobs/jobs.js";
import type { Worker } from "../jobs/worker.js";
import { buildPieces } from "../serve/coding/build-pieces.js";
import { shardPlacesOf, shardsAtOnce } from "../serve/coding/chunk-targets.js";
import { type BuiltPiece, findChunksMax, type ReportedPiece } from "../serve/coding/piece-peers.js";
import { matchesContent } from "../serve/coding/piece-search.js";
import { chunkVoters } from "../serve/large-files/chunk-places.js";
import type { LargeContent } from "../serve/large-files/large-content.js";
import type { ChunkContent } from "../store/chunks/chunk.js";
import type { ChunkKey } from "../store/chunks/chunk-key.js";
import type { ChunkStore } from "../store/chunks/chunk-store.js";

export interface OpenShardsOptions {
  readonly self: Pick<LocalNode, "id">;
  readonly store: Pick<ClusterStore, "view" | "onInstalled">;
  readonly chunks: Pick<ChunkStore, "pieces">;
  readonly large: Pick<LargeContent, "pieces" | "assembler">;
  readonly jobs: Jobs;
}

interface OpenChunk {
  readonly chunk: ChunkKey;
  /** Of the whole chunk. */
  readonly content: ChunkContent;
  readonly found: ReportedPiece[];
}

export class OpenShards {
  readonly #options: OpenShardsOptions;
  readonly #job: Job;
  readonly #worker: Worker;
  readonly #unsubscribe: () => void;
  /** What the newest view says about holders and schemes; empty while no bucket has a store. */
  #fingerprint = "";
  #changes = 0;
  /** The number of changes before the last pass that left nothing to send. */
  #doneChanges = 0;

  constructor(options: OpenShardsOptions) {
    this.#options = options;
    this.#job = options.jobs.get("chunks");
    this.#worker = this.#job.worker({ name: "open-shards", work: (signal) => this.#pass(signal) });
    this.#unsubscribe = options.store.onInstalled((view) => this.#onView(view));
    this.#onView(options.store.view);
  }

  /** Until this is false, the node is not in sync, and cannot leave. */
  get isPending(): boolean {
    return this.#doneChanges < this.#changes;
  }

  start(): void {
    this.#worker.start();
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#unsubscribe();
    await this.#worker.close();
  }

  #onView({ buckets, shardTables, nodes, layoutNumber }: ClusterView): void {
    const stores = [...buckets.values()].flatMap(({ store }) => store ?? []);
    const runs = [...nodes.values()].map(({ state, incarnation }) => (state === "down" ? 0 : incarnation));
    const fingerprint = stores.length === 0 ? "" : JSON.stringify([stores, shardTables, layoutNumber, runs]);
    if (fingerprint === this.#fingerprint) return;
    this.#fingerprint = fingerprint;
    this.#changes += 1;
    this.#worker.wake();
  }

  async #pass(signal: AbortSignal): Promise<boolean> {
    setMaxListeners(0, signal);
    const changes = this.#changes;
    let isDone = true;
    let batch: OpenChunk[] = [];
    for await (const held of this.#options.chunks.pieces.openShards()) {
      if (signal.aborted) return false;
      if (batch.push({ ...held, found: [] }) < findChunksMax) continue;
      if (!(await this.#complete(batch, signal))) isDone = false;
      batch = [];
    }
    if (!(await this.#complete(batch, signal))) isDone = false;
    if (isDone) this.#doneChanges = changes;
    return isDone;
  }

  /** @returns whether this node has sent all that it has to */
  async #complete(batch: readonly OpenChunk[], signal: AbortSignal): Promise<boolean> {
    const { view } = this.#options.store;
    const isHolder = (node: NodeId, { chunk }: OpenChunk) => shardPlacesOf(view, chunk).some((at) => at.node === node);
    await this.#ask((node) => batch.filter((open) => isHolder(node, open)), signal);
    const incomplete = batch.filter((open) => missingPlaces(view, open).length > 0);
    await this.#ask((node) => incomplete.filter((open) => !isHolder(node, open)), signal);
    let isDone = true;
    for (const open of incomplete) {
      try {
        await this.#send(view, open, signal);
      } catch (thrown) {
        this.#job.fail(`cannot complete the shards of an open upload: ${QuorumError.from(thrown).message}`);
        isDone = false;
      }
    }
    return isDone;
  }

  /** A node that does not answer counts as having nothing, which at worst sends it a piece again. */
  async #ask(chunksFor: (node: NodeId) => readonly OpenChunk[], signal: AbortSignal): Promise<void> {
    const { self, store, large } = this.#options;
    const calls = [...store.view.nodes.values()].map(async ({ id, state }) => {
      const asked = state === "down" && id !== self.id ? [] : chunksFor(id);
      if (asked.length === 0) return;
      const keys = asked.map(({ chunk }) => chunk);
      for (const piece of (await large.pieces.find(id, keys, { withBlocks: true, signal })).pieces) {
        const open = asked[piece.chunk];
        if (open && matchesContent(piece, open.content)) open.found.push(piece);
      }
    });
    await Promise.allSettled(calls);
  }

  async #send(view: ClusterView, open: OpenChunk, signal: AbortSignal): Promise<void> {
    const { self, large } = this.#options;
    const { chunk, content, found } = open;
    const { send } = nextCodingStep({
      self: self.id,
      // Only the holders of shards look after the chunk.
      held: found.filter(({ shard }) => shard),
      copies: [],
      replicas: view.replicas,
      shards: missingPlaces(view, open),
      isDue: true,
      isCrowded: false,
      hasAnswered: () => true,
      isInStep: () => false,
      seed: partitionOfChunk(chunk.upload, chunk.index),
    });
    for (const { node, shard } of send) {
      const isMove = shard !== undefined && found.some((piece) => sameShard(piece.shard, shard));
      // A holder that is down most likely has its piece. Its return or its replacement starts another pass.
      if (!isMove && view.nodes.get(node)?.state === "down") continue;
      const key = { ...chunk, shard };
      const pieces = isMove
        ? [await this.#readShard(key, signal)]
        : buildPieces(await large.assembler.whole(chunk, { expected: content, known: found, signal }), [shard]);
      for (const piece of pieces) {
        await large.pieces.write(node, key, piece, signal);
        await this.#job.spend(piece.bytes.length, signal);
      }
    }
  }

  async #readShard(key: ChunkKey, signal: AbortSignal): Promise<BuiltPiece> {
    const { self, chunks, large } = this.#options;
    const stored = chunks.pieces.readable(key);
    if (!stored) throw new QuorumError({ code: "not_found", message: "the shard is no longer here" });
    const bytes = Buffer.allocUnsafeSlow(stored.size);
    await large.pieces.read(self.id, key, { offset: 0, target: bytes }, signal);
    return { bytes, content: { size: stored.size, checksum: stored.checksum, whole: stored.whole } };
  }
}

/** The pieces that a coordinator would miss. */
function missingPlaces(view: ClusterView, { chunk, content, found }: OpenChunk): readonly PiecePlace<NodeId>[] {
  const bucket = view.buckets.get(chunk.owner.bucket);
  if (!bucket) return [];
  const voters = chunkVoters(view, bucket, chunk);
  if (hasQuorum(voters, "write", (node) => includesPiece(found, { node }))) return [];
  const target =
    shardsAtOnce(view, bucket, { ...chunk, bytes: content.size }) ?? voters.members.map((node) => ({ node }));
  return target.filter((place) => !includesPiece(found, place));
}
