/**
 * Copies the chunks of partitions that this node is joining: lists what the old groups have and fetches what is
 * missing. An upload may add chunks after the listing; the node that gives up the partition hands those over before it
 * deletes them.
 */
import { assignmentAt, chunkPartition, type Clock, type NodeId, type PartitionId, QuorumError } from "@quorumfs/core";
import type { Job } from "../../jobs/job.js";
import { chunkKeyBytes } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { ChunkFetch } from "../../serve/large-files/fetch/chunk-fetch.js";
import type { Peers } from "../../cluster/peers.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import { type PulledChunk, pullChunks } from "./pull-chunks.js";
import type { PassResult } from "./record-takeover.js";

/** Maximum chunks queued for fetching: about 4 MiB of memory for 64 GiB of content. The rest is listed again. */
const missingMax = 16_384;

/** Several fetches at once, because each moves 4 MiB and uses the network and two disks in turn. */
const fetchesAtOnce = 4;

export interface ChunkTakeoverOptions {
  readonly self: NodeId;
  readonly store: Pick<ClusterStore, "view">;
  readonly chunks: Pick<ChunkStore, "has" | "begin">;
  readonly fetch: Pick<ChunkFetch, "fetch">;
  readonly peers: Pick<Peers, "find">;
  readonly clock: Clock;
  readonly pace: Pick<Job, "spend">;
  readonly onFetched: (bytes: number) => void;
}

interface MissingChunk extends PulledChunk {
  readonly from: NodeId;
  readonly partition: PartitionId;
}

/** Tracks which partitions of a pass are not blocked so far. */
class Pass {
  readonly remaining: Map<PartitionId, PartitionVersion>;
  readonly blocked = new Map<PartitionId, string>();
  /** The nodes that have listed all chunks of a partition. */
  readonly listedBy = new Map<PartitionId, NodeId[]>();
  readonly failures = new Map<NodeId, string>();
  readonly missing = new Map<string, MissingChunk>();
  /** More chunks are missing than fit in `missing`. */
  isTruncated = false;

  constructor(partitions: readonly PartitionVersion[]) {
    this.remaining = new Map(partitions.map((version) => [version.partition, version]));
  }

  block(partition: PartitionId, reason: string): void {
    if (this.remaining.delete(partition)) this.blocked.set(partition, reason);
  }
}

export class ChunkTakeover {
  readonly #options: ChunkTakeoverOptions;

  constructor(options: ChunkTakeoverOptions) {
    this.#options = options;
  }

  /** Resolves when all obtainable chunks are durable here. Never throws. */
  async run(partitions: readonly PartitionVersion[], signal: AbortSignal): Promise<PassResult> {
    const pass = new Pass(partitions);
    do {
      pass.listedBy.clear();
      pass.missing.clear();
      pass.isTruncated = false;
      await this.#listMissing(pass, signal);
      this.#blockWithoutQuorum(pass);
      await this.#fetchAll(pass, signal);
    } while (pass.isTruncated && pass.remaining.size > 0 && !signal.aborted);
    return { done: signal.aborted ? [] : [...pass.remaining.values()], blocked: pass.blocked };
  }

  async #listMissing(pass: Pass, signal: AbortSignal): Promise<void> {
    const { self } = this.#options;
    const bySource = new Map<NodeId, PartitionVersion[]>();
    for (const version of pass.remaining.values()) {
      for (const node of this.#sourcesOf(version.partition)) {
        const existing = bySource.get(node);
        if (existing) existing.push(version);
        else bySource.set(node, [version]);
      }
    }
    await Promise.all(
      [...bySource].map(async ([node, partitions]) => {
        try {
          // One signal per request, because many listeners on one signal look like a leak.
          if (node !== self) await this.#listMissingFrom(node, partitions, pass, AbortSignal.any([signal]));
        } catch (thrown) {
          pass.failures.set(node, QuorumError.from(thrown).message);
          return;
        }
        for (const { partition } of partitions) {
          const existing = pass.listedBy.get(partition);
          if (existing) existing.push(node);
          else pass.listedBy.set(partition, [node]);
        }
      }),
    );
  }

  async #listMissingFrom(
    node: NodeId,
    partitions: readonly PartitionVersion[],
    pass: Pass,
    signal: AbortSignal,
  ): Promise<void> {
    const { peers, chunks, clock, store } = this.#options;
    const peer = peers.find(node);
    if (!peer) throw new QuorumError({ code: "unavailable", message: "its address is unknown" });
    for await (const page of pullChunks({ channel: peer.bulk, partitions, clock, signal })) {
      for (const { key, content } of page) {
        if (chunks.has(key)) continue;
        const name = Buffer.from(chunkKeyBytes(key)).toString("latin1");
        if (pass.missing.has(name)) continue;
        if (pass.missing.size >= missingMax) {
          pass.isTruncated = true;
          return;
        }
        const partition = chunkPartition(store.view.layout, key.upload, key.index);
        pass.missing.set(name, { key, content, from: node, partition });
      }
    }
  }

  /**
   * Blocks partitions for which too few nodes answered. A durable chunk has W copies in the old group, and the answers
   * must include one of them.
   */
  #blockWithoutQuorum(pass: Pass): void {
    const { view } = this.#options.store;
    for (const { partition } of [...pass.remaining.values()]) {
      const sources = this.#sourcesOf(partition);
      const smallestWriteQuorum = Math.min(sources.length, ...view.quorumsAt(sources.length).map(({ write }) => write));
      const answersNeeded = sources.length - smallestWriteQuorum + 1;
      const answerCount = pass.listedBy.get(partition)?.length ?? 0;
      if (answerCount >= answersNeeded) continue;
      const nodeErrors = sources.flatMap((node) => {
        const reason = pass.failures.get(node);
        return reason === undefined ? [] : [`DataNode ${node}: ${reason}`];
      });
      pass.block(
        partition,
        `needs the chunk lists of ${answersNeeded} nodes, got ${answerCount} (${nodeErrors.join("; ")})`,
      );
    }
  }

  async #fetchAll(pass: Pass, signal: AbortSignal): Promise<void> {
    const { pace } = this.#options;
    const missing = [...pass.missing.values()];
    let nextIndex = 0;
    const runWorker = async (): Promise<void> => {
      const workerSignal = AbortSignal.any([signal]);
      for (let chunk = missing[nextIndex++]; chunk && !signal.aborted; chunk = missing[nextIndex++]) {
        if (!pass.remaining.has(chunk.partition)) continue;
        await this.#fetchOne(pass, chunk, workerSignal);
        await pace.spend(chunk.content.size, workerSignal);
      }
    };
    await Promise.all(Array.from({ length: fetchesAtOnce }, runWorker));
  }

  async #fetchOne(pass: Pass, { key, content, from, partition }: MissingChunk, signal: AbortSignal): Promise<void> {
    const { chunks, fetch, onFetched } = this.#options;
    try {
      await fetch.fetch(key, {
        into: (announcedContent, writeSignal) => chunks.begin(key, announcedContent, writeSignal),
        expected: content,
        from,
        signal,
      });
      onFetched(content.size);
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      // If no node has the chunk, it was unreferenced and has been deleted.
      if (code !== "not_found" && !signal.aborted) pass.block(partition, message);
    }
  }

  #sourcesOf(partition: PartitionId): readonly NodeId[] {
    return assignmentAt(this.#options.store.view.layout, partition)?.nodes ?? [];
  }
}
