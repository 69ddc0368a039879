/**
 * Explains a `Judgement`, the prediction of what a read would return now, in sentences. They are for users who want to
 * know how the replicas vote on their file.
 *
 * In a judgement, `counted` are the replicas that reported their state, `finding` is the value with the highest
 * accepted ballot among them, and `holders` are those of them that have it. `isNewest` means that a read quorum
 * confirms that nothing newer was chosen. `without` is the result of a read whose quorum includes none of the holders.
 */
import { unreachable } from "../assert.js";
import type { NodeId } from "../ids.js";
import {
  type Electorate,
  hasQuorum,
  isJoint,
  quorumShortfall,
  type QuorumKind,
  quorumSize,
} from "../quorum/electorate.js";
import { compareBallots, formatBallot, isZeroBallot, zeroBallot } from "../register/ballot.js";
import type { Finding } from "../register/known.js";
import type { Value } from "../register/value.js";
import type { Judgement, Testimonies } from "./verdict.js";

export interface Explained {
  readonly voters: Electorate;
  /** Each replica's state of the file, or the reason why it reported none. */
  readonly testimonies: Testimonies;
  readonly judgement: Judgement;
  /** Replicas with an intact record but damaged content: they can vote, but not serve it. */
  readonly contentDamaged: readonly NodeId[];
}

/** The reasons for the verdict, one sentence per step, in the order in which a read decides. */
export function reasonsOf(explained: Explained): readonly string[] {
  const { voters } = explained;
  return [
    isJoint(voters)
      ? jointSentence(voters)
      : `${capitalize(nodeList(voters.members))} ${voters.members.length === 1 ? "votes" : "vote"} on this file.`,
    ...answerSentences(explained),
    ...findingSentences(explained),
    ...promiseSentences(explained),
    verdictSentence(explained),
  ];
}

/** What a linearizable read has to do now. */
export function readNeeds(explained: Explained): string {
  const { voters, judgement, contentDamaged } = explained;
  const { verdict, counted, holders, shortfall, finding } = judgement;
  const quorum = `needs ${quorumPhrase(voters, "read", "answer")}`;
  if (verdict === "no_quorum") {
    const others = voters.members.filter((node) => !counted.includes(node));
    const until = others.length === 1 ? `${nodeList(others)} answers` : `more of ${nodeList(others)} answer`;
    return `A read ${quorum} but gets only ${shortfall.got}: it fails until ${until}.`;
  }
  const parts = [`A read ${quorum}; ${sparePhrase(voters, "read", counted)}.`];
  if (verdict === "unsettled") {
    const missing = voters.members.filter((node) => !holders.includes(node));
    parts.push(
      isJoint(voters) || !judgement.isNewest
        ? "It must then get the newest value chosen by a round of its own: promises first, then votes."
        : `It then writes ${versionOf(finding)} back to ${nodeList(missing)}, until ${quorumPhrase(voters, "write", "replica")} ${quorumHasOrHave(voters, "write")} it.`,
    );
  } else if (verdict === "found") {
    const intactHolders = holders.filter((node) => !contentDamaged.includes(node));
    parts.push(
      intactHolders.length === 0
        ? "Every replica of this version has damaged content: it cannot be read until one is repaired."
        : `It takes one round trip; the content comes from ${intactHolders.length === 1 ? "" : "one of "}${nodeList(intactHolders)}.`,
    );
  } else parts.push("It takes one round trip.");
  return parts.join(" ");
}

/** What a write has to do now. */
export function writeNeeds(explained: Explained): string {
  const { voters, judgement } = explained;
  const { counted } = judgement;
  const promise = quorumPhrase(voters, "promise", "promise");
  const votes = quorumPhrase(voters, "write", "acknowledgement");
  const needs = `A write needs ${promise} and then ${votes}`;
  for (const kind of ["promise", "write"] as const) {
    if (hasQuorum(voters, kind, (node) => counted.includes(node))) continue;
    const { needed, got } = quorumShortfall(voters, kind, (node) => counted.includes(node));
    const requirement = kind === "write" ? "that must acknowledge it" : "that must promise";
    return `${needs}; only ${got} of the ${needed} replicas ${requirement} ${got === 1 ? "is" : "are"} available: it fails.`;
  }
  return `${needs}; ${sparePhrase(voters, "write", counted)}. ${ballotSentence(explained)}`.trimEnd();
}

