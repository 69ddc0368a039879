import { afterEach, describe, expect, test } from "@jest/globals";
import type { ReplicaReply } from "@quorumfs/core";
import { settle } from "@quorumfs/test-support/fakes";
import { accept, ask, contentOf, read, readContent, tombstoneOf } from "../replica/fixture.js";
import { VotingGroup, watch } from "./voting-group.js";

const voters = [1, 2, 3];
const erased = { kind: "state", value: undefined };
const deleted = { kind: "state", value: { kind: "tombstone" } };

let group: VotingGroup;
afterEach(() => group.close());

/** Nodes 1 to 3, which have the tombstone of file `a`. */
async function startDeleted(): Promise<void> {
  group = await VotingGroup.start();
  for (const id of voters) await ask(group.replica(id), "a", accept(7, tombstoneOf(7)));
}

async function states(): Promise<readonly ReplicaReply[]> {
  await settle();
  return Promise.all(voters.map((id) => ask(group.replica(id), "a", read, { layout: group.layout })));
}

describe("collecting a tombstone (N=3 R=2 W=2)", () => {
  test("erases it everywhere if all vote, and preserves the promises in the floors", async () => {
    await startDeleted();
    const outcome = await group.collect("a");
    expect(outcome).toMatchObject({ kind: "erasing", ballot: { counter: 8, node: 1 } });
    // Each vote also promised the next ballot.
    expect(await states()).toMatchObject(voters.map(() => ({ ...erased, floor: 9 })));
  });

  test("leaves a live file alone", async () => {
    group = await VotingGroup.start();
    for (const id of voters) await ask(group.replica(id), "a", accept(7));
    expect(await group.collect("a")).toEqual({ kind: "nothing_to_collect" });
    for (const id of voters) expect(contentOf(await ask(group.replica(id), "a", readContent))).toBe("content 7");
  });

  test("is postponed while a replica is down, and the others keep the tombstone", async () => {
    await startDeleted();
    group.kill(3);
    expect(await group.collect("a")).toMatchObject({ kind: "postponed", reason: expect.stringContaining("node:3") });
    expect(await states()).toMatchObject([deleted, deleted, deleted]);
  });

  test("is postponed without any vote while the partition moves", async () => {
    await startDeleted();
    await group.publish({ nodes: voters, joining: [1, 2, 4] });
    expect(await group.collect("a")).toEqual({ kind: "postponed", reason: "the partition is moving" });
    expect(group.votes.of("collect").asked).toBe(0);
  });

  test("is postponed at the deadline if no replica answers", async () => {
    await startDeleted();
    group.holdVotes();
    const watched = watch(group.collect("a", 1000));
    await group.clock.advance(900);
    expect(watched.outcome).toBe("under way");
    await group.clock.advance(200);
    expect(watched.outcome).toEqual({ kind: "postponed", reason: "the deadline passed" });
    expect(await states()).toMatchObject([deleted, deleted, deleted]);
  });

  test("can be cancelled by its caller", async () => {
    await startDeleted();
    group.holdVotes();
    const bucket = group.bucket("files");
    let error: unknown;
    const cancel = group.coordinator.collect({ bucket, path: "a", deadlineMs: 10_000 }, (thrown) => (error = thrown));
    await settle();
    cancel();
    expect(error).toMatchObject({ code: "cancelled" });
    expect(await states()).toMatchObject([deleted, deleted, deleted]);
  });

  test("restarts under the newer layout that the replicas follow", async () => {
    await startDeleted();
    await group.publish({ nodes: voters }, [2, 3]);
    expect(await group.collect("a")).toMatchObject({ kind: "erasing" });
    expect(group.votes.of("collect").restarted).toBe(1);
    expect(await states()).toMatchObject([erased, erased, erased]);
  });

  test("fails as unavailable after three tries if it cannot get the replicas' newer layout", async () => {
    await startDeleted();
    await group.publish({ nodes: voters }, [2, 3]);
    group.superNodeAnswers = false;
    await expect(group.collect("a")).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringContaining("layout 2"),
    });
    expect(group.votes.of("collect").restarted).toBe(2);
    await group.publish({ nodes: voters });
    expect(await states()).toMatchObject([deleted, deleted, deleted]);
  });
});
