/**
 * Decides what time it is from the clocks of a cluster's machines (PROTOCOL.md, "Time").
 *
 * The time has two uses, which are safe in opposite directions. An expiry must not go by a time that is too late, so it
 * waits for a majority. A stamp must not be too early and cannot wait, so in doubt it takes the latest candidate.
 *
 * All times of one call refer to the same instant, and may have any common origin.
 */
import { hostOf, hostsOf, type OnHost } from "../layout/host.js";
import { machineOf, type OnMachine } from "../layout/machine.js";
import type { Clock } from "../ports/clock.js";

/** Clocks agree if they differ by at most this much. */
export const clockToleranceMs = 60_000;
/** The largest step that a running lone machine takes for a correction of its clock. */
const stepMsMax = 15 * 60_000;
/** A lone machine cannot tell a leap from the time that it was off, so it believes in a downtime of up to a week. */
const downtimeMsMax = 7 * 86_400_000;

/**
 * - `agreed`: the clocks of most machines agree. In all other states, nothing expires.
 * - `starting`: the clocks have not been compared yet, or the cluster is forming.
 * - `disputed`: too few machines answer, or their clocks differ.
 * - `leapt`: the cluster has one machine, and its clock has leapt.
 */
export type TimeState = "agreed" | "starting" | "disputed" | "leapt";

/** What a node knows of the time without any wall clock. */
export interface TimeMemory {
  /** The last agreed time, plus the time that the node has run since. */
  readonly timeMs: number;
  /** How long the node may have been off since; 0 if it has been running. */
  readonly downtimeMs: number;
}

export interface ClockRound {
  /** One reading for each machine that has answered, this one included. */
  readonly clocksMs: readonly number[];
  /** How many machines the cluster has. */
  readonly machines: number;
  /** Whether all DataNodes are on one host, where their clocks leap together. */
  readonly isLone: boolean;
  /** The times of peers that have been running since they last saw an agreement. */
  readonly carriedMs: readonly number[];
  readonly hasPeerLeapt: boolean;
}

export interface TimeVerdict {
  readonly state: TimeState;
  /** The time to stamp with. */
  readonly timeMs: number;
  readonly memory: TimeMemory | undefined;
}

export function judgeTime(round: ClockRound, memory: TimeMemory | undefined): TimeVerdict {
  const agreedMs = majorityTime(round);
  if (agreedMs === undefined) return { state: "disputed", timeMs: bestGuess(round, memory), memory };
  if (round.isLone && memory && !continues(memory, agreedMs)) {
    return { state: "leapt", timeMs: Math.max(agreedMs, memory.timeMs), memory };
  }
  // A node that is new, or was down, has not seen the leap itself.
  if (round.isLone && round.hasPeerLeapt && memory?.downtimeMs !== 0) {
    return { state: "disputed", timeMs: agreedMs, memory };
  }
  return { state: "agreed", timeMs: agreedMs, memory: { timeMs: agreedMs, downtimeMs: 0 } };
}

/** The median of the largest group of clocks that agree; undefined unless that group is a majority. */
export function majorityTime(
  { clocksMs, machines }: Pick<ClockRound, "clocksMs" | "machines">,
  toleranceMs = clockToleranceMs,
): number | undefined {
  const sorted = clocksMs.toSorted((a, b) => a - b);
  let largest: readonly number[] = [];
  for (const fromMs of sorted) {
    const group = sorted.filter((ms) => ms >= fromMs && ms <= fromMs + toleranceMs);
    if (group.length > largest.length) largest = group;
  }
  return 2 * largest.length > machines ? largest[(largest.length - 1) >> 1] : undefined;
}

function bestGuess({ clocksMs, carriedMs }: ClockRound, memory: TimeMemory | undefined): number {
  if (memory?.downtimeMs === 0) return memory.timeMs;
  if (carriedMs.length > 0) return Math.max(...carriedMs);
  if (!memory) return Math.max(...clocksMs);
  const plausibleMs = clocksMs.filter((ms) => continues(memory, ms));
  return Math.max(memory.timeMs, ...(plausibleMs.length > 0 ? plausibleMs : clocksMs));
}

function continues({ timeMs, downtimeMs }: TimeMemory, clockMs: number): boolean {
  return clockMs >= timeMs - stepMsMax && clockMs <= timeMs + downtimeMs + stepMsMax;
}

/** What to remember at the next start. After a leap, a restart must not pass the leap off as downtime. */
export function memoryAfterRestart({ state, timeMs, memory }: TimeVerdict): TimeMemory | undefined {
  if (!memory) return undefined;
  const leapMs = state === "leapt" && timeMs > memory.timeMs ? timeMs - memory.timeMs : Infinity;
  return { timeMs: memory.timeMs, downtimeMs: Math.min(downtimeMsMax, (leapMs - stepMsMax) / 2) };
}

/**
 * Groups the nodes that have one vote on the time: those of a host. On a cluster's only host each machine has a vote,
 * since several machines may be behind one address.
 */
export function byClock<Node extends OnHost & OnMachine>(nodes: readonly Node[]): readonly (readonly Node[])[] {
  const nameOf: (node: Node) => string = hostsOf(nodes).length > 1 ? hostOf : machineOf;
  return [...Map.groupBy(nodes, nameOf).values()];
}

/** The time by which things expire: while the clock is in doubt, one that is before every deadline. */
export function expiryTimeMs(clock: Clock): number {
  return clock.isInDoubt === true ? -Infinity : clock.wallMs();
}
