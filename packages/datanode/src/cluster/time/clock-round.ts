/**
 * Reads the clocks of a cluster's machines, with DescribeProcess.
 *
 * A reading is kept as its "origin": the time that it gives to the zero of this process's monotonic clock. Origins do
 * not change as time passes, so those of different moments can be compared.
 */
import {
  byClock,
  type CancelSignal,
  type Clock,
  type ClockRound,
  hostsOf,
  majorityTime,
  type NodeId,
  noop,
} from "@quorumfs/core";
import { MaintenanceServiceService, TimeState } from "@quorumfs/proto";
import type { NodeView } from "../cluster-view.js";
import type { Peer, Peers } from "../peers.js";

/** How far a reading may be off: half of the longest round trip that counts. */
export const clockPrecisionMs = 1000;
const timeoutMs = 2 * clockPrecisionMs;

export interface ClockRoundOptions {
  readonly nodes: readonly NodeView[];
  readonly self: NodeId;
  readonly peers: Pick<Peers, "find">;
  /** Counts the rounds, so that the nodes of a machine are asked in turn. */
  readonly turn: number;
  /** Whether this node may have missed a leap that the others on its host have seen. */
  readonly isNewcomer: boolean;
  readonly machine: Clock;
  readonly signal: CancelSignal;
}

export function originOf(clock: Clock): number {
  return clock.wallMs() - clock.nowMs();
}

/** Asks one node of each other machine, and does not wait for the rest once a majority agrees closely. */
export async function readClocks(options: ClockRoundOptions): Promise<ClockRound> {
  const { nodes, self, peers, turn, isNewcomer, machine } = options;
  const groups = byClock(nodes);
  const isLone = hostsOf(nodes).length === 1;
  const asksAll = isLone && isNewcomer;
  const clocks = new Map<readonly NodeView[], number>();
  const carriedMs: number[] = [];
  let hasPeerLeapt = false;
  const round = () => ({ clocksMs: [...clocks.values()], machines: groups.length, isLone, carriedMs, hasPeerLeapt });
  const peersToAsk = (group: readonly NodeView[]): readonly Peer[] => {
    const known = group.flatMap(({ id }) => peers.find(id) ?? []);
    if (asksAll) return known;
    if (clocks.has(group)) return [];
    const candidates = known.some(({ votes }) => votes.up) ? known.filter(({ votes }) => votes.up) : known;
    return candidates.filter((_, index) => index === turn % candidates.length);
  };
  clocks.set(groups.find((group) => group.some(({ id }) => id === self)) ?? [], originOf(machine));
  await new Promise<unknown>((resolve) => {
    const ask = async (peer: Peer, group: readonly NodeView[]): Promise<void> => {
      const reading = await readClock(peer, options);
      if (!reading) return;
      if (!clocks.has(group)) clocks.set(group, reading.clockMs);
      if (reading.carriedMs !== undefined) carriedMs.push(reading.carriedMs);
      hasPeerLeapt ||= reading.hasLeapt;
      if (!asksAll && majorityTime(round(), clockPrecisionMs) !== undefined) resolve(undefined);
    };
    void Promise.all(groups.flatMap((group) => peersToAsk(group).map((peer) => ask(peer, group)))).then(resolve);
  });
  return round();
}

async function readClock(peer: Peer, { machine, signal }: ClockRoundOptions) {
  const sentAtMs = machine.nowMs();
  const answer = await peer.votesChannel
    .unary(MaintenanceServiceService.describeProcess, {}, { timeoutMs, signal })
    .catch(noop);
  const roundTripMs = machine.nowMs() - sentAtMs;
  // An answer can outlast its timeout if this process was suspended.
  if (!answer?.process || roundTripMs > timeoutMs) return undefined;
  const readAtMs = sentAtMs + roundTripMs / 2;
  const { process, time } = answer;
  return {
    clockMs: process.wallMs - readAtMs,
    carriedMs: time?.carried ? time.timeMs - readAtMs : undefined,
    hasLeapt: time?.state === TimeState.TIME_STATE_LEAPT,
  };
}
