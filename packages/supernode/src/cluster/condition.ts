import {
  assignmentsOf,
  conditionOfNode,
  countText,
  crowdedPartitions,
  destinations,
  holdersOf,
  isInternalBucket,
  isRecovering,
  type NodeId,
  nodesText,
  schemeName,
} from "@quorumfs/core";
import { remainingIn } from "../layout/next-step.js";
import type { ClusterState } from "./cluster-state.js";
import { formingMessage } from "./forming.js";
import { outdatedMessage } from "./identity.js";

export interface ClusterCondition {
  readonly ready: boolean;
  /** One human-readable sentence: `ready`, or what is missing. */
  readonly text: string;
}

const recoveryNote = "files may have been lost: read quorumfs recover report, then run quorumfs recover finish";

type MemberHealth = Pick<ClusterState, "members" | "healthOf">;

/**
 * The cluster is ready if every file of every bucket can be read and written with the DataNodes that are not down.
 *
 * @param maySee whether the caller may see a bucket; by default it may see all
 */
export function conditionOf(
  state: ClusterState,
  initialNodes: number,
  maySee: (bucket: string) => boolean = () => true,
): ClusterCondition {
  if (state.isOutdated) return { ready: false, text: outdatedMessage };
  const forming = formingMessage(state, initialNodes);
  if (forming !== undefined) return { ready: false, text: forming };
  const holders = currentAndFutureHolders(state);
  const memberHealth = { members: state.members, healthOf: (id: NodeId) => state.healthOf(id) };
  const downText = absenceText(state, holders);
  const notes = [
    ...unreadableNote(state),
    ...changeNote(state),
    ...(isRecovering(state.layout) ? [recoveryNote] : []),
    ...crowdedNote(state, holders),
    ...idleNote(state, holders),
    ...drainedNote(state, holders),
    ...(isRepairing(state) ? [] : goneNote(memberHealth, holders)),
  ]
    .map((note) => `; ${note}`)
    .join("");
  const shortage = shortageOf(state, maySee);
  if (shortage !== undefined) return { ready: false, text: `${shortage}: ${downText}${notes}` };
  return { ready: true, text: `${downText === "" ? "ready" : `ready, but ${downText}`}${notes}` };
}

/** Names the holders that are down or waiting; empty if there are none. */
function absenceText(state: ClusterState, holders: ReadonlySet<NodeId>): string {
  const members = state.seenMembers.filter(({ id }) => holders.has(id));
  const { down = [], waiting = [] } = Object.groupBy(members, conditionOfNode);
  return Object.entries({ down, waiting })
    .filter(([, { length }]) => length > 0)
    .map(([condition, nodes]) => `${nodesText(nodes)} ${nodes.length === 1 ? "is" : "are"} ${condition}`)
    .join(", and ");
}

/** Unreadable chunks may be lost for good, so they get a note but do not keep the cluster from being ready. */
function unreadableNote(state: ClusterState): readonly string[] {
  const degraded = state.members.flatMap(({ id }) => state.loadOf(id)?.coding?.degraded ?? []);
  // `spare` is how many more pieces the chunks can lose; it is negative if they have already lost too many.
  const chunks = degraded.reduce((sum, group) => sum + (group.spare < 0 ? group.chunks : 0), 0);
  return chunks === 0 ? [] : [`${countText(chunks, "chunk")} cannot be read, because too few shards are left`];
}

/** Until the repair ends, a node that is down may hold needed shards, although no table lists it any more. */
function isRepairing(state: ClusterState): boolean {
  return state.members.some(({ id }) => {
    const coding = state.loadOf(id)?.coding;
    return coding !== undefined && (coding.scanning || coding.degraded.length > 0);
  });
}

/** Describes the layout change in progress. */
function changeNote({ change, layout, targets }: ClusterState): readonly string[] {
  if (!change || !layout || !targets) return [];
  const { movesTotal, reason, state } = change;
  const done = Math.max(0, movesTotal - remainingIn(layout, targets));
  return [`${reason} (${state}: ${done} of ${movesTotal} partitions done)`];
}

