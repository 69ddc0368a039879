/** Scenarios in which processes are slow but alive. Nobody may be given up, and a dead one must still be noticed. */
import { assert } from "@quorumfs/core";
import type { ControlBed } from "./control-bed.js";

/** Long enough for all stalls to be forgotten. */
const calmMs = 90_000;

interface Pausable {
  pause(): void;
  resume(): void;
}

/** All processes stall together, as on a host that is throttled or swaps. */
export async function throttled(bed: ControlBed): Promise<void> {
  const superNodes = (await bed.startThree()).toReversed();
  await bed.world.sleep(3000);
  await withoutBlame(bed, async () => {
    for (const lengthMs of [3000, 900, 900, 20_000, 900]) {
      const all = [...superNodes, ...bed.cluster.dataNodes];
      for (const server of all) server.pause();
      await bed.world.sleep(lengthMs);
      // Each SuperNode wakes before those that it waits for: the followers, then the leader, then the DataNodes.
      for (const server of all) {
        server.resume();
        await bed.world.sleep(30);
      }
    }
    // A follower cannot ask for time, so it gets that of its leader.
    const leader = await bed.leader();
    await stall(bed, leader, 1500);
    await stall(bed, bed.random.pick(superNodes.filter((server) => server !== leader)), 8000);
  });
}

/** The leader and a DataNode become slower and slower, while all others keep up. Later the leader loses power. */
export async function slowing(bed: ControlBed): Promise<void> {
  const [leader, ...others] = await bed.startThree();
  await bed.world.sleep(3000);
  await withoutBlame(bed, async () => {
    for (const lengthMs of [350, 350, 350, 700, 700, 1200, 1200]) await stall(bed, leader, lengthMs);
    await bed.world.sleep(calmMs);
    const node = bed.random.pick(bed.cluster.dataNodes);
    for (const lengthMs of [1200, 1200, 1200, 3000, 3000]) await stall(bed, node, lengthMs);
  });
  bed.kill(leader);
  await bed.world.sleep(1200);
  assert(
    others.some(({ running }) => running?.isLeader),
    "a leader that had been slow long before was given extra time",
  );
}

async function stall(bed: ControlBed, server: Pausable, lengthMs: number): Promise<void> {
  server.pause();
  await bed.world.sleep(lengthMs);
  server.resume();
  await bed.world.sleep(600);
}

async function withoutBlame(bed: ControlBed, overload: () => Promise<void>): Promise<void> {
  await overload();
  await bed.world.sleep(5000);
  assert(!bed.cluster.logs.counts.has("supernode.stepped-down"), "a slow leader was deposed");
  assert(!bed.cluster.logs.counts.has("supernode.down"), "a slow follower was called down");
  const { events } = await bed.client.events({ kinds: ["node.down"] });
  assert(events.length === 0, "a slow DataNode was called down");
}
