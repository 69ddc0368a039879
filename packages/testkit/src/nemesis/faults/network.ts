/** Network faults: links between processes break, stall or slow down. */
import type { Party } from "@quorumfs/local-cluster";
import type { LinkRule } from "../bed/links.js";
import type { Fault, FaultKind, FaultTools, FaultTargets } from "./fault.js";
import { namesOf, pickHealthy } from "./processes.js";

export const partition: FaultKind = {
  name: "partition",
  category: "transient",
  weight: 4,
  plan: (tools, targets) => {
    const { random, bed } = tools;
    const isolated = random.shuffled(targets.healthy).slice(0, targets.impairedMax);
    if (isolated.length === 0) return undefined;
    const others = bed.dataNodes.filter((party) => !isolated.includes(party));
    // Cut the node off from the other DataNodes, from everything, from the SuperNodes or from the clients.
    const from = random.pick<readonly Party[]>([
      others,
      [...others, ...bed.superNodes, "client"],
      [...others, ...bed.superNodes, "client"],
      bed.superNodes,
      ["client"],
    ]);
    if (!from) return undefined;
    const passage = random.chance(0.6) ? ("held" as const) : ("broken" as const);
    return linkFault(tools, {
      name: "partition",
      what: `${namesOf(isolated)} cut off from ${namesOf(from)}, connections ${passage}`,
      impairs: isolated,
      holdMs: tools.timeScale * random.between(300, 6_000),
      rules: [
        { from: isolated, to: from, passage },
        { from, to: isolated, passage },
      ],
    });
  },
};

export const oneWay: FaultKind = {
  name: "one-way",
  category: "transient",
  weight: 3,
  plan: (tools, targets) => {
    const { random, bed } = tools;
    const node = pickHealthy(tools, targets);
    if (node === undefined) return undefined;
    const others = bed.dataNodes.filter((party) => party !== node);
    const partners = random.pick<readonly Party[]>([
      others,
      [...others, ...bed.superNodes, "client"],
      ["client"],
      bed.superNodes,
    ]);
    if (!partners) return undefined;
    const [from, to] = random.chance(0.5) ? [[node], partners] : [partners, [node]];
    return linkFault(tools, {
      name: "one-way",
      what: `traffic blocked from ${namesOf(from)} to ${namesOf(to)}`,
      impairs: [node],
      holdMs: tools.timeScale * random.between(300, 6_000),
      rules: [{ from, to, passage: "held" }],
    });
  },
};

export const slow: FaultKind = {
  name: "slow",
  category: "transient",
  weight: 2,
  plan: (tools, targets: FaultTargets) => {
    const { random, bed } = tools;
    // A slow node does not count as impaired. Pick a healthy one, since the delay would not show on an impaired one.
    const node = random.pick(targets.healthy);
    if (node === undefined) return undefined;
    const peers: readonly Party[] = [...bed.dataNodes.filter((party) => party !== node), ...bed.superNodes, "client"];
    const slowdown = random.chance(0.6)
      ? { delayMs: random.between(20, 400) }
      : { bytesPerSecond: Math.round(random.between(50_000, 1_000_000)) };
    const description =
      "delayMs" in slowdown
        ? `delayed by ${Math.round(slowdown.delayMs)} ms`
        : `limited to ${slowdown.bytesPerSecond} bytes/s`;
    return linkFault(tools, {
      name: "slow",
      what: `traffic to and from ${namesOf([node])} ${description}`,
      impairs: [],
      holdMs: tools.timeScale * random.between(1_000, 7_000),
      rules: [
        { from: [node], to: peers, ...slowdown },
        { from: peers, to: [node], ...slowdown },
      ],
    });
  },
};

function linkFault(
  { bed }: FaultTools,
  fault: Pick<Fault, "name" | "what" | "impairs" | "holdMs"> & { readonly rules: readonly LinkRule[] },
): Fault {
  const { rules, ...rest } = fault;
  let undo = (): void => undefined;
  return {
    ...rest,
    mayExit: [],
    inject: async () => {
      undo = bed.links.apply(...rules);
    },
    heal: async () => undo(),
  };
}
