/**
 * Settles all undecided votes of this node in one bucket (PROTOCOL.md, "Snapshots"). Digests show where there can be
 * any, and those are nearly always among the node's recent votes. So only a replica that is out of sync costs a scan.
 */
import {
  assignmentsOf,
  type BucketId,
  type CancelSignal,
  type Clock,
  fileHashOf,
  filePartition,
  type NodeId,
  pause,
  QuorumError,
  Semaphore,
  subRangeOf,
  SubRangeSet,
} from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { LocalNode } from "../../cluster/local-node.js";
import type { Peers } from "../../cluster/peers.js";
import { nameOf } from "../../store/records/file-name.js";
import type { SurveyRequest } from "../../store/records/messages.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import type { UndecidedVotes } from "../../vote/undecided-votes.js";
import { withRetries } from "../recovery/retries.js";
import { type ComparedPartition, compareDigests, type DigestDifference } from "../resync/compare-digests.js";
import type { Digests } from "../resync/digests.js";

export interface SettleOptions {
  readonly self: LocalNode;
  readonly store: Pick<ClusterStore, "view">;
  readonly peers: Pick<Peers, "find">;
  readonly replica: Pick<LocalReplica, "scans">;
  readonly undecided: UndecidedVotes;
  readonly digests: Digests;
  readonly clock: Clock;
}

interface Run extends SettleOptions {
  readonly bucket: BucketId;
  readonly slots: Semaphore;
  readonly signal: CancelSignal;
}

/** Sub-ranges by partition. */
type Selection = ReadonlyMap<number, SubRangeSet>;

/** The pause before each comparison. A vote that was merely on its way has arrived after the first few. */
const pausesMs = [0, 5, 20, 50, 200];
const filesAtOnce = 32;
const digestsPollMs = 200;

/** @throws QuorumError `unavailable` if a trusted replica does not answer; the errors of a write */
export async function settleBucket(options: SettleOptions, bucket: BucketId, signal: CancelSignal): Promise<void> {
  const { store, replica } = options;
  const run = { ...options, bucket, signal, slots: new Semaphore({ unitsMax: filesAtOnce }) };
  const selections = await Promise.all([...sharedPartitions(run)].map(([peer, shared]) => compare(run, peer, shared)));
  if (selections.every(({ size }) => size === 0)) return;
  const filter: SurveyRequest["filter"] = ({ path, key }) => {
    const partition = filePartition(store.view.layout, bucket, path);
    return selections.some((selection) => selection.get(partition)?.has(subRangeOf(fileHashOf(key))));
  };
  for await (const records of replica.scans.survey({ bucket, filter })) {
    await settleFiles(
      run,
      records.map(({ path }) => path),
    );
  }
}

function sharedPartitions({ self, store, undecided, bucket }: Run): ReadonlyMap<NodeId, ComparedPartition[]> {
  const trusted = [...store.view.nodes.keys()].filter((node) => node !== self.id && undecided.isTrusted(bucket, node));
  const shared = new Map(trusted.map((node): [NodeId, ComparedPartition[]] => [node, []]));
  for (const [partition, { nodes, joining, layout }] of assignmentsOf(store.view.layout).entries()) {
    const voters = new Set([...nodes, ...joining]);
    if (!voters.has(self.id)) continue;
    const running = [...voters].filter((node) => shared.has(node) && store.view.nodes.get(node)?.state !== "down");
    // A vote of an absent node is harmless if any trusted node has it.
    const peers = !undecided.isTrusted(bucket, self.id) && running.length > 0 ? running : voters;
    for (const node of peers) shared.get(node)?.push({ partition, layout });
  }
  return shared;
}

/** Settles the recent votes in which a peer differs. @returns the sub-ranges whose difference those never explained */
async function compare(run: Run, peer: NodeId, shared: readonly ComparedPartition[]): Promise<Selection> {
  const { digests, bucket, clock, signal } = run;
  const prefix = nameOf(bucket, "");
  let open: readonly DigestDifference[] | undefined;
  for (const pauseMs of pausesMs) {
    const partitions = open ?? shared;
    if (partitions.length === 0) break;
    if (pauseMs > 0) await pause(clock, pauseMs, signal);
    const found = await differencesTo(run, peer, partitions);
    const differences = open ? within(selectionOf(open), found) : found;
    const names = differences.length > 0 ? [...digests.recent.namesIn(selectionOf(differences))] : [];
    open = digests.recent.withoutOwnLead(differences);
    await settleFiles(
      run,
      names.flatMap((name) => (name.startsWith(prefix) ? name.slice(prefix.length) : [])),
    );
  }
  return selectionOf(open ?? []);
}

async function differencesTo(run: Run, peer: NodeId, partitions: readonly ComparedPartition[]) {
  const { peers, digests, clock, signal } = run;
  const channel = peers.find(peer)?.bulk;
  while (channel && !signal.aborted) {
    const differences = await compareDigests({ channel, partitions, digests, signal });
    if (differences) return differences;
    await pause(clock, digestsPollMs, signal);
  }
  const message = `its votes could not be compared with ${run.store.view.nameOf(peer)}`;
  throw new QuorumError({ code: "unavailable", message });
}

async function settleFiles({ undecided, bucket, slots, clock, signal }: Run, paths: readonly string[]): Promise<void> {
  if (signal.aborted) throw new QuorumError({ code: "cancelled", message: "cancelled by the caller" });
  const settle = (path: string) => withRetries(clock, signal, () => undecided.settle({ bucket, path }));
  await Promise.all(paths.map((path) => slots.run(() => settle(path))));
}

function selectionOf(differences: readonly DigestDifference[]): Selection {
  return new Map(differences.map(({ partition, subRanges }) => [partition, subRanges]));
}

function within(selection: Selection, differences: readonly DigestDifference[]): readonly DigestDifference[] {
  return differences.flatMap((difference) => {
    const left = [...difference.subRanges].filter((subRange) => selection.get(difference.partition)?.has(subRange));
    return left.length > 0 ? { ...difference, subRanges: SubRangeSet.of(left) } : [];
  });
}
