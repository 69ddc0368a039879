/** Scenarios with random faults, drawn from the seed. */
import { assert } from "@quorumfs/core";
import { superNodeAddress } from "../cluster/simulated-cluster.js";
import type { ControlBed, Server } from "./control-bed.js";

const takeoverMsMax = 2000;

type Fault = (bed: ControlBed, server: Server) => void;

/** Faults that end a leader's term. */
const outages: Readonly<Record<string, Fault>> = {
  kill: (bed, server) => bed.kill(server, "killed"),
  power: (bed, server) => bed.kill(server, "power"),
  pause: (_bed, server) => server.pause(),
  "cut off": (bed, server) => bed.cut([server]),
  "cut off from SuperNodes": (bed, server) => bed.cut([server], [...bed.superNodes]),
  deaf: (bed, server) => bed.block(bed.superNodes, [server]),
  mute: (bed, server) => bed.block([server], bed.superNodes),
};

const allFaults: Readonly<Record<string, Fault>> = {
  ...outages,
  "one link": (bed, server) => bed.block([server], [bed.random.pick(bed.superNodes)]),
  "inbound refused": (bed, server) => bed.refuse(bed.allParties, [server], "reject"),
  "outbound refused": (bed, server) => bed.refuse([server], bed.allParties, "reject"),
  "cut off from callers": (bed, server) =>
    bed.cut(
      [server],
      bed.allParties.filter((party) => !bed.superNodes.some((one) => one === party)),
    ),
  "slow disk": (_bed, { volume }) => (volume.syncMs = { min: 20, max: 400 }),
  "failed fsync": (_bed, { volume }) => (volume.failsNext = true),
  "broken connection": ({ cluster }) => cluster.network.breakAny(),
  restart: (_bed, server) => void server.stop(),
  blackout: (bed) => bed.superNodes.forEach((server) => server.kill("power")),
};

/**
 * Fails the leader in every way, plus a follower if there are five SuperNodes. Changes must resume within two seconds.
 */
export async function takeovers(bed: ControlBed, seed: number): Promise<void> {
  const { world, random, coverage } = bed;
  await bed.start(seed % 2 === 0 ? 5 : 3);
  await underLoad(bed, async () => {
    for (const [name, fault] of Object.entries(outages)) {
      await world.sleep(random.between(500, 1500));
      const leader = await bed.leader();
      if (bed.superNodes.length === 5) fault(bed, random.pick(bed.superNodes.filter((other) => other !== leader)));
      fault(bed, leader);
      const failedAtMs = world.nowMs;
      await bed.createBucket();
      const tookMs = world.nowMs - failedAtMs;
      coverage.count("takeovers timed");
      bed.longestTakeoverMs = Math.max(bed.longestTakeoverMs, tookMs);
      assert(tookMs <= takeoverMsMax, `the takeover after "${name}" took ${Math.round(tookMs)} ms`);
      await bed.heal();
      // Elections in a row make the SuperNodes back off. A restart forgets them, and is cheaper than minutes of calm.
      for (const server of bed.superNodes) bed.kill(server, "killed");
      await bed.heal();
    }
  });
}

/** Faults overlap and may hit a majority, while partitions move, SuperNodes are replaced and disks are lost. */
export async function chaos(bed: ControlBed, seed: number): Promise<void> {
  const { world, random, coverage } = bed;
  const superNodeCount = [1, 3, 5][seed % 3] ?? 1;
  await bed.start(superNodeCount);
  await underLoad(bed, async () => {
    for (let round = 0; round < 4; round += 1) {
      const finishDisruption =
        superNodeCount > 1 ? await random.pick([loseDisk, restoreDisk, replaceMember])(bed) : undefined;
      const { layout } = bed.client;
      const layoutChange = bed.attempt("layout change", round % 2 === 0 ? layout.drain(4) : layout.activate(4));
      for (let faults = 1 + random.below(5); faults > 0; faults -= 1) {
        await world.sleep(random.fraction() ** 4 * 2500);
        const leader = bed.superNodes.find(({ running }) => running?.isLeader);
        const [name, fault] = random.pick(Object.entries(allFaults));
        coverage.count(`fault: ${name}`);
        fault(bed, leader && random.chance(0.6) ? leader : random.pick(bed.superNodes));
      }
      await world.sleep(random.between(0, 3000));
      await bed.heal();
      await layoutChange;
      await finishDisruption?.();
    }
  });
}

/** Starts a longer disruption. The returned function completes it once the other faults are over. */
type Disruption = (bed: ControlBed) => Promise<(() => Promise<unknown>) | undefined>;

const loseDisk: Disruption = async (bed) => {
  const server = bed.random.pick(bed.superNodes);
  bed.coverage.count("fault: lost disk");
  server.kill("power");
  server.volume.lose();
  bed.cluster.flags.set(server.machine, { join: bed.cluster.endpoints });
  return undefined;
};

const restoreDisk: Disruption = async (bed) => {
  const server = bed.random.pick(bed.superNodes);
  const backup = server.volume.snapshot();
  await bed.world.sleep(3000);
  bed.coverage.count("fault: old disk");
  server.kill("power");
  server.volume.restore(backup);
  bed.cluster.flags.delete(server.machine);
  return undefined;
};

const replaceMember: Disruption = async (bed) => {
  const old = bed.random.pick(bed.superNodes);
  const addresses = { old: superNodeAddress(old), by: superNodeAddress(await bed.join({ spare: true })) };
  const replace = () => bed.attempt("replacement", bed.client.superNodes.replace(addresses));
  const firstAttempt = replace();
  return async () => {
    await firstAttempt;
    await replace();
    await bed.until("the replaced SuperNode has left", () => !bed.superNodes.includes(old));
  };
};

/**
 * Runs a scenario while creating and deleting buckets, reading events, and writing and reading files. File operations
 * must never fail.
 */
async function underLoad(bed: ControlBed, scenario: () => Promise<void>): Promise<void> {
  const { client, ledger, world, random } = bed;
  let isOver = false;
  const repeat = async (step: () => Promise<unknown>): Promise<void> => {
    while (!isOver) await step().then(() => world.sleep(random.between(0, 1000)));
  };
  await Promise.all([
    scenario().finally(() => (isOver = true)),
    repeat(() => bed.attempt("create bucket", bed.createBucket())),
    repeat(async () => ledger.buckets.length > 5 && bed.attempt("delete bucket", ledger.deleteOldest(client))),
    repeat(() => bed.attempt("read events", bed.readEvents())),
    repeat(async () => {
      const name = `files/${random.below(10)}`;
      const { file } = await client.put(name, String(world.nowMs));
      assert((await client.stat(name)).file.version === file.version, `a write to ${name} was lost`);
    }),
  ]);
}
