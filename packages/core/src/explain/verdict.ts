/**
 * Predicts what a linearizable read would return, given the current state of a file's replicas. It calls the same
 * functions as `register/reading.ts`, so the explanation matches real reads; but it waits for all replicas, and changes
 * nothing.
 *
 * A real read stops at the first conclusive quorum. If the newest value is on few replicas and not known to be chosen,
 * a read that misses it may therefore return an older one; {@link Judgement.without} says which.
 */
import type { NodeId } from "../ids.js";
import { type Electorate, hasQuorum, quorumShortfall } from "../quorum/electorate.js";
import { Tally } from "../quorum/tally.js";
import { type Ballot, isZeroBallot, sameBallot } from "../register/ballot.js";
import { type Finding, highestAccepted, isKnown, isNewest, votedFor } from "../register/known.js";
import type { ReplicaState } from "../register/messages.js";

/** One replica's answer when it is asked for its state of the file. */
export type Testimony =
  | {
      readonly kind: "state";
      /** What the replica would reply to a read. */
      readonly state: ReplicaState;
      /** The replica's highest promise; zero if it has made none. */
      readonly promised: Ballot;
    }
  /** The replica is reachable, but its record of the file is damaged. */
  | { readonly kind: "abstains"; readonly reason: string }
  | { readonly kind: "silent"; readonly reason: string };

export type Testimonies = ReadonlyMap<NodeId, Testimony>;

export type VerdictKind =
  /** A read returns the value that was found. */
  | "found"
  /** A read reports that the file does not exist. */
  | "absent"
  /** The value is not known to be both chosen and the newest, so a read that finds it must settle it first. */
  | "unsettled"
  /** A read fails: too few replicas answer. */
  | "no_quorum";

/** The evidence that the value found is chosen. */
export type Proof =
  /** W replicas have voted for it. */
  | { readonly kind: "votes" }
  /** These nodes have a commit hint for it. */
  | { readonly kind: "told"; readonly nodes: readonly NodeId[] }
  /** No replica has a value. */
  | { readonly kind: "nothing" };

export interface Judgement {
  readonly verdict: VerdictKind;
  /** The value found: the one with the highest accepted ballot among the counted replicas. */
  readonly finding: Finding;
  /** The replicas that reported their state. Only their answers count. */
  readonly counted: readonly NodeId[];
  /** The counted replicas that voted for the value found, and still hold it. */
  readonly holders: readonly NodeId[];
  /** Undefined if the value is not known to be chosen. */
  readonly proof: Proof | undefined;
  /** Whether a read quorum confirms that nothing newer was chosen. */
  readonly isNewest: boolean;
  /**
   * If `unsettled`: the result of a read whose quorum misses the value. Undefined if no quorum can miss it, or if such
   * a read would need another round too.
   */
  readonly without: Finding | undefined;
  /** Answers needed and received for a read, in the group that lacks the most. */
  readonly shortfall: { readonly needed: number; readonly got: number };
}

export function judge(voters: Electorate, testimonies: Testimonies): Judgement {
  const replies = new Map<NodeId, ReplicaState>();
  const tally = new Tally(voters, "read");
  for (const node of voters.members) {
    const testimony = testimonies.get(node);
    if (testimony?.kind !== "state") tally.no(node, testimony?.reason ?? "was not asked");
    else if (tally.aye(node)) replies.set(node, testimony.state);
  }
  const finding = highestAccepted(replies);
  const isChosen = isKnown(finding, replies, voters);
  const isLatest = isNewest(finding, replies, voters);
  const holders = isZeroBallot(finding.accepted)
    ? []
    : [...replies].filter(([, reply]) => votedFor(finding, reply)).map(([node]) => node);
  const verdict = verdictOf({ hasAnswers: tally.result === "won", isSettled: isChosen && isLatest, finding });
  return {
    verdict,
    finding,
    counted: tally.ayes,
    holders,
    proof: isChosen ? proofOf(finding, replies, voters) : undefined,
    isNewest: isLatest,
    without: verdict === "unsettled" ? answerWithout(finding, replies, voters) : undefined,
    shortfall: quorumShortfall(voters, "read", (node) => replies.has(node)),
  };
}

function verdictOf(options: { hasAnswers: boolean; isSettled: boolean; finding: Finding }): VerdictKind {
  const { hasAnswers, isSettled, finding } = options;
  if (!hasAnswers) return "no_quorum";
  if (!isSettled) return "unsettled";
  return finding.value?.kind === "live" ? "found" : "absent";
}

function proofOf(finding: Finding, replies: ReadonlyMap<NodeId, ReplicaState>, voters: Electorate): Proof {
  if (isZeroBallot(finding.accepted)) return { kind: "nothing" };
  const hasVoted = (node: NodeId): boolean => {
    const reply = replies.get(node);
    return reply !== undefined && votedFor(finding, reply);
  };
  if (hasQuorum(voters, "write", hasVoted)) return { kind: "votes" };
  const hinted = [...replies].filter(([, { committed }]) => sameBallot(committed, finding.accepted));
  return { kind: "told", nodes: hinted.map(([node]) => node) };
}

/** What a read returns in one round if its quorum contains no holder of the newest value. */
function answerWithout(
  finding: Finding,
  replies: ReadonlyMap<NodeId, ReplicaState>,
  voters: Electorate,
): Finding | undefined {
  const others = new Map([...replies].filter(([, reply]) => !votedFor(finding, reply)));
  if (!hasQuorum(voters, "read", (node) => others.has(node))) return undefined;
  const older = highestAccepted(others);
  return isNewest(older, others, voters) && isKnown(older, others, voters) ? older : undefined;
}