/** Says which ballot a write needs. The votes for the last write also promised the next ballot to its coordinator. */
function ballotSentence(explained: Explained): string {
  const { voters } = explained;
  const { promised, promisedBy } = highestPromise(explained);
  if (isZeroBallot(promised)) return "";
  const text = formatBallot(promised);
  return hasQuorum(voters, "promise", (node) => promisedBy.includes(node))
    ? `Node ${promised.node} already has enough promises for ballot ${text}, so it can skip to the votes; any other node needs a higher ballot.`
    : `Its ballot must be above ${text}.`;
}

function jointSentence({ groups }: Electorate): string {
  const [from, to] = groups.map(({ members }) => nodeList(members));
  return `The file is moving from ${from ?? "nowhere"} to ${to ?? "nowhere"}: both groups must reach every quorum.`;
}

function answerSentences({ voters, testimonies, judgement }: Explained): readonly string[] {
  const { counted } = judgement;
  const answered = counted.length === 0 ? "None of them answered." : `${capitalize(nodeList(counted))} answered.`;
  const others = voters.members.flatMap((node) => {
    const testimony = testimonies.get(node);
    switch (testimony?.kind) {
      case "abstains":
        return [`Node ${node} abstains: ${testimony.reason}.`];
      case "silent":
        return [`Node ${node} did not answer: ${testimony.reason}.`];
      case "state":
      case undefined:
        return [];
      default:
        return unreachable(testimony);
    }
  });
  return [answered, ...others];
}

function findingSentences(explained: Explained): readonly string[] {
  const { voters, testimonies, judgement } = explained;
  const { finding, holders, proof, counted } = judgement;
  if (counted.length === 0) return [];
  if (isZeroBallot(finding.accepted)) return ["None of them has a record of this file."];
  const newestSentence = `The newest value that any of them accepted is ${valueText(finding.value)}, at ballot ${formatBallot(finding.accepted)}, on ${nodeList(holders)}.`;
  const older = counted.flatMap((node) => {
    const testimony = testimonies.get(node);
    if (holders.includes(node) || testimony?.kind !== "state") return [];
    const { accepted, value } = testimony.state;
    return isZeroBallot(accepted)
      ? [`Node ${node} has no record of it.`]
      : [`Node ${node} still has ${valueText(value)}, from ballot ${formatBallot(accepted)}.`];
  });
  return [newestSentence, ...older, proofSentence({ voters, proof, holders })];
}

function proofSentence({
  voters,
  proof,
  holders,
}: Pick<Explained, "voters"> & Pick<Judgement, "proof" | "holders">): string {
  switch (proof?.kind) {
    case "votes":
      return `It has ${votesPhrase(holders.length)}, and a write needs ${quorumNumber(voters, "write")}: it is chosen, and no read returns anything older.`;
    case "told":
      return `It has ${votesPhrase(holders.length)} from the nodes that answered, but ${nodeList(proof.nodes)} ${proof.nodes.length === 1 ? "knows" : "know"} that it was chosen.`;
    case "nothing":
    case undefined:
      return `It has ${holders.length} of the ${quorumNumber(voters, "write")} votes that a write needs, and no node knows that it was chosen: the write may still be running, or its coordinator stopped halfway.`;
  }
}

/** Names the replicas with the highest promise, if that is above all accepted ballots. */
function promiseSentences(explained: Explained): readonly string[] {
  const { finding } = explained.judgement;
  const { promised, promisedBy } = highestPromise(explained);
  if (compareBallots(promised, finding.accepted) <= 0) return [];
  return [
    `${capitalize(nodeList(promisedBy))} ${hasOrHave(promisedBy)} promised ballot ${formatBallot(promised)} to node ${promised.node}, ` +
      `which can write with it: they refuse votes below that ballot.`,
  ];
}

