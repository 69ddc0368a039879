import { expect, test } from "@jest/globals";
import { settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { VoteMeter } from "../../../src/vote/coordinator/vote-meter.js";
import { FileOperation } from "../../../src/vote/coordinator/file-operation.js";

/** Cancels a write while it fetches a newer layout. Its second attempt, if there is one, succeeds. */
async function cancelDuringLayoutChange({ mayHaveRun }) {
  const outcomes = [{ kind: "stale_layout", layout: 2, mayHaveRun }, { kind: "applied" }];
  const ends = [];
  const context = {
    store: { view: { layoutNumber: 1, placement: () => ({ layout: 1, voters: { groups: [] } }) } },
    epochs: { of: () => undefined, pauseOf: () => undefined },
    clock: new VirtualClock(),
    votes: new VoteMeter(),
    refresh: async () => undefined,
  };
  const operation = new FileOperation(context, {
    operation: "write",
    bucket: { id: 1 },
    mayHaveRun: false,
    machineFor: () => ({ start: () => [{ kind: "done", outcome: outcomes.shift() }] }),
    onEnd: ({ error, outcome }) => ends.push(error?.code ?? outcome.kind),
  });
  operation.start();
  operation.cancel();
  await settle();
  return ends;
}

test("a write that had no effect under the old layout can be cancelled", async () => {
  expect(await cancelDuringLayoutChange({ mayHaveRun: false })).toEqual(["cancelled"]);
});

test("a write that may have taken effect under the old layout runs to completion, even if it is cancelled", async () => {
  expect(await cancelDuringLayoutChange({ mayHaveRun: true })).toEqual(["applied"]);
});
