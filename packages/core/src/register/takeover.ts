/**
 * Decides what a node that takes over a partition does with one of its files (PROTOCOL.md, "Taking a partition over").
 *
 * While a partition moves, every vote needs quorums of the old group *and* of the new one. Values chosen before the
 * move have votes in the old group only. Each node of the new group, including those that stay, must make sure that
 * these values survive. It asks members of the old group that already follow the new layout, and so accept no more
 * votes under the old one. Any R of them intersect every past or future write quorum of the old layout: one of them
 * voted for the value, and did so before it was asked.
 *
 * If the highest ballot in their replies is known to be chosen, the node copies its value, by giving its own replica
 * ACCEPT(b, v). Otherwise, the copy itself could make the value chosen, unnoticed by a proposal that holds a higher
 * promise. Only a round at a new ballot can settle that case; see `transfer` in `Intent`.
 *
 * Two shortcuts are unsafe. One is to always copy the highest value. The other is to leave an uncertain value alone if
 * the node already holds it. Its ballot rests on promises of the old group, which promise quorums of the new group need
 * not intersect. So a second value could later be proposed at that ballot, or an older one be chosen below it and then
 * be overwritten by it.
 */
import { assert } from "../assert.js";
import type { NodeId } from "../ids.js";
import type { VoterGroup } from "../quorum/electorate.js";
import { type Ballot, compareBallots, isZeroBallot, sameBallot, zeroBallot } from "./ballot.js";

/** What a member of the old group holds of a file, as reported after it adopted the layout of the move. */
export type HeldState =
  | { readonly kind: "record"; readonly accepted: Ballot; readonly committed: Ballot }
  /** No record, or one that is a promise only. */
  | { readonly kind: "none" }
  /** The record is damaged: the node abstains. */
  | { readonly kind: "corrupt" };

export type Takeover =
  /**
   * Fetch the value that `holders` have at `ballot`, and give it to the local replica as an ACCEPT. A NACK means
   * `unsettled`.
   */
  | { readonly kind: "chosen"; readonly ballot: Ballot; readonly holders: readonly NodeId[] }
  /** The highest value may or may not be chosen: run a transfer round. */
  | { readonly kind: "unsettled" }
  | { readonly kind: "nothing" }
  /** Too few members of the old group have answered to decide. */
  | { readonly kind: "short"; readonly needed: number; readonly got: number };

export interface TakeoverQuestion {
  readonly self: NodeId;
  /** The old group (S in PROTOCOL.md), with the quorums of the file's bucket. */
  readonly from: VoterGroup;
  /** At most one per member of the old group. If `self` is a member, its own answer must be included. */
  readonly answers: ReadonlyMap<NodeId, HeldState>;
}

export function takeoverOf({ self, from, answers }: TakeoverQuestion): Takeover {
  assert(!from.members.includes(self) || answers.has(self), "a member of the old group must count its own record");
  let got = 0;
  let highest = zeroBallot;
  for (const node of from.members) {
    const held = answers.get(node);
    if (!held || held.kind === "corrupt") continue;
    got += 1;
    if (held.kind === "record" && compareBallots(held.accepted, highest) > 0) highest = held.accepted;
  }
  if (got < from.read) return { kind: "short", needed: from.read, got };
  if (isZeroBallot(highest)) return { kind: "nothing" };
  const holders: NodeId[] = [];
  let hasCommitHint = false;
  for (const node of from.members) {
    const held = answers.get(node);
    if (held?.kind !== "record") continue;
    if (sameBallot(held.accepted, highest)) holders.push(node);
    if (sameBallot(held.committed, highest)) hasCommitHint = true;
  }
  return hasCommitHint || holders.length >= from.write
    ? { kind: "chosen", ballot: highest, holders }
    : { kind: "unsettled" };
}