function crowdedNote(state: ClusterState, holders: ReadonlySet<NodeId>): readonly string[] {
  const { layout, targets, change, members } = state;
  if (!layout) return [];
  const eligible = members.filter(
    ({ id, role }) => role === "active" && (holders.has(id) || state.healthOf(id) !== "down"),
  );
  const count = crowdedPartitions((change?.state === "moving" ? targets : undefined) ?? destinations(layout), eligible);
  if (count === 0) return [];
  return [`${count} partitions have two replicas on one machine: to separate them, run quorumfs layout apply`];
}

/** The nodes that hold files, or are about to. */
function currentAndFutureHolders({ layout, targets, change }: ClusterState): ReadonlySet<NodeId> {
  return new Set([...holdersOf(layout), ...(change ? (targets ?? []).flat() : [])]);
}

/** A DataNode that joins gets no files until a layout is applied. */
function idleNote(state: ClusterState, holders: ReadonlySet<NodeId>): readonly string[] {
  const active = state.members.filter(({ id, role }) => role === "active" && state.healthOf(id) !== "down");
  const idle = active.filter(({ id }) => !holders.has(id));
  if (idle.length === 0) return [];
  // Spreading the only copies would let the failure of any node lose files.
  const flag = state.replicas === 1 && active.length >= 3 ? " --replicas 3" : "";
  const [hold, get] = idle.length === 1 ? ["holds", "it its share"] : ["hold", "them their shares"];
  return [`${nodesText(idle)} ${hold} no files yet: to give ${get}, run quorumfs layout apply${flag}`];
}

/** Nodes that have finished draining. */
function drainedNote(state: ClusterState, holders: ReadonlySet<NodeId>): readonly string[] {
  const drained = state.members
    .filter(({ id, role }) => role === "draining" && !holders.has(id) && state.healthOf(id) === "up")
    .filter(({ id }) => {
      const { sync, coding } = state.loadOf(id) ?? {};
      return sync?.leavingPartitions === 0 && state.hasLearnedShards(id) && !coding?.scanning && !coding?.leavingBytes;
    });
  if (drained.length === 0) return [];
  return [`${nodesText(drained)} ${drained.length === 1 ? "is" : "are"} drained and can be stopped`];
}

/** Nodes that were replaced, or stopped before they got any files. */
function goneNote({ members, healthOf }: MemberHealth, holders: ReadonlySet<NodeId>): readonly string[] {
  const gone = members.filter(({ id }) => !holders.has(id) && healthOf(id) === "down");
  if (gone.length === 0) return [];
  const [be, hold] = gone.length === 1 ? ["is", "holds"] : ["are", "hold"];
  return [`${nodesText(gone)} ${be} down and ${hold} no files: if this lasts, run quorumfs doctor`];
}

/** What the nodes that are down have taken from the worst affected bucket; undefined if nothing. */
function shortageOf(state: ClusterState, maySee: (bucket: string) => boolean) {
  const losses = state.diagnosis.outages;
  const userBucketIn = ({ buckets }: { readonly buckets: readonly string[] }) =>
    buckets.find((name) => !isInternalBucket(name));
  const [worst] = losses
    .filter((loss) => loss.kind === "quorum")
    .sort((a, b) => b.partitions - a.partitions || Number(!userBucketIn(a)) - Number(!userBucketIn(b)));
  if (worst && worst.buckets.length > 0) {
    const name = userBucketIn(worst);
    const bucket = name === undefined ? "an internal bucket" : maySee(name) ? `bucket ${name}` : "a bucket";
    return `${worst.partitions} of ${assignmentsOf(state.layout).length} partitions of ${bucket} have no quorum`;
  }
  const coded = losses.find((loss) => loss.kind === "shards");
  return coded && `${coded.partitions} partitions have too few shards of ${schemeName(coded.scheme)}`;
}
