import type { QuorumSettings } from "@quorumfs/core";
import {
  type HistoryPlan,
  type PlanProfile,
  type SimulationOptions,
  coordinatorRules,
  drawPlan,
  drawResizingPlan,
  layoutRules,
  movingProfiles,
  noFaults,
  planProfiles,
  replicaRules,
  superNodeRules,
  takeoverRules,
  usualRanges,
} from "../../../src/index.js";
import { collectedWhileMoving } from "./collected-while-moving.js";
import { forgottenLayout } from "./forgotten-layout.js";
import { lateFirstAttempt } from "./late-first-attempt.js";
import { lateLayout } from "./late-layout.js";
import { lateRetries } from "./late-retries.js";
import { voteOfRemainingNode, voteThatIsReplayed, voteThatIsWrittenBack } from "./left-behind-votes.js";
import { loneVotes } from "./lone-votes.js";
import { promiseOfTheOldGroup } from "./promise-of-the-old-group.js";

/** Source text that occurs exactly once, and its replacement in the mutant. */
export interface Patch {
  /** Relative to packages/. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export interface Mutant {
  /** The rule that is removed. */
  readonly rule: string;
  readonly patches?: readonly Patch[];
  /** Disables rules of the simulated shell, for those that are not implemented in core. */
  readonly options?: SimulationOptions;
  /** The plan for a seed: random, or hand-written for a rule whose failure needs many coincidences. */
  readonly plan: (seed: number) => HistoryPlan;
  /** The first seed; default 1. Higher for rare failures that take long to find. */
  readonly firstSeed?: number;
  /** The mutant must be caught within this many seeds: about three times the number observed. */
  readonly seedsMax: number;
}

/** Draws random plans from a profile. */
export function drawn(quorum: string, overrides: PlanProfile = {}): (seed: number) => HistoryPlan {
  const [replicas = 0, read = 0, write = 0] = quorum.split("/").map(Number);
  const settings: QuorumSettings = { replicas, read, write };
  return (seed) => drawPlan(seed, { ...usualRanges, ...overrides, quorum: settings });
}

const register = "core/src/register";
const { lossy, collecting, crashing, duelling, retrying, overflowingRing, corrupting } = planProfiles;
/**
 * Shortens the ring of request ids, so that short histories overflow it. The protocol must be correct with any ring
 * size.
 */
export const shortRing: Patch = {
  file: `${register}/value.ts`,
  find: "export const ringSizeMax = 8;",
  replace: "export const ringSizeMax = 1;",
};

const promiseByR: readonly Patch[] = [
  {
    file: "core/src/quorum/electorate.ts",
    find: "Math.max(group.read, Math.floor(group.members.length / 2) + 1)",
    replace: "group.read",
  },
];

const { moving, movingWithCollections, movingWithCrashes, movingWithStaleLayouts, movingWithRisingBallots } =
  movingProfiles;
const transferVoters = "return { groups: [{ ...from, write: 0 }, to], members: joint.members };";
const layout = "core/src/layout/layout.ts";

/** The hand-written plans by name. All of them pass with every rule in place. */
export const scriptedPlans = {
  lateLayout,
  loneVotes,
  lateRetries,
  lateFirstAttempt,
  collectedWhileMoving,
  promiseOfTheOldGroup,
  voteOfRemainingNode,
  voteThatIsReplayed,
  voteThatIsWrittenBack,
  forgottenLayout,
} as const;

