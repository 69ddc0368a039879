import {
  type Ballot,
  type Electorate,
  type NodeId,
  type PartitionAssignment,
  type QuorumSettings,
  type Value,
  compareBallots,
  formatBallot,
  hasQuorum,
  sameBallot,
  votersOf,
} from "@quorumfs/core";
import { formatValue } from "./format.js";
import { Violation } from "./violation.js";

/** The value proposed at one ballot, and the votes for it. */
interface Proposal {
  readonly ballot: Ballot;
  readonly value: Value;
  readonly votes: Map<NodeId, CastVote>;
  chosen: boolean;
}

/** A vote counts from the layout in which it was cast until the layout in which its replica dropped it. */
interface CastVote {
  readonly from: number;
  readonly until: number;
  /** It counts for no layout from this one on: the replica had voted again when that was published. */
  readonly replacedBefore?: number;
}

interface PublishedLayout {
  readonly layout: number;
  readonly voters: Electorate;
}

/**
 * Sees every replica's votes as they become durable, and so knows which values are chosen, unlike any coordinator. It
 * checks while the history runs, so a violation is caught when it happens, not when a client first notices.
 *
 * A value is chosen when it has the write quorum of some layout, counting votes under that layout or older ones. A
 * value with votes from only the new group is therefore chosen at the moment that group takes over. But that group
 * never promised the ballot of a vote from before the move, so such a vote counts only if it is still held then.
 */
export class VoteLedger {
  readonly #quorum: QuorumSettings;
  readonly #layouts: PublishedLayout[] = [];
  readonly #proposals = new Map<string, Proposal>();
  readonly #lastVotes = new Map<NodeId, Proposal>();
  readonly #chosenProposals: Proposal[] = [];
  readonly #chosenVersions = new Set<string>();

  constructor(quorum: QuorumSettings, first: PartitionAssignment) {
    this.#quorum = quorum;
    this.onPublished(first);
  }

  onPublished(assignment: PartitionAssignment): void {
    const published = { layout: assignment.layout, voters: votersOf(assignment, this.#quorum) };
    const previous = this.#layouts.at(-1)?.layout ?? 0;
    this.#layouts.push(published);
    for (const proposal of this.#proposals.values()) {
      for (const [node, castVote] of proposal.votes) {
        if (castVote.from >= previous || this.#lastVotes.get(node) === proposal) continue;
        proposal.votes.set(node, { replacedBefore: published.layout, ...castVote });
      }
      this.#checkIfChosen(proposal, published);
    }
  }

  onVote(vote: { node: NodeId; ballot: Ballot; value: Value; layout: number }): void {
    const { node, ballot, value, layout } = vote;
    const key = formatBallot(ballot);
    let proposal = this.#proposals.get(key);
    if (proposal && !isSameValue(proposal.value, value)) {
      if (this.#isVisible(proposal)) {
        throw new Violation(`two values at ballot ${key}: ${formatValue(proposal.value)} and ${formatValue(value)}`);
      }
      proposal = undefined;
    }
    if (!proposal) {
      proposal = { ballot, value, votes: new Map(), chosen: false };
      this.#proposals.set(key, proposal);
    }
    if (proposal.votes.get(node)?.until !== Infinity) proposal.votes.set(node, { from: layout, until: Infinity });
    this.#lastVotes.set(node, proposal);
    for (const published of this.#layouts) if (published.layout >= layout) this.#checkIfChosen(proposal, published);
  }

  /** Records that a replica dropped all its state under this layout. */
  onDropped(node: NodeId, layout: number): void {
    for (const { votes } of this.#proposals.values()) {
      const castVote = votes.get(node);
      if (castVote?.until === Infinity) votes.set(node, { ...castVote, until: layout });
    }
  }

  /** Whether a current or future query can see this value. Nodes that have left drop their votes before they rejoin. */
  #isVisible({ chosen, votes }: Proposal): boolean {
    const members = this.#layouts.at(-1)?.voters.members ?? [];
    return chosen || members.some((node) => votes.get(node)?.until === Infinity);
  }

  #checkIfChosen(proposal: Proposal, { layout, voters }: PublishedLayout): void {
    if (proposal.chosen) return;
    const { votes } = proposal;
    const hasValidVote = (node: NodeId) => {
      const castVote = votes.get(node);
      if (!castVote) return false;
      const { from, until, replacedBefore = Infinity } = castVote;
      return from <= layout && layout < Math.min(until, replacedBefore);
    };
    if (!hasQuorum(voters, "write", hasValidVote)) return;
    proposal.chosen = true;
    this.#onChosen(proposal);
  }

  /**
   * Checks that chosen values form a chain: the value at a later ballot must derive from the value at an earlier one.
   */
  #onChosen(proposal: Proposal): void {
    for (const other of this.#chosenProposals) {
      const [earlier, later] =
        compareBallots(other.ballot, proposal.ballot) < 0 ? [other, proposal] : [proposal, other];
      const from = earlier.value.version;
      const to = later.value.version;
      if (to.counter > from.counter || sameBallot(to, from)) continue;
      throw new Violation(
        `versions must grow: ${formatValue(later.value)} was chosen at ${formatBallot(later.ballot)}, ` +
          `after ${formatValue(earlier.value)} at ${formatBallot(earlier.ballot)}`,
      );
    }
    this.#chosenProposals.push(proposal);
    this.#chosenVersions.add(formatBallot(proposal.value.version));
  }

  /** Checks that a version is chosen before it is revealed. */
  expectChosen(value: Value): void {
    if (this.#chosenVersions.has(formatBallot(value.version))) return;
    throw new Violation(`${formatValue(value)} was revealed although it is not chosen`);
  }
}

function isSameValue(a: Value, b: Value): boolean {
  if (a === b) return true;
  if (a.kind !== b.kind || !sameBallot(a.version, b.version) || a.ring.length !== b.ring.length) return false;
  return a.ring.every((mark, index) => mark.counter === b.ring[index]?.counter) && formatValue(a) === formatValue(b);
}
