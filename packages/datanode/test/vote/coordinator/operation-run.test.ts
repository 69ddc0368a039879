import { expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { OperationRun } from "../../../src/vote/coordinator/operation-run.js";
import { Pauses } from "../../../src/vote/coordinator/pauses.js";
import { VoteMeter } from "../../../src/vote/coordinator/vote-meter.js";

test.each([
  ["was overtaken leaves the winner as much time", { kind: "nack" }, 1001],
  ["got no answer is repeated at once", undefined, 7],
])("an attempt that took a second and %s", async (_name, reply, pauseMs) => {
  const clock = new VirtualClock();
  const backOff = () => [{ kind: "timer", timer: 1, purpose: "backoff", attempt: 1 }];
  const machine = {
    start: () => [{ kind: "send", round: 1, to: [2], request: { kind: "prepare" } }],
    onReply: backOff,
    onFailure: backOff,
    onTimer: () => [{ kind: "done" }],
  };
  const links = {
    isLocal: () => false,
    ask: (_node, _vote, onAnswer) => void clock.after(1000, () => onAnswer(reply)),
  };
  const pauses = new Pauses({ fraction: () => 1 });
  const counts = new VoteMeter().of("write");
  const startMs = clock.nowMs();
  await clock.settle(
    new Promise((onDone) => new OperationRun({ target: {}, machine, links, clock, pauses, counts, onDone }).start()),
  );
  expect(clock.nowMs() - startMs).toBe(1000 + pauseMs);
});
