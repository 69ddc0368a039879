import { describe, expect, test } from "@jest/globals";
import { ballot, live, state } from "@quorumfs/test-support/register-values";
import type { Explained } from "../../src/explain/words.js";
import {
  type Ballot,
  type Electorate,
  electorate,
  judge,
  nodeId,
  readNeeds,
  reasonsOf,
  type Testimony,
  writeNeeds,
  zeroBallot,
} from "../../src/index.js";

const [n1, n2, n3, n4] = [nodeId(1), nodeId(2), nodeId(3), nodeId(4)];
const three = electorate([{ members: [n1, n2, n3], read: 2, write: 2 }]);

function holds(accepted: Ballot, promised: Ballot = accepted): Testimony {
  return { kind: "state", state: state({ accepted, value: live({ version: accepted, size: 12 }) }), promised };
}
const nothing: Testimony = { kind: "state", state: state(), promised: zeroBallot };
const silent: Testimony = { kind: "silent", reason: "connection refused" };

function explained(testimonies: readonly Testimony[], voters: Electorate = three): Explained {
  const said = new Map(voters.members.map((node, index) => [node, testimonies[index] ?? silent]));
  return { voters, testimonies: said, judgement: judge(voters, said), contentDamaged: [] };
}

describe("explaining a verdict in sentences", () => {
  test("says how many replicas may fail when all are healthy", () => {
    const all = explained([holds(ballot(5), ballot(6)), holds(ballot(5), ballot(6)), holds(ballot(5), ballot(6))]);
    expect(reasonsOf(all)).toEqual([
      "Nodes 1, 2 and 3 vote on this file.",
      "Nodes 1, 2 and 3 answered.",
      "The newest value that any of them accepted is version 5 (12 bytes), at ballot 5.1.1, on nodes 1, 2 and 3.",
      "It has 3 votes, and a write needs 2: it is chosen, and no read returns anything older.",
      "Nodes 1, 2 and 3 have promised ballot 6.1.1 to node 1, which can write with it: they refuse votes below that ballot.",
      "So a read returns version 5.",
    ]);
    expect(readNeeds(all)).toBe(
      "A read needs 2 of 3 answers; 3 replicas are available, so 1 more can fail. It takes one round trip; the content comes from one of nodes 1, 2 and 3.",
    );
    expect(writeNeeds(all)).toBe(
      "A write needs 2 of 3 promises and then 2 of 3 acknowledgements; 3 replicas are available, so 1 more can fail. " +
        "Node 1 already has enough promises for ballot 6.1.1, so it can skip to the votes; any other node needs a higher ballot.",
    );
  });

  test("says that all remaining replicas are needed when one is down", () => {
    const two = explained([holds(ballot(5)), silent, holds(ballot(5))]);
    expect(reasonsOf(two)).toContain("Node 2 did not answer: connection refused.");
    expect(readNeeds(two)).toContain("2 replicas are available, and all of them are needed");
    expect(writeNeeds(two)).toContain("2 replicas are available, and all of them are needed");
  });

  test("names the missing replicas when there is no quorum", () => {
    const one = explained([holds(ballot(5)), silent, silent]);
    expect(reasonsOf(one).at(-1)).toBe("So a read fails: it needs 2 answers but gets only 1.");
    expect(readNeeds(one)).toBe(
      "A read needs 2 of 3 answers but gets only 1: it fails until more of nodes 2 and 3 answer.",
    );
    expect(writeNeeds(one)).toBe(
      "A write needs 2 of 3 promises and then 2 of 3 acknowledgements; only 1 of the 2 replicas that must promise is available: it fails.",
    );
  });

  test("explains how a read completes a write that stopped halfway", () => {
    const half = explained([holds(ballot(7)), holds(ballot(5)), holds(ballot(5))]);
    expect(reasonsOf(half).slice(-2)).toEqual([
      "It has 1 of the 2 votes that a write needs, and no node knows that it was chosen: the write may still be running, or its coordinator stopped halfway.",
      "So a read that finds version 7 gets it chosen before returning it; a read that does not find it returns version 5.",
    ]);
    expect(readNeeds(half)).toContain("writes version 7 back to nodes 2 and 3, until 2 of 3 replicas have it.");
  });

  test("explains that the file does not exist", () => {
    const none = explained([nothing, nothing, nothing]);
    expect(reasonsOf(none).slice(-2)).toEqual(["None of them has a record of this file.", "So a read finds no file."]);
    expect(writeNeeds(none)).toMatch(/so 1 more can fail\.$/);
  });

  test("says that a file cannot be read if its content is damaged on every replica", () => {
    const all = explained([holds(ballot(5)), holds(ballot(5)), silent]);
    expect(readNeeds({ ...all, contentDamaged: [n1, n2] })).toContain("cannot be read until one is repaired");
    expect(readNeeds({ ...all, contentDamaged: [n1] })).toContain("the content comes from node 2");
  });

  test("describes both groups while the file moves", () => {
    const joint = electorate([
      { members: [n1, n2, n3], read: 2, write: 2 },
      { members: [n2, n3, n4], read: 2, write: 2 },
    ]);
    const moving = explained([holds(ballot(5)), holds(ballot(5)), holds(ballot(5)), nothing], joint);
    expect(reasonsOf(moving)[0]).toBe(
      "The file is moving from nodes 1, 2 and 3 to nodes 2, 3 and 4: both groups must reach every quorum.",
    );
    expect(writeNeeds(moving)).toContain("2 of 3 acknowledgements in each of the two groups");
  });
});
