/** Has two sites try to reach each other, and says what to open or set. */
import type { OperationOptions, QuorumFs } from "@quorumfs/client";

interface Site {
  readonly cluster: QuorumFs;
  /** Its name at the other site. */
  readonly name: string;
}

export async function obstaclesBetween(a: Site, b: Site, call: OperationOptions): Promise<readonly string[]> {
  return (await Promise.all([obstaclesOf({ from: a, to: b }, call), obstaclesOf({ from: b, to: a }, call)])).flat();
}

async function obstaclesOf({ from, to }: Record<"from" | "to", Site>, call: OperationOptions): Promise<string[]> {
  const unreached = await from.cluster.sites.check(to.name, call);
  const [first] = unreached;
  if (!first) return [];
  if (first.node === undefined) {
    return [
      `site ${from.name} cannot reach the SuperNode of site ${to.name} (${first.reason}); open or publish its port, ` +
        `and give the context of ${to.name} an address that works from ${from.name} too`,
    ];
  }
  // A node that is down says nothing about the way to it.
  const running = (await to.cluster.nodes(call)).filter(({ state }) => state === "up");
  const reasons = unreached.filter(({ node }) => running.some(({ id }) => id === node)).map(({ reason }) => reason);
  if (reasons.length === 0) return [];
  return [
    `site ${from.name} cannot reach DataNodes of site ${to.name} (${reasons.join(", ")}); open these ports, or start ` +
      `each machine with a --host that works from ${from.name} too (a separate DataNode: --advertise)`,
  ];
}
