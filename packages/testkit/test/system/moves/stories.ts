/** Machines fail while files move to new ones. The load fails a story if a request fails although it has a quorum. */
import assert from "node:assert/strict";
import { idOf } from "../../../src/system/fleet/fleet.js";
import { runFleet } from "../../../src/system/fleet/run-fleet.js";

const three = { machines: 3, racks: 3, replicas: 3, partitions: 16, smallFiles: 16, largeFiles: 4 };

/**
 * @param racks those of the new machines
 * @param alsoLeader whether the machine of the leading SuperNode fails with the new ones
 */
function growth({ racks = [1, 2], alsoLeader = false, to = undefined, stops = false, ...plan }) {
  return async (seed = 1) => {
    const story = async (fleet, load) => {
      const { admin, cluster } = fleet;
      const added = await fleet.add(racks);
      await admin.layout.apply([], { replicas: to });
      await fleet.until("partitions move", () => fleet.partitions.some(({ joining }) => joining.length > 0));
      // With further seeds, some moves have ended. Then the new machines count, and a new leader needs most of all five.
      if (!alsoLeader) await cluster.world.sleep((seed - 1) * 700);
      const leader = fleet.machines.filter(({ superNode }) => superNode?.running?.isLeader);
      const failed = [...added, ...(alsoLeader ? leader : [])];
      fleet.cutPower(failed);
      await load.touchAll();
      if (stops && (await admin.layout.show()).change) {
        await admin.layout.stop();
        await fleet.until("the change has stopped", async () => !(await admin.layout.show()).change);
      }
      await fleet.turnOn(failed);
      const hasShare = (machine) => fleet.partitions.some(({ nodes }) => nodes.includes(idOf(machine)));
      assert(stops || added.every(hasShare), "the change goes on when the machines return");
    };
    const { violation } = await runFleet({ ...three, ...plan, seed, story });
    if (violation !== undefined) throw new Error(violation);
  };
}

export const stories = {
  "both new machines fail": growth({}),
  "both fail while shards move to them": growth({ scheme: "2+1" }),
  "both fail with the leading SuperNode's machine": growth({ alsoLeader: true }),
  "a new machine fails, and all replicas must write": growth({
    racks: [1],
    quorums: { readQuorum: 1, writeQuorum: 3 },
  }),
  "a new machine fails, and the change is stopped": growth({ racks: [1], stops: true }),
  "the new machines and an old one fail while N grows": growth({ to: 5, alsoLeader: true }),
};
