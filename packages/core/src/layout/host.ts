/**
 * DataNodes on one host, such as one for each disk, fail together even if they were given no machine name.
 *
 * A host is identified by the address that its DataNodes advertise. That survives a reboot, and it differs between
 * cloned virtual machines, which share their host name and machine id. `--machine` overrides it.
 *
 * A machine name is a strict rule, but a host is a preference: a cluster with fewer hosts than replicas still works.
 */
import { isLoopback } from "../units/address.js";
import { hostIn } from "./dead-host.js";
import { byMachine } from "./machine.js";
import type { PlacementNode } from "./placement.js";

export interface OnHost {
  /** `host:port`. */
  readonly address: string;
  readonly machine?: string | undefined;
  /** The host that the SuperNode recorded when the node joined. Without it, the other fields tell. */
  readonly host?: string | undefined;
}

/** A name that all DataNodes on one host share. */
export function hostOf({ host, machine, address }: OnHost): string {
  const name = address.replace(/:\d+$/, "").toLowerCase();
  return host ?? machine ?? (isLoopback(name) ? "localhost" : name);
}

/** Whether an operator means this node by a name: its number, its machine's name, or its address. */
export function isCalled(node: OnHost & { readonly id: number }, name: string): boolean {
  const { id, machine, address } = node;
  return [machine, hostOf(node), String(id), address].includes(name) || hostIn(address) === name.toLowerCase();
}

/** The distinct hosts of some nodes, in order of first appearance. */
export function hostsOf(nodes: readonly OnHost[]): readonly string[] {
  return [...new Set(nodes.map(hostOf))];
}

/**
 * Expresses hosts as machines or zones, which placement understands. With enough hosts, each is a machine and holds at
 * most one replica of a partition. With fewer, each is a zone, so that the replicas are divided evenly among them. A
 * single host changes nothing.
 */
export function withHostsApart(nodes: readonly PlacementNode[], replicas: number): readonly PlacementNode[] {
  // While a machine moves to another address, its nodes report different hosts. The first node's report counts.
  const hosts = new Map(byMachine(nodes).flatMap((siblings) => siblings.map(({ id }) => [id, siblings[0].host])));
  const count = new Set(hosts.values()).size;
  if (count === 1) return nodes;
  return nodes.map(({ id, zone, weight, machine }) => {
    const host = hosts.get(id);
    return count >= replicas ? { id, zone, weight, machine: host } : { id, zone: host ?? zone, weight, machine };
  });
}

/** Counts the partitions that are on fewer hosts than they could be, given the nodes that may hold files. */
export function crowdedPartitions(
  partitions: readonly (readonly number[])[],
  nodes: readonly (OnHost & { readonly id: number })[],
): number {
  const hosts = new Map(nodes.map((node) => [node.id, hostOf(node)]));
  const available = hostsOf(nodes).length;
  const spread = (ids: readonly number[]): number => new Set(ids.map((id) => hosts.get(id) ?? id)).size;
  return partitions.filter((ids) => spread(ids) < Math.min(ids.length, available)).length;
}
