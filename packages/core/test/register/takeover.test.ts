import { describe, expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { ballot } from "@quorumfs/test-support/register-values";
import { type HeldState, type VoterGroup, nodeId, takeoverOf, zeroBallot } from "../../src/index.js";

const [n1, n2, n3, n4] = [nodeId(1), nodeId(2), nodeId(3), nodeId(4)];
const majorities: VoterGroup = { members: [n1, n2, n3], read: 2, write: 2 };

const none: HeldState = { kind: "none" };
const corrupt: HeldState = { kind: "corrupt" };
function holds(counter: number, committed = 0): HeldState {
  return { kind: "record", accepted: ballot(counter), committed: committed === 0 ? zeroBallot : ballot(committed) };
}

function decide(states: readonly (HeldState | undefined)[], from = majorities) {
  const entries = states.flatMap((held, index) => (held ? [[nodeId(index + 1), held] as const] : []));
  return takeoverOf({ self: n4, from, answers: new Map(entries) });
}

describe("taking a file over", () => {
  const rows: readonly (readonly [string, readonly (HeldState | undefined)[], object])[] = [
    ["does nothing if no member has a value", [none, none], { kind: "nothing" }],
    ["cannot decide with one of the two answers that it needs", [holds(3, 3)], { kind: "short", needed: 2, got: 1 }],
    ["does not count a damaged record as an answer", [holds(3), corrupt], { kind: "short", needed: 2, got: 1 }],
    ["copies a value with W votes", [holds(3), holds(3)], { kind: "chosen", ballot: ballot(3), holders: [n1, n2] }],
    ["needs a transfer round for a value with one vote", [holds(3), none], { kind: "unsettled" }],
    ["copies a value with one vote and a commit hint", [holds(3), holds(2, 3), none], chosenBy(3, n1)],
    ["needs a transfer round if the commit hint is for another ballot", [holds(3), holds(2, 4)], { kind: "unsettled" }],
    [
      "needs a transfer round for a newer vote above a chosen value",
      [holds(4), holds(3, 3), holds(3, 3)],
      { kind: "unsettled" },
    ],
    ["ignores the answer of a node outside the old group", [holds(3), none, none, holds(3, 3)], { kind: "unsettled" }],
  ];
  test.each(rows)("%s", (_, states, expected) => {
    expect(decide(states)).toEqual(expected);
  });

  test("with R = 1, one answer is enough for a transfer round, and W answers for a copy", () => {
    const all: VoterGroup = { members: [n1, n2, n3], read: 1, write: 3 };
    expect(decide([holds(3)], all)).toEqual({ kind: "unsettled" });
    expect(decide([holds(3), holds(3), holds(3)], all)).toMatchObject({ kind: "chosen", ballot: ballot(3) });
  });

  test("a node of the old group must include its own record among the answers", () => {
    const answers = new Map([
      [n2, holds(3, 3)],
      [n3, holds(3, 3)],
    ]);
    expect(() => takeoverOf({ self: n1, from: majorities, answers })).toThrow("its own record");
  });

  function chosenBy(counter: number, ...holders: readonly ReturnType<typeof nodeId>[]) {
    return { kind: "chosen", ballot: ballot(counter), holders };
  }
});

/** A group, each member's last vote, and the members that answer. */
const histories = fc.integer({ min: 1, max: 5 }).chain((replicas) =>
  fc.integer({ min: 1, max: replicas }).chain((read) =>
    fc.record({
      replicas: fc.constant(replicas),
      read: fc.constant(read),
      write: fc.integer({ min: replicas - read + 1, max: replicas }),
      votes: fc.array(fc.integer({ min: 0, max: 3 }), { minLength: replicas, maxLength: replicas }),
      answering: fc.array(fc.boolean(), { minLength: replicas, maxLength: replicas }),
      damaged: fc.array(fc.boolean(), { minLength: replicas, maxLength: replicas }),
    }),
  ),
);

test("any R members detect a chosen value, and never copy an older or unchosen one", async () => {
  await fc.assert(
    fc.property(histories, ({ replicas, read, write, votes, answering, damaged }) => {
      const members = Array.from({ length: replicas }, (_, index) => nodeId(index + 1));
      const answers = new Map<(typeof members)[number], HeldState>();
      for (const [index, node] of members.entries()) {
        const vote = votes[index] ?? 0;
        if (answering[index]) answers.set(node, damaged[index] ? corrupt : vote === 0 ? none : holds(vote));
      }
      const takeover = takeoverOf({ self: nodeId(9), from: { members, read, write }, answers });
      const sound = [...answers.values()].filter(({ kind }) => kind !== "corrupt").length;
      expect(takeover.kind === "short").toBe(sound < read);
      if (takeover.kind === "short") return;
      // A naive oracle: no two values have W votes here, since each member has only its last vote.
      const chosen = [3, 2, 1].find((vote) => votes.filter((one) => one >= vote).length >= write);
      if (chosen !== undefined) expect(takeover.kind).not.toBe("nothing");
      if (takeover.kind !== "chosen") return;
      expect(takeover.ballot.counter).toBeGreaterThanOrEqual(chosen ?? 0);
      expect(votes.filter((vote) => vote === takeover.ballot.counter).length).toBeGreaterThanOrEqual(write);
      for (const node of takeover.holders) expect(votes[node - 1]).toBe(takeover.ballot.counter);
    }),
  );
});
