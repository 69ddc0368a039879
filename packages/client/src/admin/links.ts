/** Finds out which machine reaches which port of the others. */
import { isDisplaced, linkStates, type PortProbe, splitAddress } from "@quorumfs/core";
import { MaintenanceServiceService, type Node, NodeRole, NodeState } from "@quorumfs/proto";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { LinkInfo } from "../model/process.js";
import type { OperationOptions } from "../options.js";

interface LinkSources {
  readonly view: ClusterView | undefined;
  readonly nodes: NodeChannels;
  readonly probePort: PortProbe | undefined;
}

/** One DataNode can speak for its machine. The second is asked in case the port of the first is closed. */
const askedPerMachine = 2;

export async function checkLinks(
  { view, nodes, probePort }: LinkSources,
  options: OperationOptions,
): Promise<readonly LinkInfo[]> {
  const members = [...(view?.nodes.values() ?? [])].filter(
    (node) => node.role !== NodeRole.NODE_ROLE_LOST && !isDisplaced(node),
  );
  const hosts = [...new Set(members.map(hostOf))];
  // In a container, the node of a dead disk may still have the host name of an earlier container.
  const machines = new Set(members.map((node) => node.machine || hostOf(node)));
  if (!view || !probePort || hosts.length < 2 || machines.size < 2) return [];

  const askMachine = async (from: string): Promise<readonly LinkInfo[]> => {
    const own = members.filter((node) => hostOf(node) === from).sort((a, b) => Number(isUp(b)) - Number(isUp(a)));
    const asked = own.slice(0, askedPerMachine).map(({ id }) => id);
    const answers = await askNodes(nodes, { ...options, nodes: asked }, (channel, call) =>
      channel.unary(MaintenanceServiceService.probeLinks, {}, call),
    );
    return (answers.find(({ answer }) => answer)?.answer?.links ?? []).flatMap((link) => {
      const state = linkStates.find((known) => known === link.state);
      return state && !isDisplaced(link) ? { from, to: link.address, state } : [];
    });
  };
  const addresses = new Set([...view.superNodeAddresses, ...members.map(({ address }) => address)]);
  const fromHere = [...addresses].filter(Boolean).map(async (to) => [{ to, state: await probePort(to) }]);
  return (await Promise.all([...hosts.map(askMachine), ...fromHere])).flat();
}

function hostOf({ address }: Node): string {
  return splitAddress(address).host;
}

function isUp({ state }: Node): boolean {
  return state === NodeState.NODE_STATE_UP;
}
