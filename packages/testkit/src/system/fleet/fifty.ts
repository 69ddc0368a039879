/** Fifty machines lose a rack, two machines, and a new machine in mid-move, and are restarted rack by rack. */
import { Prng } from "../../simulation/prng.js";
import type { CheckedLoad } from "./checked-load.js";
import { type Fleet, type FleetMachine, idOf } from "./fleet.js";
import type { FleetPlan } from "./run-fleet.js";

/** Long enough for a machine to count as down. */
const outageMs = 4000;

/** In each, the copies and the shards survive any rack. The first is the cheapest to simulate. */
const designs = [
  { racks: 3, replicas: 3, scheme: "4+2", partitions: 64 },
  { racks: 3, replicas: 5, scheme: "8+4", partitions: 256 },
  { racks: 5, replicas: 3, scheme: "3x", partitions: 1024 },
  { racks: 5, replicas: 5, scheme: "8+4", partitions: 1024 },
] as const;

export function drawFiftyPlan(seed: number): FleetPlan {
  const design = designs[(seed - 1) % designs.length] ?? designs[0];
  const story = (fleet: Fleet, load: CheckedLoad) => play(fleet, load, new Prng(seed));
  return { seed, machines: 50, ...design, smallFiles: 60, largeFiles: 8, story };
}

async function play(fleet: Fleet, load: CheckedLoad, random: Prng): Promise<void> {
  const { world } = fleet.cluster;
  const lose = async (machines: readonly FleetMachine[]): Promise<void> => {
    fleet.cutPower(machines);
    await Promise.all([load.touchAll(), world.sleep(outageMs)]);
    await fleet.turnOn(machines);
  };
  const machinesOf = (nodes: readonly number[]) => fleet.machines.filter((machine) => nodes.includes(idOf(machine)));

  const rack = random.pick(fleet.racks);
  const survivors = new Set(fleet.machines.filter((machine) => !rack.includes(machine)).map(idOf));
  if (fleet.partitions.some(({ nodes }) => 2 * nodes.filter((node) => survivors.has(node)).length <= nodes.length))
    throw new Error("one rack has half the replicas of a partition");
  await lose(rack);

  await lose(machinesOf(random.pick(fleet.partitions).nodes.slice(0, 2)));

  // An old machine of a moving partition fails too, which costs the new group of three its quorum.
  const added = await fleet.add([random.below(fleet.racks.length)]);
  await fleet.admin.layout.apply([]);
  const moving = () => fleet.partitions.filter(({ joining }) => added.some((one) => joining.includes(idOf(one))));
  await fleet.until("partitions move", () => moving().length > 0);
  const { nodes, joining } = random.pick(moving());
  await world.sleep(random.between(0, 500));
  await lose([...added, ...machinesOf(nodes.filter((node) => joining.includes(node)).slice(0, 1))]);

  for (const machines of fleet.racks) {
    await fleet.shutDown(machines);
    await world.sleep(random.between(0, outageMs));
    await fleet.turnOn(machines);
  }
}
