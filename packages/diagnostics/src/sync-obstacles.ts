/** Finds out why DataNodes are not yet up and in sync. A rolling restart waits for this before each machine. */
import type { ClusterStatus, NodeInfo, OperationOptions, QuorumFs, SyncInfo } from "@quorumfs/client";
import { countText, formatBytes, groupBy, nodesText, whereText } from "@quorumfs/core";
import { namesText } from "./many-machines.js";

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

const phrases = {
  down: { one: "is down", many: "are down" },
  suspect: { one: "is missing heartbeats", many: "are missing heartbeats" },
  started: { one: "has just started", many: "have just started" },
  comparing: { one: "is comparing its files with the others'", many: "are comparing their files with the others'" },
  catching_up: { one: "is catching up", many: "are catching up" },
  joining: { one: "is taking over files", many: "are taking over files" },
} as const;

/** The reasons to keep waiting for these nodes. Those with the same reason share one, with the detail of the first. */
export function obstaclesOf(nodes: readonly NodeInfo[]): readonly Obstacle[] {
  const waits = nodes.flatMap((node) => {
    const reason = reasonOf(node);
    return reason ? { node, ...reason } : [];
  });
  return [...groupBy(waits, ({ kind }) => [kind])].map(([kind, alike]) => {
    const { one, many } = phrases[kind];
    const [{ node, detail }] = alike;
    if (alike.length === 1) return { what: `${nodesText([node])} ${one}`, ...(detail && { detail }) };
    const alikeNodes = alike.map((wait) => wait.node);
    const example = alike.find((wait) => wait.detail);
    return {
      what: `DataNodes ${namesText(alikeNodes.map(({ id }) => String(id)))}${whereText(alikeNodes)} ${many}`,
      ...(example && { detail: `${nodesText([example.node])}: ${example.detail}` }),
    };
  });
}

/** Undefined if the node is up and in sync. */
function reasonOf({
  state,
  fault,
  load,
}: NodeInfo): { kind: keyof typeof phrases; detail?: string | undefined } | undefined {
  if (state === "down") return { kind: state, detail: fault };
  if (state === "suspect") return { kind: state };
  const sync = load?.sync;
  if (!sync) return { kind: "started" };
  switch (sync.state) {
    case "comparing":
      return { kind: sync.state, detail: sync.obstacle };
    case "catching_up":
      return { kind: sync.state, detail: `${behindText(sync)} to fetch` };
    case "in_sync":
      return sync.joiningPartitions > 0 ? { kind: "joining" } : undefined;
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