function highestPromise({ testimonies }: Explained): { promised: typeof zeroBallot; promisedBy: readonly NodeId[] } {
  let promised = zeroBallot;
  let promisedBy: NodeId[] = [];
  for (const [node, testimony] of testimonies) {
    if (testimony.kind !== "state") continue;
    const order = compareBallots(testimony.promised, promised);
    if (order > 0) promisedBy = [];
    if (order >= 0) promisedBy.push(node);
    if (order > 0) promised = testimony.promised;
  }
  return { promised, promisedBy };
}

function verdictSentence({ voters, judgement }: Explained): string {
  const { verdict, finding, without, isNewest, shortfall } = judgement;
  switch (verdict) {
    case "found":
      return `So a read returns ${versionOf(finding)}.`;
    case "absent":
      return isZeroBallot(finding.accepted) ? "So a read finds no file." : "So a read finds no file: it was deleted.";
    case "no_quorum":
      return `So a read fails: it needs ${shortfall.needed} ${shortfall.needed === 1 ? "answer" : "answers"}${isJoint(voters) ? " in each group" : ""} but gets only ${shortfall.got}.`;
    case "unsettled": {
      const first = isNewest
        ? `So a read that finds ${versionOf(finding)} gets it chosen before returning it`
        : "A replica that has erased a tombstone cannot confirm what was found, so a read must get it chosen before returning it";
      return without ? `${first}; a read that does not find it ${answerText(without)}.` : `${first}.`;
    }
    default:
      return unreachable(verdict);
  }
}

function answerText(finding: Finding): string {
  return finding.value?.kind === "live" ? `returns ${versionOf(finding)}` : "finds no file";
}

function versionOf({ value }: Finding): string {
  if (!value) return "nothing";
  return value.kind === "live" ? `version ${value.version.counter}` : `the delete of version ${value.version.counter}`;
}

function valueText(value: Value | undefined): string {
  if (!value) return "nothing";
  const { counter } = value.version;
  return value.kind === "live" ? `version ${counter} (${value.size} bytes)` : `a delete, version ${counter}`;
}

/** Formats a quorum as `2 of 3 acknowledgements`; while the file is moving, once for each group. */
function quorumPhrase(voters: Electorate, kind: QuorumKind, noun: string): string {
  const texts = voters.groups.map((group) => {
    const size = quorumSize(group, kind);
    return `${size} of ${group.members.length} ${noun}${group.members.length === 1 ? "" : "s"}`;
  });
  const [first = "", second] = texts;
  if (second === undefined) return first;
  return first === second
    ? `${first} in each of the two groups`
    : `${first} in the old group and ${second} in the new one`;
}

function quorumNumber(voters: Electorate, kind: QuorumKind): string {
  const sizes = [...new Set(voters.groups.map((group) => quorumSize(group, kind)))];
  const number = Math.max(...sizes);
  return isJoint(voters) ? `${number} in each group` : String(number);
}

function quorumHasOrHave(voters: Electorate, kind: QuorumKind): string {
  return voters.groups.every((group) => quorumSize(group, kind) === 1) ? "has" : "have";
}

/** Says how many more replicas can fail: `3 replicas are available, so 1 more can fail`. */
function sparePhrase(voters: Electorate, kind: QuorumKind, available: readonly NodeId[]): string {
  const spares = voters.groups.map((group) => {
    const answering = group.members.filter((node) => available.includes(node)).length;
    const needed =
      kind === "write" ? Math.max(quorumSize(group, kind), quorumSize(group, "promise")) : quorumSize(group, kind);
    return answering - needed;
  });
  const count = Math.max(0, Math.min(...spares));
  const availability = availableReplicas(available.length);
  if (count === 0) return `${availability}, and all of them are needed`;
  return `${availability}, so ${count} more can fail`;
}

function availableReplicas(count: number): string {
  return `${count} ${count === 1 ? "replica is" : "replicas are"} available`;
}

function votesPhrase(count: number): string {
  return `${count} ${count === 1 ? "vote" : "votes"}`;
}

function nodeList(list: readonly NodeId[]): string {
  const numbers = [...list].sort((a, b) => a - b).map(String);
  const last = numbers.pop();
  if (last === undefined) return "no node";
  return numbers.length === 0 ? `node ${last}` : `nodes ${numbers.join(", ")} and ${last}`;
}

function hasOrHave(list: readonly NodeId[]): string {
  return list.length === 1 ? "has" : "have";
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
