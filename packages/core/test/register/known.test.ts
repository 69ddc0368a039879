import { describe, expect, test } from "@jest/globals";
import { ballot, live, state, tombstone } from "@quorumfs/test-support/register-values";
import { type ReplicaState, electorate, nodeId } from "../../src/index.js";
import { highestAccepted, isKnown } from "../../src/register/known.js";

const [n1, n2, n3, n4] = [nodeId(1), nodeId(2), nodeId(3), nodeId(4)];
const voters = electorate([{ members: [n1, n2, n3], read: 2, write: 2 }]);

function replies(...states: readonly ReplicaState[]) {
  return new Map(states.map((one, index) => [nodeId(index + 1), one]));
}

const old = state({ accepted: ballot(3), value: live({ version: ballot(3) }) });
const fresh = state({ accepted: ballot(5), value: live({ version: ballot(5) }) });

describe("evaluating replies", () => {
  test("finds the value with the highest accepted ballot, and the highest floor", () => {
    const finding = highestAccepted(replies(old, fresh, state({ floor: 7 })));
    expect(finding).toEqual({ accepted: ballot(5), value: fresh.value, floor: 7, erased: 7 });
  });

  test("includes the content if any reply has it", () => {
    const bare = state({ accepted: ballot(5), value: live({ version: ballot(5), content: { kind: "omitted" } }) });
    expect(highestAccepted(replies(bare, fresh)).value?.content.kind).toBe("inline");
    expect(highestAccepted(replies(fresh, bare)).value?.content.kind).toBe("inline");
  });

  const deleted = state({ accepted: ballot(5), value: tombstone({ version: ballot(5) }) });
  const rows: readonly (readonly [string, readonly ReplicaState[], boolean])[] = [
    ["nothing at all", [state(), state()], true],
    ["one vote", [fresh, old], false],
    ["W votes", [fresh, fresh], true],
    ["one vote and its commit hint", [{ ...fresh, committed: ballot(5) }, old], true],
    ["one vote and its commit hint from a node that did not vote", [fresh, { ...old, committed: ballot(5) }], true],
    ["one vote and a commit hint for a lower ballot", [{ ...fresh, committed: ballot(3) }, old], false],
    ["one vote and a commit hint for a higher ballot", [fresh, { ...old, committed: ballot(6) }], false],
    ["a tombstone and a floor that another file may have raised", [deleted, state({ floor: 9 })], false],
  ];
  test.each(rows)("decides whether the value is known to be chosen, given %s", (_, states, expected) => {
    const heard = replies(...states);
    expect(isKnown(highestAccepted(heard), heard, voters)).toBe(expected);
  });

  test("needs a write quorum in both groups while a partition moves", () => {
    const joint = electorate([
      { members: [n1, n2, n3], read: 2, write: 2 },
      { members: [n2, n3, n4], read: 2, write: 2 },
    ]);
    const inOne = new Map([
      [n1, fresh],
      [n2, fresh],
      [n4, old],
    ]);
    const inBoth = new Map([
      [n2, fresh],
      [n3, fresh],
    ]);
    expect(isKnown(highestAccepted(inOne), inOne, joint)).toBe(false);
    expect(isKnown(highestAccepted(inBoth), inBoth, joint)).toBe(true);
  });
});
