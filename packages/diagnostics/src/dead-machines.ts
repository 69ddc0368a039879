/** One machine that has failed is one problem, however many processes ran on it. */
import type { NodeInfo, Placement } from "@quorumfs/client";
import { countText, deadHosts, hostsOf, listensOn } from "@quorumfs/core";

interface Process {
  readonly address: string;
  readonly machine?: string | undefined;
  readonly state: "up" | "suspect" | "down";
}

export interface DeadMachine<Node, SuperNode, Gateway> {
  /** The machine's own name if it has one, otherwise its address. */
  readonly name: string;
  /** None of them is up, but they may not all count as down yet. */
  readonly nodes: readonly Node[];
  readonly superNodes: readonly SuperNode[];
  /** Only those that count as down, which takes a few seconds longer. */
  readonly gateways: readonly Gateway[];
  /** Such as `its 2 DataNodes, its SuperNode and its S3 gateway`. */
  readonly partsText: string;
}

/** The machines on which all DataNodes have fallen silent, together with a SuperNode or a gateway. */
export function deadMachines<Node extends Process, SuperNode extends Process, Gateway extends Process>(all: {
  readonly nodes: readonly Node[];
  readonly superNodes: readonly SuperNode[];
  readonly gateways: readonly Gateway[];
}): readonly DeadMachine<Node, SuperNode, Gateway>[] {
  const hosts = deadHosts(all.nodes.map(({ address, state }) => ({ address, isUp: state === "up" })));
  return hosts.flatMap((host) => {
    const isHere = (process: Process): boolean => listensOn(host, process);
    const nodes = all.nodes.filter(isHere);
    const superNodes = all.superNodes.filter(isHere);
    const gateways = all.gateways.filter((gateway) => isHere(gateway) && gateway.state === "down");
    if (superNodes.some(({ state }) => state === "up") || superNodes.length + gateways.length === 0) return [];
    const parts = Object.entries({ DataNode: nodes, SuperNode: superNodes, "S3 gateway": gateways })
      .filter(([, { length }]) => length > 0)
      .map(([name, { length }]) => `its ${length === 1 ? name : countText(length, name)}`);
    const name = nodes[0]?.machine ?? host;
    return { name, nodes, superNodes, gateways, partsText: `${parts.slice(0, -1).join(", ")} and ${parts.at(-1)}` };
  });
}

/** Whether a server is on a machine whose DataNodes are all down, so that its silence is no news. */
export function isOnDeadMachine(server: Parameters<typeof listensOn>[1], nodes: readonly Process[]): boolean {
  const hosts = deadHosts(nodes.map(({ address, state }) => ({ address, isUp: state !== "down" })));
  return hosts.some((host) => listensOn(host, server));
}

/** The zones of several machines whose DataNodes are all down. None if that goes for the whole cluster. */
export function deadZones(nodes: readonly NodeInfo[]): ReadonlyMap<string, readonly NodeInfo[]> {
  const zones = [...Map.groupBy(nodes, ({ zone }) => zone)];
  const dead = zones.filter(([, own]) => hostsOf(own).length > 1 && own.every(({ state }) => state === "down"));
  return new Map(dead.length < zones.length ? dead : []);
}

/** Undefined if no SuperNode with a vote is down. */
export function superNodesLeftText({ superNodes, downSuperNodes }: Placement): string | undefined {
  if (!superNodes || downSuperNodes.length === 0) return undefined;
  const { length } = superNodes.addresses;
  return `${length - downSuperNodes.length} of ${length} SuperNodes are up, and ${Math.floor(length / 2) + 1} are needed`;
}
