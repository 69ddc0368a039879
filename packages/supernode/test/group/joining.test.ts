import { expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { joinGroup } from "../../src/group/joining.js";

test.each([
  ["that keeps up gives up after 30 s", 0, "unavailable"],
  ["that stalls keeps trying for longer", 1550, "joined"],
])("a new SuperNode %s", async (_name, stallMs, outcome) => {
  const clock = new VirtualClock();
  const reachableAtMs = clock.nowMs() + 60_000;
  const unary = async () => {
    clock.stalls.noteTimer(clock.nowMs() - stallMs, clock.nowMs());
    if (clock.nowMs() < reachableAtMs) throw new QuorumError({ code: "unavailable", message: "no answer" });
  };
  const network = { connect: () => ({ unary, close: () => undefined }) };
  const options = { addresses: ["first"], clusterId: "", signal: new AbortController().signal, hasTls: false };
  const joining = joinGroup({}, { ...options, network, clock, log: silentLog }).then(
    () => "joined",
    ({ code }) => code,
  );
  expect(await clock.settle(joining)).toBe(outcome);
});
