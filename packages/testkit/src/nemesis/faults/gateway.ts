import type { ProcessMember } from "@quorumfs/local-cluster";
import type { FaultKind } from "./fault.js";

/** Gateways with an active fault. One that is restarting must not be hit by the next fault. */
const faultyGateways = new WeakSet<ProcessMember>();

/** Kills or pauses an S3 gateway while it serves requests. */
export const gateway: FaultKind = {
  name: "gateway",
  category: "transient",
  weight: 4,
  plan: ({ bed, random, timeScale }) => {
    const healthy = bed.gateways.filter((candidate) => candidate.running && !faultyGateways.has(candidate));
    const member = random.pick(healthy);
    // With several gateways, keep one up: clients that cannot connect at all test nothing.
    if (!member || (healthy.length === 1 && bed.gateways.length > 1)) return undefined;
    const kills = random.chance(0.75);
    return {
      name: "gateway",
      what: `${kills ? "kill -9" : "SIGSTOP"} of S3 gateway ${bed.gateways.indexOf(member) + 1}`,
      impairs: [],
      mayExit: [],
      holdMs: timeScale * random.between(100, 4_000),
      inject: async () => {
        faultyGateways.add(member);
        if (kills) await bed.killMember(member);
        else member.pause();
      },
      heal: async () => {
        try {
          if (kills) await bed.startMember(member);
          else member.resume();
        } finally {
          faultyGateways.delete(member);
        }
      },
    };
  },
};
