/** A fault of the leader in a cluster with several SuperNodes. */
import type { Party } from "@quorumfs/local-cluster";
import type { TestBed } from "../bed/test-bed.js";
import type { ControlLoad } from "../load/control-load.js";
import type { Fault, FaultTools } from "./fault.js";

interface LeaderFault {
  readonly what: string;
  /** @returns a function that undoes the fault */
  inject(bed: TestBed, leader: Party): Promise<() => unknown>;
}

const kill: LeaderFault = {
  what: "kill -9 of the leader",
  inject: async (bed, leader) => {
    await bed.kill(leader);
    return () => bed.start(leader);
  },
};

const pause: LeaderFault = {
  what: "SIGSTOP of the leader",
  inject: async (bed, leader) => {
    const { member } = bed.node(leader);
    member.pause();
    return () => member.resume();
  },
};

const cutOff = (description: string, partiesOf: (bed: TestBed) => readonly Party[]): LeaderFault => ({
  what: `the leader cut off from ${description}`,
  inject: async (bed, leader) => {
    const [from, to] = [[leader], partiesOf(bed)];
    return bed.links.apply({ from, to, passage: "held" }, { from: to, to: from, passage: "held" });
  },
});

const leaderFaults = [
  kill,
  pause,
  cutOff("all other processes", (bed) => [...bed.superNodes, ...bed.dataNodes, "client"]),
  cutOff("the other SuperNodes", (bed) => bed.superNodes),
];

/** Cycles through the leader faults, so that even a short run covers them all. */
export function leaderFault(tools: FaultTools, control: ControlLoad): Fault | undefined {
  const { bed, admin, health, random, timeScale, leaderKills } = tools;
  if (control.isLeaderFaulty) return undefined;
  const faultsSoFar = control.report.takeoversMs.length;
  const chosenFault = leaderKills > 0 ? kill : (leaderFaults[faultsSoFar % leaderFaults.length] ?? kill);
  let undo: (() => unknown) | undefined;
  return {
    name: "supernode",
    what: chosenFault.what,
    impairs: [],
    mayExit: [],
    holdMs: chosenFault === kill ? 0 : timeScale * random.between(0, 3_000),
    inject: async () => {
      control.isLeaderFaulty = true;
      let leader: Party = "supernode";
      await health.until("all SuperNodes are up", async () => {
        const superNodes = await admin.superNodes.list();
        const address = superNodes.find((superNode) => superNode.leader)?.address;
        leader = bed.superNodes.find((party) => bed.node(party).address === address) ?? leader;
        return superNodes.every(({ state }) => state === "up");
      });
      await control.timeTakeover(async () => (undo = await chosenFault.inject(bed, leader)));
    },
    heal: async () => {
      try {
        await undo?.();
      } finally {
        control.isLeaderFaulty = false;
      }
    },
  };
}
