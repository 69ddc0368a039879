import { afterEach, describe, expect, test } from "@jest/globals";
import { QuorumError, sameBallot } from "@quorumfs/core";
import type { SettleResult } from "../../../src/vote/coordinator/operations.js";
import { accept, ask, contentOf, readContent } from "../replica/fixture.js";
import { VotingGroup, watch } from "./voting-group.js";

let group: VotingGroup;
afterEach(() => group.close());

const moving = { nodes: [1, 2, 3], joining: [1, 2, 4] };

/** A file of version 7 on nodes 1 to 3, whose partition moves from there to nodes 1, 2 and 4. */
async function startMoving(): Promise<void> {
  group = await VotingGroup.start();
  for (const bucket of ["files", "strict"] as const) {
    const { id } = group.bucket(bucket);
    for (const node of [1, 2, 3]) await ask(group.replica(node), "a", accept(7), { bucket: id });
  }
  await group.publish(moving);
}

/** The voters of file `a` that accepted the settling ballot and promised the next one. */
async function promising({ ballot, placement }: SettleResult): Promise<readonly number[]> {
  const found: number[] = [];
  for (const id of placement.voters.members) {
    const copy = await group
      .replica(id)
      .inspect({ bucket: group.bucket("files").id, path: "a", layout: placement.layout });
    if (copy.kind !== "readable" || !ballot || !sameBallot(copy.state.accepted, ballot)) continue;
    if (copy.promised.counter === ballot.counter + 1) found.push(id);
  }
  return found;
}

describe("settling a file that is moving to another group", () => {
  test("a transfer round needs only the new group's votes, so it survives a lost old node with W = N", async () => {
    await startMoving();
    group.kill(3);
    const ordinary = watch(group.settle("a", { bucket: "strict" }));
    await group.clock.advance(10_000);
    expect(ordinary.outcome).toBeInstanceOf(QuorumError);
    const settled = await group.settle("a", { bucket: "strict", via: "transfer" });
    expect(settled).toMatchObject({ value: { kind: "live", version: { counter: 7 } }, placement: { layout: 2 } });
    expect([...settled.acknowledged].sort()).toEqual([1, 2, 4]);
    const { id: bucket } = group.bucket("strict");
    const copy = await ask(group.replica(4), "a", readContent, { bucket, layout: 2 });
    expect(copy).toMatchObject({ accepted: settled.ballot });
    expect(contentOf(copy)).toBe("content 7");
  });

  test("rounds that need a lost node's vote take no promises, so they cannot preempt its replacement", async () => {
    await startMoving();
    group.kill(3);
    await group.publish({ ...moving, lost: 3 });
    const copy = () => group.replica(2).inspect({ bucket: group.bucket("strict").id, path: "a", layout: group.layout });
    const before = await copy();
    const rounds = [group.settle("a", { bucket: "strict" }), group.read("a", "strict")].map(watch);
    await group.clock.advance(10_000);
    expect(await copy()).toEqual(before);
    for (const { outcome } of rounds)
      expect(outcome).toMatchObject({ code: "quorum_unavailable", details: { needed: 3, got: 2 } });
    const settled = { value: { version: { counter: 7 } } };
    expect(await group.settle("a", { bucket: "strict", via: "transfer" })).toMatchObject(settled);
    expect(await group.settle("a", { bucket: "files" })).toMatchObject(settled);
  });

  test("fails with W = N if a node of the new group is down", async () => {
    await startMoving();
    group.kill(4);
    const settling = watch(group.settle("a", { bucket: "strict", via: "transfer" }));
    await group.clock.advance(10_000);
    expect(settling.outcome).toBeInstanceOf(QuorumError);
  });

  test("an ordinary round leaves promises for the next ballot, but a transfer round does not", async () => {
    await startMoving();
    expect(await promising(await group.settle("a", { bucket: "files", via: "transfer" }))).toEqual([]);
    expect(await promising(await group.settle("a", { bucket: "files" }))).toEqual([1, 2, 3, 4]);
  });

  test("runs as an ordinary round if the move has finished", async () => {
    await startMoving();
    await group.publish({ nodes: [1, 2, 4] });
    const settled = await group.settle("a", { bucket: "files", via: "transfer" });
    expect(settled).toMatchObject({ value: { version: { counter: 7 } }, placement: { layout: 3 } });
    expect(await promising(settled)).toEqual([1, 2, 4]);
  });

  test("restarts under the new layout if the move finishes meanwhile, and reports that layout", async () => {
    await startMoving();
    await group.publish({ nodes: [1, 2, 4] }, [2, 3, 4]);
    const settled = await group.settle("a", { bucket: "files", via: "transfer" });
    expect(settled).toMatchObject({ value: { version: { counter: 7 } }, placement: { layout: 3 } });
    expect(group.votes.of("settle").restarted).toBe(1);
    expect(await promising(settled)).toEqual([1, 2, 4]);
  });

  test("settles nothing if the file never existed", async () => {
    await startMoving();
    const settled = await group.settle("none", { bucket: "files", via: "transfer" });
    expect(settled).toMatchObject({ value: undefined, ballot: undefined, acknowledged: [] });
  });
});