export const mutants: readonly Mutant[] = [
  {
    rule: "PREPARE: the promise is stored",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "return { reply: stateOf({ ...view, register }, false), store: register };",
        replace: "return { reply: stateOf({ ...view, register }, false) };",
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "PREPARE: an equal ballot is refused",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "compareBallots(ballot, promised) <= 0) return nack(view)",
        replace: "compareBallots(ballot, promised) < 0) return nack(view)",
      },
    ],
    plan: drawn("3/2/2", duelling),
    seedsMax: 30_000,
  },
  {
    rule: "PREPARE: any two promise quorums intersect",
    patches: promiseByR,
    plan: drawn("5/2/4", duelling),
    seedsMax: 30_000,
  },
  {
    rule: "ACCEPT: refused below the promise",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "if (compareBallots(ballot, promised) < 0 || compareBallots(ballot, accepted) < 0) return nack(view);",
        replace: "if (compareBallots(ballot, accepted) < 0) return nack(view);",
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "replica: replies after the sync",
    options: { replicaRules: { ...replicaRules, replyAfterSync: false } },
    plan: drawn("3/2/2", crashing),
    seedsMax: 30_000,
  },
  {
    rule: "replica: abstains when its record is damaged",
    options: { replicaRules: { ...replicaRules, abstainWhenCorrupt: false } },
    plan: drawn("3/2/2", {
      faults: { ...noFaults, corruption: 3, partition: 2 },
      faultsPerHistory: [2, 6],
      faultFreeChance: 0.1,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "damaged record: only a vote above the ceiling replaces it",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "{ register, floor: ceiling, committed: zeroBallot, counterBase }",
        replace: "{ register, floor: 0, committed: zeroBallot, counterBase }",
      },
    ],
    plan: drawn("3/2/2", corrupting),
    seedsMax: 30_000,
  },
  {
    rule: "damaged record: a ballot equal to the ceiling is refused",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "{ register, floor: ceiling, committed: zeroBallot, counterBase }",
        replace: "{ register, floor: ceiling - 1, committed: zeroBallot, counterBase }",
      },
    ],
    plan: drawn("3/2/2", {
      ...corrupting,
      kinds: { put: 3, delete: 0, read: 1, stat: 0 },
      conditions: { none: 1, absent: 0, version: 0, etag: 0 },
      operationsPerClient: [1, 2],
      restMs: 4,
      faults: { ...noFaults, corruption: 3, partition: 1 },
      faultForMs: 15,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "damaged record: nothing is promised before a vote has replaced it",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: " && request.replacesLost && isOnlyCopy",
        replace: "",
      },
    ],
    plan: drawn("3/2/2", corrupting),
    seedsMax: 30_000,
  },
  {
    rule: "damaged record: an abstention does not count as a promise",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: '      case "corrupt":\n',
        replace:
          '      case "corrupt": if (this.#phase === "prepare") { this.#tally.aye(from); return this.#tally.result === "won" ? this.#decide() : []; }\n',
      },
    ],
    plan: drawn("3/2/2", corrupting),
    seedsMax: 30_000,
  },
  {
    rule: "ceiling: promises raise it as well as votes",
    options: { replicaRules: { ...replicaRules, ceilingCoversPromises: false } },
    plan: drawn("3/2/2", corrupting),
    seedsMax: 30_000,
  },
  {
    rule: "floor: without a record, ballots up to the floor are refused",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "return !view.register && ballot.counter <= view.floor;",
        replace: "return false && view;",
      },
    ],
    plan: drawn("3/2/2", collecting),
    seedsMax: 30_000,
  },
  {
    rule: "floor: follows the promised ballot, not the accepted one",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "Math.max(view.floor, register.promised.counter)",
        replace: "Math.max(view.floor, register.accepted.counter)",
      },
    ],
    plan: drawn("3/2/2", {
      ...collecting,
      kinds: { put: 5, delete: 5, read: 1, stat: 0 },
      conditions: { none: 1, absent: 0, version: 0, etag: 0 },
      faults: { ...noFaults, collection: 8, partition: 2 },
      reordering: 0.3,
      lateMs: 60,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "ERASE: only if the record is still at the collected ballot",
    patches: [
      {
        file: `${register}/replica.ts`,
        find: "if (!register || !sameBallot(register.accepted, ballot)) return { reply: ok };",
        replace: "if (!register) return { reply: ok };",
      },
    ],
    plan: drawn("3/2/2", collecting),
    seedsMax: 30_000,
  },
  {
    rule: "collection: needs the votes of all N replicas, not only W",
    patches: [
      {
        file: `${register}/collection.ts`,
        find: "if (missing.length === 0) return this.#erase();",
        replace: "if (missing.length >= 0) return this.#erase();",
      },
      {
        file: `${register}/collection.ts`,
        find: "if (this.#voted.size < members.length) return [];",
        replace: "if (this.#voted.size < (this.#request.voters.groups[0]?.write ?? 0)) return [];",
      },
    ],
    plan: drawn("3/2/2", collecting),
    seedsMax: 30_000,
  },
  {
    // Intersecting promise quorums also limit a ballot to one operation, so both rules must be removed.
    rule: "ballot: unique by node and incarnation, if promise quorums do not intersect",
    patches: [
      ...promiseByR,
      {
        file: `${register}/ballot.ts`,
        find: "return a.counter - b.counter || a.node - b.node || a.incarnation - b.incarnation;",
        replace: "return a.counter - b.counter;",
      },
      {
        file: `${register}/ballot.ts`,
        find: "return a.counter === b.counter && a.node === b.node && a.incarnation === b.incarnation;",
        replace: "return a.counter === b.counter;",
      },
    ],
    plan: drawn("5/2/4", duelling),
    seedsMax: 30_000,
  },
  {
    rule: "ballot: the incarnation grows at every start, if promise quorums do not intersect",
    patches: promiseByR,
    options: { coordinatorRules: { ...coordinatorRules, countsIncarnations: false } },
    plan: drawn("5/2/4", {
      ...duelling,
      faults: { ...noFaults, coordinator_crash: 1 },
      faultsPerHistory: [4, 10],
      faultForMs: 10,
      counterHints: { none: 1, "own replica": 0, "highest seen": 0 },
      faultFreeChance: 0,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "quorum: R + W > N",
    plan: drawn("3/1/2"),
    seedsMax: 30_000,
  },
  {
    rule: "chosen value: is recognized by W votes, not R",
    patches: [
      {
        file: `${register}/known.ts`,
        find: 'return hasQuorum(voters, "write", (node) => {',
        replace: 'return hasQuorum(voters, "read", (node) => {',
      },
    ],
    plan: drawn("5/2/4"),
    seedsMax: 30_000,
  },
  {
    rule: "chosen value: is recognized by a hint of its own ballot, not of a higher one",
    patches: [
      {
        file: `${register}/known.ts`,
        find: "if (sameBallot(reply.committed, finding.accepted)) return true;",
        replace: "if (compareBallots(reply.committed, finding.accepted) >= 0) return true;",
      },
    ],
    plan: drawn("3/2/2", {
      ...lossy,
      clients: [3, 5],
      operationsPerClient: [1, 2],
      loss: 0.4,
      reordering: 0.5,
      lateMs: 30,
      extraCoordinator: 1,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "chosen value: a floor does not count as a vote for a tombstone",
    patches: [
      {
        file: `${register}/known.ts`,
        find: "return sameBallot(reply.accepted, finding.accepted);",
        replace:
          'return sameBallot(reply.accepted, finding.accepted) || (finding.value?.kind === "tombstone" && isZeroBallot(reply.accepted) && reply.floor >= finding.accepted.counter);',
      },
    ],
    plan: drawn("3/2/2", {
      ...collecting,
      conditions: { none: 1, absent: 0, version: 0, etag: 0 },
      kinds: { put: 2, delete: 3, read: 5, stat: 0 },
      faults: { ...noFaults, foreign_floor: 4, partition: 2, replica_crash: 2 },
      loss: 0.5,
      restMs: 6,
      timeoutMs: [4, 40],
    }),
    seedsMax: 30_000,
  },
  {
    rule: "read: a value that is not known to be chosen is written back",
    patches: [
      {
        file: `${register}/reading.ts`,
        find: "if (isNewest(finding, this.#replies, voters) && isKnown(finding, this.#replies, voters))",
        replace: "if (isNewest(finding, this.#replies, voters))",
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "read: a replica that has erased the file does not confirm an older value",
    patches: [
      {
        file: `${register}/known.ts`,
        find: "return !isZeroBallot(reply.accepted) || reply.floor < finding.accepted.counter;",
        replace: "return true;",
      },
    ],
    plan: drawn("2/2/1", {
      ...collecting,
      kinds: { put: 4, delete: 4, read: 4, stat: 0 },
      conditions: { none: 1, absent: 0, version: 0, etag: 0 },
      operationsPerClient: [1, 4],
      faults: { ...noFaults, collection: 6, replica_crash: 2 },
      reordering: 0.3,
      lateMs: 150,
      loss: 0.05,
      timeoutMs: [60, 300],
      faultFreeChance: 0.3,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "read: a NACK does not count as a vote",
    patches: [
      {
        file: `${register}/reading.ts`,
        find: 'if (reply.kind === "ok") this.#tally.aye(from);',
        replace: 'if (reply.kind === "ok" || reply.kind === "nack") this.#tally.aye(from);',
      },
    ],
    plan: drawn("3/2/2", duelling),
    seedsMax: 30_000,
  },
  {
    rule: "read: content belongs to the version that was voted on",
    patches: [
      {
        file: `${register}/reading.ts`,
        find: "&& sameBallot(fetched.version, value.version)",
        replace: "",
      },
    ],
    plan: drawn("3/2/2", duelling),
    seedsMax: 30_000,
  },
  {
    rule: "mutation: a NACK does not count as a vote",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "        this.#overtaken = true;\n",
        replace: "        if (this.#phase === 'accept') return this.#onVote(from);\n        this.#overtaken = true;\n",
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "mutation: replies count in their own round only",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "this.#noteCounters(reply);\n    if (round !== this.#round) return [];",
        replace: "this.#noteCounters(reply);",
      },
    ],
    plan: drawn("3/2/2", duelling),
    seedsMax: 30_000,
  },
  {
    rule: "mutation: a version's counter is above its predecessor's",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "if (Math.max(finding.floor, finding.accepted.counter) >= this.#ballot.counter) return this.#prepareHigher();",
        replace: "",
      },
    ],
    plan: drawn("3/2/2", {
      ...duelling,
      kinds: { put: 4, delete: 1, read: 6, stat: 0 },
      operationsPerClient: [1, 3],
      counterHints: { none: 1, "own replica": 0, "highest seen": 0 },
    }),
    seedsMax: 30_000,
  },
  {
    rule: "mutation: COMMIT is sent only after W votes",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "return [this.#send(this.#request.voters.members, this.#acceptRequest({ creates: false }))];",
        replace:
          'const { members } = this.#request.voters; return [this.#send(members, this.#acceptRequest({ creates: false })), { kind: "send", round: 0, to: members, request: { kind: "commit", ballot: this.#ballot } }];',
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "kept promise: may be used to propose, but not to refuse a condition",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "if (findMark(this.#historyOf(current).value, requestId) || !conditionHolds(condition, current))\n      return this.#prepare();",
        replace:
          'if (!conditionHolds(condition, current)) return this.#finish({ kind: "condition_failed", current, before: false });',
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "kept promise: is not used if another attempt may have been erased",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "if (this.#isUnproven(current, Infinity)) return this.#prepare();",
        replace: "",
      },
    ],
    plan: lateFirstAttempt,
    seedsMax: 300,
  },
  {
    rule: "kept promise: is not used for a retry",
    patches: [
      shortRing,
      {
        file: `${register}/mutation.ts`,
        find: "if (!kept || mayHaveRun || this.#highestCounter > kept.next.counter) return this.#prepare();",
        replace: "if (!kept || this.#highestCounter > kept.next.counter) return this.#prepare();",
      },
    ],
    plan: drawn("3/2/2", overflowingRing),
    seedsMax: 30_000,
  },
  {
    rule: "condition: fails only against a value that is known to be chosen",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "if (known && !this.#mayTakeEffect) return",
        replace: "if (!this.#mayTakeEffect) return",
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "condition: fails only if no earlier proposal of this mutation may have a vote",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "if (known && !this.#mayTakeEffect) return",
        replace: "if (known) return",
      },
    ],
    plan: drawn("3/2/2", {
      ...duelling,
      conditions: { none: 1, absent: 5, version: 0, etag: 0 },
      kinds: { put: 5, delete: 4, read: 4, stat: 0 },
      timeoutMs: [6, 50],
      faults: { ...usualRanges.faults, corruption: 0 },
      loss: 0.6,
      faultFreeChance: 0,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "condition: a failure leaves a mark that other attempts can find",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "const ring = withMark(current, refusalOf(this.#request.requestId));",
        replace: "const ring = current?.ring ?? [];",
      },
    ],
    plan: drawn("3/2/2", {
      ...retrying,
      conditions: { none: 2, absent: 5, version: 0, etag: 0 },
      kinds: { put: 5, delete: 5, read: 2, stat: 0 },
      timeoutMs: [5, 25],
      overrun: 8,
      faults: { ...noFaults, coordinator_pause: 1, partition: 1 },
      faultsPerHistory: [4, 10],
      faultFreeChance: 0,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "retry: looks for the mark of an earlier attempt",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "const mark = findMark(this.#historyOf(current).value, requestId);",
        replace: "const mark = current && false ? findMark(current, requestId) : undefined;",
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "retry: a full ring may have lost its mark",
    patches: [
      shortRing,
      {
        file: `${register}/request-ring.ts`,
        find: "return !fromStart || erased >= lowest;",
        replace: "return erased >= lowest;",
      },
    ],
    plan: drawn("3/2/2", overflowingRing),
    seedsMax: 30_000,
  },
  {
    rule: "retry: a delayed first attempt must rule out that another attempt has run",
    patches: [
      shortRing,
      {
        file: `${register}/mutation.ts`,
        find: "return mayBeForgotten({ value, erased, lowest: seenVersion + 1, fromStart });",
        replace: "return false;",
      },
    ],
    plan: drawn("3/2/2", {
      ...retrying,
      conditions: { none: 2, absent: 3, version: 1, etag: 0 },
      kinds: { put: 5, delete: 4, read: 2, stat: 0 },
      timeoutMs: [5, 25],
      overrun: 8,
      faults: { ...noFaults, coordinator_pause: 1, partition: 1, collection: 1 },
      faultsPerHistory: [4, 10],
      faultFreeChance: 0,
    }),
    seedsMax: 30_000,
  },
  {
    rule: "retry: its mark may have been erased with a collected tombstone",
    patches: [
      {
        file: `${register}/request-ring.ts`,
        find: "return !fromStart || erased >= lowest;",
        replace: "return !fromStart;",
      },
    ],
    plan: drawn("3/2/2", { ...collecting, attempts: [2, 4], timeoutMs: [6, 60] }),
    seedsMax: 30_000,
  },
  {
    rule: "retry: every attempt creates a version above the one that its client has seen",
    patches: [
      shortRing,
      {
        file: `${register}/mutation.ts`,
        find: "this.#highestCounter = Math.max(request.counterHint, request.seenVersion);",
        replace: "this.#highestCounter = request.counterHint;",
      },
    ],
    plan: drawn("3/2/2", {
      ...overflowingRing,
      faults: { ...noFaults, foreign_floor: 3, coordinator_pause: 1, partition: 1 },
    }),
    seedsMax: 30_000,
  },
  {
    rule: "outcome: is unknown, not failed, once the proposal may have a vote",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: 'if (this.#inDoubt) return this.#finish({ kind: "unknown", reason, contended: this.#overtaken });',
        replace: "",
      },
    ],
    plan: drawn("3/2/2"),
    seedsMax: 30_000,
  },
  {
    rule: "joint layout: a write needs the new group, too",
    patches: [
      {
        file: layout,
        find: "groups.push(voterGroup(joining, first));",
        replace: "groups.push({ ...voterGroup(joining, first), write: 0 });",
      },
    ],
    plan: drawn("3/2/2", moving),
    seedsMax: 3_000,
  },
  {
    rule: "joint layout: a write needs the old group, too",
    patches: [
      {
        file: layout,
        find: "const groups = [holderGroup(assignment, first)];",
        replace: "const groups = [{ ...holderGroup(assignment, first), ...(joining.length > 0 && { write: 0 }) }];",
      },
    ],
    plan: drawn("3/2/2", moving),
    seedsMax: 3_000,
  },
  {
    rule: "joint layout: every quorum is needed in both groups, not in the old one only",
    patches: [
      {
        file: "core/src/quorum/tally.ts",
        find: "for (const group of this.#voters.groups) {",
        replace: "for (const group of this.#voters.groups.slice(0, 1)) {",
      },
    ],
    plan: drawn("3/2/2", moving),
    seedsMax: 3_000,
  },
  {
    rule: "joint layout: every quorum is needed in both groups, not in the new one only",
    patches: [
      {
        file: "core/src/quorum/tally.ts",
        find: "for (const group of this.#voters.groups) {",
        replace: "for (const group of this.#voters.groups.slice(-1)) {",
      },
    ],
    plan: drawn("3/2/2", moving),
    seedsMax: 3_000,
  },
  {
    rule: "vote: refused under an older layout",
    options: { replicaRules: { ...replicaRules, refusesOlderLayouts: false } },
    plan: drawn("3/2/2", moving),
    seedsMax: 3_000,
  },
  {
    rule: "vote: under a newer layout, waits until the replica has adopted it",
    options: { replicaRules: { ...replicaRules, waitsForNewerLayouts: false } },
    plan: drawn("3/1/3", movingWithCollections),
    seedsMax: 10_000,
  },
  {
    rule: "joining: a node first drops what it held of the partition",
    options: { replicaRules: { ...replicaRules, dropsStateOnJoin: false } },
    plan: drawn("4/3/2", movingWithCollections),
    firstSeed: 2_400,
    seedsMax: 7_500,
  },
  {
    rule: "end of a move: N - min(R, W) + 1 of the old group are fenced, not R",
    options: { superNodeRules: { ...superNodeRules, fence: "R" } },
    plan: drawn("3/1/3", movingWithStaleLayouts),
    seedsMax: 5_000,
  },
  {
    rule: "changing N: each group has the quorums of its own size",
    patches: [{ file: layout, find: "quorumsFor(first, members.length);", replace: "first;" }],
    plan: (seed) => drawResizingPlan(seed, { replicas: 1, read: 1, write: 1 }),
    seedsMax: 2_000,
  },
  {
    rule: "changing N: the size of the old group says how many must be fenced",
    options: { superNodeRules: { ...superNodeRules, fencesOldSize: false } },
    plan: (seed) => drawResizingPlan(seed, { replicas: 3, read: 1, write: 3 }),
    seedsMax: 20_000,
  },
  {
    rule: "end of a move: all of the new group have taken over, not W",
    options: { superNodeRules: { ...superNodeRules, waitsForAll: false } },
    plan: drawn("4/3/2", movingWithCollections),
    seedsMax: 5_000,
  },
  {
    rule: "end of a move: a takeover for another move does not count",
    options: { superNodeRules: { ...superNodeRules, checksTakeoverLayout: false } },
    plan: drawn("3/2/2", moving),
    seedsMax: 5_000,
  },
  {
    rule: "transfer round: needs promises from the old group",
    patches: [
      {
        file: "core/src/quorum/electorate.ts",
        find: transferVoters,
        replace: "return { groups: [to], members: joint.members };",
      },
    ],
    plan: drawn("3/2/2", moving),
    seedsMax: 3_000,
  },
  {
    rule: "transfer round: needs promises and votes from the new group",
    patches: [
      {
        file: "core/src/quorum/electorate.ts",
        find: transferVoters,
        replace: "return { groups: [from], members: joint.members };",
      },
    ],
    plan: drawn("3/2/2", movingWithCrashes),
    seedsMax: 3_000,
  },
  {
    rule: "transfer round: W of the new group, not of the old one, so that a lost node can be replaced where W = N",
    // A simulated coordinator runs even a hopeless round, whose votes would end the takeover.
    options: { takeoverRules: { ...takeoverRules, isDoneAfterFailure: () => false } },
    patches: [
      {
        file: "core/src/quorum/electorate.ts",
        find: transferVoters,
        replace: "return { groups: [from, { ...to, write: 0 }], members: joint.members };",
      },
    ],
    plan: drawn("3/1/3", moving),
    seedsMax: 3_000,
  },
  {
    rule: "transfer round: sends no COMMIT",
    patches: [
      {
        file: `${register}/mutation.ts`,
        find: "if (this.#isTransfer) return this.#finish(this.#outcomeOf(proposal));",
        replace: "",
      },
    ],
    plan: drawn("3/1/3", moving),
    seedsMax: 3_000,
  },
  {
    rule: "takeover: R of the old group are asked, not one",
    patches: [{ file: `${register}/takeover.ts`, find: "if (got < from.read)", replace: "if (got < 1)" }],
    plan: drawn("3/2/2", movingWithRisingBallots),
    firstSeed: 2_600,
    seedsMax: 7_500,
  },
  {
    rule: "operation: a vote under an older layout stays in doubt",
    options: { coordinatorRules: { ...coordinatorRules, staysInDoubtAcrossLayouts: false } },
    plan: drawn("5/2/4", moving),
    seedsMax: 3_000,
  },
  {
    rule: "takeover: only fenced nodes report what they hold",
    options: { replicaRules: { ...replicaRules, reportsOnlyWhenFenced: false } },
    plan: lateLayout,
    seedsMax: 100,
  },
  {
    rule: "takeover: copies only values that are known to be chosen",
    patches: [
      {
        file: `${register}/takeover.ts`,
        find: 'return hasCommitHint || holders.length >= from.write\n    ? { kind: "chosen", ballot: highest, holders }\n    : { kind: "unsettled" };',
        replace: 'return { kind: "chosen", ballot: highest, holders };',
      },
    ],
    plan: loneVotes,
    seedsMax: 100,
  },
  {
    rule: "takeover: floors are carried over",
    options: { takeoverRules: { ...takeoverRules, carriesFloor: false } },
    plan: lateRetries,
    seedsMax: 100,
  },
  {
    rule: "kept promise: ends with its layout",
    options: { coordinatorRules: { ...coordinatorRules, dropsPromisesOnLayoutChange: false } },
    plan: promiseOfTheOldGroup,
    seedsMax: 100,
  },
  {
    rule: "joint layout: a read writes nothing back",
    patches: [
      {
        file: `${register}/reading.ts`,
        find: "if (isJoint(voters) || !isNewest(finding, this.#replies, voters)) return this.#startIdentity();",
        replace: "if (!isNewest(finding, this.#replies, voters)) return this.#startIdentity();",
      },
    ],
    plan: voteThatIsWrittenBack,
    seedsMax: 100,
  },
  {
    rule: "joint layout: votes that were lost are not replayed",
    options: { takeoverRules: { ...takeoverRules, catchesUpOnlyOutsideMoves: false } },
    plan: voteThatIsReplayed,
    seedsMax: 100,
  },
  {
    rule: "takeover: a node that stays takes over, too",
    options: { takeoverRules: { ...takeoverRules, staysAndTakesOver: false } },
    plan: voteOfRemainingNode,
    seedsMax: 100,
  },
  {
    rule: "takeover: a node that stays counts its own record",
    options: { takeoverRules: { ...takeoverRules, countsOwnRecord: false } },
    plan: voteOfRemainingNode,
    seedsMax: 100,
  },
  {
    rule: "takeover: only a new vote makes up for a failed transfer round",
    options: { takeoverRules: { ...takeoverRules, isDoneAfterFailure: () => true } },
    plan: drawn("3/2/2", movingWithRisingBallots),
    seedsMax: 5_000,
  },
  {
    rule: "layout: is adopted only once it is durable",
    options: { layoutRules: { ...layoutRules, followsWhenDurable: false } },
    plan: forgottenLayout,
    seedsMax: 300,
  },
  {
    rule: "collection: while the partition moves, the votes of the old group are not enough",
    patches: [
      {
        file: `${register}/collection.ts`,
        find: "if (isJoint(this.#request.voters))",
        replace: "if (false)",
      },
      {
        file: `${register}/collection.ts`,
        find: "const missing = this.#request.voters.members.filter((node) => !this.#voted.has(node));",
        replace: "const missing = this.#request.voters.groups[0]!.members.filter((node) => !this.#voted.has(node));",
      },
      {
        file: `${register}/collection.ts`,
        find: "if (this.#voted.size < members.length) return [];",
        replace: "if (!this.#request.voters.groups[0]!.members.every((node) => this.#voted.has(node))) return [];",
      },
    ],
    plan: collectedWhileMoving,
    seedsMax: 100,
  },
];
