/** Process faults: kills and pauses. They touch no durable data. */
import { type Party, partyName } from "@quorumfs/local-cluster";
import type { Fault, FaultKind, FaultTools, FaultTargets } from "./fault.js";
import { leaderFault } from "./leader.js";

/** The fraction of kills that hit a client instead of a DataNode. */
const clientShare = 0.2;

export const kill: FaultKind = {
  name: "kill",
  category: "transient",
  weight: 8,
  plan: (tools, targets) => {
    const { clientPool, random, clients, timeScale } = tools;
    const holdMs = timeScale * random.between(100, 4_000);
    if (random.chance(clientShare)) {
      const slot = random.below(clients);
      return {
        ...{ name: "kill", what: `kill -9 of client ${slot + 1}`, impairs: [], mayExit: [], holdMs },
        inject: () => clientPool.kill(slot),
        heal: async () => clientPool.replace(slot),
      };
    }
    const victims = random.shuffled(targets.healthy).slice(0, targets.impairedMax);
    return victims.length === 0 ? undefined : killFault(tools, "kill", victims, holdMs);
  },
};

export const pause: FaultKind = {
  name: "pause",
  category: "transient",
  weight: 4,
  plan: (tools, targets) => {
    const { random, timeScale } = tools;
    const victims = random.shuffled(targets.healthy).slice(0, targets.impairedMax);
    // Short pauses go unnoticed; the longest exceed every vote and membership timeout.
    const holdMs = timeScale * (random.chance(0.4) ? random.between(50, 600) : random.between(600, 7_000));
    return victims.length === 0 ? undefined : pauseFault(tools, "pause", victims, holdMs);
  },
};

export const superNode: FaultKind = {
  name: "supernode",
  category: "transient",
  weight: 4,
  plan: (tools) => {
    const { random, timeScale, bed, control } = tools;
    // `control` is set only if there are several SuperNodes.
    if (control) return leaderFault(tools, control);
    const { member } = bed.node("supernode");
    if (!member.running || member.paused) return undefined;
    const holdMs = timeScale * random.between(200, 5_000);
    return random.chance(0.75)
      ? killFault(tools, "supernode", ["supernode"], holdMs)
      : pauseFault(tools, "supernode", ["supernode"], holdMs);
  },
};

function killFault(tools: FaultTools, name: Fault["name"], parties: readonly Party[], holdMs: number): Fault {
  const { bed } = tools;
  return {
    ...{ name, what: `kill -9 of ${namesOf(parties)}`, impairs: dataNodesAmong(parties), mayExit: parties, holdMs },
    count: () => parties.length,
    inject: async () => {
      await Promise.all(parties.map((party) => bed.kill(party)));
    },
    heal: async () => {
      await Promise.all(parties.map((party) => bed.start(party)));
    },
  };
}

function pauseFault(tools: FaultTools, name: Fault["name"], parties: readonly Party[], holdMs: number): Fault {
  const { bed } = tools;
  return {
    ...{ name, what: `SIGSTOP of ${namesOf(parties)}`, impairs: dataNodesAmong(parties), mayExit: [], holdMs },
    count: () => parties.length,
    inject: async () => parties.forEach((party) => bed.signal(party, "SIGSTOP")),
    heal: async () => parties.forEach((party) => bed.signal(party, "SIGCONT")),
  };
}

function dataNodesAmong(parties: readonly Party[]): readonly number[] {
  return parties.filter((party) => typeof party === "number");
}

export function namesOf(parties: readonly Party[]): string {
  return parties.map(partyName).join(" and ");
}

export function pickHealthy({ random }: FaultTools, targets: FaultTargets): number | undefined {
  return targets.impairedMax === 0 ? undefined : random.pick(targets.healthy);
}
