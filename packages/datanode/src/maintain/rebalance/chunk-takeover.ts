/**
 * Owes the chunks of partitions that this node is joining. Each task is durable as soon as it is listed, so one scan on
 * each old replica is enough. An upload may add chunks after the listing; the node that gives up the partition hands
 * those over before it deletes them.
 */
import { assignmentAt, type Clock, groupBy, type NodeId, type PartitionId, QuorumError } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import type { Peers } from "../../cluster/peers.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { bulkChannelTo } from "../resync/scan-stream.js";
import { oweListedChunks } from "./pull-chunks.js";
import type { PassResult } from "./record-takeover.js";

export interface ChunkTakeoverOptions {
  readonly self: LocalNode;
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly peers: Peers;
  readonly clock: Clock;
}

/** A partition is done if enough old replicas have listed all of it. Never throws. */
export async function listChunks(
  options: ChunkTakeoverOptions,
  partitions: readonly PartitionVersion[],
  signal: AbortSignal,
): Promise<PassResult> {
  const { view } = options.store;
  const sourcesOf = ({ partition }: PartitionVersion) => assignmentAt(view.layout, partition)?.nodes ?? [];
  const failures = new Map<NodeId, string>();
  const list = async ([node, partitions]: [NodeId, PartitionVersion[]]) => {
    try {
      if (node === options.self.id) return;
      const channel = bulkChannelTo(options.peers, node);
      await oweListedChunks({ ...options, channel, partitions, signal });
    } catch (thrown) {
      failures.set(node, `${view.nameOf(node)}: ${QuorumError.from(thrown).message}`);
    }
  };
  await Promise.all([...groupBy(partitions, sourcesOf)].map(list));
  const blocked = new Map<PartitionId, string>();
  for (const version of partitions) {
    const sources = sourcesOf(version);
    const errors = sources.flatMap((node) => failures.get(node) ?? []);
    // A durable chunk has W copies in the old group, and the answers must include one of them.
    const write = Math.min(sources.length, ...view.quorumsAt(sources.length).map((quorums) => quorums.write));
    if (errors.length < write) continue;
    const counts = `${sources.length - write + 1} nodes, got ${sources.length - errors.length}`;
    blocked.set(version.partition, `needs the chunk lists of ${counts} (${errors.join("; ")})`);
  }
  return { done: signal.aborted ? [] : partitions.filter(({ partition }) => !blocked.has(partition)), blocked };
}
