/** Finds the nodes that are leaving and hold nothing any more; a pure function. */
import { holdersOf, type Layout, type NodeId, nodesText, type Targets } from "@quorumfs/core";
import type { Load, ShardTable } from "@quorumfs/proto";
import type { Member } from "../cluster/member.js";
import type { Health } from "../membership/membership.js";

export interface DepartureView {
  readonly layout: Layout;
  readonly targets: Targets | undefined;
  /** The shard tables in use. */
  readonly tables: readonly ShardTable[];
  readonly members: readonly Member[];
  readonly healthOf: (id: NodeId) => Health;
  readonly loadOf: (id: NodeId) => Load | undefined;
  /** Whether the node follows this layout, and the newest shard tables. */
  readonly hasLearned: (id: NodeId, layout: number) => boolean;
}

export interface Departures {
  /** Nodes that hold nothing any more, and may leave. */
  readonly ready: readonly Member[];
  /** Nodes that are in no partition any more, but still have data that others may need. */
  readonly pending: readonly { readonly member: Member; readonly obstacle: string }[];
}

/**
 * A node that has handed over its last partition keeps its chunks and shards until their new holders confirm that they
 * have them all. It may leave once it has adopted that layout and those tables, and then reports that nothing is left.
 * A lost node may leave at once.
 */
export function departures(view: DepartureView): Departures {
  const { layout, targets = [], tables, members } = view;
  const holders = new Set<number>([...holdersOf(layout), ...targets.flat(), ...tables.flatMap(({ nodes }) => nodes)]);
  const ready: Member[] = [];
  const pending: { member: Member; obstacle: string }[] = [];
  for (const member of members) {
    if (member.role === "active" || holders.has(member.id)) continue;
    const obstacle = member.role === "lost" ? undefined : (obstacleOf(view, member) ?? auditObstacleOf(view, member));
    if (obstacle === undefined) ready.push(member);
    else pending.push({ member, obstacle });
  }
  return { ready, pending };
}

function obstacleOf({ layout, healthOf, loadOf, hasLearned }: DepartureView, member: Member): string | undefined {
  const { id } = member;
  const name = nodesText([member]);
  if (healthOf(id) === "down") {
    return (
      `${name} is down, and may have chunks that no other node has yet: it can leave once it is back and has handed them ` +
      "over, or once it is declared lost"
    );
  }
  if (!hasLearned(id, layout.number)) return `${name} does not know the newest layout yet`;
  const { sync, coding } = loadOf(id) ?? {};
  if (coding?.scanning) return `${name} is still checking which shards it holds`;
  const partitionsLeft = sync?.leavingPartitions;
  if (partitionsLeft === 0 && coding?.leavingBytes) return `${name} still has shards to hand over`;
  if (partitionsLeft === 0) return undefined;
  return partitionsLeft === undefined
    ? `${name} has not reported what it still holds`
    : `${name} still has data of ${partitionsLeft} ${partitionsLeft === 1 ? "partition" : "partitions"} that other nodes must fetch`;
}

/** A node that is only drained stays a member, and keeps its audit log. */
function auditObstacleOf({ loadOf }: DepartureView, member: Member): string | undefined {
  const handover = loadOf(member.id)?.auditHandover;
  if (member.role !== "leaving" || !handover?.isOwed) return undefined;
  const name = nodesText([member]);
  return handover.obstacle === ""
    ? `${name} still has its audit log to hand over`
    : `${name} cannot hand over its audit log: ${handover.obstacle}`;
}
