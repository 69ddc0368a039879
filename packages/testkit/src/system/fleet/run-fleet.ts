/** Plays a story on a {@link Fleet} under a {@link CheckedLoad}. */
import { Coverage } from "../../simulation/coverage.js";
import { BallotWatch } from "../check/ballot-watch.js";
import { QuorumWatch } from "../check/quorum-watch.js";
import { playToEnd, type RunOptions, type SystemResult } from "../run-system.js";
import type { World } from "../world/world.js";
import { CheckedLoad } from "./checked-load.js";
import { Fleet, type FleetShape } from "./fleet.js";

export interface FleetPlan extends FleetShape {
  readonly seed: number;
  /** Default: majorities. */
  readonly quorums?: { readonly readQuorum: number; readonly writeQuorum: number };
  /** Default: the cluster's. */
  readonly scheme?: string | undefined;
  readonly smallFiles: number;
  readonly largeFiles: number;
  /** Ends with all machines on. */
  readonly story: (fleet: Fleet, load: CheckedLoad) => Promise<void>;
}

const bucket = "box";
const eventsMaxPerMachine = 200_000;

export function runFleet(plan: FleetPlan, options: RunOptions = {}): Promise<SystemResult> {
  return playToEnd(plan.seed, (world) => runIn(world, plan), options);
}

function runIn(world: World, plan: FleetPlan) {
  const { scheme, smallFiles, largeFiles } = plan;
  world.eventsMax = plan.machines * eventsMaxPerMachine;
  const coverage = new Coverage();
  const fleet = new Fleet(world, plan);
  const { cluster } = fleet;
  const quorums = new QuorumWatch(fleet.layouts, () => fleet.running);
  const watches = [fleet.layouts, new BallotWatch(), quorums];
  cluster.network.observe = (route, message) => {
    for (const watch of watches) watch.observe(route, message);
  };
  let load: CheckedLoad | undefined;
  const play = async (): Promise<void> => {
    await fleet.start();
    await fleet.admin.buckets.create(bucket, plan.quorums);
    if (scheme) await fleet.admin.buckets.setStore(bucket, { scheme, afterMs: 0 });
    // The second client writes as a gateway does.
    const connections = [await cluster.connect(), await cluster.connect(undefined, { writeShards: true })];
    const clients = connections.map(({ client }) => client);
    load = new CheckedLoad({ world, clients, quorums, coverage, bucket, smallFiles, largeFiles });
    await load.start();
    await fleet.untilInSync();
    await plan.story(fleet, load);
    await load.stop();
    await fleet.untilInSync();
    await load.touchAll();
  };
  return { cluster, coverage, play, check: () => load?.check() };
}
