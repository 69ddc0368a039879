/** The plan of a run in which operators have accidents. Machines are named by their index. */
import { dayMs } from "@quorumfs/core";
import { Prng } from "../../simulation/prng.js";

/** Everything that goes wrong at one time. The cluster has healed before the next accident. */
export interface Accident {
  /** The machine whose DataNodes lose data. Two at a time could hold the only copies of a write. */
  readonly victim: number;
  readonly loss: "nothing" | "snapshot" | "records" | "chunks" | "disk";
  /** The machines whose SuperNode goes back to the snapshot. */
  readonly restoredSuperNodes: readonly number[];
  /** Those of them whose snapshot is taken earlier, oldest first, with changes in between. */
  readonly earlySnapshots: readonly number[];
  /** A machine that goes off after the snapshot, and so misses what the others then forget. */
  readonly absent: number | undefined;
  /** The machines that lose power, in the order in which they boot. */
  readonly boots: readonly { readonly machine: number; readonly afterMs: number }[];
  readonly clock: { readonly machine: number; readonly byMs: number; readonly from: "start" | "boot" } | undefined;
}

export interface AccidentPlan {
  readonly seed: number;
  /** The number of DataNodes of each machine. */
  readonly machines: readonly number[];
  /** They run on the first machines. */
  readonly superNodes: number;
  readonly accidents: readonly Accident[];
}

export function drawAccidentPlan(seed: number): AccidentPlan {
  const random = new Prng(seed * 2 + 1);
  const machines = random.pick([
    [1, 1, 1],
    [1, 1, 1],
    [1, 1, 1, 1],
    [1, 1, 1, 1],
    [3, 1, 1],
    [1, 1, 1, 1, 1],
  ]);
  const cluster = { machines, superNodes: random.pick([1, 1, 3]) };
  return {
    seed,
    ...cluster,
    accidents: Array.from({ length: random.pick([1, 1, 2]) }, () => drawAccident(random, cluster)),
  };
}

function drawAccident(random: Prng, { machines, superNodes }: Pick<AccidentPlan, "machines" | "superNodes">): Accident {
  const all = [...machines.keys()];
  const victim = random.pick(all);
  const loss = random.weighted({ nothing: 2, snapshot: 5, records: 1, chunks: 1, disk: 1 });
  const withSuperNode = all.slice(0, superNodes);
  const restoredSuperNodes = random.pick([[], withSuperNode, withSuperNode.filter(() => random.chance(0.5))]);
  const absent = random.chance(0.4) ? random.pick(all.filter((machine) => machine !== victim)) : undefined;
  const byMs = random.pick([-1, 1]) * random.pick([40, 730, 3_650]) * dayMs;
  const clock = random.chance(0.5)
    ? { machine: random.pick(all), byMs, from: random.pick(["start", "boot"] as const) }
    : undefined;
  const isBlackout = random.chance(0.6);
  const dark = all.filter((machine) => isBlackout || [victim, absent, ...restoredSuperNodes].includes(machine));
  const boots = shuffled(dark, random).map((machine) => ({ machine, afterMs: random.pick([0, 500, 5_000]) }));
  const earlySnapshots = shuffled(restoredSuperNodes, random).slice(0, random.pick([0, 1, 2, 2]));
  return { victim, loss, restoredSuperNodes, earlySnapshots, absent, boots, clock };
}

function shuffled(machines: readonly number[], random: Prng): readonly number[] {
  return machines
    .map((machine) => ({ machine, rank: random.fraction() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ machine }) => machine);
}
