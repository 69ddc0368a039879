import { expect, test } from "@jest/globals";
import { Semaphore, silentLog } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { groupOfOne } from "../../src/group/group.js";
import { Roster } from "../../src/group/roster.js";
import { isolationMs } from "../../src/group/timing.js";

test("a new SuperNode that is slow to answer is called down later than one that has been up", async () => {
  const clock = new VirtualClock();
  const up = new Set([1]);
  const term = {
    leaderId: 1,
    group: groupOfOne({ clusterId: "test", generation: 1, id: 1, address: "n1:7000" }),
    isUp: (id) => up.has(id),
    setGroup: async (group) => void (term.group = group),
    progress: { next: () => new Promise(() => undefined) },
  };
  const kinds = [];
  const events = { notice: (kind) => kinds.push(kind), settled: async () => undefined };
  const roster = new Roster({
    term,
    state: { setSuperNodes: () => undefined },
    changes: new Semaphore({ unitsMax: 1 }),
    stopping: new AbortController().signal,
    events,
    clock,
    log: silentLog,
  });
  roster.start();

  void roster.admit({ id: 2, address: "n2:7000" });
  await clock.advance(isolationMs + 2000);
  expect(kinds).toEqual(["supernode.joined"]);
  await clock.advance(5000);
  expect(kinds).toEqual(["supernode.joined", "supernode.down"]);

  up.add(2);
  await clock.advance(1000);
  up.delete(2);
  await clock.advance(isolationMs + 2000);
  expect(kinds.slice(2)).toEqual(["supernode.back", "supernode.down"]);
});
