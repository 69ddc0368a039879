/** DataNodes on one machine fail together, so a machine holds at most one replica of a partition. */
import { invalidArgument } from "../errors/invalid-argument.js";

export interface OnMachine {
  readonly id: number;
  /** If undefined, the node counts as a machine of its own. */
  readonly machine?: string | undefined;
}

/** A name may not consist of digits only, so that commands can tell a machine's name from a node's id. */
const namePattern = /^(?!\d+$)[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

/** @throws QuorumError `invalid_argument` */
export function checkMachineName(name: string): void {
  if (namePattern.test(name)) return;
  throw invalidArgument(
    `machine name ${JSON.stringify(name.slice(0, 80))} is not valid; use up to 64 letters, digits, dots, hyphens ` +
      "and underscores, but not only digits",
  );
}

/** The name of a node's machine, or its id if it is a machine of its own. */
export function machineOf({ id, machine }: OnMachine): string {
  return machine ?? String(id);
}

/** Groups nodes by machine, in order of first appearance. */
export function byMachine<Node extends OnMachine>(nodes: readonly Node[]): (readonly [Node, ...Node[]])[] {
  const machines = new Map<string, [Node, ...Node[]]>();
  for (const node of nodes) {
    const siblings = machines.get(machineOf(node));
    if (siblings) siblings.push(node);
    else machines.set(machineOf(node), [node]);
  }
  return [...machines.values()];
}

/**
 * Whether a cluster is one machine: it has one SuperNode, and one DataNode or several that share a machine's name. A
 * shared address is not enough, since separate services behind it may fail and be restored separately.
 */
export function isSingleMachine(cluster: {
  readonly nodes: readonly { readonly address: string; readonly machine?: string | undefined }[];
  readonly superNodes?: { readonly addresses: readonly string[] } | undefined;
}): boolean {
  const [first, ...others] = cluster.nodes.filter((node) => !isDisplaced(node));
  const hasOneSuperNode = (cluster.superNodes?.addresses.length ?? 1) <= 1;
  return hasOneSuperNode && others.every(({ machine }) => machine !== undefined && machine === first?.machine);
}

/** The address that a DataNode is left with when an empty store joins at its own. It never resolves (RFC 2606). */
export function displacedAddress(id: number): string {
  return `node-${id}.invalid:1`;
}

export function isDisplaced(node: { readonly address: string }): boolean {
  return node.address.endsWith(".invalid:1");
}
