import { noFaults, type PlanProfile, planProfiles } from "../../../src/index.js";
import { lateFirstDelete } from "./late-first-attempt.js";
import { drawn, type Mutant } from "./mutants.js";

const { collecting, duelling, retrying } = planProfiles;
const creation = "core/src/register/creation.ts";
const mutation = "core/src/register/mutation.ts";
const replica = "core/src/register/replica.ts";
const seedsMax = 30_000;

function guessing(quorum: string, profile: PlanProfile): Mutant["plan"] {
  const plan = drawn(quorum, profile);
  return (seed) => ({ ...plan(seed), guessesNew: true });
}

function deleting(quorum: string, profile: PlanProfile): Mutant["plan"] {
  const plan = drawn(quorum, { ...profile, kinds: { put: 3, delete: 3, read: 2, stat: 0 } });
  return (seed) => ({ ...plan(seed), guessesUnanimous: true });
}

/** A profile in which attempts arrive after another attempt's file has been deleted and its tombstone collected. */
const outlived: PlanProfile = {
  ...collecting,
  conditions: { none: 1, absent: 0, version: 0, etag: 0 },
  operationsPerClient: [1, 3],
  attempts: [2, 3],
  timeoutMs: [20, 80],
  overrun: 20,
  reordering: 0.15,
  lateMs: 400,
  loss: 0.05,
  counterHints: { none: 0, "own replica": 1, "highest seen": 0 },
};

/**
 * Clients that race to create the file, on replicas that miss many messages and whose floors keep raising the ballots.
 */
const racing: PlanProfile = {
  kinds: { put: 1, delete: 0, read: 0, stat: 0 },
  conditions: { none: 0, absent: 1, version: 0, etag: 0 },
  clients: [2, 4],
  operationsPerClient: [1, 2],
  restMs: 80,
  faults: { ...noFaults, foreign_floor: 4, partition: 2, corruption: 3 },
  faultsPerHistory: [6, 14],
  faultForMs: 150,
  faultFreeChance: 0,
  counterHints: { none: 1, "own replica": 0, "highest seen": 0 },
};

/** All of these plans pass with every rule in place. */
export const creationPlans = {
  outlived: guessing("3/2/2", outlived),
  racing: guessing("3/2/2", racing),
  deleting: deleting("3/2/2", duelling),
  deletingAgain: deleting("3/2/2", retrying),
  lateFirstDelete,
};

/** The rules of PROTOCOL.md, "New files" and "Deletes". */
export const creationMutants: readonly Mutant[] = [
  {
    rule: "CREATE: refused by a replica that has a record",
    patches: [{ file: replica, find: "if (request.creates && view.register) return nack(view);", replace: "" }],
    plan: creationPlans.racing,
    seedsMax,
  },
  {
    rule: "CREATE: a damaged record does not count as absent",
    patches: [{ file: replica, find: "if (request.creates) return { reply: corrupt };", replace: "" }],
    plan: creationPlans.racing,
    seedsMax,
  },
  {
    rule: "CREATE: the coordinator's replica votes after another one",
    patches: [
      {
        file: mutation,
        find: "this.#acceptRequest({ creates: true }))",
        replace: "this.#acceptRequest({ creates: true })), this.#acceptHere()",
      },
    ],
    plan: guessing("3/2/2", duelling),
    seedsMax,
  },
  {
    rule: "CREATE: the coordinator's replica holds no value",
    patches: [{ file: creation, find: "isZeroBallot(reply.accepted) && ", replace: "" }],
    plan: creationPlans.racing,
    seedsMax,
  },
  {
    rule: "CREATE: only where two promises are a quorum",
    patches: [{ file: creation, find: "other === self.node ||", replace: "true ||" }],
    plan: guessing("5/3/3", duelling),
    seedsMax,
  },
  {
    rule: "CREATE: only if the condition holds for an absent file",
    patches: [{ file: creation, find: "if (!conditionHolds(condition, undefined)) return false;", replace: "" }],
    plan: guessing("3/2/2", retrying),
    seedsMax,
  },
  {
    rule: "CREATE: no other attempt can have been erased",
    patches: [{ file: creation, find: "seenVersion + 1 < ballot.counter", replace: "false" }],
    plan: creationPlans.outlived,
    seedsMax,
  },
  {
    rule: "REPLACE: refused by a replica that has another value",
    patches: [{ file: replica, find: "!sameBallot(register.accepted, request.replaces)", replace: "false" }],
    plan: creationPlans.deleting,
    seedsMax,
  },
  {
    rule: "REPLACE: the coordinator's replica votes after another one",
    patches: [
      { file: mutation, find: "{ creates: false }) })]", replace: "{ creates: false }) }), this.#acceptHere()]" },
    ],
    plan: creationPlans.deleting,
    seedsMax,
  },
  {
    rule: "REPLACE: only where two promises are a quorum",
    patches: [{ file: creation, find: "self.node === other ||", replace: "true ||" }],
    plan: deleting("5/3/3", duelling),
    seedsMax,
  },
  {
    rule: "REPLACE: only if the value meets the condition",
    patches: [
      { file: mutation, find: "if (!conditionHolds(this.#request.condition, value)) return false;", replace: "" },
    ],
    plan: creationPlans.deletingAgain,
    seedsMax,
  },
  {
    rule: "REPLACE: not if the value has the mutation's mark",
    patches: [
      {
        file: mutation,
        find: "this.#request.requestId) !== undefined)",
        replace: "this.#request.requestId) && false)",
      },
    ],
    plan: lateFirstDelete,
    seedsMax: 1000,
  },
  {
    rule: "REPLACE: only if the ring proves the attempt",
    patches: [{ file: mutation, find: " && !this.#isUnproven(value, erased);", replace: ";" }],
    plan: lateFirstDelete,
    seedsMax: 1000,
  },
];
