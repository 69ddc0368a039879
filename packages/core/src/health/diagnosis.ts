/**
 * The one answer to "is it working, and what do I do?". The SuperNode, the command line, the console and the health
 * checks all show it, so they cannot disagree. Its next step gives something up only if nothing else helps.
 */
import { groupsLackingShards, tablesInUse } from "../coding/schemes-in-use.js";
import { byMachine, isDisplaced } from "../layout/machine.js";
import { assignmentsOf, membersOf } from "../placement/placement.js";
import { hasEnough, holdersFor } from "./availability.js";
import { bucketsByQuorums, type Loss, lossesIf, type PlacedCluster, type PlacedNode } from "./survival.js";

/** A DataNode runs, but votes only once others have confirmed that its store is not an old copy. */
export interface NodeWait {
  /** A phrase that names those others. */
  readonly awaited: string;
  /** The node serves without them after this time at the latest. Absent if it would wait for ever. */
  readonly endsInMs?: number | undefined;
}

/** What the SuperNode knows of a DataNode. The SDK's `NodeInfo` fits. */
export interface SeenNode extends Omit<PlacedNode, "load"> {
  readonly state: "up" | "suspect" | "down";
  readonly role: "active" | "draining" | "leaving" | "lost";
  readonly wait?: NodeWait | undefined;
}

/** `suspect`: it has missed heartbeats, and may be only slow. */
export type NodeCondition = SeenNode["state"] | "waiting";

/** What is left to do if the nodes never come back. Only `recover` and `losesShards` can lose files. */
export type LastResort<Node> =
  /** Let these nodes serve, which wait for them. */
  | { readonly kind: "trust"; readonly nodes: readonly Node[] }
  /** `replace`: the other machines are too few for N copies, so a new one has to take over. */
  | { readonly kind: "remove" | "replace"; readonly losesShards: boolean }
  | { readonly kind: "recover" };

export type NextStep<Node> =
  | { readonly kind: "wait"; readonly nodes: readonly Node[]; readonly forMs: number }
  | { readonly kind: "bring back"; readonly nodes: readonly Node[]; readonly otherwise: LastResort<Node> };

export interface Diagnosis<Node> {
  /** What cannot be read or written now. */
  readonly outages: readonly Extract<Loss, { kind: "quorum" | "shards" }>[];
  /** Set if the outages end by themselves: after this time at the latest. */
  readonly endsInMs: number | undefined;
  /** Undefined if no DataNode needs an operator. */
  readonly nextStep: NextStep<Node> | undefined;
}

export function conditionOfNode({ state, wait }: Pick<SeenNode, "state" | "wait">): NodeCondition {
  return wait && state !== "up" ? "waiting" : state;
}

export function diagnose<Node extends SeenNode>(cluster: PlacedCluster, nodes: readonly Node[]): Diagnosis<Node> {
  const having = (condition: NodeCondition) => nodes.filter((node) => conditionOfNode(node) === condition);
  const [down, waiting] = [having("down"), having("waiting")];
  const outages = outagesWithout(cluster, [...down, ...waiting]);
  const stuck = waiting.filter(({ wait }) => wait?.endsInMs === undefined);
  const returning = waiting.filter((node) => !stuck.includes(node));
  if (returning.length > 0) {
    const forMs = Math.max(...returning.flatMap(({ wait }) => wait?.endsInMs ?? []));
    const isEnough = outages.length > 0 && outagesWithout(cluster, [...down, ...stuck]).length === 0;
    return { outages, endsInMs: isEnough ? forMs : undefined, nextStep: { kind: "wait", nodes: returning, forMs } };
  }
  const holders = holdersIn(cluster);
  const missed = down.filter(
    (node) => node.role !== "lost" && holders.has(node.id) && (outages.length > 0 || !isDisplaced(node)),
  );
  if (missed.length + stuck.length === 0) return { outages, endsInMs: undefined, nextStep: undefined };
  const otherwise = lastResortFor(cluster, nodes, missed);
  return { outages, endsInMs: undefined, nextStep: { kind: "bring back", nodes: missed, otherwise } };
}

/** How the cluster can do without `gone`, which are down. */
export function lastResortFor<Node extends SeenNode>(
  cluster: PlacedCluster,
  nodes: readonly Node[],
  gone: readonly Node[],
): LastResort<Node> {
  // A node that waits may have the newest version of a file, so it has to serve before anything is given up.
  const waiting = nodes.filter((node) => conditionOfNode(node) === "waiting");
  if (waiting.length > 0) return { kind: "trust", nodes: waiting };
  const left = nodes.filter((node) => !gone.includes(node) && node.role !== "lost" && !isDisplaced(node));
  const leftIds = new Set(left.map(({ id }) => id));
  const isLeft = (id: number): boolean => leftIds.has(id);
  const quorums = bucketsByQuorums(cluster).map((group) => group.quorums);
  const canHandOver = assignmentsOf(cluster.layout).every((partition) =>
    hasEnough(holdersFor("hand over", partition, quorums), isLeft),
  );
  if (!canHandOver) return { kind: "recover" };
  // A node that was replaced while it was down is still an active member, but can take no copies.
  const active = left.filter(({ role, state }) => role === "active" && state !== "down");
  // On a single machine, each disk can hold a copy.
  const hasOwnDisks = byMachine(nodes).length === 1 && active.every(({ disk }) => disk !== undefined);
  return {
    kind: (hasOwnDisks ? active : byMachine(active)).length >= cluster.replicas ? "remove" : "replace",
    losesShards: tablesInUse(cluster).some((table) => groupsLackingShards(table, isLeft).length > 0),
  };
}

/** What cannot be read or written without these nodes. */
export function outagesWithout(cluster: PlacedCluster, absent: readonly { readonly id: number }[]) {
  if (absent.length === 0) return [];
  const losses = lossesIf(cluster, { down: absent.map(({ id }) => id) });
  return losses.filter((loss) => loss.kind === "quorum" || loss.kind === "shards");
}

function holdersIn(cluster: PlacedCluster): ReadonlySet<number> {
  const ofShards = tablesInUse(cluster).flatMap(({ nodes }) => nodes);
  return new Set([...assignmentsOf(cluster.layout).flatMap(membersOf), ...ofShards]);
}
