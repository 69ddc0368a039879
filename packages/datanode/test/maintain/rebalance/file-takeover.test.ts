import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { FileTakeover } from "../../../src/maintain/rebalance/file-takeover.js";
import { accept, ask, ballot, files, openReplica } from "../../vote/replica/fixture.js";

/** Begins a takeover whose transfer round loses against a writer. The vote for that writer waits for the disk. */
async function loseRound() {
  const [disk, clock] = [new MemoryDisk(), new VirtualClock()];
  const { replica } = openReplica(disk, { clock });
  const settle = (_file, done) => {
    void ask(replica, "busy", accept(7));
    done(new QuorumError({ code: "unavailable", message: "preempted" }));
  };
  const outcomes = [];
  disk.hold();
  new FileTakeover({ replica, clock, coordinator: { settle } })
    .take({ bucket: { id: files }, path: "busy", layout: 1, takeover: { kind: "unsettled" } })
    .then(
      (result) => outcomes.push(result),
      () => outcomes.push("failed"),
    );
  await clock.advance(100);
  return { disk, clock, outcomes };
}

test("a new vote ends the takeover of a file only once it is on the disk", async () => {
  const { disk, clock, outcomes } = await loseRound();
  expect(outcomes).toEqual([]);
  disk.release();
  await clock.advance(100);
  expect(outcomes).toEqual(["held"]);
});

test("the takeover fails if the disk refuses the new vote", async () => {
  const { disk, clock, outcomes } = await loseRound();
  disk.fail();
  await clock.advance(100);
  expect(outcomes).toEqual(["failed"]);
});

test.each([
  ["its rounds lose, and the writer's votes reach it late", "unavailable"],
  ["so many writes wait for the file that no round can begin", "resource_exhausted"],
])("a node takes a busy file over although %s", async (_title, code) => {
  const clock = new VirtualClock();
  const { replica } = openReplica(new MemoryDisk(), { clock });
  // The writer uses a new counter every 10 ms, and its votes take half a second to get here.
  for (let counter = 1; counter < 500; counter += 1)
    clock.after(500 + 10 * counter, () => void ask(replica, "busy", accept(counter)));
  const startMs = clock.nowMs();
  await clock.advance(600);
  const settle = (_file, done) => {
    const fail = () => done(new QuorumError({ code, message: "busy", details: { retryAfterMs: 20 } }));
    if (code === "resource_exhausted") return fail();
    void ask(replica, "busy", { kind: "prepare", ballot: ballot(Math.ceil((clock.nowMs() - startMs) / 10)) });
    clock.after(50, fail);
  };
  const file = { bucket: { id: files }, path: "busy", layout: 1, takeover: { kind: "unsettled" } };
  expect(await clock.settle(new FileTakeover({ replica, clock, coordinator: { settle } }).take(file))).toBe("held");
});
