/** Finds out why DataNodes are not yet up and in sync. A rolling restart waits for this before each machine. */
import type { ClusterStatus, NodeInfo, OperationOptions, QuorumFs, SyncInfo } from "@quorumfs/client";
import { countText, formatBytes } from "@quorumfs/core";

/** A reason to keep waiting. `what` stays the same while the figures in `detail` change. */
export interface Obstacle {
  readonly what: string;
  readonly detail?: string;
}

/**
 * The DataNodes that are down and hold no files, like one whose disk was replaced. There is no need to wait for them.
 */
export async function emptyDownNodes(
  cluster: QuorumFs,
  { nodes, change, layout }: ClusterStatus,
  call: OperationOptions,
): Promise<readonly NodeInfo[]> {
  const down = nodes.filter(({ state }) => state === "down");
  // During a layout change, the old holder of a partition still votes on it, although the layout shows the new one.
  if (down.length === 0 || change || layout === undefined) return [];
  const { shares } = await cluster.layout.show(call);
  return down.filter(({ id }) => shares.find(({ node }) => node === id)?.partitions === 0);
}

/** Returns the reason to keep waiting for a node, or undefined if it is up and in sync. */
export function obstacleOf({ id, state, fault, load }: NodeInfo): Obstacle | undefined {
  if (state === "down") return { what: `DataNode ${id} is down`, ...(fault !== undefined && { detail: fault }) };
  if (state === "suspect") return { what: `DataNode ${id} is missing heartbeats` };
  const sync = load?.sync;
  if (!sync) return { what: `DataNode ${id} has just started` };
  switch (sync.state) {
    case "comparing":
      return {
        what: `DataNode ${id} is comparing its files with the others'`,
        ...(sync.obstacle && { detail: sync.obstacle }),
      };
    case "catching_up":
      return { what: `DataNode ${id} is catching up`, detail: `${behindText(sync)} to fetch` };
    case "in_sync":
      return sync.joiningPartitions > 0 ? { what: `DataNode ${id} is taking over files` } : undefined;
  }
}

/** Whether all that a node lacks is chunks of which there is no other copy, so that waiting would not help. */
export function lacksOnlyCopies({ replicas }: ClusterStatus, { state, load }: NodeInfo): boolean {
  if (replicas !== 1 || state !== "up" || load?.sync?.state !== "catching_up") return false;
  const { behindChunks, behindRecords, joiningPartitions } = load.sync;
  return behindChunks > 0 && behindRecords === 0 && joiningPartitions === 0;
}

/** Formats a node's backlog, such as `120 records, 3 chunks (4.2 MiB)`, or `?` while it is not known. */
export function behindText({ state, behindRecords, behindBytes, behindChunks }: SyncInfo): string {
  const parts = [
    ...(behindRecords > 0 ? [countText(behindRecords, "record")] : []),
    ...(behindChunks > 0 ? [countText(behindChunks, "chunk")] : []),
  ];
  if (parts.length > 0) return `${parts.join(", ")}${behindBytes > 0 ? ` (${formatBytes(behindBytes)})` : ""}`;
  return state === "comparing" ? "?" : "nothing";
}
