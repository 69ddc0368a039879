import { expect, jest, test } from "@jest/globals";
import { ControlStore } from "@quorumfs/test-support/supernode-internals";
import { ControlBed } from "../../src/system/control/control-bed.js";
import { World } from "../../src/system/world/world.js";
import { Bed } from "./lineage/bed.js";

test("a leader knows the release of the SuperNodes that follow it, although it cannot open new connections", () => {
  const world = new World({ seed: 1, readable: false });
  const play = async () => {
    const bed = new Bed(world);
    await bed.start({ superNodes: 3 });
    await bed.bucketNames();
    bed.cluster.network.resolvesNames = false;
    await bed.client.buckets.create("coded", { store: "2+1" });
    expect(await bed.bucketNames()).toContain("coded");
  };
  return world.run(play());
});

test("a SuperNode that has accepted a later release's format exits instead of leading, and does not start again", () => {
  const world = new World({ seed: 1, readable: false });
  const play = async () => {
    const bed = new ControlBed(world);
    const [leader, ...followers] = await bed.startThree();
    // The leader plays the later release.
    const commit = jest.spyOn(ControlStore.prototype, "commit").mockImplementationOnce(function (change, writes) {
      return this.commit({ ...change, format: 1000 }, writes);
    });
    await bed.createBucket();
    commit.mockRestore();
    bed.kill(leader, "killed");

    const heir = await bed.until("one has exited twice", () => followers.find(({ ended }) => ended.length >= 2));
    for (const { message } of heir.ended) expect(message).toContain("has format 1000; this program reads formats");
    expect(followers.filter(({ running }) => running?.isLeader)).toEqual([]);
  };
  return world.run(play());
});
