import { expect, test } from "@jest/globals";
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
