import { expect, test } from "@jest/globals";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { accept, ask, ballot, contentOf, prepare, readContent, openReplica, tombstoneOf } from "./fixture.js";

test("a replica whose store is backlogged refuses even a delete, and still serves reads", async () => {
  let isBacklogged = false;
  const { replica } = openReplica(new MemoryDisk(), { isBacklogged: () => isBacklogged });
  await ask(replica, "a", accept(1));
  isBacklogged = true;
  for (const request of [prepare(2), accept(2, tombstoneOf(2)), { kind: "erase", ballot: ballot(1) }])
    expect(await ask(replica, "a", request)).toMatchObject({ kind: "refused", code: "resource_exhausted" });
  expect(contentOf(await ask(replica, "a", readContent))).toBe("content 1");
});
