/**
 * Drops the chunks of partitions that have moved away. An upload may have added a chunk during the move, so each is
 * kept until all current replicas confirm that they have it; a replica that lacks it gets a copy. Retired chunks are
 * left to expire here, and shards are moved by the coding loop.
 */
import {
  assignmentAt,
  chunkPartition,
  type ChunkRange,
  type Clock,
  membersOf,
  type NodeId,
  type PartitionId,
  QuorumError,
} from "@quorumfs/core";
import type { Job } from "../../jobs/job.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkKey } from "../../store/chunks/chunk-key.js";
import type { ChunkContent, ChunkEntry } from "../../store/chunks/chunk.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ChunkPeers } from "../../serve/large-files/chunk-peers.js";
import type { Conflicts } from "../../store/records/conflicts.js";
import type { Peers } from "../../cluster/peers.js";
import { pushChunk } from "../../serve/chunks/chunk-push.js";

/** Chunks that are checked and dropped together, usually those of one file. */
const batchChunks = 256;

/** Rows scanned before yielding to the event loop: a millisecond or two of work. */
const rowsPerTurn = 1024;

export interface ChunkDepartureOptions {
  readonly store: Pick<ClusterStore, "view">;
  readonly chunks: Pick<ChunkStore, "entries" | "read" | "dropForeign">;
  readonly chunkPeers: Pick<ChunkPeers, "stat">;
  readonly conflicts: Pick<Conflicts, "has">;
  readonly peers: Pick<Peers, "find">;
  readonly clock: Clock;
  readonly jobs: Jobs;
  readonly pace: Pick<Job, "spend">;
}

interface OutgoingChunk {
  readonly key: ChunkKey;
  /** Undefined if the chunk's row is damaged, so that the chunk cannot be handed over. */
  readonly content: ChunkContent | undefined;
  readonly partition: PartitionId;
}

export class ChunkDeparture {
  readonly #options: ChunkDepartureOptions;

  constructor(options: ChunkDepartureOptions) {
    this.#options = options;
  }

  /**
   * Resolves when everything that could be dropped is durably gone.
   *
   * @returns the partitions that still have chunks, with the reason
   * @throws QuorumError `unavailable`: this node's disk failed
   */
  async run(partitions: ReadonlySet<PartitionId>, signal: AbortSignal): Promise<ReadonlyMap<PartitionId, string>> {
    const blocked = new Map<PartitionId, string>();
    for await (const batch of this.#batches(partitions, signal)) {
      await this.#handOverAndDrop(batch, blocked, signal);
      await this.#options.jobs.get("leaving").yieldToClients(signal);
    }
    return blocked;
  }

  /** Each batch holds chunks of a single file. */
  async *#batches(partitions: ReadonlySet<PartitionId>, signal: AbortSignal): AsyncGenerator<readonly OutgoingChunk[]> {
    const { chunks, clock, store } = this.#options;
    const { layout } = store.view;
    let batch: OutgoingChunk[] = [];
    let rows = 0;
    for await (const entry of chunks.entries()) {
      if (signal.aborted) return;
      rows += 1;
      if (rows % rowsPerTurn === 0) await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      const partition = chunkPartition(layout, entry.key.upload, entry.key.index);
      if (entry.isRetired || entry.key.shard || !partitions.has(partition)) continue;
      if (batch.length >= batchChunks || (batch[0] && !isSameFile(batch[0], entry))) {
        yield batch;
        batch = [];
      }
      const { key, content } = entry;
      batch.push({ key, content, partition });
    }
    if (batch.length > 0) yield batch;
  }

  async #handOverAndDrop(
    batch: readonly OutgoingChunk[],
    blocked: Map<PartitionId, string>,
    signal: AbortSignal,
  ): Promise<void> {
    const holders = await this.#holdersOf(batch, signal);
    const droppableKeys: ChunkKey[] = [];
    for (const chunk of batch) {
      if (signal.aborted) break;
      try {
        await this.#handOver(chunk, holders, signal);
        // The new replicas know of no conflict, and delete what only that names.
        if (!this.#options.conflicts.has(chunk.key.owner)) droppableKeys.push(chunk.key);
      } catch (thrown) {
        blocked.set(chunk.partition, QuorumError.from(thrown).message);
      }
    }
    if (droppableKeys.length > 0) await this.#options.chunks.dropForeign(droppableKeys);
  }

  /** Ensures that every current replica has the chunk. @throws QuorumError if one lacks it and rejects it */
  async #handOver(chunk: OutgoingChunk, holders: Holders, signal: AbortSignal): Promise<void> {
    const { chunks, peers, clock, pace } = this.#options;
    const { key, content, partition } = chunk;
    // A chunk whose row is damaged cannot be handed over, so it is dropped without the replicas' confirmation.
    if (!content) return;
    for (const node of this.#replicasOf(partition)) {
      const heldChunks = holders.get(node);
      if (heldChunks instanceof QuorumError) throw heldChunks;
      if (heldChunks?.has(chunk)) continue;
      const peer = peers.find(node);
      if (!peer) throw new QuorumError({ code: "unavailable", message: `the address of DataNode ${node} is unknown` });
      // A length of 0 reads the whole chunk.
      const pieces = () => chunks.read(key, { offset: 0, length: 0 });
      await pushChunk({ channel: peer.bulk, key, content, pieces, clock, signal });
      await pace.spend(content.size, signal);
    }
  }

  /** Which chunks of the batch each replica has, or the error from asking it. */
  async #holdersOf(batch: readonly OutgoingChunk[], signal: AbortSignal): Promise<Holders> {
    const chunksByNode = new Map<NodeId, OutgoingChunk[]>();
    for (const chunk of batch) {
      for (const node of this.#replicasOf(chunk.partition)) {
        const nodeChunks = chunksByNode.get(node);
        if (nodeChunks) nodeChunks.push(chunk);
        else chunksByNode.set(node, [chunk]);
      }
    }
    const holders = new Map<NodeId, ReadonlySet<OutgoingChunk> | QuorumError>();
    await Promise.all(
      [...chunksByNode].map(async ([node, chunks]) => {
        try {
          holders.set(node, await this.#heldBy(node, chunks, signal));
        } catch (thrown) {
          holders.set(node, QuorumError.from(thrown));
        }
      }),
    );
    return holders;
  }

  async #heldBy(
    node: NodeId,
    chunks: readonly OutgoingChunk[],
    signal: AbortSignal,
  ): Promise<ReadonlySet<OutgoingChunk>> {
    const [first] = chunks;
    if (!first) return new Set();
    const ranges: ChunkRange[] = chunks.map(({ key: { upload, index } }) => ({ upload, first: index, count: 1 }));
    const states = await this.#options.chunkPeers.stat(node, first.key.owner, ranges, { renew: false, signal });
    return new Set(
      chunks.filter(({ content }, index) => {
        const state = states[index];
        return state && content && state.size === content.size && state.checksum === content.checksum;
      }),
    );
  }

  #replicasOf(partition: PartitionId): readonly NodeId[] {
    const assignment = assignmentAt(this.#options.store.view.layout, partition);
    return assignment ? membersOf(assignment) : [];
  }
}

type Holders = ReadonlyMap<NodeId, ReadonlySet<OutgoingChunk> | QuorumError>;

function isSameFile({ key: { owner } }: OutgoingChunk, { key: { owner: other } }: ChunkEntry): boolean {
  return owner.bucket === other.bucket && owner.path === other.path;
}
