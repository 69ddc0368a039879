import { assert } from "../assert.js";
import type { NodeFailure } from "../errors.js";
import type { NodeId } from "../ids.js";
import { type Electorate, type QuorumKind, quorumShortfall, quorumSize } from "./electorate.js";

export type TallyResult = "pending" | "won" | "lost";

export interface MissingQuorum {
  /** What the answers were needed for. A read may have to finish a write. */
  readonly quorum?: "read" | "write";
  readonly needed: number;
  readonly got: number;
  /** `got` includes nodes that were not waited for. */
  readonly isAtMost?: true;
  readonly nodes: readonly NodeFailure[];
}

/** Counts the replies to one request that was sent to every voter. Only the first reply of each node counts. */
export class Tally {
  readonly #voters: Electorate;
  readonly #kind: QuorumKind;
  // Arrays, not sets: they are faster for at most `replicasMax` entries, and every round of every operation has a
  // tally.
  readonly #ayes: NodeId[] = [];
  readonly #noes: { readonly node: NodeId; readonly reason: string }[] = [];

  constructor(voters: Electorate, kind: QuorumKind) {
    this.#voters = voters;
    this.#kind = kind;
  }

  /** Counts a yes. Returns false if the node has already answered or is not a voter. */
  aye(node: NodeId): boolean {
    if (!this.#mayAnswer(node)) return false;
    this.#ayes.push(node);
    return true;
  }

  /** Counts a no, with a human-readable reason. */
  no(node: NodeId, reason: string): boolean {
    if (!this.#mayAnswer(node)) return false;
    this.#noes.push({ node, reason });
    return true;
  }

  #mayAnswer(node: NodeId): boolean {
    return !this.#saidAye(node) && !this.#saidNo(node) && this.#voters.members.includes(node);
  }

  #saidAye(node: NodeId): boolean {
    return this.#ayes.includes(node);
  }

  #saidNo(node: NodeId): boolean {
    for (const no of this.#noes) if (no.node === node) return true;
    return false;
  }

  /** `lost` when the nodes that have not answered yet cannot make up a quorum any more. */
  get result(): TallyResult {
    let result: TallyResult = "won";
    for (const group of this.#voters.groups) {
      let ayes = 0;
      let noes = 0;
      for (const node of group.members) {
        if (this.#saidAye(node)) ayes += 1;
        else if (this.#saidNo(node)) noes += 1;
      }
      const needed = quorumSize(group, this.#kind);
      if (group.members.length - noes < needed) return "lost";
      if (ayes < needed) result = "pending";
    }
    return result;
  }

  get allAnswered(): boolean {
    const answered = this.#ayes.length + this.#noes.length;
    assert(answered <= this.#voters.members.length, "a node that is not a voter was counted");
    return answered === this.#voters.members.length;
  }

  get ayes(): readonly NodeId[] {
    return [...this.#ayes];
  }

  get failures(): readonly NodeFailure[] {
    return [...this.#noes];
  }

  /** Why there is no quorum. A tally may be lost before the live nodes answer, so those count in its favor then. */
  get missingQuorum(): MissingQuorum {
    const quorum = this.#kind === "read" ? "read" : "write";
    if (this.result !== "lost" || this.allAnswered) return { quorum, ...this.shortfall, nodes: this.failures };
    const atBest = quorumShortfall(this.#voters, this.#kind, (node) => !this.#saidNo(node));
    return { quorum, ...atBest, isAtMost: true, nodes: this.failures };
  }

  get shortfall(): { readonly needed: number; readonly got: number } {
    return quorumShortfall(this.#voters, this.#kind, (node) => this.#saidAye(node));
  }
}
