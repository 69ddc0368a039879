/** Mutation tests for PROTOCOL.md, "A sole voter". Node 1 loses its power while its promise waits for the disk. */
import { expect, test } from "@jest/globals";
import * as core from "@quorumfs/core";
import { loadPatched } from "../patched-sources.js";

const alone = { members: [1], read: 1, write: 1 };
const three = { members: [1, 2, 3], read: 2, write: 2 };
const empty = { register: undefined, floor: 0, committed: core.zeroBallot };

function startPut({ Mutation }, { groups, counterHint = 0, condition = { kind: "none" } }) {
  const bytes = Uint8Array.of(counterHint);
  const mutation = new Mutation({
    voters: core.electorate(groups),
    self: { node: 1, incarnation: 1 },
    intent: { kind: "put", size: 1, etag: bytes, content: { kind: "inline", bytes }, attributes: new Map() },
    requestId: new Uint8Array(16).fill(counterHint + 1),
    ...{ condition, counterHint, mayHaveRun: false, mayBeRepeated: false, seenVersion: 0, nowMs: 0 },
  });
  const [{ round, request }] = mutation.start();
  return { mutation, round, promiseOf: (view) => core.answer(view, request).reply };
}

/** Nodes 1 and 3 could then choose a value at a lower ballot, which that vote would overwrite unseen. */
function joiningNodeVotesOnLostPromise(code): boolean {
  const { mutation, round, promiseOf } = startPut(code, { groups: [alone, three] });
  mutation.onReply(round, 2, promiseOf(empty));
  const effects = mutation.onPendingPromise(round, 1, promiseOf(empty));
  return effects.some(({ request, to }) => request?.kind === "accept" && to.includes(2));
}

function clientHearsOfLostFile(code): boolean {
  const first = startPut(code, { groups: [alone] });
  const [{ request: accept }] = first.mutation.onPendingPromise(first.round, 1, first.promiseOf(empty));
  const unsynced = { ...empty, register: core.answer(empty, accept).store };
  const { mutation, round, promiseOf } = startPut(code, {
    groups: [alone],
    counterHint: 2,
    condition: { kind: "absent" },
  });
  const effects = mutation.onPendingPromise(round, 1, promiseOf(unsynced));
  return effects.some(({ outcome }) => outcome?.kind === "condition_failed");
}

test.each([
  [
    "no other node may vote",
    "voters.members.length > 1",
    "voters.groups[0].members.length > 1",
    joiningNodeVotesOnLostPromise,
  ],
  [
    "only an attempt that applies goes ahead",
    "!this.#appliesTo(promise, promise.erased ?? promise.floor)",
    "false",
    clientHearsOfLostFile,
  ],
])("%s", async (_rule, find, replace, goesWrong) => {
  const file = "core/src/register/mutation.ts";
  expect(goesWrong(core)).toBe(false);
  expect(goesWrong(await loadPatched(file, [{ file, find, replace }]))).toBe(true);
});
